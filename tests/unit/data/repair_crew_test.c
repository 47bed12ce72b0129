/*
 * Goal: who gets an extent, for how long, and how many a disk bears.
 * Method: crew and load on virtual time, with the map of data_world (seven nodes with a disk each); the test plays the workers.
 */
#include "common/rpc/rpc_schema.h"
#include "tests/lib/data_world.h"
#include "upkeep/rebuild_load.h"
#include "upkeep/repair_crew.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define WORKERS 200
#define SEATS   3
#define LEADER  250

static struct data_world world;
static struct repair_crew *crew;
static struct rebuild_load load;
static struct rebuild_claim claim;
static uint64_t term;

static struct worker {
    struct rpc_peer peer;
    struct rpc_call ask;
    struct enc head;
    uint8_t slots;
    bool serves;
    bool asks; /* again, when it is answered */
    unsigned orders;
} workers[WORKERS];

static struct seat {
    struct repair_seat seat;
    unsigned lapsed, ended;
} seats[SEATS];

static void run_for(uint64_t ms)
{
    (void)turn_env_run(&world.env, NULL, NULL, ms);
}

static uint64_t term_of(void *data)
{
    (void)data;
    return term;
}

static void address_of(void *data, struct node_id node, char ret_address[CLUSTER_ADDRESS_BYTES_MAX + 1])
{
    (void)data;
    id_hex(node.bytes, ret_address);
}

static void nothing(void *data)
{
    (void)data;
}

/* On disks 0 to 5; shard 5 goes to disk 6, and `missing` say whether it has to be decoded. */
static struct extent extent_of(uint32_t missing)
{
    return (struct extent){ .id = { { 1 } },
                            .code = { MATRIX_CAUCHY, 4, 2, 4096 },
                            .logical_bytes = 16384,
                            .stored_bytes = 16384,
                            .group = 7,
                            .position = { 0, 1, 2, 3, 4, 5 },
                            .missing = missing,
                            .class_k = 4,
                            .class_m = 2 };
}

static struct rebuild_claim claim_of(uint32_t missing)
{
    const struct extent extent = extent_of(missing);
    struct rebuild_plan plan = { .after = extent, .targets = 1u << 5 };
    struct rebuild_claim made;
    plan.after.position[5] = 6;
    rebuild_claim_make(&load, world.map, &extent, &plan, &made);
    return made;
}

static void on_granted(struct repair_seat *seat)
{
    (void)seat;
}

static void on_ended(struct repair_seat *seat, const struct repair_report *report)
{
    struct seat *own = container_of(seat, struct seat, seat);
    own->lapsed += report == NULL;
    own->ended += report != NULL;
    repair_crew_leave(crew, seat);
}

static int begin(void **state)
{
    const struct data_config data = data_config_default();
    const struct repair_crew_config config = { .self = { { LEADER } }, .term = term_of, .address = address_of };
    (void)state;
    data_world_open(&world, 7, &data);
    for (uint8_t i = 0; i < WORKERS; i++) {
        workers[i] = (struct worker){ .peer = { .role = ROLE_STORAGE_NODE, .node = { { (uint8_t)(i + 1) } } } };
    }
    for (unsigned i = 0; i < world.meta_service.disk_count; i++) {
        world.meta_service.disks[i].node = workers[i].peer.node;
    }
    world.meta_service.map_changes++;
    cluster_map_refresh(world.map, NULL, NULL);
    run_for(10);
    term = 5;
    load = (struct rebuild_load){ .disks.count = 0 };
    claim = claim_of(1u << 5);
    for (unsigned i = 0; i < SEATS; i++) {
        seats[i] = (struct seat){ .seat = { .claim = &claim, .on_granted = on_granted, .on_ended = on_ended } };
    }
    crew = repair_crew_new(&config, &world.env.executor.executor, &load, nothing, NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SEATS; i++) {
        repair_crew_leave(crew, &seats[i].seat);
    }
    for (unsigned i = 0; i < WORKERS; i++) {
        workers[i].asks = false;
    }
    repair_crew_free(crew);
    rebuild_load_done(&load);
    data_world_close(&world);
    return 0;
}

