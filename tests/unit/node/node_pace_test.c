/* node_pace_test - which of a node's disks count as slow, and for how long. */
#include "storage-node/node_pace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DISKS_MAX 4
#define NS_PER_MS UINT64_C(1000000)

/* Each disk has one call that takes so long, or none for 0. Returns the slow disks as bits. */
static unsigned window_pass(struct disk_pace *disks, unsigned count, enum pace_kind kind, const unsigned *took_ms)
{
    struct disk_pace *paces[DISKS_MAX] = { NULL };
    for (unsigned i = 0; i < count; i++) {
        paces[i] = &disks[i];
        if (took_ms[i] > 0) {
            pace_note(&disks[i], kind, took_ms[i] * NS_PER_MS);
        }
    }
    pace_window_end(paces, count);
    unsigned slow = 0;
    for (unsigned i = 0; i < count; i++) {
        slow |= (unsigned)atomic_load(&disks[i].is_slow) << i;
    }
    return slow;
}

static void only_a_lasting_outlier_is_slow(void **state)
{
    (void)state;
    static const struct {
        unsigned count, took_ms[DISKS_MAX], slow;
    } cases[] = {
        { 2, { 900, 5 }, 1 },
        { 2, { 200, 1 }, 0 },             /* a hard disk beside an SSD */
        { 3, { 900, 600, 700 }, 0 },      /* all are overloaded */
        { 4, { 900, 600, 700, 1 }, 0 },   /* likewise, but for an SSD */
        { 4, { 10, 900, 800, 10 }, 0x6 }, /* two at once */
        { 1, { 900 }, 0 },
        { 2, { 0, 900 }, 0 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (enum pace_kind kind = PACE_READ; kind < PACE_KINDS; kind++) {
            struct disk_pace disks[DISKS_MAX] = { 0 };
            assert_int_equal(window_pass(disks, cases[i].count, kind, cases[i].took_ms), 0);
            assert_int_equal(window_pass(disks, cases[i].count, kind, cases[i].took_ms), 0); /* one spin-up can reach into two */
            assert_int_equal(window_pass(disks, cases[i].count, kind, cases[i].took_ms), cases[i].slow);
            assert_int_equal(window_pass(disks, cases[i].count, kind, (const unsigned[]){ 1, 1, 1, 1 }), 0);
        }
    }
}

static void slow_syncs_are_remembered_for_a_minute_despite_quick_reads(void **state)
{
    (void)state;
    struct disk_pace disks[2] = { 0 };
    (void)window_pass(disks, 2, PACE_SYNC, (const unsigned[]){ 900, 1 });
    (void)window_pass(disks, 2, PACE_SYNC, (const unsigned[]){ 900, 1 });
    unsigned slow = window_pass(disks, 2, PACE_SYNC, (const unsigned[]){ 900, 1 });
    for (uint64_t passed_ns = 0; passed_ns < 60000 * NS_PER_MS; passed_ns += PACE_WINDOW_NS) {
        assert_int_equal(slow, 1);
        slow = window_pass(disks, 2, PACE_READ, (const unsigned[]){ 1, 1 });
    }
    assert_int_equal(slow, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_lasting_outlier_is_slow),
        cmocka_unit_test(slow_syncs_are_remembered_for_a_minute_despite_quick_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
