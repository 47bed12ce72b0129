/*
 * Goal: the program as a whole keeps what it acknowledged. Power may fail at any moment: afterwards every object reads
 * back byte for byte as its last acknowledged write left it, and a delete that was acknowledged stays one.
 *
 * Method: by seed, four clients write, overwrite, read and delete objects of all storage forms (inline, copies, shards)
 * against storage node, voter and gateway data path on a simulated machine (server_sim). At a random change of the
 * disk a crash clone is taken, everything is started again on it and compared with the model; the run goes on there.
 * A failure prints its seed; SERVER_SEED=n runs that one, SERVER_SEEDS=n so many.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "gateway/data/object_writer.h"
#include "tests/sim/lib/seed_loop.h"
#include "tests/sim/lib/server_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define RUNS_DEFAULT 200
#define LIVES 2
#define CLIENTS 4
#define KEYS 24             /* client c works on the keys k with k % CLIENTS == c */
#define OPS_PER_LIFE 60
#define ARENA_BYTES (128u << 10)

/* A value is named by a number, from which its length and bytes follow; 0: there is no object. */
struct key_model {
    uint64_t acked;
    uint64_t pending;       /* what an operation under way will leave; equal to acked: none is under way */
};

struct world;

struct client {
    struct world *world;
    unsigned key;
    uint64_t value;         /* being written, or the one found by a read */
    uint64_t length, at;
    bool busy, last_read_found;
    struct object_writer *writer;
    struct object_reader *reader;
    struct session_read pin;
    struct meta_op op;
    struct arena arena;
    char name[16];
    char etag[24];
    struct task task;
};

struct world {
    uint64_t seed;
    struct server_sim server;
    struct client clients[CLIENTS];
    struct key_model keys[KEYS];
    uint64_t next_value;
    uint64_t checked;       /* objects compared byte by byte */
    /* the crash */
    uint64_t changes_left;
    struct env_sim *clone;
    struct key_model keys_at_crash[KEYS];
};

static uint64_t chance(struct world *world)
{
    return env_sim_random(world->server.sim);
}

static void broken(const struct world *world, const char *text, unsigned key, uint64_t value)
{
    fail_msg("seed %" PRIu64 ": key %u, value %" PRIu64 ": %s", world->seed, key, value, text);
}

/* ---- values ---- */

static uint64_t value_length(uint64_t value)
{
    uint64_t x = value * UINT64_C(0x9e3779b97f4a7c15);
    uint64_t form = (x >> 20) % 10;
    uint64_t any = x >> 24;
    return form == 0 ? 0 : form < 4 ? 1 + any % 4000 : form < 7 ? 10000 + any % 10000 : 30000 + any % 300000;
}

static void value_bytes(uint64_t value, uint64_t offset, uint8_t *target, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        uint64_t at = offset + i;
        target[i] = (uint8_t)(value * 131 + at * 7 + (at >> 8) * 13 + (at >> 16));
    }
}

/* ---- one client ---- */

static void client_done(struct client *c)
{
    c->busy = false;
    arena_done(&c->arena);
}

static void client_acked(struct client *c, uint64_t value)
{
    struct key_model *key = &c->world->keys[c->key];
    key->acked = value;
    key->pending = value;
    client_done(c);
}

static void must_be_decided(struct client *c, const char *what)
{
    if (c->op.status != ERRC_OK) {
        (void)fprintf(stderr, "%s: %s: %s\n", what, errc_name(c->op.status), c->op.error.text);
        broken(c->world, what, c->key, c->value);
    }
}

static void on_put_committed(struct meta_op *op)
{
    struct client *c = op->data;
    must_be_decided(c, "the put was not decided");
    if (op->result.outcome != META_OK) {
        broken(c->world, "the put was refused", c->key, op->result.outcome);
    }
    meta_op_release(op);
    object_writer_keep(c->writer);
    client_acked(c, c->value);
}

static void on_put_written(void *data, const struct object_writer_result *result)
{
    struct client *c = data;
    if (result->status != ERRC_OK) {
        broken(c->world, result->error.text, c->key, c->value);
    }
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    (void)snprintf(c->etag, sizeof(c->etag), "%" PRIu64, c->value);
    command.object_put = (struct meta_object_put){
        .bucket_id = c->world->server.bucket, .key = slice_str(c->name), .session = result->session,
        .map_revision = result->map_revision,
        .row = { .nonce = c->value, .mtime_ms = 1000, .size = c->length, .etag = slice_str(c->etag) },
        .body = { .data_kind = result->data_kind, .inline_bytes = result->inline_bytes,
                  .ref_count = result->extent_count, .refs = result->refs },
        .extent_count = result->extent_count, .extents = result->extents,
    };
    meta_op_init(&c->op, c->world->server.loop, &c->arena, on_put_committed, c);
    meta_propose(&c->world->server.meta, &c->op, &command);
}