static void ask_send(struct worker *worker);

static void on_answer(struct rpc_call *call)
{
    struct worker *worker = call->data;
    struct repair_order order;
    worker->orders += call->status == ERRC_OK && repair_order_decode(enc_slice(&call->reply), &order) == ERRC_OK;
    rpc_call_release(call);
    enc_free(&worker->head);
    if (worker->asks && call->status == ERRC_OK) {
        ask_send(worker);
    }
}

static void ask_send(struct worker *worker)
{
    repair_ask_encode(&worker->head, &(struct repair_ask){ worker->slots, worker->serves });
    worker->ask = (struct rpc_call){ .method = RPC_REPAIR_ASK,
                                     .head = enc_slice(&worker->head),
                                     .peer = &worker->peer,
                                     .reply_to = &world.env.executor.executor,
                                     .done = on_answer,
                                     .data = worker };
    rpc_call_start(repair_crew_channel(crew), &worker->ask);
}

static void comes(unsigned worker, uint8_t slots)
{
    workers[worker].slots = slots;
    workers[worker].asks = true;
    ask_send(&workers[worker]);
    run_for(1);
}

static void on_reported(struct rpc_call *call)
{
    (void)call;
}

static enum errc report(unsigned worker, struct repair_lease lease, bool ended)
{
    struct enc head = ENC_INIT;
    repair_report_encode(&head, &(struct repair_report){ .lease = lease, .ended = ended });
    struct rpc_call call = { .method = RPC_REPAIR_REPORT,
                             .head = enc_slice(&head),
                             .peer = &workers[worker].peer,
                             .reply_to = &world.env.executor.executor,
                             .done = on_reported };
    rpc_call_start(repair_crew_channel(crew), &call);
    (void)turn_env_drain(&world.env);
    enc_free(&head);
    return call.status;
}

/* Who has it; -1: nobody yet. */
static int holder(unsigned seat)
{
    const struct repair_seat *own = &seats[seat].seat;
    return own->state == SEAT_SEEKING ? -1 : own->role == ROLE_METADATA ? LEADER : own->worker.bytes[0] - 1;
}

static int seek(unsigned seat)
{
    repair_crew_seek(crew, &seats[seat].seat);
    return holder(seat);
}

static struct repair_lease order(unsigned seat)
{
    const struct repair_order given = { .lease = seats[seat].seat.lease,
                                        .before = extent_of(1u << 5),
                                        .after = extent_of(0),
                                        .targets = 1u << 5,
                                        .source_count = 6,
                                        .place_count = 6 };
    repair_crew_order(crew, &seats[seat].seat, &given);
    run_for(1);
    return given.lease;
}

static void fails(unsigned seat)
{
    repair_crew_debit(&seats[seat].seat);
    repair_crew_leave(crew, &seats[seat].seat);
}

/* ---- the crew ---- */

static void the_leader_works_alone_one_at_a_time(void **state)
{
    (void)state;
    comes(0, 0); /* it serves clients */
    assert_int_equal(seek(0), LEADER);
    assert_int_equal(seek(1), -1);
    repair_crew_leave(crew, &seats[0].seat);
    assert_int_equal(holder(1), LEADER);
}

static void below_the_level_nothing_is_lent(void **state)
{
    (void)state;
    term = 0;
    comes(0, 4);
    assert_int_equal(repair_crew_slots(crew), 0);
    assert_int_equal(seek(0), LEADER);
    assert_int_equal(seats[0].seat.lease.count, 0);
}

static void a_worker_gets_what_it_says_it_takes(void **state)
{
    (void)state;
    comes(0, 2);
    assert_int_equal(seek(0), 0);
    assert_int_equal(seek(1), 0);
    assert_int_equal(seek(2), -1);
    struct repair_lease first = order(0);
    struct repair_lease second = order(1);
    assert_int_equal(workers[0].orders, 2);
    assert_true(first.term == term && repair_lease_older(first, second));
    assert_int_equal(report(1, first, true), ERRC_NOT_FOUND); /* not its own */
    assert_int_equal(report(0, first, true), ERRC_OK);
    assert_int_equal(report(0, first, true), ERRC_NOT_FOUND); /* said twice */
    assert_int_equal(seats[0].ended, 1);
    assert_int_equal(holder(2), 0);
}

