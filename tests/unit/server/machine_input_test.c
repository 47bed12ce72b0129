/* What a machine of a cluster parses: the list of machines, the table of mounts and its own record. */
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/secrets/text_file.h"
#include "server/config/machine_list.h"
#include "server/datadir/machine_file.h"
#include "server/datadir/mount_place.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define SOME_ID "0123456789abcdef0123456789abcdef"
#define REQUIRED_MEMBERS "\"cluster\":\"" SOME_ID "\",\"machine\":\"" SOME_ID "\",\"name\":\"a\",\"serial\":7"

/* The list as machines compare it, or the error. */
static char *list_outcome(const char *names)
{
    struct error e = ERROR_INIT;
    struct machine_list *list = mem_zalloc(sizeof(*list));
    list->default_port = 9000;
    const bool is_valid = machine_list_add_names(list, names, &e) == ERRC_OK && machine_list_finish(list, &e) == ERRC_OK;
    char *text = is_valid ? machine_list_text(list) : mem_strdup(e.text);
    machine_list_destroy(list);
    return text;
}

static void order_and_spelling_do_not_change_a_list(void **state)
{
    (void)state;
    static const char *const spellings[][3] = { { "a", "A", "a:9000" },
                                                { "n{1...2}", "n2,n1", " n1, N2" },
                                                { "[fd00::1]", "[FD00::1]", "[fd00::1]:9000" } };
    for (unsigned round = 0, seed = 1; round < 200; round++) {
        const int first = rand_r(&seed) % 3, step = 1 + rand_r(&seed) % 2, forms = rand_r(&seed);
        char *names = mem_format("%s,%s,%s", spellings[first][forms % 3], spellings[(first + step) % 3][forms / 3 % 3],
                                 spellings[(first + 2 * step) % 3][forms / 9 % 3]);
        char *text = list_outcome(names);
        assert_string_equal(text, "a:9000,[fd00::1]:9000,n1:9000,n2:9000");
        mem_free(text);
        mem_free(names);
    }
}

