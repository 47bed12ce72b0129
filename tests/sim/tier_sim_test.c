/*
 * Goal: tiering loses no byte, deletes no bundle too early and leaks nothing, whatever happens to the cluster and the remote.
 *
 * Method: the clients and faults of cluster_sim_test, while jobs move their versions between two tiers and back, and versions are cloned
 * and restored. The mover, reader, restore worker and collector are the real ones; the remote is a mock. The test notes which bundles
 * the metadata refers to, and judges each DELETE at the remote by these notes. In the end all is read, archived, restored and deleted.
 * TIER_SEED=s runs one seed, and TIER_SEEDS=n so many. CLUSTER_LOG=1 shows the logs.
 */
#include "common/base/mem.h"
#include "common/base/storage_class.h"
#include "common/io/log.h"
#include "features/jobs/job_submit.h"
#include "tests/lib/tier_mock.h"
#include "tests/sim/lib/cluster_faults.h"
#include "tests/sim/lib/cluster_leftovers.h"
#include "tests/sim/lib/cluster_workload.h"
#include "tests/sim/lib/process_tiers.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEEDS_DEFAULT 60
#define STEPS         150
#define KEEP_MS       15000 /* of TIER_ARCHIVE; the other one has no delay */
#define HEALED_MS     20000
#define QUIET_MS      600000
#define LOOK_MS       2000
#define YEAR_MS       INT64_C(31536000000)
#define RESTORE_DAYS  1000 /* it does not expire by itself */
#define NOTES_MAX     2048
#define ARENA_BYTES   (8u << 20)
/* A clock that is hours ahead keeps bundles for hours, and a new disk needs a coordinator. */
#define FAULTS ((1u << FAULT_KINDS) - 1 - (1u << FAULT_CLOCK) - (1u << FAULT_WIPE))

enum { TIER_COLD = 1, TIER_ARCHIVE };
static const char *const classes[] = { "STANDARD", [TIER_COLD] = "COLD", [TIER_ARCHIVE] = "ARCHIVE" };

struct bundle_note {
    struct extent_id id;
    uint64_t used_ns; /* the metadata referred to it at this time or later; 0: it was never seen to */
    bool is_in_backup, is_deleted;
};

struct world {
    struct cluster_sim c;
    struct workload clients;
    struct cluster_faults faults;
    struct tier_mock remote;
    uint64_t clones; /* a bucket */
    struct bundle_note notes[NOTES_MAX];
    unsigned note_count;
    unsigned backup_number;
    struct meta_op op; /* the last answer */
    struct arena arena;
};

static struct {
    unsigned deleted, backed_up, cloned, restores, faults;
} totals;

static void require(const struct world *w, bool holds, const char *otherwise)
{
    if (!holds) {
        fail_msg("seed %" PRIu64 ": %s", w->c.seed, otherwise);
    }
}

static unsigned below(struct world *w, unsigned limit)
{
    return (unsigned)(env_sim_random(w->c.sim) % limit);
}

static uint64_t now_ns(const struct world *w)
{
    return env_now_ns(env_sim_env(w->c.sim));
}

/* ---- calls, which may fail while there are faults ---- */

static struct data_sim *running_gateway(struct world *w)
{
    for (unsigned i = 0; i < w->c.gateway_count; i++) {
        if (cluster_sim_gateway(&w->c, i) != NULL && w->faults.paused_until_ns[i] == 0) {
            return w->c.gateways[i];
        }
    }
    return NULL;
}

static void on_answer(struct meta_op *op)
{
    atomic_store((atomic_bool *)op->data, true);
}

static bool ask(struct world *w, struct meta_query query)
{
    struct data_sim *gateway = running_gateway(w);
    atomic_bool done = false;
    meta_op_release(&w->op);
    arena_done(&w->arena);
    meta_op_init(&w->op, gateway->process.home, &w->arena, on_answer, &done);
    meta_query(&gateway->meta, &w->op, &query);
    env_sim_run_until(w->c.sim, &done);
    return w->op.status == ERRC_OK;
}

