/* A mark proves a fork exactly if a history lacks its entry, and the state machine keeps the ids of two histories apart. */
#include "common/base/level.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NOW_MS      UINT64_C(1800000000000)
#define ENTRIES_MAX 1200

/* ---- the verdict, against a model that knows every entry ---- */

struct model {
    struct history history;
    uint64_t index;
    struct history_mark marks[ENTRIES_MAX + 1]; /* as of each entry */
};

static void model_grow(struct model *model, uint64_t *random, unsigned count, unsigned lead_one_in)
{
    for (unsigned i = 0; i < count; i++) {
        model->index++;
        if (i == 0 || fixture_random(random) % lead_one_in == 0) {
            history_lead_add(&model->history, (struct history_lead){ fixture_random(random) | 1, model->index, model->index });
        }
        model->marks[model->index] = history_mark_at(&model->history, model->index);
    }
}

static void a_mark_proves_a_fork_only_if_its_entry_is_lost(void **state)
{
    (void)state;
    static struct model ours, theirs;
    unsigned proved = 0, forgotten = 0;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        uint64_t random = seed;
        const unsigned lead_one_in = 1 + (unsigned)(seed % 20);
        ours = (struct model){ .index = 0 };
        model_grow(&ours, &random, 1 + (unsigned)(fixture_random(&random) % 400), lead_one_in);
        const uint64_t fork_index = ours.index;
        theirs = ours;
        model_grow(&theirs, &random, 1 + (unsigned)(fixture_random(&random) % 400), lead_one_in);
        model_grow(&ours, &random, 1 + (unsigned)(fixture_random(&random) % 400), lead_one_in);
        const uint64_t oldest_index = ours.history.leads[0].first_index;
        for (uint64_t index = 1; index <= theirs.index; index++) {
            const bool is_disproved = history_is_disproved(&ours.history, ours.index, theirs.marks[index]);
            assert_int_equal(is_disproved, index > fork_index && index > oldest_index);
            proved += is_disproved;
            forgotten += index > fork_index && !is_disproved;
        }
        for (uint64_t index = 1; index <= ours.index; index++) {
            assert_false(history_is_disproved(&ours.history, ours.index, ours.marks[index]));
        }
        const struct history_lead *first = history_fork_find(&ours.history, &theirs.history);
        if (oldest_index <= fork_index && theirs.history.leads[0].first_index <= fork_index) {
            assert_int_equal(first->first_index, fork_index + 1);
        }
        assert_true(first == NULL || first->first_index > fork_index);
    }
    assert_true(proved > 0 && forgotten > 0);
}

static void a_follower_that_lags_never_differs(void **state)
{
    (void)state;
    static struct model leader, follower;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        uint64_t random = seed;
        follower = (struct model){ .index = 0 };
        model_grow(&follower, &random, 1 + (unsigned)(fixture_random(&random) % 500), 1 + (unsigned)(seed % 20));
        leader = follower;
        model_grow(&leader, &random, 1 + (unsigned)(fixture_random(&random) % 500), 1 + (unsigned)(seed % 20));
        for (uint64_t index = 1; index <= leader.index; index++) {
            assert_int_not_equal(history_judge(&follower.history, follower.index, leader.marks[index]), HISTORY_DIFFERS);
        }
    }
}

/* ---- the commands ---- */

static uint8_t step_apply(struct fixture *f, struct meta_history_put put)
{
    put.wall_ms = NOW_MS;
    return fixture_apply(f, &(struct meta_command){ .type = META_CMD_HISTORY_PUT, .history_put = put }).outcome;
}

static void lead_begin(struct fixture *f, uint64_t nonce)
{
    assert_int_equal(step_apply(f, (struct meta_history_put){ .step = META_HISTORY_LEAD, .mark.nonce = nonce }), META_OK);
}

static const struct history *history_of(const struct fixture *f)
{
    uint64_t index = 0;
    return machine_history(f->machine, &index);
}

static struct history_mark mark_of(const struct fixture *f)
{
    uint64_t index = 0;
    const struct history *history = machine_history(f->machine, &index);
    return history_mark_at(history, index);
}

static uint64_t session_open(struct fixture *f)
{
    return fixture_apply(f, &(struct meta_command){ .type = META_CMD_SESSION_OPEN }).value;
}

static struct meta_result session_step(struct fixture *f, enum meta_command_type type, uint64_t session)
{
    return fixture_apply(f, &(struct meta_command){ .type = (uint16_t)type, .session_close = { session } });
}