static void a_bad_list_is_refused_with_its_cause(void **state)
{
    (void)state;
    static const char *const rows[][2] = { { "a,b,A:9000", "twice" },    { "a,,b", "not HOST" },      { "fd00::1", "brackets" },
                                           { "0.0.0.0", "not HOST" },    { "a:0", "port" },           { "a,a:9003", "too close" },
                                           { "a{1...64},b", "than 64" }, { "a{1..3}", "three dots" }, { "a-9100,a,a:9100", "same name" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char *text = list_outcome(rows[i][0]);
        if (strstr(text, rows[i][1]) == NULL) {
            fail_msg("%s: %s", rows[i][0], text);
        }
        mem_free(text);
    }
}

static void every_s3_port_has_its_internal_ports(void **state)
{
    (void)state;
    for (struct server_address s3 = { .port = 1 }; s3.port < UINT16_MAX; s3.port++) {
        const int first = machine_address(s3, MACHINE_PORT_SUPERVISOR).port;
        assert_int_equal(abs(first - s3.port), 10000);
        assert_int_equal(machine_address(s3, MACHINE_PORT_VOTER_ADMIN).port, first + 3);
    }
}

static void a_place_is_relative_to_its_file_system(void **state)
{
    (void)state;
    static char table[] = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
                          "2 1 8:2 /old /mnt/d1 rw - xfs /dev/sdb rw\n"
                          "3 2 8:3 / /mnt/d1 rw - xfs /dev/sdc rw\n"
                          "4 1 8:1 /mnt/d2 /my\\040data rw - ext4 /dev/sda1 rw\n"
                          "5 1\n";
    static const struct {
        const char *path, *place;
        unsigned mount_id;
        bool is_on_system_disk;
    } rows[] = { { "/mnt/d1", "/", 3, false },
                 { "/mnt/d1/cairn", "/cairn", 3, false },
                 { "/mnt/d10", "/mnt/d10", 1, true },
                 { "/my data", "/mnt/d2", 4, true } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        FILE *file = fmemopen(table, strlen(table), "r");
        assert_non_null(file);
        const struct mount_place place = mount_place_in(file, rows[i].path);
        assert_true(place.is_known);
        assert_int_equal(place.checksum, crc32c(rows[i].place, strlen(rows[i].place)));
        assert_int_equal(place.is_whole_disk, strcmp(rows[i].place, "/") == 0);
        assert_int_equal(place.mount_id, rows[i].mount_id);
        assert_int_equal(place.is_on_system_disk, rows[i].is_on_system_disk);
        (void)fclose(file);
    }
}

static size_t file_make(const char *json, char ret_text[TEXT_FILE_BYTES_MAX])
{
    memset(ret_text, 0, TEXT_FILE_BYTES_MAX);
    return text_file_seal(ret_text, (size_t)snprintf(ret_text, TEXT_FILE_BYTES_MAX, MACHINE_FILE_HEAD "\nformat=1\nrecord=%s\n", json));
}

static void a_changed_byte_never_changes_a_record(void **state)
{
    (void)state;
    static struct machine_record record;
    char text[TEXT_FILE_BYTES_MAX], before[TEXT_FILE_BYTES_MAX], after[TEXT_FILE_BYTES_MAX];
    const size_t len = file_make("{" REQUIRED_MEMBERS "}", text);
    assert_int_equal(machine_file_parse(text, "file", &record, NULL), ERRC_OK);
    assert_int_equal(record.serial, 7);
    assert_int_equal(machine_file_print(&record, before, NULL), ERRC_OK);
    for (unsigned round = 0, seed = 1; round < 2000; round++) {
        char *changed = mem_strdup(text);
        changed[round % len] = (char)rand_r(&seed);
        if (machine_file_parse(changed, "file", &record, NULL) == ERRC_OK) {
            assert_int_equal(machine_file_print(&record, after, NULL), ERRC_OK);
            assert_string_equal(before, after);
        }
        mem_free(changed);
    }
}

/* An earlier release must find all its members again after a rollback. */
static void a_record_keeps_every_member_and_refuses_a_wrong_type(void **state)
{
    (void)state;
    static struct machine_record record;
    static const char whole[] =
        "{" REQUIRED_MEMBERS ",\"founding\":\"single\",\"forming\":true,\"alone\":true,\"peers\":[\"b:19000\",\"[fd00::1]:19000\"],"
        "\"zone\":\"z\",\"wish\":\"EC:2\",\"interim_scheme\":{\"erasure\":\"2+1\",\"machines\":2},\"voter\":\"/d/voter\",\"epoch\":3,"
        "\"authority\":{\"step\":2,\"sealed\":\"abcd\"},\"places\":{\"0000000a\":\"fffffff0\"},\"shares\":\"a\\nb\","
        "\"dealt_for\":4294967295,\"disk_key\":{\"disk\":\"" SOME_ID "\",\"key\":\"" SOME_ID SOME_ID "\"}}";
    char text[TEXT_FILE_BYTES_MAX];
    size_t len = 0;
    (void)file_make(whole, text);
    assert_int_equal(machine_file_parse(text, "file", &record, NULL), ERRC_OK);
    assert_int_equal(machine_file_print(&record, text, NULL), ERRC_OK);
    const char *value = text_file_value(text, "record", 0, &len);
    json_auto_t *given = json_loads(whole, 0, NULL);
    json_auto_t *printed = json_loadb(value, len, 0, NULL);
    assert_true(json_equal(given, printed));
    for (void *at = json_object_iter(given); at != NULL; at = json_object_iter_next(given, at)) {
        json_auto_t *changed = json_deep_copy(given);
        (void)json_object_set_new(changed, json_object_iter_key(at), json_real(1.5));
        char *json = json_dumps(changed, JSON_COMPACT);
        (void)file_make(json, text);
        assert_int_equal(machine_file_parse(text, "file", &record, NULL), ERRC_CORRUPT);
        free(json);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(order_and_spelling_do_not_change_a_list), cmocka_unit_test(a_bad_list_is_refused_with_its_cause),
        cmocka_unit_test(every_s3_port_has_its_internal_ports),    cmocka_unit_test(a_place_is_relative_to_its_file_system),
        cmocka_unit_test(a_changed_byte_never_changes_a_record),   cmocka_unit_test(a_record_keeps_every_member_and_refuses_a_wrong_type),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