static bool propose(struct world *w, struct meta_command command)
{
    struct data_sim *gateway = running_gateway(w);
    atomic_bool done = false;
    struct meta_op op;
    meta_op_init(&op, gateway->process.home, NULL, on_answer, &done);
    meta_propose(&gateway->meta, &op, &command);
    env_sim_run_until(w->c.sim, &done);
    const bool is_ok = job_call_ok(&op);
    meta_op_release(&op);
    return is_ok;
}

static void on_submitted(struct job_submit *submit)
{
    atomic_store((atomic_bool *)submit->data, true);
}

static void move_begin(struct world *w, uint64_t bucket, unsigned class)
{
    struct data_sim *gateway = running_gateway(w);
    const struct job_caller caller = { &gateway->meta, gateway->process.env, gateway->process.home };
    atomic_bool done = false;
    struct job_submit submit = { .caller = &caller, .done = on_submitted, .data = &done };
    submit.head = (struct job_head){ .kind = JOB_CHANGE_CLASS,
                                     .versions = true,
                                     .text = slice_str(classes[class]),
                                     .source = { bucket, slice_str(bucket == w->clones ? "clones" : "bucket"), SLICE_EMPTY } };
    job_submit_begin(&submit);
    env_sim_run_until(w->c.sim, &done);
    job_submit_end(&submit);
}

/* ---- what may be deleted ---- */

static struct bundle_note *note_of(struct world *w, struct extent_id id)
{
    for (unsigned i = 0; i < w->note_count; i++) {
        if (extent_id_equal(w->notes[i].id, id)) {
            return &w->notes[i];
        }
    }
    require(w, w->note_count < NOTES_MAX, "too many bundles");
    w->notes[w->note_count].id = id;
    return &w->notes[w->note_count++];
}

static void on_delete(void *data, const struct mock_bundle *bundle)
{
    struct world *w = data;
    struct bundle_note *note = note_of(w, bundle->id);
    require(w, !note->is_in_backup, "a bundle was deleted that a backup refers to");
    require(w, bundle->tier != TIER_ARCHIVE || note->used_ns == 0 || now_ns(w) - note->used_ns >= KEEP_MS * UINT64_C(1000000),
            "a bundle was deleted before its delay had passed");
    note->is_deleted = true;
    totals.deleted++;
}

/* The pin keeps the answer valid while it travels. */
static void references_note(struct world *w, bool is_backup)
{
    const uint64_t asked_ns = now_ns(w);
    struct session *session = running_gateway(w)->session;
    struct session_read pin;
    session_read_begin(session, &pin);
    const bool is_valid = ask(w, (struct meta_query){ .type = META_QRY_TIERED_ROWS }) && session_read_alive(session, &pin);
    session_read_end(session, &pin);
    for (uint32_t i = 0; is_valid && i < w->op.repair.count; i++) {
        struct bundle_note *note = note_of(w, w->op.repair.extents[i].remote.bundle);
        require(w, !note->is_deleted, "the metadata refers to a deleted bundle");
        note->used_ns = asked_ns;
        totals.backed_up += is_backup && !note->is_in_backup;
        note->is_in_backup = note->is_in_backup || is_backup;
    }
}

static bool backup_step(struct world *w, uint8_t step, unsigned number)
{
    return propose(w, (struct meta_command){ .type = META_CMD_BACKUP_PUT, .backup_put = { step, slice_of(&number, sizeof(number)), 0 } });
}

static void backup_take(struct world *w)
{
    if (backup_step(w, META_BACKUP_BEGIN, w->backup_number)) {
        references_note(w, true);
    }
}

/* Later backups get another destination, because a command without an answer may still take effect. */
static void backups_forget(struct world *w)
{
    for (unsigned i = 0; i < w->note_count; i++) {
        w->notes[i].is_in_backup = false;
    }
    (void)backup_step(w, META_BACKUP_FORGET, w->backup_number++);
}

/* ---- versions ---- */

typedef void (*version_fn)(struct world *w, uint64_t bucket, const struct meta_list_entry *version);

