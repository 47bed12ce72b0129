/* Goal: new requests are refused when, and only when, those before them wait for long and go on waiting. Time is virtual. */
#include "gateway/request/overload.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define MS UINT64_C(1000000)
#define START (1000000 * MS)
#define STEP_MS 10u
#define CLIENTS_MAX 10000u

static struct overload overload;

static int fresh(void **state)
{
    (void)state;
    overload_init(&overload);
    return 0;
}

static bool is_taken(uint64_t now_ns)
{
    return overload_take(&overload, true, now_ns) == OVERLOAD_KINDS;
}

/* ---- clients that ask again as soon as they have an answer, and a second after a refusal ---- */

struct clients {
    unsigned count;
    unsigned rate;                 /* answers in a second */
    unsigned pause_ms;             /* answers come in batches so far apart; 0: one by one */
    uint64_t now_ms;
    uint64_t asked_ms[CLIENTS_MAX];/* 0: waits for nothing */
    uint64_t next_ms[CLIENTS_MAX]; /* earliest time of its next request */
    unsigned queue[CLIENTS_MAX];   /* first come, first served */
    unsigned first, queued;
    /* of the last clients_run() */
    unsigned answered, refused, over;
    uint64_t longest_ms;
};

static struct clients clients;

static void clients_begin(unsigned count, unsigned rate)
{
    memset(&clients, 0, sizeof(clients));
    clients.count = count;
    clients.rate = rate;
    clients.now_ms = 1000000;
}

static void clients_ask(void)
{
    for (unsigned i = 0; i < clients.count; i++) {
        if (clients.asked_ms[i] != 0 || clients.next_ms[i] > clients.now_ms) {
            continue;
        }
        if (!is_taken(clients.now_ms * MS)) {
            clients.refused++;
            clients.next_ms[i] = clients.now_ms + 1000;
            continue;
        }
        overload_asked(&overload, OVERLOAD_COMMANDS);
        clients.asked_ms[i] = clients.now_ms;
        clients.queue[(clients.first + clients.queued++) % CLIENTS_MAX] = i;
    }
}

static void clients_answer(unsigned count)
{
    for (; count > 0 && clients.queued > 0; count--, clients.queued--) {
        unsigned i = clients.queue[clients.first];
        uint64_t waited_ms = clients.now_ms - clients.asked_ms[i];
        clients.first = (clients.first + 1) % CLIENTS_MAX;
        clients.over += overload_answered(&overload, OVERLOAD_COMMANDS, clients.asked_ms[i] * MS, clients.now_ms * MS);
        clients.asked_ms[i] = 0;
        clients.longest_ms = waited_ms > clients.longest_ms ? waited_ms : clients.longest_ms;
        clients.answered++;
    }
}

static void clients_run(unsigned seconds)
{
    clients.answered = clients.refused = clients.over = 0;
    clients.longest_ms = 0;
    for (uint64_t end_ms = clients.now_ms + seconds * 1000u; clients.now_ms < end_ms;) {
        clients_ask();
        clients.now_ms += STEP_MS;
        if (clients.pause_ms == 0) {
            clients_answer(clients.rate * STEP_MS / 1000);
        } else if (clients.now_ms % clients.pause_ms == 0) {
            clients_answer(clients.queued);
        }
    }
}

static void a_thousand_clients_are_never_refused(void **state)
{
    (void)state;
    clients_begin(1000, 2000);
    clients_run(60);
    assert_int_equal(clients.refused, 0);
    assert_in_range(clients.longest_ms, 400, 600);
}

static void ten_thousand_are_refused_in_part_and_the_rest_is_answered_soon(void **state)
{
    (void)state;
    clients_begin(10000, 2000);
    clients_run(10); /* the first 10,000 were all taken: nothing was known of them */
    clients_run(60);
    assert_true(clients.refused > 0);
    assert_true(overload.queues[OVERLOAD_COMMANDS].refusing);
    assert_int_equal(clients.over, 0); /* one line in the log, however long it lasts */
    assert_in_range(clients.longest_ms, 500, 2000);
    assert_in_range(clients.answered, 60 * 1900, 60 * 2000); /* no time is lost */
}

