/*
 * Goal: whatever happens to the cluster while lifecycle works, all that is due goes in the end, and nothing else: not what is held or
 * retained, not what no rule names, not what is due on another day, also where every clock jumps ahead by a year. A job that copies
 * beside it makes each copy once, however often a page is done.
 *
 * Method: by seed, three voters and three gateways on virtual time, with days of two seconds; voters are cut off, crash all at once, and
 * their clocks are hours off; workers end in the middle of a page, are cut off, and stand still until another one has their range.
 * A failure prints its seed; LIFECYCLE_SEED=s runs that one alone.
 */
#include "common/base/crypto/block_cipher.h"
#include "common/base/mem.h"
#include "features/jobs/job_planner.h"
#include "features/jobs/job_worker.h"
#include "tests/sim/lib/cluster_faults.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEEDS 100
#define FEW 25             /* objects below each prefix */
#define MANY 1100          /* in each 25th seed: more than a page, so that ranges are split */
#define WORKERS CLUSTER_GATEWAYS_MAX
#define STEPS 100
#define STEP_MS 400
#define DAY_MS 2000
#define YEAR_MS INT64_C(31536000000)
/* After healing, until all that is due must have gone. A marker is as late as its worker's clock was ahead, up to the margin. */
#define QUIET_MS    (1500000 + META_LOCK_MARGIN_MS)
#define ARENA_BYTES (8u << 20)
#define FAULTS                                                                                                                  \
    (1u << FAULT_VOTER_CRASH | 1u << FAULT_PARTITION | 1u << FAULT_DISCONNECT | 1u << FAULT_SLOW | 1u << FAULT_BLACKOUT |          \
     1u << FAULT_CLOCK | 1u << FAULT_GATEWAY_PAUSE)

static const char rules[] =
    "all_storage_classes_128K\n<LifecycleConfiguration>"
    "<Rule><ID>tmp</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix></Filter><Expiration><Days>1</Days></Expiration>"
    "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule>"
    "<Rule><ID>late</ID><Status>Enabled</Status><Filter><Prefix>late/</Prefix></Filter><Expiration><Days>100000</Days></Expiration></Rule>"
    "</LifecycleConfiguration>"; /* 100,000 days are more than two of the real ones */

/* ---- what there is ---- */

static void put(struct cluster_sim *c, const char *key, struct meta_attributes attributes)
{
    struct env *env = c->worker->process.env;
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    struct meta_result result;
    command.object_put = (struct meta_object_put){
        .bucket_id = c->bucket, .key = slice_str(key), .attributes = attributes,
        .row = { .mtime_ms = env_wall_ms(env), .size = 1, .etag = slice_str("x") },
        .body = { .data_kind = META_DATA_INLINE, .inline_bytes = slice_str("x") },
    };
    env_random(env, &command.object_put.row.nonce, sizeof(command.object_put.row.nonce));
    cluster_sim_command(c, &command, &result);
}

static void fill(struct cluster_sim *c, unsigned objects)
{
    static const char *const prefixes[] = { "keep", "late", "tmp" };
    const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { c->bucket, { .enabled = true } } };
    const struct meta_command document = { .type = META_CMD_DOCUMENT_PUT,
                                           .document_put = {
                                               c->bucket, { META_DOC_LIFECYCLE, SLICE_EMPTY, slice_str(rules) }, false, SLICE_EMPTY } };
    struct meta_result result;
    cluster_sim_keep_versions(c);
    cluster_sim_command(c, &lock, &result);
    for (unsigned i = 0; i < 3 * objects; i++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "%s/%04u", prefixes[i % 3], i);
        put(c, key, (struct meta_attributes){ .hold = META_HOLD_UNSET });
    }
    put(c, "tmp/held", (struct meta_attributes){ .hold = META_HOLD_ON });
    put(c, "tmp/retained", (struct meta_attributes){ .lock_mode = META_LOCK_COMPLIANCE,
                                                     .retain_until_ms = env_wall_ms(c->worker->process.env) + YEAR_MS / 2 });
    cluster_sim_command(c, &document, &result);
}