static bool versions_ask(struct world *w, uint64_t bucket)
{
    return ask(w, (struct meta_query){ .type = META_QRY_LIST_VERSIONS, .bucket_id = bucket, .limit = LIST_ROWS_MAX });
}

static void any_version(struct world *w, uint64_t bucket, version_fn visit)
{
    if (versions_ask(w, bucket) && w->op.list.count > 0) {
        visit(w, bucket, &w->op.list.entries[below(w, w->op.list.count)]);
    }
}

static void each_version(struct world *w, uint64_t bucket, version_fn visit)
{
    require(w, versions_ask(w, bucket), "the healed cluster does not list");
    for (uint32_t i = 0; i < w->op.list.count; i++) {
        if (!w->op.list.entries[i].row.delete_marker) {
            visit(w, bucket, &w->op.list.entries[i]);
        }
    }
}

static void all_versions(struct world *w, version_fn visit)
{
    each_version(w, w->c.bucket, visit);
    each_version(w, w->clones, visit);
}

/* The clone keeps the nonce, from which clients know its bytes. */
static void version_clone(struct world *w, uint64_t bucket, const struct meta_list_entry *version)
{
    const struct meta_version_copy copy = { bucket,    version->key, version->row.seq,           version->row.nonce,
                                            w->clones, version->key, .nonce = version->row.nonce };
    totals.cloned += propose(w, (struct meta_command){ .type = META_CMD_VERSION_COPY, .version_copy = copy }) && version->row.is_tiered;
}

static void version_delete(struct world *w, uint64_t bucket, const struct meta_list_entry *version)
{
    const struct meta_object_delete delete = { bucket, version->key, true, .version = { version->row.seq, version->row.nonce, false } };
    (void)propose(w, (struct meta_command){ .type = META_CMD_OBJECT_DELETE, .object_delete = delete });
}

static void restore_request(struct world *w, uint64_t bucket, const struct meta_list_entry *version, uint32_t days)
{
    const uint64_t until_ms = env_wall_ms(running_gateway(w)->process.env) + (uint64_t)days * TIERS_SIM_DAY_MS;
    const struct meta_version_restore restore = { META_RESTORE_REQUEST, bucket, version->key,        version->row.seq,
                                                  version->row.nonce,   days,   .until_ms = until_ms };
    totals.restores += propose(w, (struct meta_command){ .type = META_CMD_VERSION_RESTORE, .version_restore = restore });
}

static void restore_briefly(struct world *w, uint64_t bucket, const struct meta_list_entry *version)
{
    restore_request(w, bucket, version, 1);
}

static void restore_for_long(struct world *w, uint64_t bucket, const struct meta_list_entry *version)
{
    require(w, version->row.is_archived, "a version was not archived");
    restore_request(w, bucket, version, RESTORE_DAYS);
}

static void version_read(struct world *w, uint64_t bucket, const struct meta_list_entry *version)
{
    const uint64_t own = w->c.bucket;
    const unsigned key = version->key.data[version->key.len - 1] - (unsigned)'0';
    w->c.bucket = bucket; /* which clients read */
    workload_read_version(&w->clients, key, (struct meta_version_ref){ version->row.seq, version->row.nonce, false });
    workload_wait(&w->clients);
    w->c.bucket = own;
    require(w, w->clients.broken == 0, "a version cannot be read");
}

/* ---- waiting ---- */

static void await(struct world *w, bool (*holds)(struct world *w), const char *otherwise)
{
    for (unsigned ms = 0; !holds(w); ms += LOOK_MS) {
        require(w, ms < QUIET_MS, otherwise);
        env_sim_run_ms(w->c.sim, LOOK_MS);
    }
}

static bool jobs_have_ended(struct world *w)
{
    return ask(w, (struct meta_query){ .type = META_QRY_JOBS, .from = META_JOB_RANGE }) && w->op.jobs.count == 0;
}

static bool no_restore_is_pending(struct world *w)
{
    return ask(w, (struct meta_query){ .type = META_QRY_RESTORES }) && w->op.restores.count == 0;
}

