/* Gateways and sessions that have ended take no room, and no gateway leaves the map while it may have a valid certificate. */
#include "common/base/bytes.h"
#include "common/base/role.h"
#include "metadata/machine/key.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DAY_MS UINT64_C(86400000)
#define TODAY  20000u

static struct fixture f;
static uint64_t seed = 1;

static uint8_t apply(struct meta_command command)
{
    return fixture_apply(&f, &command).outcome;
}

static unsigned row_count(uint8_t table)
{
    const uint8_t end = table + 1;
    struct kv_iterator *it = f.kv->vt->iterate(f.kv, slice_of(&table, 1), slice_of(&end, 1));
    unsigned count = 0;
    for (f.kv->vt->iterator_seek(it, slice_of(&table, 1)); f.kv->vt->iterator_valid(it); f.kv->vt->iterator_next(it)) {
        count++;
    }
    f.kv->vt->iterator_destroy(it);
    return count;
}

static void begin(uint8_t level)
{
    fixture_open(&f);
    fixture_level(&f, level);
}

/* The token has the longest life, from which the machine can tell the exact time. Returns the join of a new gateway with it. */
static struct meta_command token_create(unsigned wall_day, unsigned rule_day)
{
    uint8_t clock[16] = { 0 };
    store_le64(clock, rule_day * DAY_MS);
    const struct meta_setting_put setting = { slice_str(META_SETTING_RULE_CLOCK), slice_of(clock, sizeof(clock)) };
    assert_int_equal(apply((struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = setting }), META_OK);
    struct meta_token token = { .role = ROLE_GATEWAY, .expires_ms = (wall_day + 7) * DAY_MS };
    store_le64(token.id, fixture_random(&seed));
    assert_int_equal(apply((struct meta_command){ .type = META_CMD_TOKEN_PUT, .token_put = { token } }), META_OK);
    struct meta_token_use use = { .now_ms = wall_day * DAY_MS, .node = { .role = ROLE_GATEWAY, .state = META_NODE_IN } };
    memcpy(use.id, token.id, sizeof(use.id));
    store_le64(use.node.id.bytes, fixture_random(&seed));
    return (struct meta_command){ .type = META_CMD_TOKEN_USE, .token_use = use };
}

static struct meta_command join(unsigned day)
{
    const struct meta_command joined = token_create(day, day);
    assert_int_equal(apply(joined), META_OK);
    return joined;
}

static uint8_t certify(struct meta_command joined, uint64_t expires_ms)
{
    return apply((struct meta_command){ .type = META_CMD_CERTIFICATE_PUT, .certificate_put = { joined.token_use.node.id, expires_ms } });
}

static void node_remove(struct meta_node node)
{
    node.state = META_NODE_REMOVED_FOR_EVER;
    assert_int_equal(apply((struct meta_command){ .type = META_CMD_NODE_PUT, .node_put = { node } }), META_OK);
}

static unsigned nodes_on(unsigned day)
{
    (void)token_create(day, day);
    return row_count(TABLE_NODE);
}

static void history_resume(unsigned day)
{
    assert_int_equal(apply((struct meta_command){ .type = META_CMD_HISTORY_RESUME, .history_resume = { day * DAY_MS } }), META_OK);
}

static void a_removed_gateway_stays_until_its_last_certificate_has_expired(void **state)
{
    (void)state;
    begin(META_PRUNE_LEVEL);
    const struct meta_command joined = join(TODAY);
    assert_int_equal(certify(joined, (TODAY + 3) * DAY_MS), META_OK);
    assert_int_equal(certify(joined, (TODAY + 1) * DAY_MS), META_OK);
    node_remove(joined.token_use.node);
    assert_int_equal(certify(joined, (TODAY + 9) * DAY_MS), META_NODE_REMOVED);
    assert_int_equal(nodes_on(TODAY + 5), 1);
    assert_int_equal(nodes_on(TODAY + 6), 0);
    assert_int_equal(certify(joined, (TODAY + 9) * DAY_MS), META_NODE_REMOVED);
    assert_int_equal(apply(joined), META_TOKEN_EXPIRED);
    assert_int_equal(row_count(TABLE_CERTIFICATE), 0);
    fixture_close(&f);
}

static void one_wrong_clock_deletes_nothing(void **state)
{
    (void)state;
    begin(META_PRUNE_LEVEL);
    assert_int_equal(certify(join(TODAY), (TODAY + 90) * DAY_MS), META_OK);
    (void)token_create(TODAY + 1000, TODAY);
    (void)token_create(TODAY, TODAY + 1000);
    assert_int_equal(row_count(TABLE_NODE), 1);
    fixture_close(&f);
}

static void certificates_from_before_the_upgrade_may_last_a_year(void **state)
{
    (void)state;
    begin(META_PRUNE_LEVEL - 1);
    (void)join(TODAY - 1000);
    const struct meta_command renewed = join(TODAY);
    assert_int_equal(row_count(TABLE_CERTIFICATE), 0);
    fixture_level(&f, META_PRUNE_LEVEL);
    assert_int_equal(certify(renewed, (TODAY + 1) * DAY_MS), META_OK);
    assert_int_equal(nodes_on(TODAY), 2);
    assert_int_equal(nodes_on(TODAY + 366), 2);
    assert_int_equal(nodes_on(TODAY + 375), 0);
    fixture_close(&f);
}

static void a_lost_history_may_have_renewed_a_certificate(void **state)
{
    (void)state;
    begin(META_PRUNE_LEVEL);
    assert_int_equal(certify(join(TODAY), (TODAY + 1) * DAY_MS), META_OK);
    history_resume(TODAY + 30);
    assert_int_equal(nodes_on(TODAY + 30), 1);
    assert_int_equal(nodes_on(TODAY + 30 + 366), 1);
    assert_int_equal(nodes_on(TODAY + 30 + 375), 0);
    fixture_close(&f);
}

