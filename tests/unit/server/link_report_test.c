/* Which troubles of a link reach the leader's list, in simulated time. */
#include "common/messages/recovery_messages.h"
#include "server/cluster/links/link_history.h"
#include "server/cluster/links/link_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define SEEDS 500

static unsigned draw(unsigned *seed, unsigned below)
{
    return (unsigned)rand_r(seed) % below;
}

#define SECOND_MS UINT64_C(1000)
#define BEGIN_S   100U
#define END_S     200U

static const struct node_id gateway = { { 1 } }, target = { { 2 } };

enum fault { CUT, CUT_FROM_LEADER, FLAPPING, RESTART, PAUSE };

struct run {
    enum fault fault;
    unsigned length_s, greeting_s, phase_s;
    unsigned lag_s; /* until the gateway notices the end */
    struct link_history history;
    struct link_table leader, follower;
    unsigned now_s, first_listed_s, last_listed_s, listed_count, failures, recoveries;
    uint8_t worst;
};

static void on_change(void *data, struct node_id to, uint8_t trouble)
{
    struct run *run = data;
    (void)to;
    run->failures += trouble != 0;
    run->recoveries += trouble == 0;
}

static void on_listed(void *data, const struct link_report *report)
{
    struct run *run = data;
    if (run->listed_count++ == 0) {
        run->first_listed_s = run->now_s;
    }
    run->last_listed_s = run->now_s;
    run->worst = report->links[0].trouble > run->worst ? report->links[0].trouble : run->worst;
}

static bool is_within(const struct run *run, unsigned length_s)
{
    return run->now_s >= BEGIN_S && run->now_s < BEGIN_S + length_s;
}

static void gateway_step(struct run *run, uint64_t now_ms)
{
    const bool is_troubled = is_within(run, run->length_s + run->lag_s);
    if (is_troubled) {
        const bool works = run->fault == FLAPPING && run->now_s / 3 % 2 == 0;
        link_history_note(&run->history, target, works ? TROUBLE_UNSTABLE : TROUBLE_UNREACHABLE, now_ms);
    }
    link_history_round_end(&run->history, now_ms, on_change, run);
    if (run->now_s % run->greeting_s != 0) {
        return;
    }
    struct link_report report = { .from = gateway, .uptime_ms = now_ms };
    link_history_report(&run->history, now_ms, &report);
    link_table_put(&run->follower, &report, false, now_ms);
    if (run->fault != CUT_FROM_LEADER || !is_troubled) {
        link_table_put(&run->leader, &report, false, now_ms);
    }
}

static void others_greet(struct run *run, uint64_t now_ms)
{
    struct link_reports relayed = { .count = 0 };
    link_table_relay(&run->follower, target, now_ms, &relayed);
    if (relayed.count > 0) {
        link_table_put(&run->leader, &relayed.reports[0], true, now_ms);
    }
    struct link_report report = { .from = target, .uptime_ms = now_ms };
    if (run->fault == RESTART && run->now_s >= BEGIN_S) { /* it greets before it opens its port */
        report.uptime_ms = is_within(run, run->length_s) ? 0 : now_ms - (BEGIN_S + run->length_s) * SECOND_MS;
    }
    if (run->fault != PAUSE || !is_within(run, run->length_s)) {
        link_table_put(&run->leader, &report, false, now_ms);
    }
}

