/*
 * Goal: packing, unpacking and garbage collection are as fast as the clients that make work for them, and the packer's backlog is bounded.
 *
 * Method: in a simulated cluster whose round trips are the limit, many clients write or delete as fast as they can. The test compares
 * the virtual time that they take with the time that the background work takes for the same objects.
 */
#include "common/base/mem.h"
#include "tests/sim/lib/cluster_sim.h"
#include "tests/sim/lib/object_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#define CLIENTS       64
#define OBJECTS       2048
#define OBJECT_BYTES  4096
#define PACK_OBJECTS  32 /* at most, in one extent */
#define UPLOADS       512
#define BACKLOG_BYTES (2u << 20)
#define DELAY_US      5000
#define LIMIT_MS      120000

static struct cluster_sim cluster;
static unsigned pending;
static uint8_t upload_ids[UPLOADS][16];

static uint64_t now_ms(void)
{
    return env_now_ns(env_sim_env(cluster.sim)) / 1000000;
}

static void pending_await(unsigned most)
{
    while (pending > most) {
        assert_true(env_sim_step(cluster.sim));
    }
}

/* ---- clients ---- */

static void on_decided(struct meta_op *op)
{
    assert_true(op->status == ERRC_OK && op->result.outcome == META_OK);
    if (op->data != NULL) {
        memcpy(op->data, op->result.upload_id, sizeof(op->result.upload_id));
    }
    pending--;
    meta_op_release(op);
    mem_free(op);
}

static void propose(const struct meta_command *command, uint8_t *ret_upload_id)
{
    struct meta_op *op = mem_zalloc(sizeof(*op));
    pending++;
    meta_op_init(op, cluster.gateways[0]->process.home, NULL, on_decided, ret_upload_id);
    meta_propose(&cluster.gateways[0]->meta, op, command);
}

/* As object_sim names it; valid until the next call. */
static struct slice key_of(unsigned number)
{
    static char key[16];
    (void)snprintf(key, sizeof(key), "%u", number);
    return slice_str(key);
}

static void inline_put(unsigned number)
{
    uint8_t bytes[OBJECT_BYTES];
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    object_sim_content(number, bytes, sizeof(bytes));
    command.object_put = (struct meta_object_put){
        .bucket_id = cluster.bucket,
        .key = key_of(number),
        .row = { .nonce = number + 1, .mtime_ms = 1000, .size = sizeof(bytes), .etag = slice_str("etag") },
        .body = { .data_kind = META_DATA_INLINE, .inline_bytes = slice_of(bytes, sizeof(bytes)) },
    };
    propose(&command, NULL);
}

static void object_delete(unsigned number)
{
    propose(
        &(struct meta_command){ .type = META_CMD_OBJECT_DELETE, .object_delete = { .bucket_id = cluster.bucket, .key = key_of(number) } },
        NULL);
}

static void most_delete(unsigned number)
{
    if (number % 4 != 0) {
        object_delete(number);
    }
}

static void upload_create(unsigned number)
{
    propose(
        &(struct meta_command){ .type = META_CMD_UPLOAD_CREATE, .upload_create = { .bucket_id = cluster.bucket, .key = key_of(number) } },
        upload_ids[number]);
}

static void upload_abort(unsigned number)
{
    struct meta_command command = { .type = META_CMD_UPLOAD_ABORT, .upload_abort = { .bucket_id = cluster.bucket, .key = key_of(number) } };
    memcpy(command.upload_abort.upload_id, upload_ids[number], sizeof(upload_ids[number]));
    propose(&command, NULL);
}

static void on_object(struct object_sim *op)
{
    pending--;
    mem_free(op);
}

static struct object_sim *object_of(unsigned number)
{
    struct object_sim *op = mem_alloc(sizeof(*op));
    *op = (struct object_sim){
        .gateway = cluster.gateways[0], .bucket = cluster.bucket, .number = number, .bytes = OBJECT_BYTES, .done = on_object
    };
    pending++;
    return op;
}

static void extent_put(unsigned number)
{
    object_sim_put(object_of(number));
}

static void extent_get(unsigned number)
{
    object_sim_get(object_of(number));
}

/* Returns the milliseconds that they took. */
static uint64_t clients_run(unsigned count, void (*request)(unsigned number))
{
    const uint64_t began_ms = now_ms();
    for (unsigned number = 0; number < count; number++) {
        request(number);
        pending_await(CLIENTS - 1);
    }
    pending_await(0);
    return now_ms() - began_ms;
}

/* ---- background work ---- */

static uint64_t packed(void)
{
    return packer_packed(cluster.worker->packer);
}

static uint64_t unpacked(void)
{
    return packer_unpacked(cluster.worker->packer);
}

static uint64_t freed(void)
{
    return gc_worker_freed(cluster.worker->gc);
}

static uint64_t uploads_collected(void)
{
    struct meta_status status;
    assert_int_equal(cluster_sim_status(&cluster, &status), ERRC_OK);
    return UPLOADS - status.gc_items;
}

