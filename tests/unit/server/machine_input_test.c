/* What a machine of a cluster parses: the list of machines, the table of mounts and its own record. */
#include "common/base/mem.h"
#include "common/secrets/text_file.h"
#include "server/config/machine_list.h"
#include "server/datadir/machine_file.h"
#include "server/supervisor/mount_place.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define SOME_ID "0123456789abcdef0123456789abcdef"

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
    static const char *const rows[][2] = {
        { "/mnt/d1", "/" }, { "/mnt/d1/cairn", "/cairn" }, { "/mnt/d10", "/mnt/d10" }, { "/my data", "/mnt/d2" }
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        FILE *file = fmemopen(table, strlen(table), "r");
        assert_non_null(file);
        char *place = mount_place_in(file, rows[i][0]);
        assert_string_equal(place, rows[i][1]);
        mem_free(place);
        (void)fclose(file);
    }
}

static void a_changed_byte_never_changes_a_record(void **state)
{
    (void)state;
    char text[TEXT_FILE_BYTES_MAX] =
        MACHINE_FILE_HEAD "\nformat=1\nrecord={\"cluster\":\"" SOME_ID "\",\"machine\":\"" SOME_ID "\",\"name\":\"a\",\"serial\":7}\n";
    const size_t len = text_file_seal(text, strlen(text));
    json_auto_t *record = NULL;
    assert_int_equal(machine_file_parse(text, "file", &record, NULL), ERRC_OK);
    assert_int_equal(json_integer_value(json_object_get(record, "serial")), 7);
    for (unsigned round = 0, seed = 1; round < 2000; round++) {
        char *changed = mem_strdup(text);
        json_auto_t *other = NULL;
        changed[round % len] = (char)rand_r(&seed);
        assert_true(machine_file_parse(changed, "file", &other, NULL) != ERRC_OK || json_equal(record, other));
        mem_free(changed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(order_and_spelling_do_not_change_a_list), cmocka_unit_test(a_bad_list_is_refused_with_its_cause),
        cmocka_unit_test(every_s3_port_has_its_internal_ports),    cmocka_unit_test(a_place_is_relative_to_its_file_system),
        cmocka_unit_test(a_changed_byte_never_changes_a_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