static void a_lease_lasts_while_it_is_reported(void **state)
{
    (void)state;
    comes(0, 1);
    assert_int_equal(seek(0), 0);
    struct repair_lease lease = order(0);
    for (unsigned s = 0; s < 20; s++) {
        run_for(1000);
        assert_int_equal(report(0, lease, false), ERRC_OK);
    }
    workers[0].asks = false;
    run_for(REPAIR_LEASE_MS - 100);
    assert_int_equal(seats[0].lapsed, 0);
    run_for(400);
    assert_int_equal(seats[0].lapsed, 1);
    assert_int_equal(report(0, lease, true), ERRC_NOT_FOUND);
    assert_int_equal(seek(0), LEADER);
    assert_true(repair_lease_older(lease, seats[0].seat.lease));
}

static void no_lease_lasts_for_ever(void **state)
{
    (void)state;
    comes(0, 1);
    assert_int_equal(seek(0), 0);
    struct repair_lease lease = order(0);
    unsigned seconds = 0;
    for (; seconds < 3600 && report(0, lease, false) == ERRC_OK; seconds++) {
        run_for(1000);
    }
    assert_in_range(seconds, REPAIR_LEASE_MS_MAX / 1000, REPAIR_LEASE_MS_MAX / 1000 + 1);
}

static void two_fail_and_the_leader_does_it(void **state)
{
    (void)state;
    comes(6, 1);
    comes(7, 1);
    comes(8, 1);
    int first = seek(0);
    fails(0);
    int second = seek(0);
    assert_int_not_equal(first, second);
    fails(0);
    assert_int_equal(seek(0), LEADER);
    assert_int_equal(repair_crew_slots(crew), 3); /* it may be the extent's fault */
    repair_crew_credit(crew, &seats[0].seat, 1);
    workers[0].peer.role = ROLE_GATEWAY;
    comes(0, 2);
    assert_int_equal(repair_crew_slots(crew), 2); /* it was theirs, and may be that of all storage nodes */
    run_for(30100);
    assert_int_equal(repair_crew_slots(crew), 5);
}

static void who_fails_again_rests_longer(void **state)
{
    (void)state;
    comes(6, 1);
    for (unsigned seat = 0; seat < 2; seat++) {
        assert_int_equal(seek(seat), 6);
        fails(seat);
        assert_int_equal(seek(seat), LEADER);
        repair_crew_credit(crew, &seats[seat].seat, 1);
        repair_crew_leave(crew, &seats[seat].seat);
        run_for((2000u << seat) - 500);
        assert_int_equal(repair_crew_slots(crew), 0);
        run_for(1000);
        assert_int_equal(repair_crew_slots(crew), 1);
    }
}

static void a_copy_is_carried_by_one_of_its_ends(void **state)
{
    (void)state;
    struct rebuild_claim others[2] = { claim_of(0), claim_of(0) };
    claim = claim_of(0);
    assert_true(rebuild_claim_take(&others[0]) && rebuild_claim_take(&others[1]) && rebuild_claim_take(&claim));
    comes(8, 4);
    comes(6, 1);
    comes(5, 1);
    assert_int_equal(seek(0) + seek(1), 5 + 6);
    assert_int_equal(seek(2), 8);
}

static void a_busy_target_does_not_decode(void **state)
{
    (void)state;
    struct rebuild_claim others[2] = { claim_of(1u << 5), claim_of(1u << 5) };
    assert_true(rebuild_claim_take(&others[0]) && rebuild_claim_take(&others[1]) && rebuild_claim_take(&claim));
    workers[7].peer.role = ROLE_GATEWAY;
    comes(6, 4);
    comes(7, 4);
    comes(8, 4);
    assert_int_equal(seek(0), 8);
    assert_int_equal(seek(1), 7);
    assert_int_equal(seek(2), 6);
}