static void processes_that_could_return_by_themselves_stay(void **state)
{
    (void)state;
    begin(META_PRUNE_LEVEL);
    assert_int_equal(certify(join(TODAY), META_CERTIFICATE_PERMANENT), META_OK);
    node_remove((struct meta_node){ .id = { { 1 } }, .role = ROLE_METADATA });
    node_remove((struct meta_node){ .id = { { 2 } }, .role = ROLE_STORAGE_NODE });
    history_resume(TODAY);
    assert_int_equal(nodes_on(TODAY), 3);
    assert_int_equal(nodes_on(TODAY + 5000), 3);
    fixture_close(&f);
}

static void years_of_autoscaling_keep_the_map_small(void **state)
{
    (void)state;
    enum { JOINS_PER_DAY = 5, LIFE_DAYS = 90, KEPT = JOINS_PER_DAY * (LIFE_DAYS + 3) };
    begin(META_PRUNE_LEVEL);
    for (unsigned day = TODAY; day < TODAY + 2 * 365; day++) {
        for (unsigned i = 0; i < JOINS_PER_DAY; i++) {
            assert_int_equal(certify(join(day), (day + LIFE_DAYS) * DAY_MS), META_OK);
        }
    }
    assert_in_range(row_count(TABLE_NODE), KEPT, KEPT + 2 * JOINS_PER_DAY);
    assert_int_equal(row_count(TABLE_CERTIFICATE), row_count(TABLE_NODE));
    assert_in_range(row_count(TABLE_TOKEN), 1, 20 * JOINS_PER_DAY);
    fixture_close(&f);
}

/* ---- sessions ---- */

static uint64_t session_open(void)
{
    return fixture_apply(&f, &(struct meta_command){ .type = META_CMD_SESSION_OPEN }).value;
}

static uint8_t session_end(uint16_t type, uint64_t id)
{
    return apply((struct meta_command){ .type = type, .session_close = { id } });
}

static struct meta_sessions_reply sessions_list(struct meta_query query)
{
    struct meta_sessions_reply reply;
    query.type = META_QRY_SESSIONS;
    assert_int_equal(meta_sessions_reply_decode(fixture_query(&f, &query), &f.arena, &reply), ERRC_OK);
    return reply;
}

static void closed_sessions_share_rows_and_are_still_listed(void **state)
{
    (void)state;
    enum { RUNNING = 8, LAST = 1500, UPGRADE_AT = 500, PAGE = 7 };
    uint64_t running[RUNNING] = { 0 };
    bool is_closed[LAST + 1] = { false };
    begin(META_PRUNE_LEVEL - 1);
    for (uint64_t id = 0; id < LAST;) {
        uint64_t *process = &running[fixture_random(&seed) % RUNNING];
        assert_true(*process == 0 || session_end(META_CMD_SESSION_CLOSE, *process) == META_OK);
        is_closed[*process] = true;
        id = *process = session_open();
        if (id == UPGRADE_AT) {
            assert_int_equal(row_count(TABLE_SESSION), UPGRADE_AT);
            fixture_level(&f, META_PRUNE_LEVEL);
        }
    }
    assert_in_range(row_count(TABLE_SESSION), RUNNING, 2 * (RUNNING + 2));
    fixture_reopen(&f);
    for (uint64_t from = 1; from + PAGE - 1 <= LAST; from++) {
        const struct meta_sessions_reply page = sessions_list((struct meta_query){ .from = from, .limit = PAGE });
        assert_int_equal(page.count, PAGE);
        for (unsigned i = 0; i < PAGE; i++) {
            assert_int_equal(page.sessions[i].id, from + i);
            assert_int_equal(page.sessions[i].open, !is_closed[from + i]);
        }
        assert_int_equal(session_end(META_CMD_SESSION_SETTLE, from), META_STALE);
        assert_true(!is_closed[from] || session_end(META_CMD_SESSION_CLOSE, from) == META_STALE);
    }
    assert_int_equal(sessions_list((struct meta_query){ .part_number = META_SESSIONS_ONLY_OPEN }).count, RUNNING + 1);
    fixture_close(&f);
}

static void no_range_covers_a_session_that_awaits_the_salvage(void **state)
{
    (void)state;
    begin(META_PRUNE_LEVEL);
    assert_int_equal(session_end(META_CMD_SESSION_CLOSE, session_open()), META_OK);
    const uint64_t lost = session_open();
    assert_int_equal(session_end(META_CMD_SESSION_CLOSE, session_open()), META_OK);
    history_resume(TODAY);
    assert_int_equal(session_end(META_CMD_SESSION_CLOSE, session_open()), META_OK);
    assert_int_equal(sessions_list((struct meta_query){ .from = lost }).sessions[0].id, lost + 1);
    assert_int_equal(session_end(META_CMD_SESSION_SETTLE, lost), META_OK);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_removed_gateway_stays_until_its_last_certificate_has_expired),
        cmocka_unit_test(one_wrong_clock_deletes_nothing),
        cmocka_unit_test(certificates_from_before_the_upgrade_may_last_a_year),
        cmocka_unit_test(a_lost_history_may_have_renewed_a_certificate),
        cmocka_unit_test(processes_that_could_return_by_themselves_stay),
        cmocka_unit_test(years_of_autoscaling_keep_the_map_small),
        cmocka_unit_test(closed_sessions_share_rows_and_are_still_listed),
        cmocka_unit_test(no_range_covers_a_session_that_awaits_the_salvage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
