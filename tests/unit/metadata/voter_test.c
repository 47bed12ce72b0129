/*
 * Goal: the corners of a voter's life: joins whose source is damaged, states that cannot be applied, generations when
 * DIRs come and go at the same moment, an end at any moment.
 *
 * Method: one voter on a simulated machine (voter_fixture); faults at chosen steps of the schedule.
 */
#include "common/base/env_replace.h"
#include "common/base/mem.h"
#include "common/messages/metadata_messages.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/log/mirror.h"
#include "metadata/machine/machine_audit.h"
#include "metadata/voter/voter_state.h"
#include "tests/lib/voter_fixture.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#define JOIN_MS 2000
#define REST_MS 12000 /* longer than a join rests whose source failed */

static void opened(struct vf *f, uint64_t seed, unsigned dirs, unsigned wanted)
{
    vf_init(f, seed, dirs, wanted);
    if (vf_open(f, true) != ERRC_OK) {
        fail_msg("%s", f->error.text);
    }
}

static void byte_flip(struct vf *f, const char *path, uint64_t offset)
{
    struct env *env = env_sim_env(f->sim);
    struct env_file *file = NULL;
    uint8_t byte = 0;
    size_t len = 0;
    const struct iovec part = { &byte, 1 };
    assert_int_equal(env->vt->open(env, path, 0, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pread(env, file, &byte, 1, offset, &len, NULL), ERRC_OK);
    byte ^= 4;
    assert_int_equal(env->vt->pwritev(env, file, &part, 1, offset, NULL), ERRC_OK);
    assert_int_equal(env->vt->fdatasync(env, file, NULL), ERRC_OK);
    env->vt->close(env, file);
}

static void only_this_one_is_left(struct vf *f, unsigned left)
{
    vf_close(f);
    f->start_without_count = 0;
    for (unsigned i = 0; i < f->dirs; i++) {
        f->absent[i] = i != left;
        if (i != left) {
            f->start_without[f->start_without_count++] = vf_path(i);
        }
    }
    vf_restart(f);
}

/* ---- joins whose source is at fault ---- */

static void damage_in_the_only_log_is_not_copied(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 2, 2);
    vf_put_many(&f, "k", 0, 10);
    voter_mirror_failed(f.voter, vf_disk(1), "test");
    vf_put_many(&f, "k", 10, 12);
    byte_flip(&f, "/d0/metadata/log-0000000000000001", 64 + LOG_RECORD_HEADER_BYTES + 5); /* in the first record */
    voter_mirror_replace(f.voter, vf_disk(1), vf_disk(1), vf_path(1));
    vf_run_ms(&f, JOIN_MS);
    assert_true(vf_event(&f, "metadata_mirror_join_failed"));
    assert_int_equal(vf_status(&f)->replicas_behind, 1); /* a copy of damage is no copy */
    vf_run_ms(&f, REST_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0); /* a checkpoint stands for the damaged part */
    vf_put_many(&f, "k", 12, 15);
    only_this_one_is_left(&f, 1);
    assert_true(vf_has_many(&f, "k", 0, 15));
    vf_done(&f);
}

static void damaged_checkpoint_of_the_only_mirror_is_made_anew(void **state)
{
    (void)state;
    struct vf f;
    char *names[4];
    vf_init(&f, 3, 2, 2);
    f.checkpoint_log_bytes = 2000;
    f.log_segment_bytes = 1000;
    assert_int_equal(vf_open(&f, true), ERRC_OK);
    vf_put_many(&f, "k", 0, 40);
    voter_mirror_failed(f.voter, vf_disk(1), "test");
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_files(&f, 0, "", "checkpoint-", names, 4), 1);
    char *file = mem_format("%s/map", names[0]);
    byte_flip(&f, file, 20);
    mem_free(file);
    mem_free(names[0]);
    voter_mirror_replace(f.voter, vf_disk(1), vf_disk(1), vf_path(1));
    vf_run_ms(&f, JOIN_MS);
    assert_true(vf_event(&f, "metadata_mirror_join_failed"));
    vf_run_ms(&f, REST_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    only_this_one_is_left(&f, 1);
    assert_true(vf_has_many(&f, "k", 0, 40));
    vf_done(&f);
}

#define TABLE_COUNT 20
#define TABLE_BYTES 4000

static struct kv_vt padded_vt;
static const struct kv_vt *plain_vt;
static struct kv_factory plain_factory;
static struct env *padded_env;

/* The simulated map is one file. This adds files that stand for the tables of a large state. */
static enum errc padded_checkpoint(struct kv *kv, const char *path, struct error *e)
{
    static const uint8_t bytes[TABLE_BYTES];
    enum errc rc = plain_vt->checkpoint(kv, path, e);
    for (unsigned i = 0; i < TABLE_COUNT && rc == ERRC_OK; i++) {
        char *name = mem_format("%06u.sst", i);
        rc = env_file_replace(padded_env, path, name, slice_of(bytes, sizeof(bytes)), e);
        mem_free(name);
    }
    return rc;
}