static void count_await(uint64_t (*count)(void), uint64_t least)
{
    for (const uint64_t began_ms = now_ms(); count() < least; env_sim_run_ms(cluster.sim, 1)) {
        assert_true(now_ms() - began_ms < LIMIT_MS);
    }
}

/* The workers have waited so far. Returns the milliseconds from their first result to the last. */
static uint64_t workers_run(uint64_t (*count)(void), uint64_t total)
{
    env_sim_run_ms(cluster.sim, 3000); /* sessions report that no read needs what was deleted */
    assert_int_equal(count(), 0);
    cluster.worker->deposed = false;
    count_await(count, 1);
    const uint64_t began_ms = now_ms();
    count_await(count, total);
    cluster.worker->deposed = true;
    return now_ms() - began_ms;
}

static void pace_check(const char *work, uint64_t workers_ms, uint64_t clients_ms, unsigned percent_max)
{
    print_message("%s took %llu ms, and the clients %llu ms\n", work, (unsigned long long)workers_ms, (unsigned long long)clients_ms);
    assert_true(workers_ms * 100 <= clients_ms * percent_max);
}

static void on_overflow(void *data, bool overflows)
{
    (void)data;
    voter_set_pack_overflow(cluster.voters[cluster_sim_leader(&cluster)]->voter, overflows);
}

static void on_stopped(void *data)
{
    (void)data;
    pending--;
}

static int begin(void **state)
{
    (void)state;
    cluster_sim_open(&cluster, 1, 6, 1);
    struct data_sim *worker = cluster.worker;
    env_sim_task_time(cluster.sim, 1000);
    net_sim_delay(cluster.net, DELAY_US);
    cluster.gateways[0]->store.config.inline_bytes_max = 0;
    pending = 1;
    packer_stop(worker->packer, on_stopped, NULL);
    pending_await(0);
    worker->packer = packer_start(&(struct packer_config){ .store = &worker->store,
                                                           .executor = worker->process.home,
                                                           .may = data_sim_leads,
                                                           .on_overflow = on_overflow,
                                                           .may_data = worker,
                                                           .backlog_bytes_max = BACKLOG_BYTES });
    worker->deposed = true;
    return 0;
}

static int end(void **state)
{
    (void)state;
    assert_int_equal(cluster_sim_audit(&cluster), 0);
    cluster_sim_close(&cluster);
    return 0;
}

/* ---- cases ---- */

static void packing_and_unpacking_keep_pace(void **state)
{
    (void)state;
    const uint64_t put_ms = clients_run(OBJECTS, inline_put);
    pace_check("packing", workers_run(packed, OBJECTS - PACK_OBJECTS), put_ms, 100);
    (void)clients_run(900, extent_get); /* later keys may be in the remainder that stays inline */
    const uint64_t delete_ms = clients_run(OBJECTS, most_delete);
    pace_check("unpacking", workers_run(unpacked, OBJECTS / 4 - PACK_OBJECTS), delete_ms, 100);
}

static void extents_are_freed_faster_than_they_are_deleted(void **state)
{
    (void)state;
    (void)clients_run(OBJECTS, extent_put);
    const uint64_t delete_ms = clients_run(OBJECTS, object_delete);
    pace_check("freeing", workers_run(freed, OBJECTS), delete_ms, 10);
}

static void uploads_are_collected_as_fast_as_they_are_aborted(void **state)
{
    (void)state;
    (void)clients_run(UPLOADS, upload_create);
    const uint64_t abort_ms = clients_run(UPLOADS, upload_abort);
    pace_check("collecting", workers_run(uploads_collected, UPLOADS), abort_ms, 125);
}

static uint64_t writes_inline(void)
{
    return !data_store_bypasses_packer(&cluster.gateways[0]->store, OBJECT_BYTES, 4);
}

/* The client writes 1 MiB a second. The packer looks, and the gateway asks, once a second. */
static void a_slow_packer_stops_inline_writes_until_it_has_caught_up(void **state)
{
    (void)state;
    unsigned written = 0;
    cluster.worker->deposed = false;
    env_sim_run_ms(cluster.sim, 2000);
    net_sim_rate(cluster.net, 256u << 10);
    while (writes_inline()) {
        inline_put(written++);
        env_sim_run_ms(cluster.sim, 4);
        assert_true((written - packed()) * OBJECT_BYTES <= BACKLOG_BYTES + (5u << 19));
    }
    assert_true((written - packed()) * OBJECT_BYTES >= BACKLOG_BYTES / 2);
    assert_false(data_store_bypasses_packer(&cluster.gateways[0]->store, PACK_OBJECT_BYTES_MIN - 1, 4));
    pending_await(0);
    net_sim_rate(cluster.net, 0);
    count_await(writes_inline, 1);
    count_await(packed, written - PACK_OBJECTS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(packing_and_unpacking_keep_pace),
        TEST(extents_are_freed_faster_than_they_are_deleted),
        TEST(uploads_are_collected_as_fast_as_they_are_aborted),
        TEST(a_slow_packer_stops_inline_writes_until_it_has_caught_up),
    };
    voter_sim_expect_large_states();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