static void put_push(void *data)
{
    struct client *c = data;
    uint8_t bytes[16384];
    while (c->at < c->length) {
        size_t len = c->length - c->at < sizeof(bytes) ? (size_t)(c->length - c->at) : sizeof(bytes);
        value_bytes(c->value, c->at, bytes, len);
        size_t taken = object_writer_push(c->writer, slice_of(bytes, len));
        c->at += taken;
        if (taken < len) {
            return;
        }
    }
    object_writer_finish(c->writer, slice_str(c->name), on_put_written);
}

static void put_begin(struct task *task)
{
    struct client *c = container_of(task, struct client, task);
    const struct object_writer_params params = {
        .executor = c->world->server.loop, .length = c->length, .class_k = 4, .class_m = 2,
        .owner = { .bucket_id = c->world->server.bucket, .key = slice_str(c->name) }, .on_ready = put_push, .data = c,
    };
    c->writer = object_writer_open(&c->world->server.store, &params);
    put_push(c);
}

static void on_deleted(struct meta_op *op)
{
    struct client *c = op->data;
    must_be_decided(c, "the delete was not decided");
    meta_op_release(op);
    client_acked(c, 0);
}

static void delete_begin(struct task *task)
{
    struct client *c = container_of(task, struct client, task);
    struct meta_command command = { .type = META_CMD_OBJECT_DELETE };
    command.object_delete = (struct meta_object_delete){ .bucket_id = c->world->server.bucket,
                                                         .key = slice_str(c->name), .nonce = c->value,
                                                         .mtime_ms = 1000 };
    meta_op_init(&c->op, c->world->server.loop, &c->arena, on_deleted, c);
    meta_propose(&c->world->server.meta, &c->op, &command);
}

/* ---- reading ---- */

static void bytes_check(struct client *c, struct slice bytes)
{
    uint8_t expected[4096];
    for (size_t at = 0; at < bytes.len; at += sizeof(expected)) {
        size_t len = bytes.len - at < sizeof(expected) ? bytes.len - at : sizeof(expected);
        value_bytes(c->value, c->at + at, expected, len);
        if (memcmp(expected, bytes.data + at, len) != 0) {
            broken(c->world, "wrong bytes", c->key, c->value);
        }
    }
    c->at += bytes.len;
}

static void read_done(struct client *c)
{
    if (c->at != c->length) {
        broken(c->world, "wrong length", c->key, c->value);
    }
    c->world->checked++;
    session_read_end(c->world->server.session, &c->pin);
    client_done(c);
}

static void read_pull(void *data)
{
    struct client *c = data;
    for (;;) {
        struct slice bytes;
        struct buffer *buffer = NULL;
        enum errc rc = object_reader_next(c->reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            return;
        }
        if (rc != ERRC_OK) {
            broken(c->world, object_reader_error(c->reader)->text, c->key, c->value);
        }
        if (bytes.len == 0) {
            object_reader_close(c->reader);
            read_done(c);
            return;
        }
        bytes_check(c, bytes);
        buffer_unref(buffer);
    }
}

static void value_found(struct client *c, uint64_t value)
{
    struct key_model *key = &c->world->keys[c->key];
    if (value != key->acked && value != key->pending) {
        (void)fprintf(stderr, "acknowledged %" PRIu64 ", perhaps %" PRIu64 "\n", key->acked, key->pending);
        broken(c->world, value == 0 ? "acknowledged and gone" : "not the value that was acknowledged", c->key, value);
    }
    key->acked = value; /* what an operation cut off by the crash did is decided now */
    key->pending = value;
}

static void on_found(struct meta_op *op)
{
    struct client *c = op->data;
    must_be_decided(c, "the query was not answered");
    const struct meta_object_reply *reply = &op->object;
    bool there = reply->outcome == META_OK && !reply->row.delete_marker;
    c->value = there ? reply->row.nonce : 0;
    c->length = there ? reply->row.size : 0;
    c->at = 0;
    value_found(c, c->value);
    session_read_at(c->world->server.session, &c->pin, reply->index);
    if (c->length != (there ? value_length(c->value) : 0)) {
        broken(c->world, "wrong size", c->key, c->value);
    }
    if (c->length == 0 || reply->inline_bytes.len > 0) {
        bytes_check(c, reply->inline_bytes);
        meta_op_release(op);
        read_done(c);
        return;
    }
    const struct object_reader_params params = {
        .executor = c->world->server.loop, .length = c->length, .index = reply->index,
        .extent_count = reply->extent_count, .extents = reply->extents, .extents_until = reply->extents_until,
        .on_ready = read_pull, .data = c,
    };
    c->reader = object_reader_open(&c->world->server.store, &params);
    meta_op_release(op);
    read_pull(c);
}

static void read_begin(struct task *task)
{
    struct client *c = container_of(task, struct client, task);
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = c->world->server.bucket,
                                      .key = slice_str(c->name), .want_body = true, .want_data = true,
                                      .range_length = UINT64_MAX };
    session_read_begin(c->world->server.session, &c->pin);
    meta_op_init(&c->op, c->world->server.loop, &c->arena, on_found, c);
    meta_query(&c->world->server.meta, &c->op, &query);
}

/* ---- many of them ---- */