static enum errc padded_open(struct kv_factory *factory, const char *path, const struct kv_options *options, struct kv **ret_kv,
                             struct error *e)
{
    const enum errc rc = plain_factory.open(factory, path, options, ret_kv, e);
    if (rc == ERRC_OK) {
        plain_vt = (*ret_kv)->vt;
        padded_vt = *plain_vt;
        padded_vt.checkpoint = padded_checkpoint;
        (*ret_kv)->vt = &padded_vt;
    }
    return rc;
}

static void checkpoints_go_on_while_a_large_state_is_mirrored(void **state)
{
    (void)state;
    struct vf f;
    unsigned written = 10, checkpoints = 0;
    vf_init(&f, 3, 2, 2);
    f.checkpoint_log_bytes = 100;
    padded_env = env_sim_env(f.sim);
    plain_factory = f.kv.factory;
    f.kv.factory.open = padded_open;
    assert_int_equal(vf_open(&f, true), ERRC_OK);
    voter_mirror_failed(f.voter, vf_disk(1), "test");
    vf_put_many(&f, "k", 0, written);
    voter_mirror_replace(f.voter, vf_disk(1), vf_disk(1), vf_path(1));
    for (; vf_status(&f)->replicas_behind > 0; written++) {
        const uint64_t before = vf_status(&f)->checkpoint_index;
        assert_true(written < 200);
        vf_put_many(&f, "k", written, written + 1);
        checkpoints += vf_status(&f)->checkpoint_index != before;
    }
    assert_true(checkpoints >= 3);
    only_this_one_is_left(&f, 1);
    assert_true(vf_has_many(&f, "k", 0, written));
    vf_done(&f);
}

static void damaged_source_is_passed_over_for_a_good_one(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 3, 3);
    vf_put_many(&f, "k", 0, 10);
    voter_mirror_failed(f.voter, vf_disk(2), "test");
    vf_run_ms(&f, JOIN_MS);
    byte_flip(&f, "/d0/metadata/log-0000000000000001", 64 + LOG_RECORD_HEADER_BYTES + 5);
    voter_mirror_replace(f.voter, vf_disk(2), vf_disk(2), vf_path(2));
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0); /* from d1, at once */
    only_this_one_is_left(&f, 2);
    assert_true(vf_has_many(&f, "k", 0, 10));
    vf_done(&f);
}

static void joining_dir_that_fails_leaves_for_the_next(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 4, 2);
    vf_put_many(&f, "k", 0, 10);
    dir_fault_set(&f.fault, "/d2/metadata/log-0000000000000001", DIR_FAULT_SYNC, ERRC_IO);
    voter_mirror_failed(f.voter, vf_disk(1), "test");
    vf_run_ms(&f, JOIN_MS);
    assert_true(vf_event(&f, "metadata_mirror_join_failed /d2"));
    assert_true(vf_event(&f, "metadata_mirror_joined /d3"));
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    vf_put_many(&f, "k", 10, 20);
    only_this_one_is_left(&f, 3);
    assert_true(vf_has_many(&f, "k", 0, 20));
    vf_done(&f);
}

/* ---- states that can't be applied ---- */

/* Every state store fails for a moment while commands are under way: each log holds them, so all must be there after
 * the revival, and none may have been applied on top of a gap. */
static void no_command_is_applied_behind_one_that_failed(void **state)
{
    (void)state;
    static struct vf_put puts[40];
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct vf f;
        unsigned answered = 0;
        opened(&f, seed, 3, 3);
        f.kv.flush_one_in = 1; /* every command is written to the DIR at once */
        vf_put_many(&f, "k", 0, 5);
        for (unsigned i = 0; i < 3; i++) {
            char folder[64];
            (void)snprintf(folder, sizeof(folder), "/d%u/metadata/store", i);
            dir_fault_set(&f.fault, folder, DIR_FAULT_ALL, ERRC_IO);
        }
        for (unsigned i = 0; i < 40; i++) {
            char name[16];
            (void)snprintf(name, sizeof(name), "n%u", i);
            vf_put_start(&f, &puts[i], name, name);
            for (unsigned step = 0; step < 8; step++) {
                (void)env_sim_step(f.sim);
            }
            if (vf_event(&f, "metadata_unavailable")) { /* heals at once: what is behind could be applied */
                for (unsigned d = 0; d < 3; d++) {
                    f.fault.rules[d].kind = DIR_FAULT_NONE;
                }
            }
        }
        bool known[40];
        for (unsigned i = 0; i < 40; i++) {
            enum errc rc = vf_put_wait(&f, &puts[i]);
            known[i] = rc == ERRC_OK;
            answered += rc == ERRC_OK ? 1 : 0;
        }
        assert_true(vf_event(&f, "metadata_unavailable"));
        vf_run_ms(&f, 10000);
        vf_restart(&f);
        bool gap = false;
        for (unsigned i = 0; i < 40; i++) { /* in the order of the log: no gap but by refusal, nothing OK is missing */
            char name[16];
            (void)snprintf(name, sizeof(name), "n%u", i);
            bool there = vf_has(&f, name, name);
            gap = gap || (!there && known[i]);
        }
        assert_false(gap);
        assert_true(vf_has_many(&f, "k", 0, 5));
        assert_true(answered < 40);
        vf_done(&f);
    }
}