static bool restores_have_ended(struct world *w)
{
    return no_restore_is_pending(w) && ask(w, (struct meta_query){ .type = META_QRY_RESTORES, .from = 1 }) && w->op.restores.count == 0;
}

static bool garbage_is_freed(struct world *w)
{
    return ask(w, (struct meta_query){ .type = META_QRY_STATUS }) && w->op.service_status.gc_items == 0;
}

static bool all_bundles_live(struct world *w)
{
    return ask(w, (struct meta_query){ .type = META_QRY_BUNDLES, .from = META_BUNDLES_IDLE }) && w->op.bundles.count == 0;
}

static bool disks_are_empty(struct world *w)
{
    struct cluster_leftovers left;
    return cluster_leftovers_count(&w->c, &left) && left.extents == 0 && left.garbage == 0;
}

/* ---- a world ---- */

static void classes_define(struct world *w)
{
    const struct storage_tier cold = { .id = TIER_COLD, .remote = "mock", .bucket = "cold" };
    const struct storage_tier archive = {
        .id = TIER_ARCHIVE, .remote = "mock", .bucket = "archive", .is_archival = true, .keep_deleted_ms = KEEP_MS
    };
    struct storage_classes list = { .count = 0 };
    struct enc value = ENC_INIT;
    assert_int_equal(storage_classes_set_tier(&list, slice_str(classes[TIER_COLD]), &cold), ERRC_OK);
    assert_int_equal(storage_classes_set_tier(&list, slice_str(classes[TIER_ARCHIVE]), &archive), ERRC_OK);
    storage_classes_encode(&value, &list);
    assert_true(propose(w, (struct meta_command){ .type = META_CMD_SETTING_PUT,
                                                  .setting_put = { slice_str(STORAGE_CLASSES_SETTING), enc_slice(&value) } }));
    enc_free(&value);
}

static struct world *world_open(uint64_t seed)
{
    const struct meta_bucket clones = { .name = slice_str("clones"), .owner = slice_str("owner"), .class_k = 4, .class_m = 2 };
    struct world *w = mem_zalloc(sizeof(*w));
    struct meta_result result;
    arena_init(&w->arena, ARENA_BYTES);
    tier_mock_init(&w->remote, seed);
    w->remote.on_delete = on_delete;
    w->remote.data = w;
    cluster_sim_open(&w->c, seed, 6, 2 + (unsigned)(seed % 2));
    w->c.remote = &w->remote;
    cluster_sim_sessions_renew(&w->c);
    cluster_sim_command(&w->c, &(struct meta_command){ .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket = clones }, &result);
    w->clones = result.value;
    classes_define(w);
    workload_open(&w->clients, &w->c);
    w->clients.strict = true;
    return w;
}

/* Deletes every version. Nothing may be left then, on either side. */
static void world_close(struct world *w)
{
    all_versions(w, version_delete);
    cluster_sim_sessions_renew(&w->c);
    await(w, garbage_is_freed, "garbage stays");
    await(w, disks_are_empty, "shards stay on the disks");
    await(w, all_bundles_live, "dead bundles keep their rows");
    require(w, w->remote.bundle_count == 0, "bundles stay at the remote");
    require(w, cluster_sim_audit(&w->c) == 0, "the audit fails");
    meta_op_release(&w->op);
    arena_done(&w->arena);
    cluster_sim_close(&w->c);
    tier_mock_done(&w->remote);
    mem_free(w);
}

/* ---- random runs ---- */

static void remote_faults_change(struct world *w)
{
    static const struct tier_faults kinds[] = {
        { .is_down = true },       { .is_full = true },           { .hanging_tier = TIER_COLD }, { .delay_ms_max = 5000 },
        { .refusal_percent = 40 }, { .lost_answer_percent = 40 }, { .wrong_read_percent = 40 },  { .wrong_write_percent = 60 },
    };
    const unsigned count = sizeof(kinds) / sizeof(kinds[0]), choice = below(w, count + count / 2);
    w->remote.faults = choice < count ? kinds[choice] : (struct tier_faults){ .delay_ms_max = 200 };
}

