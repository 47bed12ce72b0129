/* The body as an audit record shows it: bounded, valid JSON, and with its subject whatever the caller pads it with. */
#include "server/admin/admin_audit.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define ROUNDS 300

static uint64_t draw(uint64_t *seed, uint64_t below)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (*seed >> 33) % below;
}

static json_t *text_draw(uint64_t *seed)
{
    static const char *const characters[] = { "a", "\"", "\x01", "\xc3\xa9", "\xf0\x9f\x98\x80" };
    struct enc text = ENC_INIT;
    for (uint64_t left = 1 + draw(seed, 400); left > 0; left--) {
        enc_format(&text, "%s", characters[draw(seed, sizeof(characters) / sizeof(characters[0]))]);
    }
    json_t *json = json_stringn((const char *)text.data, text.len);
    enc_free(&text);
    return json;
}

static json_t *shown_of(const json_t *body)
{
    struct enc shown = ENC_INIT;
    char *text = json_dumps(body, 0);
    admin_audit_body(slice_str(text), &shown);
    assert_in_range(shown.len, 2, AUDIT_BODY_BYTES_MAX);
    json_t *json = json_loadb((const char *)shown.data, shown.len, 0, NULL);
    assert_non_null(json);
    enc_free(&shown);
    free(text);
    return json;
}

static void padding_never_hides_the_subject(void **state)
{
    (void)state;
    uint64_t seed = 1;
    for (unsigned round = 0; round < ROUNDS; round++) {
        json_t *body = json_pack("{s:o,s:s}", "policy", text_draw(&seed), "secret_key", "the secret");
        for (uint64_t left = draw(&seed, 20); left > 0; left--) {
            json_t *name = text_draw(&seed);
            (void)json_object_set_new(body, json_string_value(name), left % 2 == 0 ? text_draw(&seed) : json_pack("[o]", text_draw(&seed)));
            json_decref(name);
        }
        (void)json_object_set_new(body, "user", json_string("ann"));
        (void)json_object_set_new(body, "suspended", json_true());
        json_t *shown = shown_of(body);
        const char *secret = json_string_value(json_object_get(shown, "secret_key"));
        assert_string_equal(json_string_value(json_object_get(shown, "user")), "ann");
        assert_true(!admin_audit_has_room(body) || json_is_true(json_object_get(shown, "suspended")));
        assert_true(secret == NULL || strcmp(secret, "(not shown)") == 0);
        json_decref(shown);
        json_decref(body);
    }
}

static void a_small_body_is_shown_whole(void **state)
{
    (void)state;
    json_t *body = json_pack("{s:[s,i],s:s}", "list", "\xc3\xa9", 1, "name", "ann"), *shown = shown_of(body);
    assert_true(json_equal(body, shown));
    json_decref(shown);
    json_decref(body);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(padding_never_hides_the_subject), cmocka_unit_test(a_small_body_is_shown_whole) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