/* ---- the load ---- */

/* How many such rebuilds are let in at once. */
static unsigned borne(uint32_t missing)
{
    struct rebuild_claim claims[REBUILD_WINDOW_MAX + 1];
    unsigned count = 0;
    do {
        claims[count] = claim_of(missing);
    } while (rebuild_claim_take(&claims[count]) && ++count <= REBUILD_WINDOW_MAX);
    for (unsigned i = 0; i < count; i++) {
        rebuild_claim_give(&claims[i]);
    }
    return count;
}

static void judged(unsigned times, bool slow)
{
    for (unsigned i = 0; i < times; i++) {
        struct rebuild_claim one = claim_of(0);
        assert_true(rebuild_claim_take(&one));
        rebuild_claim_judge(&one, slow);
        rebuild_claim_give(&one);
    }
}

static void a_disk_that_is_kept_busy_gets_less(void **state)
{
    (void)state;
    assert_int_equal(borne(0), REBUILD_WINDOW_FIRST);
    judged(100, false);
    assert_int_equal(borne(0), REBUILD_WINDOW_MAX);
    judged(100, true);
    assert_int_equal(borne(0), 1);
    assert_int_equal(borne(1u << 5), 1);
    assert_int_equal(borne(1u << 5 | 1u << 4), REBUILD_WINDOW_MAX); /* none to spare */
}

static void beside_clients_a_prompt_disk_gets_little(void **state)
{
    (void)state;
    judged(100, false);
    rebuild_load_serving(&load, true);
    assert_int_equal(borne(0), REBUILD_WINDOW_SERVING);
    assert_int_equal(borne(1u << 5 | 1u << 4), REBUILD_WINDOW_MAX); /* none to spare */
    judged(1, true);
    assert_int_equal(borne(0), REBUILD_WINDOW_SERVING - 1);
    rebuild_load_serving(&load, false);
    judged(100, false);
    assert_int_equal(borne(0), REBUILD_WINDOW_MAX);
}

static void a_busy_node_among_many_slows_only_its_own_disks(void **state)
{
    (void)state;
    judged(100, false);
    workers[100].serves = true;
    for (unsigned i = 0; i < WORKERS; i++) {
        comes(i, 4);
    }
    assert_int_equal(repair_crew_slots(crew), 4 * WORKERS);
    assert_int_equal(borne(0), REBUILD_WINDOW_MAX);
    workers[6].serves = true;
    run_for(2 * REPAIR_ASK_MS);
    assert_int_equal(borne(0), REBUILD_WINDOW_SERVING);
    assert_false(repair_crew_serves_clients(crew));
    workers[101].serves = workers[102].serves = workers[103].serves = true;
    run_for(2 * REPAIR_ASK_MS);
    assert_true(repair_crew_serves_clients(crew));
}

static void sources_take_turns(void **state)
{
    (void)state;
    struct rebuild_claim second = claim_of(1u << 5);
    assert_true(rebuild_claim_take(&claim) && rebuild_claim_take(&second));
    assert_int_equal(__builtin_popcount(claim.read), 4);
    assert_int_equal(claim.read | second.read, 0x1f);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_leader_works_alone_one_at_a_time),
        TEST(below_the_level_nothing_is_lent),
        TEST(a_worker_gets_what_it_says_it_takes),
        TEST(a_lease_lasts_while_it_is_reported),
        TEST(no_lease_lasts_for_ever),
        TEST(two_fail_and_the_leader_does_it),
        TEST(who_fails_again_rests_longer),
        TEST(a_copy_is_carried_by_one_of_its_ends),
        TEST(a_busy_target_does_not_decode),
        TEST(a_disk_that_is_kept_busy_gets_less),
        TEST(beside_clients_a_prompt_disk_gets_little),
        TEST(a_busy_node_among_many_slows_only_its_own_disks),
        TEST(sources_take_turns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