/* Nobody writes to the store and nobody reports the disk: the log's failure is enough for the store to move. */
static void store_leaves_a_dir_whose_log_failed(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 3, 2);
    f.kv.flush_one_in = 0; /* the store's own writes stay in memory */
    vf_put_many(&f, "k", 0, 10);
    assert_true(vf_status(&f)->mirrors[0].active);
    dir_fault_set(&f.fault, "/d0/metadata/log-0000000000000001", DIR_FAULT_WRITE, ERRC_IO);
    vf_put_many(&f, "k", 10, 11);
    vf_run_ms(&f, JOIN_MS);
    assert_true(vf_event(&f, "metadata_store_moved /d1"));
    assert_true(vf_has_many(&f, "k", 0, 11));
    vf_done(&f);
}

/* A query on its way; done runs on the fixture's home executor. */
struct query {
    struct rpc_call call;
    struct enc head;
    atomic_bool done;
};

static void on_query_done(struct rpc_call *call)
{
    atomic_store((atomic_bool *)call->data, true);
}

/* `wait_ms`: how long it is asked for; 0: as long as the voter likes. */
static void query_start(struct vf *f, struct query *query, const char *name, uint64_t wait_ms)
{
    const struct meta_query setting = { .type = META_QRY_SETTING, .name = slice_str(name) };
    *query = (struct query){ .call = { .method = RPC_META_QUERY, .reply_to = f->home, .done = on_query_done } };
    meta_query_encode(&query->head, &setting);
    query->call.head = enc_slice(&query->head);
    query->call.data = &query->done;
    query->call.deadline_ns = wait_ms > 0 ? env_now_ns(env_sim_env(f->sim)) + wait_ms * 1000000u : 0;
    rpc_call_start(voter_channel(f->voter), &query->call);
}

static enum errc query_end(struct query *query)
{
    assert_true(atomic_load(&query->done));
    enum errc status = query->call.status;
    rpc_call_release(&query->call);
    enc_free(&query->head);
    return status;
}

/* A read that finds the store's DIR failing before anybody else did is answered when the store has moved. */
static void query_waits_for_the_store_to_move(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    opened(&f, 5, 3, 2);
    vf_put_many(&f, "k", 0, 10);
    assert_true(vf_status(&f)->mirrors[0].active);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k3", 0);
    vf_run_ms(&f, 1000);
    assert_false(atomic_load(&query.done));
    voter_mirror_failed(f.voter, vf_disk(0), "test");
    vf_run_ms(&f, 1000);
    assert_int_equal(query_end(&query), ERRC_OK);
    vf_done(&f);
}

/* One damaged block that no command and no look at the disk meets. */
static void store_leaves_a_dir_where_only_queries_fail(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    opened(&f, 8, 3, 2);
    vf_put_many(&f, "k", 0, 10);
    assert_true(vf_status(&f)->mirrors[0].active);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k3", 0);
    vf_run_ms(&f, 6000);
    assert_int_equal(query_end(&query), ERRC_OK);
    assert_true(vf_event(&f, "metadata_store_moved /d1"));
    assert_true(vf_has_many(&f, "k", 0, 10));
    vf_done(&f);
}

/* One of three DIRs is lost, and the state is in the second: without that one too few would be left to go on. */
static void an_unreadable_state_moves_and_its_dir_stays(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    char *names[1];
    opened(&f, 11, 3, 3);
    vf_put_many(&f, "k", 0, 10);
    voter_mirror_failed(f.voter, vf_disk(0), "test");
    vf_run_ms(&f, 1000);
    assert_true(vf_status(&f)->mirrors[1].active);
    f.kv.unreadable = "/d1";
    query_start(&f, &query, "k3", 0);
    vf_run_ms(&f, 6000);
    assert_int_equal(query_end(&query), ERRC_OK);
    assert_true(vf_event(&f, "metadata_store_moved /d2"));
    assert_string_equal(vf_status(&f)->mirrors[1].state, "current");
    vf_put_many(&f, "k", 10, 20);
    vf_close(&f);
    assert_int_equal(vf_files(&f, 1, "", "store", names, 1), 0); /* or the next start might open it */
    f.absent[0] = true;
    vf_restart(&f);
    assert_true(vf_has_many(&f, "k", 0, 20));
    vf_done(&f);
}

#define TABLE "000007.sst"

static enum errc (*map_checkpoint)(struct kv *kv, const char *path, struct error *e);
static enum errc (*map_open)(struct kv_factory *factory, const char *path, const struct kv_options *options, struct kv **ret_kv,
                             struct error *e);
static struct env *map_env;