static void operator_step(struct world *w)
{
    const uint64_t bucket = below(w, 4) == 0 ? w->clones : w->c.bucket;
    const unsigned choice = below(w, 64);
    if (choice < 8) {
        move_begin(w, bucket, below(w, TIER_ARCHIVE + 1));
    } else if (choice < 14) {
        any_version(w, w->c.bucket, version_clone);
    } else if (choice < 16) {
        any_version(w, w->clones, version_delete);
    } else if (choice < 28) {
        any_version(w, bucket, restore_briefly);
    } else if (choice < 29) {
        backup_take(w);
    } else if (choice < 31) {
        backups_forget(w);
    } else if (choice < 48) {
        references_note(w, false);
    }
}

/* Every fourth seed has no faults, and there every read must succeed. */
static void faults_run(struct world *w)
{
    w->clients.strict = w->c.seed % 4 == 0;
    cluster_faults_open(&w->faults, &w->c, w->clients.strict ? 0 : (below(w, UINT32_MAX) & FAULTS) | 1u << FAULT_GATEWAY_CRASH);
    w->remote.faults.delay_ms_max = 200;
    for (unsigned step = 0; step < STEPS; step++) {
        (void)workload_start(&w->clients);
        cluster_faults_step(&w->faults);
        if (!w->clients.strict && below(w, 8) == 0) {
            remote_faults_change(w);
        }
        if (running_gateway(w) != NULL) {
            operator_step(w);
        }
        env_sim_run_ms(w->c.sim, below(w, below(w, 4) == 0 ? 4000 : 100));
    }
    for (unsigned kind = 0; kind < FAULT_KINDS; kind++) {
        totals.faults += w->faults.counts[kind];
    }
}

static void heal(struct world *w)
{
    w->remote.faults = (struct tier_faults){ .delay_ms_max = 10 };
    cluster_faults_heal(&w->faults);
    cluster_sim_ready(&w->c);
    workload_wait(&w->clients);
    env_sim_run_ms(w->c.sim, HEALED_MS);
    workload_uploads_end(&w->clients);
    await(w, jobs_have_ended, "a move does not end");
    await(w, restores_have_ended, "a restore does not end");
    backups_forget(w);
    for (unsigned number = 0; number < w->backup_number; number++) {
        (void)backup_step(w, META_BACKUP_FORGET, number);
    }
    w->clients.strict = true;
}

static void all_archive(struct world *w)
{
    move_begin(w, w->c.bucket, TIER_ARCHIVE);
    move_begin(w, w->clones, TIER_ARCHIVE);
    await(w, jobs_have_ended, "a move does not end");
}

/* Clones share the local copies, and their end must not free them. */
static void restored_versions_need_no_remote(struct world *w)
{
    all_archive(w);
    each_version(w, w->clones, version_delete);
    each_version(w, w->c.bucket, version_clone);
    each_version(w, w->clones, restore_for_long);
    await(w, no_restore_is_pending, "a restore stays pending");
    each_version(w, w->c.bucket, restore_for_long);
    await(w, no_restore_is_pending, "a restore stays pending");
    each_version(w, w->clones, version_delete);
    await(w, garbage_is_freed, "garbage stays");
    w->remote.faults.is_down = true;
    all_versions(w, version_read);
    w->remote.faults.is_down = false;
}

static uint64_t run(uint64_t seed)
{
    struct world *w = world_open(seed);
    if (seed % 3 == 0) {
        cluster_sim_keep_versions(&w->c);
    }
    faults_run(w);
    heal(w);
    all_versions(w, version_read);
    for (unsigned key = 0; key < WORKLOAD_KEYS; key++) {
        workload_read(&w->clients, key);
    }
    workload_wait(&w->clients);
    require(w, workload_versions_check(&w->clients) + workload_check(&w->clients) == 0, "clients got wrong answers");
    restored_versions_need_no_remote(w);
    require(w, cluster_sim_audit(&w->c) == 0, "the audit fails");
    const uint64_t trace = env_sim_trace(w->c.sim);
    world_close(w);
    return trace;
}

