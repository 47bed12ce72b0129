/* status_screen_test - any status is one screen, on which every fault is shown or counted. */
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "server/admin/cluster/status_advice.h"
#include "tools/cli/cluster/status_screen.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ROUNDS 2000

static unsigned seed = 1;

static unsigned below(unsigned limit)
{
    return (unsigned)rand_r(&seed) % limit;
}

static json_t *name_draw(void)
{
    static const char *const pieces[] = { "a", "node-", "'", "\\", "\xc3\xa9", "\xe6\x97\xa5" };
    struct enc name = ENC_INIT;
    for (unsigned left = 1 + below(below(4) == 0 ? 200 : 8); left > 0; left--) {
        enc_format(&name, "%s", pieces[below(sizeof(pieces) / sizeof(pieces[0]))]);
    }
    json_t *json = json_stringn((const char *)name.data, name.len);
    enc_free(&name);
    return json;
}

/* The caller frees the result. */
static char *screen_of(const json_t *status, unsigned columns, unsigned lines_max)
{
    struct enc text = status_screen_make(status, columns, " --admin 127.0.0.1:9001");
    unsigned lines = 0, column = 0;
    for (size_t i = 0; i < text.len; i++) {
        column = text.data[i] == '\n' ? 0 : column + ((text.data[i] & 0xc0) != 0x80) + (text.data[i] == 0xe6);
        lines += text.data[i] == '\n';
        assert_in_range(column, 0, columns);
    }
    assert_in_range(lines, 1, lines_max);
    enc_u8(&text, 0);
    json_auto_t *valid = json_string((const char *)text.data);
    assert_non_null(valid); /* no character was split */
    return (char *)text.data;
}

/* Each machine is offline, and so is its voter. The server's own code gives the advice. */
static json_t *outage_draw(unsigned count)
{
    json_t *machines = json_array(), *voters = json_array();
    for (unsigned i = 0; i < count; i++) {
        json_auto_t *stem = name_draw(), *name = json_sprintf("%s%u", json_string_value(stem), i);
        (void)json_array_append_new(machines, json_pack("{s:O,s:s,s:b}", "name", name, "state", "offline", "votes", true));
        (void)json_array_append_new(voters, json_pack("{s:O,s:s}", "name", name, "condition", "offline"));
    }
    json_t *status =
        json_pack("{s:s,s:{},s:i,s:o,s:o}", "state", "ok", "links", "gateways_running", 1, "machines", machines, "voters_troubled", voters);
    status_advice_add(status);
    return status;
}

static void every_fault_is_shown_or_counted_once(void **state)
{
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        const unsigned count = 1 + below(below(2) == 0 ? 5 : 100);
        json_auto_t *status = outage_draw(count);
        char *text = screen_of(status, SCREEN_COLUMNS_MIN + below(SCREEN_COLUMNS_MAX - SCREEN_COLUMNS_MIN + 1), STATUS_LINES_MAX);
        unsigned long found = 1;
        for (const char *at = strstr(text, "Also: "); at != NULL; at = strstr(at + 1, "Also: ")) {
            found++;
        }
        const char *footer = strstr(text, " more problem");
        found += footer != NULL ? strtoul((const char *)memrchr(text, '\n', (size_t)(footer - text)) + 1, NULL, 10) : 0;
        assert_int_equal(found, count);
        assert_non_null(strstr(text, "--verbose\n"));
        mem_free(text);
    }
}

static void a_healthy_store_takes_twelve_lines(void **state)
{
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        json_auto_t *name = name_draw();
        json_auto_t *status = json_pack("{s:s,s:O,s:{s:{}},s:{},s:{},s:[{s:o,s:o}]}", "state", "ok", "version", name, "tolerance_basis",
                                        "stripes", "tolerance", "capacity", "notices", "text", name_draw(), "command",
                                        json_sprintf("cairn %s", json_string_value(name)));
        mem_free(screen_of(status, SCREEN_COLUMNS_MAX, STATUS_HEALTHY_LINES_MAX));
    }
}