/* With a file that is linked from the state and the same in each, as most of RocksDB's are. */
static enum errc table_checkpoint(struct kv *kv, const char *path, struct error *e)
{
    struct env_file *file = NULL;
    char *table = mem_format("%s/" TABLE, path);
    char *own = mem_format("%.*s/store/" TABLE, (int)(strrchr(path, '/') - path), path);
    char text[] = TABLE;
    const struct iovec part = { text, sizeof(text) };
    enum errc rc = map_checkpoint(kv, path, e);
    if (rc == ERRC_OK && map_env->vt->link(map_env, own, table, NULL) != ERRC_OK) {
        rc = map_env->vt->open(map_env, own, ENV_OPEN_CREATE, &file, e);
        assert_int_equal(rc, ERRC_OK);
        rc = map_env->vt->pwritev(map_env, file, &part, 1, 0, e);
        map_env->vt->close(map_env, file);
        rc = rc == ERRC_OK ? map_env->vt->link(map_env, own, table, e) : rc;
    }
    mem_free(own);
    mem_free(table);
    return rc;
}

static enum errc table_open(struct kv_factory *factory, const char *path, const struct kv_options *options, struct kv **ret_kv,
                            struct error *e)
{
    static struct kv_vt vt;
    enum errc rc = map_open(factory, path, options, ret_kv, e);
    if (rc == ERRC_OK) {
        vt = *(*ret_kv)->vt;
        map_checkpoint = vt.checkpoint;
        vt.checkpoint = table_checkpoint;
        (*ret_kv)->vt = &vt;
    }
    return rc;
}

/* Checkpoints with a table; that of DIR `damaged` has a flipped bit in it. Returns their index. */
static uint64_t tables_opened(struct vf *f, uint64_t seed, unsigned dirs, unsigned damaged)
{
    char *names[4];
    vf_init(f, seed, dirs, dirs);
    f->checkpoint_log_bytes = 2000;
    f->log_segment_bytes = 1000;
    map_env = env_sim_env(f->sim);
    map_open = f->kv.factory.open;
    f->kv.factory.open = table_open;
    assert_int_equal(vf_open(f, true), ERRC_OK);
    vf_put_many(f, "k", 0, 40);
    vf_run_ms(f, 1000);
    assert_int_equal(vf_files(f, damaged, "", "checkpoint-", names, 4), 1);
    char *table = mem_format("%s/" TABLE, names[0]);
    byte_flip(f, table, 1);
    mem_free(table);
    mem_free(names[0]);
    return vf_status(f)->checkpoint_index;
}

/* The damaged block is in a table of the checkpoint too. That DIR may be the last one left some day. */
static void the_checkpoint_beside_an_unreadable_state_is_made_anew(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    struct error e = ERROR_INIT;
    uint64_t before = tables_opened(&f, 12, 2, 0);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k3", 0);
    vf_run_ms(&f, 7000);
    assert_int_equal(query_end(&query), ERRC_OK);
    assert_true(vf_event(&f, "metadata_store_moved /d1"));
    uint64_t after = vf_status(&f)->checkpoint_index;
    assert_true(after > before); /* nobody wrote anything */
    assert_int_equal(map_env->vt->mkdir(map_env, "/third", NULL), ERRC_OK);
    assert_int_equal(checkpoint_copy(map_env, "/d0/metadata", "/third", after, false, &e), ERRC_OK); /* reads and checks all of it */
    vf_done(&f);
}

/* The state has left /d0 for /d1, and the checkpoint there can't be read whole either: it is still better than the damaged one. */
static void the_last_sound_dir_is_not_dropped(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    (void)tables_opened(&f, 13, 2, 1);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k3", 0);
    vf_run_ms(&f, 7000);
    assert_int_equal(query_end(&query), ERRC_OK);
    assert_true(vf_event(&f, "metadata_store_moved /d1"));
    assert_true(vf_event(&f, "metadata_checkpoint_failed"));
    assert_false(vf_event(&f, "metadata_mirror_lost"));
    assert_true(vf_status(&f)->mirrors[1].active);
    vf_done(&f);
}

static void a_state_moves_to_a_sound_dir_first(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    (void)tables_opened(&f, 15, 3, 1);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k3", 0);
    while (!vf_event(&f, "metadata_store_moved /d1")) {
        assert_true(env_sim_step(f.sim));
    }
    f.kv.unreadable = NULL; /* the block is damaged, not the disk: a state made there opens */
    vf_run_ms(&f, 1000);
    assert_int_equal(query_end(&query), ERRC_OK);
    assert_true(vf_event(&f, "metadata_mirror_lost /d1")); /* the next checkpoint met the damage there */
    assert_true(vf_event(&f, "metadata_store_moved /d2"));
    assert_false(vf_event(&f, "metadata_store_moved /d0"));
    vf_done(&f);
}