static void it_is_over_when_clients_leave(void **state)
{
    (void)state;
    clients_begin(10000, 2000);
    clients_run(20);
    clients.count = 500;
    clients_run(5);
    assert_int_equal(clients.over, 0);
    clients_run(30);
    assert_int_equal(clients.refused, 0);
    assert_int_equal(clients.over, 1);
    assert_true(overload.queues[OVERLOAD_COMMANDS].room > 10000); /* forgotten */
}

static void a_server_that_becomes_quicker_takes_more(void **state)
{
    (void)state;
    clients_begin(10000, 1000);
    clients_run(20);
    clients.rate = 5000;
    clients_run(20);
    clients_run(20);
    assert_in_range(clients.answered, 20 * 4500, 20 * 5000);
}

/* Each sync of the metadata takes three seconds: writes wait for one or two of them. */
static void slow_disks_refuse_writes_and_no_reads(void **state)
{
    (void)state;
    clients_begin(2000, 0);
    clients.pause_ms = 3000;
    clients_run(30);
    assert_true(clients.refused > 0);
    assert_true(clients.answered >= 9 * OVERLOAD_ROOM_MIN);
    assert_int_equal(overload_take(&overload, false, clients.now_ms * MS), OVERLOAD_KINDS);
}

static void with_few_clients_nothing_is_ever_refused(void **state)
{
    (void)state;
    clients_begin(OVERLOAD_ROOM_MIN, 0);
    clients.pause_ms = 10000;
    clients_run(100);
    assert_int_equal(clients.refused, 0);
}

static void an_election_decides_nothing(void **state)
{
    (void)state;
    clients_begin(1000, 4000);
    clients_run(10);
    for (unsigned i = 0; i < 10; i++) { /* wherever in an interval it begins */
        clients.rate = 0;
        clients_run(3);
        assert_int_equal(clients.refused, 0);
        clients.rate = 4000;
        clients.now_ms += 130;
        clients_run(2);
        assert_int_equal(clients.refused, 0);
    }
}

/* One answer that came late, then silence, then a burst. */
static void what_was_long_ago_decides_nothing(void **state)
{
    (void)state;
    overload_asked(&overload, OVERLOAD_COMMANDS);
    assert_false(overload_answered(&overload, OVERLOAD_COMMANDS, START, START + 20000 * MS));
    clients_begin(5000, 10000);
    clients.now_ms += 3600000;
    clients_run(2);
    assert_int_equal(clients.refused, 0);
}

/* Three listings of seconds, one after the other, while a thousand others are answered quickly. */
static void slow_questions_among_quick_ones_are_no_overload(void **state)
{
    (void)state;
    clients_begin(1000, 10000);
    for (unsigned i = 0; i < 3; i++) {
        uint64_t asked_ns = clients.now_ms * MS;
        overload_asked(&overload, OVERLOAD_COMMANDS);
        clients_run(5);
        (void)overload_answered(&overload, OVERLOAD_COMMANDS, asked_ns, clients.now_ms * MS);
        assert_int_equal(clients.refused, 0);
    }
}

/* Heads of many at once, before any has asked: no more than there is room for. Those that then do not ask hold no place for long. */
static void clients_that_send_no_body_keep_nobody_out(void **state)
{
    (void)state;
    overload.queues[OVERLOAD_COMMANDS].room = OVERLOAD_ROOM_MIN;
    for (unsigned i = 0; i < OVERLOAD_ROOM_MIN; i++) {
        assert_true(is_taken(START));
    }
    assert_false(is_taken(START + 100 * MS));
    assert_true(is_taken(START + OVERLOAD_TAKEN_MS * MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_thousand_clients_are_never_refused, fresh),
        cmocka_unit_test_setup(ten_thousand_are_refused_in_part_and_the_rest_is_answered_soon, fresh),
        cmocka_unit_test_setup(it_is_over_when_clients_leave, fresh),
        cmocka_unit_test_setup(a_server_that_becomes_quicker_takes_more, fresh),
        cmocka_unit_test_setup(slow_disks_refuse_writes_and_no_reads, fresh),
        cmocka_unit_test_setup(with_few_clients_nothing_is_ever_refused, fresh),
        cmocka_unit_test_setup(an_election_decides_nothing, fresh),
        cmocka_unit_test_setup(what_was_long_ago_decides_nothing, fresh),
        cmocka_unit_test_setup(clients_that_send_no_body_keep_nobody_out, fresh),
        cmocka_unit_test_setup(slow_questions_among_quick_ones_are_no_overload, fresh),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