static void client_start(struct client *c, unsigned key, void (*run)(struct task *task))
{
    ASSERT(!c->busy);
    c->busy = true;
    c->key = key;
    (void)snprintf(c->name, sizeof(c->name), "key-%u", key);
    arena_init(&c->arena, ARENA_BYTES);
    c->task.run = run;
    executor_post(c->world->server.loop, &c->task);
}

static void client_any(struct world *world, struct client *c)
{
    unsigned key = (unsigned)(c - world->clients) + CLIENTS * (unsigned)(chance(world) % (KEYS / CLIENTS));
    uint64_t choice = chance(world) % 10;
    if (choice < 6) {
        c->value = ++world->next_value;
        c->length = value_length(c->value);
        c->at = 0;
        world->keys[key].pending = c->value;
        client_start(c, key, put_begin);
    } else if (choice < 8) {
        c->value = ++world->next_value;
        world->keys[key].pending = 0;
        client_start(c, key, delete_begin);
    } else {
        client_start(c, key, read_begin);
    }
}

static bool any_busy(const struct world *world)
{
    bool busy = false;
    for (unsigned i = 0; i < CLIENTS; i++) {
        busy = busy || world->clients[i].busy;
    }
    return busy;
}

static void clients_wait(struct world *world)
{
    while (any_busy(world)) {
        bool more = env_sim_step(world->server.sim);
        ASSERT(more);
    }
}

static void on_change(void *data)
{
    struct world *world = data;
    if (world->clone == NULL && world->changes_left-- == 0) {
        world->clone = env_sim_crash_clone(world->server.sim, env_sim_random(world->server.sim));
        memcpy(world->keys_at_crash, world->keys, sizeof(world->keys));
    }
}

/* Until the power fails, somewhere among the operations. */
static void life(struct world *world)
{
    world->clone = NULL;
    world->changes_left = chance(world) % 1200;
    env_sim_on_change(world->server.sim, on_change, world);
    for (unsigned ops = 0; ops < OPS_PER_LIFE && world->clone == NULL;) {
        struct client *c = &world->clients[chance(world) % CLIENTS];
        if (!c->busy) {
            client_any(world, c);
            ops++;
        }
        for (unsigned steps = (unsigned)(chance(world) % 60); steps > 0; steps--) {
            (void)env_sim_step(world->server.sim);
        }
    }
    clients_wait(world);
    if (world->clone == NULL) {
        world->changes_left = 0;
        on_change(world);
    }
}

static void all_read(struct world *world)
{
    for (unsigned key = 0; key < KEYS; key++) {
        struct client *c = &world->clients[key % CLIENTS];
        while (c->busy) {
            bool more = env_sim_step(world->server.sim);
            ASSERT(more);
        }
        client_start(c, key, read_begin);
    }
    clients_wait(world);
}

/* After a rest nothing is left of what was deleted or overwritten, and the counters agree. Sessions of before a power cut
 * hold everything back for their lease: in `cairn server` the orphan sweep closes them, which does not run here. */
static void garbage_is_gone(struct world *world)
{
    struct meta_status status;
    uint64_t objects = 0;
    env_sim_run_ms(world->server.sim, 36000);
    server_sim_status(&world->server, &status);
    for (unsigned key = 0; key < KEYS; key++) {
        objects += world->keys[key].acked != 0 ? 1 : 0;
    }
    if (status.objects != objects || status.gc_items != 0 || world->server.corrupt_count != 0) {
        (void)fprintf(stderr, "objects %" PRIu64 " of %" PRIu64 ", garbage %" PRIu64 ", damage %u\n", status.objects,
                      objects, status.gc_items, world->server.corrupt_count);
        broken(world, "the counters disagree", 0, 0);
    }
}

static uint64_t run(uint64_t seed)
{
    struct world *world = mem_zalloc(sizeof(*world));
    world->seed = seed;
    server_sim_format(&world->server, seed);
    for (unsigned i = 0; i < CLIENTS; i++) {
        world->clients[i].world = world;
    }
    server_sim_open(&world->server);
    for (unsigned n = 0; n < LIVES; n++) {
        life(world);
        server_sim_adopt(&world->server, world->clone);
        memcpy(world->keys, world->keys_at_crash, sizeof(world->keys));
        server_sim_open(&world->server);
        all_read(world);
    }
    garbage_is_gone(world);
    server_sim_close(&world->server);
    server_sim_done(&world->server);
    uint64_t checked = world->checked;
    mem_free(world);
    return checked;
}

static void acknowledged_objects_survive_power_cuts(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_SERVER, 1, RUNS_DEFAULT);
    uint64_t checked = 0;
    while (seed_loop_next_until(&loop, checked > loop.run_count * KEYS)) {
        checked += run(loop.seed);
    }
    print_message("%" PRIu64 " seeds, %" PRIu64 " objects compared\n", loop.run_count, checked);
    assert_true(loop.is_replay || checked > loop.run_count * KEYS);
}

/* The same seed gives the same run: what a failure prints can be looked into. */
static void a_seed_is_replayed_exactly(void **state)
{
    (void)state;
    assert_int_equal(run(4711), run(4711));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(acknowledged_objects_survive_power_cuts),
        cmocka_unit_test(a_seed_is_replayed_exactly),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