/* The state in /d0 does not open at the start. */
static void the_checkpoint_beside_an_unusable_state_is_made_anew(void **state)
{
    (void)state;
    struct vf f;
    struct error e = ERROR_INIT;
    uint64_t before = tables_opened(&f, 14, 2, 0);
    vf_close(&f);
    dir_fault_set(&f.fault, "/d0/metadata/store", DIR_FAULT_ALL, ERRC_CORRUPT);
    vf_restart(&f);
    assert_true(vf_event(&f, "metadata_store_unusable /d0"));
    assert_true(vf_status(&f)->mirrors[1].active);
    vf_run_ms(&f, 1000);
    uint64_t after = vf_status(&f)->checkpoint_index;
    assert_true(after > before); /* nobody wrote anything */
    assert_int_equal(map_env->vt->mkdir(map_env, "/third", NULL), ERRC_OK);
    assert_int_equal(checkpoint_copy(map_env, "/d0/metadata", "/third", after, false, &e), ERRC_OK); /* reads and checks all of it */
    vf_done(&f);
}

static void on_time(struct task *task)
{
    (void)task;
}

/* Also where nothing else is to happen. */
static void time_passes(struct vf *f, uint64_t ms)
{
    struct timer timer = { .task.run = on_time };
    timer_start(f->home, &timer, ms);
    vf_run_ms(f, ms + 1);
}

/* Short errors, far apart: after the first the query is answered, after the second its caller has given up. */
static void short_errors_condemn_no_dir(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    opened(&f, 10, 3, 2);
    vf_put_many(&f, "k", 0, 10);
    for (unsigned i = 0; i < 3; i++) {
        f.kv.unreadable = "/d0";
        query_start(&f, &query, "k3", i == 1 ? 200 : 0);
        vf_run_ms(&f, 300);
        f.kv.unreadable = NULL;
        vf_run_ms(&f, 100);
        assert_int_equal(query_end(&query), i == 1 ? ERRC_UNAVAILABLE : ERRC_OK);
        time_passes(&f, i == 0 ? 6000 : 20000);
    }
    assert_false(vf_event(&f, "metadata_store_moved"));
    vf_done(&f);
}

static void query_does_not_wait_for_ever(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    opened(&f, 6, 1, 1);
    vf_put_many(&f, "k", 0, 3);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k1", 0);
    vf_run_ms(&f, 9000);
    assert_false(atomic_load(&query.done));
    vf_run_ms(&f, 2000);
    assert_int_equal(query_end(&query), ERRC_UNAVAILABLE);
    f.kv.unreadable = NULL;
    assert_true(vf_has_many(&f, "k", 0, 3));
    vf_done(&f);
}

static void close_ends_a_query_that_waits(void **state)
{
    (void)state;
    struct vf f;
    struct query query;
    opened(&f, 7, 3, 2);
    vf_put_many(&f, "k", 0, 3);
    f.kv.unreadable = "/d0";
    query_start(&f, &query, "k1", 0);
    vf_run_ms(&f, 200);
    vf_close(&f);
    assert_int_equal(query_end(&query), ERRC_UNAVAILABLE);
    vf_done(&f);
}

static struct voter *audited;
static struct kv_vt audited_vt;
static struct kv_iterator *(*audited_iterate)(struct kv *kv, struct slice first, struct slice end);

/* The audit has begun, and the voter wants to start again in place. */
static struct kv_iterator *iterate_and_drop(struct kv *kv, struct slice first, struct slice end)
{
    assert_false(voter_store_drop(audited));
    return audited_iterate(kv, first, end);
}

static void audit_lets_go_of_a_state_that_is_given_up(void **state)
{
    (void)state;
    struct vf f;
    const struct machine_audit audit = { .done_rows = NULL };
    struct audit_counts counts;
    struct error e = ERROR_INIT;
    opened(&f, 9, 1, 1);
    vf_put_many(&f, "k", 0, 3);
    vf_run_ms(&f, 1000); /* sealed: nothing is to be applied any more */
    audited = f.voter;
    audited_vt = *audited->stores.now->kv->vt;
    audited_iterate = audited_vt.iterate;
    audited_vt.iterate = iterate_and_drop;
    audited->stores.now->kv->vt = &audited_vt;
    assert_int_equal(voter_audit(f.voter, &audit, &counts, &e), ERRC_CANCELED);
    assert_true(voter_store_drop(audited));
    vf_done(&f);
}

static enum errc moved;

/* The state that is being looked at turns out to be unreadable. */
static struct kv_iterator *iterate_and_move(struct kv *kv, struct slice first, struct slice end)
{
    audited->stores.now->unreadable = true;
    moved = voter_store_move(audited, audited->applied.index, NULL);
    return audited_iterate(kv, first, end);
}

/* Its map is open until then: a state can't be made there again. */
static void audit_lets_go_of_an_unreadable_state(void **state)
{
    (void)state;
    struct vf f;
    const struct machine_audit audit = { .done_rows = NULL };
    struct audit_counts counts;
    struct error e = ERROR_INIT;
    opened(&f, 13, 2, 2);
    vf_put_many(&f, "k", 0, 3);
    vf_run_ms(&f, 1000);
    audited = f.voter;
    audited_vt = *audited->stores.now->kv->vt;
    audited_iterate = audited_vt.iterate;
    audited_vt.iterate = iterate_and_move;
    audited->stores.now->kv->vt = &audited_vt;
    assert_int_equal(voter_audit(f.voter, &audit, &counts, &e), ERRC_CANCELED);
    assert_int_equal(moved, ERRC_OK);
    assert_true(vf_has_many(&f, "k", 0, 3));
    vf_done(&f);
}

