/*
 * Goal: a key is taken literally from its URL, and counts as a safe path only without empty names, "." and "..".
 * Method: seeded random keys, judged a second time by searching for substrings.
 */
#include "tools/cli/objects/object_url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void random_keys_are_literal_and_judged_by_their_names(void **state)
{
    static const char alphabet[] = "...///a%2+? ";
    unsigned seed = 40;
    (void)state;
    for (unsigned round = 0; round < 20000; round++) {
        char key[10] = "", text[2 * S3_KEY_BYTES_MAX];
        for (size_t i = 0; i < round % sizeof(key); i++) {
            key[i] = alphabet[(size_t)rand_r(&seed) % strlen(alphabet)];
        }
        struct object_url url;
        (void)snprintf(text, sizeof(text), "%sphotos/%s", round % 3 == 0 ? "" : "s3://", key);
        assert_int_equal(object_url_parse(text, &url, NULL), ERRC_OK);
        assert_string_equal(url.bucket, "photos");
        assert_string_equal(url.key, key);

        object_url_make_folder(&url);
        (void)snprintf(text, sizeof(text), "/%s", url.key);
        const bool is_safe = strstr(text, "/../") == NULL && strstr(text, "/./") == NULL && strstr(text, "//") == NULL;
        assert_int_equal(object_key_is_safe_path(key), is_safe);
    }
}

static void the_longest_key_has_room_for_a_slash(void **state)
{
    struct object_url url = { .bucket = "photos" };
    (void)state;
    for (size_t i = 0; i < S3_KEY_BYTES_MAX; i++) {
        assert_int_equal(object_url_append(&url, "k", NULL), ERRC_OK);
    }
    assert_int_equal(object_url_append(&url, "k", NULL), ERRC_INVALID);
    object_url_make_folder(&url);
    assert_string_equal(url.key + S3_KEY_BYTES_MAX, "/");
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(random_keys_are_literal_and_judged_by_their_names),
                                        cmocka_unit_test(the_longest_key_has_room_for_a_slash) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