static void screen_expect(const char *json, const char *wanted)
{
    json_auto_t *status = json_loads(json, 0, NULL);
    assert_non_null(status);
    char *text = screen_of(status, SCREEN_COLUMNS_MAX, STATUS_LINES_MAX);
    if (strstr(text, wanted) == NULL) {
        fail_msg("%s lacks \"%s\"", text, wanted);
    }
    mem_free(text);
}

static void the_screen_follows_the_facts(void **state)
{
    (void)state;
    screen_expect("{\"state\":\"ok\",\"targets_failing\":[{}]}", "Notice: 1 event target is failing.");
    screen_expect("{\"state\":\"ok\",\"site\":{\"writable\":false}}", "Reads work. Writes are refused.");
    screen_expect("{\"state\":\"ok\",\"gateways_running\":0}", "Reads and writes fail.");
    screen_expect(
        "{\"state\":\"degraded\",\"disks_away\":[{\"node\":\"Ada\",\"away_seconds\":250}],\"problems\":[{\"id\":\"machine_offline\","
        "\"text\":\"It is offline. Start it.\",\"command\":\"cairn machine replace Ada\"}]}",
        "Degraded: Ada has been offline for 4 minutes\n");
    screen_expect(
        "{\"state\":\"degraded\",\"disks_away\":[{\"node\":\"Ada\",\"away_seconds\":900000},{\"node\":\"Ada\",\"away_seconds\":250}],"
        "\"problems\":[{\"id\":\"machine_offline\",\"text\":\"It is offline. Start it.\",\"command\":\"cairn machine replace Ada\"}]}",
        "Degraded: Ada has been offline for 4 minutes\n");
    screen_expect("{\"state\":\"degraded\"}", "Degraded: some data lacks its full redundancy");
    screen_expect("{\"state\":\"degraded\",\"needs_salvage\":true}", "Reads and writes work.\n");
    screen_expect("{\"state\":\"degraded\",\"gateways_running\":2,\"failing_gateways\":[{\"reads\":true}]}", "Some writes fail.");
}

static void durations_are_rounded(void **state)
{
    static const struct {
        uint64_t seconds;
        const char *text;
    } cases[] = { { 0, "0 seconds" }, { 1, "1 second" },      { 60, "1 minute" },     { 119, "119 seconds" }, { 591, "10 minutes" },
                  { 3600, "1 hour" }, { 5400, "90 minutes" }, { 100000, "28 hours" }, { 1209540, "14 days" } };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct wording wording = wording_duration(cases[i].seconds);
        assert_string_equal(wording.text, cases[i].text);
    }
}

static bool has_notice(const char *fact, json_int_t value, const char *code)
{
    json_auto_t *status = json_pack("{s:s,s:{},s:i,s:I}", "state", "ok", "links", "gateways_running", 1, fact, value);
    status_advice_add(status);
    char *notices = json_dumps(json_object_get(status, "notices"), 0);
    const bool is_found = strstr(notices, code) != NULL;
    free(notices);
    return is_found;
}

static void the_leaders_limits_give_notice_at_70_percent(void **state)
{
    (void)state;
    assert_false(has_notice("leader_busy_percent", 69, "leader_busy"));
    assert_true(has_notice("leader_busy_percent", 70, "leader_busy"));
    assert_false(has_notice("versions", 6999999999, "object_limit"));
    assert_true(has_notice("versions", 7000000000, "object_limit"));
    assert_true(has_notice("extents", 7000000000, "object_limit"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_fault_is_shown_or_counted_once),
        cmocka_unit_test(a_healthy_store_takes_twelve_lines),
        cmocka_unit_test(the_screen_follows_the_facts),
        cmocka_unit_test(durations_are_rounded),
        cmocka_unit_test(the_leaders_limits_give_notice_at_70_percent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