/* ---- generations ---- */

/* d2 is out; d3 takes its place at the moment when d1 fails. d0 and d3 must not go on alone: d1 and d2 could start
 * without them, and know nothing of what they answered. */
static void dir_just_added_has_no_say(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 3, 2);
    vf_put_many(&f, "k", 0, 5);
    voter_mirror_failed(f.voter, vf_disk(2), "test");
    vf_run_ms(&f, JOIN_MS);
    f.dirs = 4;
    vf_dir_make(&f, 3);
    dir_fault_set(&f.fault, "/d1", DIR_FAULT_ALL, ERRC_IO);
    voter_mirror_replace(f.voter, vf_disk(2), vf_disk(3), vf_path(3));
    bool went_on = vf_put(&f, "after", "1") == ERRC_OK;
    f.absent[0] = true;
    f.absent[3] = true;
    vf_close(&f);
    dir_fault_set(&f.fault, "/d1", DIR_FAULT_NONE, ERRC_IO);
    if (vf_open(&f, false) == ERRC_OK) {
        assert_true(!went_on || vf_has(&f, "after", "1"));
    } else {
        assert_true(went_on); /* one of the two pairs may decide */
    }
    vf_done(&f);
}

/* ---- DIRs that are added while it runs ---- */

static bool shown(struct vf *f, const char *path, const char *wanted)
{
    const struct voter_status *status = vf_status(f);
    for (unsigned i = 0; i < status->mirror_count; i++) {
        if (strcmp(status->mirrors[i].path, path) == 0) {
            return strcmp(status->mirrors[i].state, wanted) == 0;
        }
    }
    return strcmp(wanted, "not shown") == 0;
}

/* Both messages come before the voter has time for the first. */
static void two_replaced_at_once_are_both_mirrors(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 5, 3);
    vf_put_many(&f, "k", 0, 5);
    voter_mirror_failed(f.voter, vf_disk(1), "test");
    voter_mirror_failed(f.voter, vf_disk(2), "test");
    vf_run_ms(&f, JOIN_MS);
    f.dirs = 7;
    vf_dir_make(&f, 5);
    vf_dir_make(&f, 6);
    voter_mirror_replace(f.voter, vf_disk(1), vf_disk(5), vf_path(5));
    voter_mirror_replace(f.voter, vf_disk(2), vf_disk(6), vf_path(6));
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    assert_false(vf_event(&f, "metadata_mirror_not_added"));
    assert_true(shown(&f, vf_path(1), "not shown"));
    assert_true(shown(&f, vf_path(2), "not shown"));
    vf_put_many(&f, "k", 5, 8);
    voter_mirror_failed(f.voter, vf_disk(3), "test");
    voter_mirror_failed(f.voter, vf_disk(4), "test");
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    assert_true(shown(&f, vf_path(5), "current"));
    assert_true(shown(&f, vf_path(6), "current"));
    f.absent[1] = true;
    f.absent[2] = true;
    vf_restart(&f);
    assert_true(vf_has_many(&f, "k", 0, 8));
    vf_done(&f);
}

/* One more, where there were fewer than wanted. */
static void added_dir_becomes_a_mirror_at_once(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 2, 3);
    vf_put_many(&f, "k", 0, 5);
    assert_int_equal(vf_status(&f)->replicas_wanted, 2);
    f.dirs = 3;
    vf_dir_make(&f, 2);
    voter_mirror_replace(f.voter, (struct disk_id){ { 0 } }, vf_disk(2), vf_path(2));
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_wanted, 3);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    assert_true(shown(&f, vf_path(2), "current"));
    vf_put_many(&f, "k", 5, 8);
    only_this_one_is_left(&f, 2);
    assert_true(vf_has_many(&f, "k", 0, 8));
    vf_done(&f);
}

/* Told of while no mirror was left, and all but one in service again by then: nothing else comes that would wake the voter. */
static void dirs_that_came_back_together_hold_up_no_join(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 3, 3);
    vf_put_many(&f, "k", 0, 3);
    vf_run_ms(&f, JOIN_MS);
    vf_dir_hide(&f, 0);
    voter_mirror_failed(f.voter, vf_disk(0), "gone");
    vf_run_ms(&f, 100); /* the others know: it has to join again */
    for (unsigned i = 1; i < 3; i++) {
        vf_dir_hide(&f, i);
        voter_mirror_failed(f.voter, vf_disk(i), "gone");
    }
    vf_run_ms(&f, 100);
    for (unsigned i = 0; i < 3; i++) {
        vf_dir_unhide(&f, i);
        voter_mirror_replace(f.voter, vf_disk(i), vf_disk(i), vf_path(i));
    }
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    assert_true(vf_has_many(&f, "k", 0, 3));
    vf_done(&f);
}