static struct run simulated(unsigned seed, enum fault fault, unsigned least_s, unsigned most_s)
{
    struct run run = { .fault = fault, .length_s = least_s + draw(&seed, most_s - least_s + 1) };
    run.greeting_s = 1 + draw(&seed, 4);
    run.phase_s = draw(&seed, run.greeting_s);
    run.lag_s = fault >= RESTART ? draw(&seed, 7) : 0;
    for (run.now_s = 1; run.now_s < END_S; run.now_s++) {
        const uint64_t now_ms = run.now_s * SECOND_MS;
        gateway_step(&run, now_ms);
        if (run.now_s % run.greeting_s == run.phase_s) {
            others_greet(&run, now_ms);
        }
        link_table_expire(&run.leader, now_ms);
        link_table_walk(&run.leader, on_listed, &run);
    }
    link_table_expire(&run.leader, END_S * SECOND_MS + LINK_REPORT_LIFE_MS);
    assert_int_equal(run.leader.processes.count + run.history.links.count, 0);
    assert_int_equal(run.failures, run.recoveries);
    link_history_free(&run.history);
    link_table_free(&run.leader);
    link_table_free(&run.follower);
    return run;
}

static void blips_restarts_and_pauses_are_never_listed(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        const struct run blip = simulated(seed, CUT, 1, 5);
        assert_int_equal(blip.listed_count + blip.failures, 0);
        assert_int_equal(simulated(seed, RESTART, 1, 60).listed_count, 0);
        assert_int_equal(simulated(seed, PAUSE, 5, 60).listed_count, 0);
    }
}

static void a_lasting_fault_is_listed_without_a_break_until_it_ends(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        const struct run run = simulated(seed, (enum fault)(seed % RESTART), 20, 60);
        assert_in_range(run.first_listed_s - BEGIN_S, 5, 15);
        assert_in_range(run.last_listed_s - BEGIN_S, run.length_s - 1, run.length_s + 4);
        assert_int_equal(run.listed_count, run.last_listed_s - run.first_listed_s + 1);
        assert_int_equal(run.worst, run.fault == FLAPPING ? TROUBLE_UNSTABLE : TROUBLE_UNREACHABLE);
        assert_int_equal(run.failures, 1);
    }
}

static void a_full_report_has_the_worst_links(void **state)
{
    struct run run = { .fault = CUT };
    struct link_report report = { .link_count = 0 };
    (void)state;
    for (uint64_t now_ms = 0; now_ms <= LINK_LASTING_MS; now_ms += SECOND_MS) {
        for (uint8_t i = 1; i <= 200; i++) {
            link_history_note(&run.history, (struct node_id){ { i } }, i == 150 ? TROUBLE_STALLED : TROUBLE_SLOW, now_ms);
        }
        link_history_round_end(&run.history, now_ms, on_change, &run);
    }
    link_history_report(&run.history, LINK_LASTING_MS, &report);
    assert_int_equal(report.link_count, LINK_REPORT_LINKS_MAX);
    assert_int_equal(report.links[0].to.bytes[0], 150);
    link_history_free(&run.history);
}

static void a_greeting_without_reports_has_the_bytes_of_level_11(void **state)
{
    struct enc bytes = ENC_INIT;
    struct cluster_greeting greeting = { slice_str("a"), 2, 3, SLICE_EMPTY };
    struct link_reports reports = { 1, { { .link_count = 1, .links = { { target, TROUBLE_STALLED, 7 } } } } };
    (void)state;
    cluster_greeting_encode(&bytes, &greeting);
    assert_true(slice_equal_str(enc_slice(&bytes), "\1a\2\3"));
    link_reports_encode(&bytes, &reports);
    assert_int_equal(cluster_greeting_decode(enc_slice(&bytes), &greeting), ERRC_OK);
    assert_int_equal(link_reports_decode(greeting.link_reports, &reports), ERRC_OK);
    assert_int_equal(reports.reports[0].links[0].age_ms, 7);
    bytes.data[bytes.len - 2] = TROUBLE_UNREACHABLE + 1;
    assert_int_equal(link_reports_decode(greeting.link_reports, &reports), ERRC_CORRUPT);
    enc_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blips_restarts_and_pauses_are_never_listed),
        cmocka_unit_test(a_lasting_fault_is_listed_without_a_break_until_it_ends),
        cmocka_unit_test(a_full_report_has_the_worst_links),
        cmocka_unit_test(a_greeting_without_reports_has_the_bytes_of_level_11),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
