/* Goal: no name leads out of the export, and different names get different paths. Method: seeded names made of awkward pieces. */
#include "common/base/codec.h"
#include "common/base/mem.h"
#include "server/export/export_path.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NAME_COUNT 3000
#define PIECES_MAX 6

static void text_make(unsigned *seed, struct enc *out)
{
    static const char *const pieces[] = { "/", ".", "..", "a", "A", "b/", "@", "_", "\\", "\n", "\xc3\xa9", "\xff" };
    const unsigned piece_count = sizeof(pieces) / sizeof(pieces[0]);
    for (int left = 1 + rand_r(seed) % PIECES_MAX; left > 0; left--) {
        const unsigned pick = (unsigned)rand_r(seed) % (piece_count + 2);
        if (pick < piece_count) {
            enc_format(out, "%s", pieces[pick]);
        } else if (pick == piece_count) {
            enc_u8(out, '\0');
        } else {
            enc_format(out, "%0*d", NAME_MAX - 2 + rand_r(seed) % 4, 0);
        }
    }
}

/* Each part is one step down, by a name that a file system accepts. */
static void assert_stays_below(const char *path, const char *folder)
{
    assert_memory_equal(path, folder, strlen(folder));
    char *copy = mem_strdup(path), *rest = copy;
    for (const char *part; (part = strsep(&rest, "/")) != NULL;) {
        assert_in_range(strlen(part), 1, NAME_MAX);
        assert_string_not_equal(part, ".");
        assert_string_not_equal(part, "..");
    }
    mem_free(copy);
}

static bool plain_check(const struct export_name *name)
{
    char *path = export_path_plain(name);
    if (path == NULL) {
        return false;
    }
    const char *folder = name->is_current ? "objects/bucket/" : "versions/bucket/";
    assert_stays_below(path, folder);
    assert_false(export_path_is_renamed(path));
    assert_int_equal(strlen(path), strlen(folder) + name->key.len + (name->is_current ? 0 : 1 + strlen(name->version_id)));
    assert_memory_equal(path + strlen(folder), name->key.data, name->key.len);
    mem_free(path);
    return true;
}

static void paths_stay_inside_and_apart(void **state)
{
    static const char *const ids[] = { "null", "/../..", "a/b", "NULL" };
    static struct enc keys[NAME_COUNT];
    static char *renamed[NAME_COUNT];
    unsigned seed = 96, plain_count = 0;
    (void)state;
    for (unsigned i = 0; i < NAME_COUNT; i++) {
        text_make(&seed, &keys[i]);
        const struct export_name name = { slice_str("bucket"), enc_slice(&keys[i]), ids[i % 4], rand_r(&seed) % 2 == 0 };
        plain_count += plain_check(&name);
        renamed[i] = export_path_renamed(&name);
        assert_stays_below(renamed[i], "renamed/");
        assert_true(export_path_is_renamed(renamed[i]));
        for (unsigned j = 0; j < i; j++) {
            assert_int_equal(strcasecmp(renamed[i], renamed[j]) == 0, i % 4 == j % 4 && slice_equal(name.key, enc_slice(&keys[j])));
        }
    }
    assert_in_range(plain_count, NAME_COUNT / 5, NAME_COUNT * 4 / 5);
    for (unsigned i = 0; i < NAME_COUNT; i++) {
        enc_free(&keys[i]);
        mem_free(renamed[i]);
    }
}

static void a_bucket_is_checked_like_a_key(void **state)
{
    (void)state;
    assert_null(export_path_of_bucket(slice_str("..")));
    assert_null(export_path_plain(&(struct export_name){ slice_str(".."), slice_str("key"), "null", true }));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_stay_inside_and_apart),
        cmocka_unit_test(a_bucket_is_checked_like_a_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