/* More replacements in one run than the voter has places for. */
static void a_place_of_a_replaced_dir_is_used_again(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 3, 2);
    f.dirs = 4;
    vf_dir_make(&f, 3);
    struct disk_id lost = vf_disk(2);
    for (unsigned i = 0; i < VOTER_DIRS_MAX + 4; i++) {
        struct disk_id added = vf_disk(3);
        added.bytes[0] ^= (uint8_t)(0x80 + i);
        vf_events_clear(&f);
        voter_mirror_replace(f.voter, lost, added, vf_path(3));
        lost = added;
        vf_run_ms(&f, 100);
        assert_false(vf_event(&f, "metadata_mirror_not_added"));
    }
    vf_put_many(&f, "k", 0, 5);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    vf_done(&f);
}

static void more_mirrors_than_recorded_are_wanted(void **state)
{
    (void)state;
    struct vf f;
    opened(&f, 3, 3, 1);
    vf_put_many(&f, "k", 0, 5);
    vf_close(&f);
    f.wanted_later = 3;
    vf_restart(&f);
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_wanted, 3);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    vf_close(&f);
    f.wanted_later = 2; /* buckets of the wider code are still there */
    vf_restart(&f);
    assert_int_equal(vf_status(&f)->replicas_wanted, 3);
    only_this_one_is_left(&f, 2);
    assert_true(vf_has_many(&f, "k", 0, 5));
    vf_done(&f);
}

/* The operator gave d0 up, which had gone on alone in the meantime and come to a higher number: what was answered
 * without it stays. */
static void given_up_dir_does_not_win_later(void **state)
{
    (void)state;
    struct vf f;
    struct mirror mirror;
    struct cluster_id cluster;
    static struct mirror_state d0;
    opened(&f, 3, 2, 2);
    vf_put_many(&f, "k", 0, 5);
    vf_close(&f);
    f.absent[0] = true;
    f.start_without[0] = "/d0";
    f.start_without_count = 1;
    vf_restart(&f);
    vf_put_many(&f, "here", 0, 5);
    vf_close(&f);
    memset(cluster.bytes, 0xc1, ID_BYTES);
    mirror_init(&mirror, env_sim_env(f.sim), cluster, vf_disk(0), vf_path(0));
    assert_int_equal(mirror_state_read(&mirror, &d0, NULL), ERRC_OK);
    d0.generation += 1000;
    assert_true(disk_id_equal(d0.dirs[1].disk, vf_disk(1)));
    d0.dirs[1].is_mirror = false;
    d0.dirs[1].is_counted = false;
    assert_int_equal(mirror_state_write(&mirror, &d0, NULL), ERRC_OK);
    mirror_done(&mirror);
    f.start_without_count = 0;
    f.absent[0] = false;
    vf_restart(&f);
    assert_true(vf_has_many(&f, "k", 0, 5));
    assert_true(vf_has_many(&f, "here", 0, 5));
    vf_run_ms(&f, JOIN_MS);
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
    vf_done(&f);
}

/* ---- the last batch ---- */

/* A crash before the seal, then one flipped bit in the last record: on one mirror that is a torn write to all
 * appearances. With another mirror it is refilled. README "Seal" says so. */
static void damaged_last_record_needs_another_mirror(void **state)
{
    (void)state;
    for (unsigned mirrors = 1; mirrors <= 2; mirrors++) {
        struct vf f;
        struct env_stat stat;
        opened(&f, 3, mirrors, mirrors);
        vf_put_many(&f, "k", 0, 3);
        vf_crash(&f); /* no time for a seal */
        struct env *env = env_sim_env(f.sim);
        assert_int_equal(env->vt->stat_path(env, "/d0/metadata/log-0000000000000001", &stat, NULL), ERRC_OK);
        byte_flip(&f, "/d0/metadata/log-0000000000000001", stat.size - 1);
        for (unsigned i = 0; i < mirrors; i++) {
            if (env->vt->stat_path(env, i == 0 ? "/d0/metadata/store" : "/d1/metadata/store", &stat, NULL) == ERRC_OK) {
                vf_dir_remove(&f, i, "/metadata/store");
            }
        }
        vf_restart(&f);
        assert_true(vf_has_many(&f, "k", 0, 2));
        assert_int_equal(vf_has(&f, "k2", "k2"), mirrors == 2);
        vf_run_ms(&f, JOIN_MS);
        assert_int_equal(vf_status(&f)->replicas_behind, 0);
        vf_done(&f);
    }
}

/* ---- an end at any moment ---- */

static void act(struct vf *f, uint64_t choice)
{
    unsigned i = (unsigned)(env_sim_random(f->sim) % 3);
    switch (choice) {
    case 0:
        voter_mirror_failed(f->voter, vf_disk(i), "test");
        break;
    case 1:
        voter_mirror_replace(f->voter, vf_disk(i), vf_disk(i), vf_path(i));
        break;
    case 2:
        dir_fault_set(&f->fault, vf_path(i), DIR_FAULT_SYNC, ERRC_IO);
        break;
    case 3:
        dir_fault_set(&f->fault, vf_path(i), DIR_FAULT_NONE, ERRC_IO);
        break;
    default:
        break;
    }
}