/* Versions below a prefix, or objects, but no delete markers; UINT32_MAX: no answer. */
static uint32_t count(struct cluster_sim *c, const char *prefix, bool objects)
{
    struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = c->bucket, .prefix = slice_str(prefix), .limit = 1000 };
    struct arena arena;
    uint32_t found = 0;
    arena_init(&arena, ARENA_BYTES);
    for (bool more = true; more;) {
        struct meta_op op;
        found = cluster_sim_query(c, &query, &arena, &op) == ERRC_OK ? found : UINT32_MAX;
        for (uint32_t i = 0; found != UINT32_MAX && i < op.list.count; i++) {
            found += !op.list.entries[i].row.delete_marker && (op.list.entries[i].latest || !objects) ? 1 : 0;
            query.marker = arena_copy(&arena, op.list.entries[i].key);
            query.marker_seq = op.list.entries[i].row.seq;
        }
        more = found != UINT32_MAX && op.list.truncated;
        meta_op_release(&op);
    }
    arena_done(&arena);
    return found;
}

/* ---- who works ---- */

struct crew {
    struct cluster_sim *c;
    struct cluster_faults faults;
    struct block_cipher *cipher;
    struct job_planner *planner;
    struct job_worker *workers[WORKERS];
};

static struct job_caller caller_of(struct data_sim *process)
{
    return (struct job_caller){ &process->meta, process->process.env, process->process.home };
}

static unsigned level_of(void *data)
{
    (void)data;
    return META_JOB_STEP_LEVEL;
}

/* WORKERS: the planner. */
static void begin(struct crew *crew, unsigned who)
{
    if (who == WORKERS) {
        crew->planner = job_planner_start(&(struct job_planner_config){ .caller = caller_of(crew->c->worker), .level = level_of,
                                                                        .day_ms = DAY_MS });
        return;
    }
    struct data_sim *gateway = crew->c->gateways[who];
    crew->workers[who] = job_worker_start(&(struct job_worker_config){ .store = &gateway->store, .executor = gateway->process.home,
                                                                       .cipher = crew->cipher, .name = "gateway" });
}

static void on_end(void *data)
{
    atomic_store((atomic_bool *)data, true);
}

static void end(struct crew *crew, unsigned who)
{
    atomic_bool ended = false;
    if (who == WORKERS) {
        job_planner_stop(crew->planner, on_end, &ended);
    } else {
        job_worker_stop(crew->workers[who], on_end, &ended);
    }
    env_sim_run_until(crew->c->sim, &ended);
}

static void voters_cut(struct cluster_sim *c, unsigned host, bool cut)
{
    for (unsigned voter = 0; voter < CLUSTER_VOTERS; voter++) {
        net_sim_cut(c->net, host, voter, cut);
    }
}

/* One that is cut off while it ends leaves the metadata as kill -9 would. */
static void restart(struct crew *crew, unsigned who, bool silently)
{
    unsigned host = who < WORKERS ? crew->c->gateway_hosts[who] : crew->c->worker->process.host;
    if (who == WORKERS || crew->faults.paused_until_ns[who] == 0) {
        voters_cut(crew->c, host, silently);
        end(crew, who);
        voters_cut(crew->c, host, false);
        begin(crew, who);
    }
}

static void on_submitted(struct job_submit *submit)
{
    on_end(submit->data);
}

static void copies_begin(struct cluster_sim *c)
{
    const struct job_caller caller = caller_of(c->worker);
    atomic_bool ended = false;
    struct job_submit submit = { .caller = &caller, .done = on_submitted, .data = &ended, .head = {
        .kind = JOB_COPY, .source = { c->bucket, slice_str("bucket"), slice_str("keep/") },
        .target = { c->bucket, slice_str("bucket"), slice_str("copy/") } } };
    job_submit_begin(&submit);
    env_sim_run_until(c->sim, &ended);
    assert_true(job_call_ok(&submit.call.op));
    job_submit_end(&submit);
}