/* Both begin alike, and then each has a lead of its own. */
static void histories_open(struct fixture *ours, struct fixture *lost)
{
    struct fixture *both[] = { ours, lost };
    for (unsigned i = 0; i < 2; i++) {
        fixture_open(both[i]);
        fixture_level(both[i], LEVEL_HISTORY);
        lead_begin(both[i], 0x1111111111111111);
        assert_int_equal(fixture_put(both[i], fixture_bucket(both[i], "common", META_VERSIONING_UNSET), "key", "bytes").outcome, META_OK);
        lead_begin(both[i], i == 0 ? 0x2222222222222222 : 0x3333333333333333);
    }
}

static void two_histories_share_no_new_id(void **state)
{
    (void)state;
    static struct fixture ours, lost;
    histories_open(&ours, &lost);
    assert_int_not_equal(fixture_bucket(&ours, "ours", META_VERSIONING_UNSET), fixture_bucket(&lost, "lost", META_VERSIONING_UNSET));
    const uint64_t session = session_open(&ours);
    assert_int_equal(session_open(&lost), session);
    assert_int_not_equal(session_step(&ours, META_CMD_SESSION_RESERVE, session).value,
                         session_step(&lost, META_CMD_SESSION_RESERVE, session).value);
    fixture_reopen(&ours);
    lead_begin(&ours, 4);
    assert_int_equal(history_of(&ours)->leads[0].written_ms, 0);
    assert_int_not_equal(history_of(&ours)->leads[1].written_ms, 0);
    assert_int_equal(history_of(&ours)->leads[2].written_ms, history_of(&ours)->leads[1].written_ms);
    fixture_close(&ours);
    fixture_close(&lost);
}

static void a_fork_lasts_until_a_salvage_that_knew_all_of_it(void **state)
{
    (void)state;
    static struct fixture ours, lost;
    histories_open(&ours, &lost);
    const uint64_t closed = session_open(&ours);
    assert_int_equal(session_step(&ours, META_CMD_SESSION_CLOSE, closed).outcome, META_OK);
    const struct meta_history_put disk = { .step = META_HISTORY_DISK_DIFFERS, .mark = mark_of(&lost), .node.bytes = { 1 } };
    const struct meta_history_put voter = { .step = META_HISTORY_VOTER_DIFFERS, .node.bytes = { 2 } };
    assert_int_equal(step_apply(&ours, (struct meta_history_put){ .step = META_HISTORY_DISK_DIFFERS, .mark = mark_of(&ours) }), META_STALE);
    assert_int_equal(step_apply(&ours, disk), META_OK);
    assert_int_equal(step_apply(&ours, disk), META_STALE);
    assert_int_equal(fixture_status(&ours).sessions_open, 0);
    assert_int_equal(session_step(&ours, META_CMD_SESSION_SETTLE, closed).outcome, META_OK); /* so it was forgotten */

    const struct meta_history_put early = { .step = META_HISTORY_SALVAGED, .mark.era = history_of(&ours)->era };
    (void)session_open(&ours);
    assert_int_equal(step_apply(&ours, voter), META_OK);
    assert_int_equal(fixture_status(&ours).sessions_open, 1);
    assert_int_equal(step_apply(&ours, early), META_STALE);
    fixture_reopen(&ours);
    assert_true(history_of(&ours)->is_forked && node_id_equal(history_of(&ours)->witness, disk.node));
    assert_int_equal(step_apply(&ours, (struct meta_history_put){ .step = META_HISTORY_SALVAGED, .mark = mark_of(&ours) }), META_OK);
    assert_int_equal(step_apply(&ours, voter), META_STALE);
    assert_false(history_of(&ours)->is_forked);
    fixture_close(&ours);
    fixture_close(&lost);
}

static void a_recovery_is_no_fork_but_undoing_one_is(void **state)
{
    (void)state;
    static struct fixture recovered, lost;
    histories_open(&recovered, &lost);
    const struct meta_command resume = { .type = META_CMD_HISTORY_RESUME, .history_resume = { 1 } }; /* the clock is not set */
    assert_int_equal(fixture_apply(&recovered, &resume).outcome, META_OK);
    assert_int_equal(step_apply(&recovered, (struct meta_history_put){ .step = META_HISTORY_DISK_DIFFERS, .mark = mark_of(&lost) }),
                     META_STALE);
    const struct meta_history_put later = { .step = META_HISTORY_DISK_DIFFERS, .mark = mark_of(&recovered) };
    assert_int_equal(step_apply(&lost, later), META_OK);
    assert_int_equal(step_apply(&lost, later), META_STALE);
    fixture_close(&recovered);
    fixture_close(&lost);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mark_proves_a_fork_only_if_its_entry_is_lost),
        cmocka_unit_test(a_follower_that_lags_never_differs),
        cmocka_unit_test(two_histories_share_no_new_id),
        cmocka_unit_test(a_fork_lasts_until_a_salvage_that_knew_all_of_it),
        cmocka_unit_test(a_recovery_is_no_fork_but_undoing_one_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