/* The record that seals the log can't be applied in its DIR: that DIR leaves before the voter ends. */
static void generation_needed_at_the_end_is_written(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct vf f;
        opened(&f, seed, 3, 3);
        f.kv.flush_one_in = 1;
        vf_put_many(&f, "k", 0, 3);
        dir_fault_set(&f.fault, "/d0/metadata/store", DIR_FAULT_ALL, ERRC_IO); /* met by the seal */
        vf_close(&f);
        assert_true(vf_event(&f, "metadata_mirror_lost /d0"));
        f.kv.flush_one_in = 0;
        f.absent[0] = true;
        vf_restart(&f);
        assert_true(vf_has_many(&f, "k", 0, 3));
        vf_done(&f);
    }
}

/* Joins, checkpoints, store moves, replacements: close waits for what is under way, whatever it is. */
static void close_at_any_moment(void **state)
{
    (void)state;
    static struct vf_put puts[30];
    struct seed_loop loop = seed_loop_begin(SIMULATION_VOTER_CLOSE, 1, 150);
    while (seed_loop_next(&loop)) {
        const uint64_t seed = loop.seed;
        struct vf f;
        bool acknowledged[30];
        vf_init(&f, seed, 4, 2);
        f.checkpoint_log_bytes = 600;
        f.log_segment_bytes = 300;
        f.kv.flush_one_in = 3;
        assert_int_equal(vf_open(&f, true), ERRC_OK);
        unsigned count = (unsigned)(env_sim_random(f.sim) % 30);
        for (unsigned i = 0; i < count; i++) {
            char name[16];
            (void)snprintf(name, sizeof(name), "n%u", i);
            vf_put_start(&f, &puts[i], name, name);
            for (uint64_t steps = env_sim_random(f.sim) % 40; steps > 0; steps--) {
                (void)env_sim_step(f.sim);
            }
            act(&f, env_sim_random(f.sim) % 12);
        }
        vf_close(&f);
        for (unsigned i = 0; i < count; i++) {
            acknowledged[i] = vf_put_wait(&f, &puts[i]) == ERRC_OK;
        }
        for (unsigned i = 0; i < f.fault.rule_count; i++) {
            f.fault.rules[i].kind = DIR_FAULT_NONE;
        }
        vf_restart(&f);
        for (unsigned i = 0; i < count; i++) {
            if (acknowledged[i] && !vf_has_many(&f, "n", i, i + 1)) {
                fail_msg("seed %llu: n%u of %u", (unsigned long long)seed, i, count);
            }
        }
        vf_run_ms(&f, REST_MS);
        assert_int_equal(vf_status(&f)->replicas_behind, 0);
        vf_done(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(damage_in_the_only_log_is_not_copied),
        cmocka_unit_test(damaged_checkpoint_of_the_only_mirror_is_made_anew),
        cmocka_unit_test(checkpoints_go_on_while_a_large_state_is_mirrored),
        cmocka_unit_test(damaged_source_is_passed_over_for_a_good_one),
        cmocka_unit_test(joining_dir_that_fails_leaves_for_the_next),
        cmocka_unit_test(no_command_is_applied_behind_one_that_failed),
        cmocka_unit_test(store_leaves_a_dir_whose_log_failed),
        cmocka_unit_test(query_waits_for_the_store_to_move),
        cmocka_unit_test(store_leaves_a_dir_where_only_queries_fail),
        cmocka_unit_test(an_unreadable_state_moves_and_its_dir_stays),
        cmocka_unit_test(the_checkpoint_beside_an_unreadable_state_is_made_anew),
        cmocka_unit_test(the_last_sound_dir_is_not_dropped),
        cmocka_unit_test(a_state_moves_to_a_sound_dir_first),
        cmocka_unit_test(the_checkpoint_beside_an_unusable_state_is_made_anew),
        cmocka_unit_test(short_errors_condemn_no_dir),
        cmocka_unit_test(query_does_not_wait_for_ever),
        cmocka_unit_test(close_ends_a_query_that_waits),
        cmocka_unit_test(audit_lets_go_of_a_state_that_is_given_up),
        cmocka_unit_test(audit_lets_go_of_an_unreadable_state),
        cmocka_unit_test(two_replaced_at_once_are_both_mirrors),
        cmocka_unit_test(added_dir_becomes_a_mirror_at_once),
        cmocka_unit_test(dirs_that_came_back_together_hold_up_no_join),
        cmocka_unit_test(a_place_of_a_replaced_dir_is_used_again),
        cmocka_unit_test(more_mirrors_than_recorded_are_wanted),
        cmocka_unit_test(dir_just_added_has_no_say),
        cmocka_unit_test(given_up_dir_does_not_win_later),
        cmocka_unit_test(damaged_last_record_needs_another_mirror),
        cmocka_unit_test(generation_needed_at_the_end_is_written),
        cmocka_unit_test(close_at_any_moment),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