/* ---- the whole ---- */

/* A new store has nothing to compare the clocks with, until its planner has recorded a first time. */
static bool knows_time(struct cluster_sim *c)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_RULE_CLOCK) };
    struct arena arena;
    struct meta_op op;
    arena_init(&arena, ARENA_BYTES);
    const bool is_known = cluster_sim_query(c, &query, &arena, &op) == ERRC_OK && op.setting.outcome == META_OK;
    meta_op_release(&op);
    arena_done(&arena);
    return is_known;
}

static void clocks_jump(struct cluster_sim *c)
{
    env_sim_machine_wall(c->worker->process.env, YEAR_MS);
    for (unsigned i = 0; i < WORKERS; i++) {
        env_sim_machine_wall(c->gateways[i]->process.env, YEAR_MS);
    }
    for (unsigned i = 0; i < CLUSTER_VOTERS; i++) {
        if (c->voters[i] != NULL) {
            env_sim_machine_wall(c->voters[i]->process.env, YEAR_MS);
        }
    }
}

static void check(const struct cluster_sim *c, const char *prefix, uint32_t found, uint32_t wanted)
{
    if (found != wanted) {
        fail_msg("LIFECYCLE_SEED=%llu: %u below %s, not %u", (unsigned long long)c->seed, found, prefix, wanted);
    }
}

static void run(uint64_t seed)
{
    struct cluster_sim *c = mem_zalloc(sizeof(*c));
    struct crew crew = { .c = c, .cipher = block_cipher_create((const uint8_t[BLOCK_CIPHER_BYTES]){ 1 }) };
    unsigned objects = seed % 25 == 0 ? MANY : FEW;
    cluster_sim_open(c, seed, 6, WORKERS);
    fill(c, objects);
    copies_begin(c);
    cluster_faults_open(&crew.faults, c, FAULTS);
    for (unsigned who = 0; who <= WORKERS; who++) {
        begin(&crew, who);
    }
    bool has_jumped = false;
    for (unsigned step = 0; step < STEPS; step++) {
        env_sim_run_ms(c->sim, env_sim_random(c->sim) % (step % 2 == 0 ? STEP_MS / 20 : STEP_MS));
        cluster_faults_step(&crew.faults);
        if (env_sim_random(c->sim) % 3 == 0) {
            const unsigned who = env_sim_random(c->sim) % (WORKERS + 1); /* compilers evaluate arguments in different orders */
            restart(&crew, who, env_sim_random(c->sim) % 4 == 0);
        }
        if (step >= STEPS / 2 && !has_jumped && knows_time(c)) {
            clocks_jump(c);
            has_jumped = true;
        }
    }
    cluster_faults_heal(&crew.faults);
    for (unsigned ms = 0; ms < QUIET_MS && (count(c, "tmp/", false) != 2 || count(c, "copy/", true) != objects); ms += STEP_MS) {
        env_sim_run_ms(c->sim, STEP_MS);
    }
    env_sim_run_ms(c->sim, 4 * DAY_MS); /* for what would be done once too often */
    check(c, "tmp/", count(c, "tmp/", false), 2); /* held, retained */
    check(c, "keep/", count(c, "keep/", true), objects);
    check(c, "late/", count(c, "late/", true), objects);
    check(c, "copy/", count(c, "copy/", false), objects);
    for (unsigned who = 0; who <= WORKERS; who++) {
        end(&crew, who);
    }
    block_cipher_destroy(crew.cipher);
    assert_int_equal(cluster_sim_audit(c), 0);
    cluster_sim_close(c);
    mem_free(c);
}

static void what_is_due_goes_and_nothing_else(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_LIFECYCLE, 1, SEEDS);
    while (seed_loop_next(&loop)) {
        run(loop.seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(what_is_due_goes_and_nothing_else) };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