static bool has_done_enough(const struct seed_loop *loop)
{
    return loop->count < SEEDS_DEFAULT || (totals.deleted > 0 && totals.backed_up > 0 && totals.cloned > 0 && totals.restores > 0);
}

static void nothing_is_lost_and_nothing_leaks(void **state)
{
    struct seed_loop loop = seed_loop_begin(SIMULATION_TIER, 1, SEEDS_DEFAULT);
    uint64_t trace = 0;
    (void)state;
    while (seed_loop_next_until(&loop, has_done_enough(&loop))) {
        trace = run(loop.seed);
    }
    if (loop.is_replay) {
        print_message("trace %016" PRIx64 "\n", trace);
        return;
    }
    print_message("%u seeds: %u cluster faults, %u bundles deleted, %u kept for a backup, %u tiered versions cloned, %u restores\n",
                  (unsigned)loop.run_count, totals.faults, totals.deleted, totals.backed_up, totals.cloned, totals.restores);
    assert_true(has_done_enough(&loop));
}

static void a_seed_is_replayed_exactly(void **state)
{
    const uint64_t trace = run(4711);
    (void)state;
    assert_int_equal(trace, run(4711));
}

/* ---- moments that random runs seldom meet ---- */

static struct world *world_with_object(void)
{
    struct world *w = world_open(1);
    workload_write(&w->clients, 0);
    workload_wait(&w->clients);
    return w;
}

static void a_slow_read_keeps_its_bundle(void **state)
{
    struct world *w = world_with_object();
    struct session_read pin;
    (void)state;
    all_archive(w);
    session_read_begin(w->c.gateways[1]->session, &pin);
    all_versions(w, version_delete);
    env_sim_run_ms(w->c.sim, 3 * KEEP_MS);
    require(w, w->remote.bundle_count == 1, "a bundle was deleted under a read");
    session_read_end(w->c.gateways[1]->session, &pin);
    world_close(w);
}

static void a_clock_that_jumps_does_not_shorten_the_delay(void **state)
{
    struct world *w = world_with_object();
    (void)state;
    all_archive(w);
    references_note(w, false);
    all_versions(w, version_delete);
    env_sim_run_ms(w->c.sim, KEEP_MS / 2);
    env_sim_machine_wall(w->c.worker->process.env, YEAR_MS);
    env_sim_run_ms(w->c.sim, KEEP_MS / 2);
    world_close(w);
}

/* It stands still for longer than its lease. Its PUT then arrives after the collector has deleted that bundle. */
static void a_mover_that_slept_leaves_nothing(void **state)
{
    struct world *w = world_with_object();
    (void)state;
    w->remote.faults.hanging_tier = TIER_COLD;
    move_begin(w, w->c.bucket, TIER_COLD);
    env_sim_run_ms(w->c.sim, 2 * LOOK_MS);
    require(w, !all_bundles_live(w), "no bundle is being written");
    for (unsigned i = 0; i < w->c.gateway_count; i++) {
        env_sim_machine_pause(w->c.gateways[i]->process.env, true);
    }
    w->remote.faults.hanging_tier = 0;
    env_sim_run_ms(w->c.sim, 60000);
    for (unsigned i = 0; i < w->c.gateway_count; i++) {
        env_sim_machine_pause(w->c.gateways[i]->process.env, false);
    }
    await(w, jobs_have_ended, "a move does not end");
    await(w, all_bundles_live, "dead bundles keep their rows");
    all_versions(w, version_read);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_read_keeps_its_bundle),      cmocka_unit_test(a_clock_that_jumps_does_not_shorten_the_delay),
        cmocka_unit_test(a_mover_that_slept_leaves_nothing), cmocka_unit_test(nothing_is_lost_and_nothing_leaks),
        cmocka_unit_test(a_seed_is_replayed_exactly),
    };
    if (getenv("CLUSTER_LOG") == NULL) {
        log_set_fd(-1);
    }
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
