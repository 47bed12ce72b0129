#include "server/fsck/fsck_parts.h"

#include "common/base/daily_window.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "metadata/machine/machine_audit.h"
#include "metadata/voter/voter.h"
#include "server/fsck/tier_scrub.h"
#include "server/server.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define RECOVER_FIRST "fetch it from a standby, replica or backup; deleting it here can delete it there (docs/guides/restore.md)"

static const struct {
    const char *kind;
    const char *todo;
} todos[] = {
    { "counter_wrong", "reported counts are wrong, but data is intact: report this with the output of 'cairn support bundle'" },
    { "reference_wrong", "if too few references are recorded, a delete may free data in use: stop deleting, and restore the metadata" },
    { "reference_dangling", "this object cannot be read completely: restore it, or the metadata, from a backup" },
    { "index_wrong", "repair or garbage collection does not see this extent: report this with the output of 'cairn support bundle'" },
    { "manifest_wrong", "a part cannot be read, or its space is not freed: report this with the output of 'cairn support bundle'" },
    { "version_wrong", "a version cannot be read: restore it, or the metadata, from a backup" },
    { "pack_queue", "no data is at risk, but an object may stay unpacked: report this with the output of 'cairn support bundle'" },
    { "row_orphan", "an unreferenced row, which is harmless: report this with the output of 'cairn support bundle'" },
    { "voter_damaged", "its copy of the metadata cannot be read: if 'cairn fsck' finds the leader's copy clean, replace this voter" },
    { "disk_unreachable", "its shards were not checked: bring the disk or its node back, then run fsck again" },
    { "extent_nowhere", "its placement group is unknown: restore the metadata from a backup" },
    { "shard_absent", "repair will rebuild it: run fsck again in a few minutes to list any objects that cannot be rebuilt" },
    { "shard_stray", "a copy is in progress or left this behind, and reads do not use it: run fsck again in a few minutes" },
    { "shard_orphan", "left by an interrupted write: it is freed within minutes, or after the disk is back" },
    { "shard_forgotten", "written after the backup that the metadata was rebuilt from: 'cairn recovery finish' brings objects back" },
    { FSCK_OBJECT_UNREADABLE, "bring back any offline disks; otherwise " RECOVER_FIRST },
    { "placement_crowded",
      "losing one failure domain would make it unreadable: see 'cairn durability', and add a domain or wait for repair" },
    { "restored_copy_unreadable",
      "the object is read from its remote instead: the copy goes when its restore expires, or with 'cairn batch change-class'" },
    { "tier_unreachable", "this does not mean that data is lost: bring the remote back, or correct its keys, then run fsck again" },
    { "bundle_missing", "put it back from a copy of the remote's bucket, and check that no rule there expires objects" },
    { "bundle_forbidden", "its data may be intact: allow the remote's keys s3:GetObject and s3:ListBucket, then run fsck again" },
    { "bundle_damaged", "put it back from a copy of the remote's bucket: 'cairn fsck --read-tiers' names all affected objects" },
    { "bundle_unknown", "it may be the only copy of newer objects, so keep it: after a cluster's restore, run 'cairn recovery finish'; "
                        "see docs/guides/status.md" },
    { "tiered_object_unreadable", "put back the bundles that 'cairn explain' shows, or " RECOVER_FIRST },
};

static const char *todo_of(const char *kind)
{
    for (size_t i = 0; i < sizeof(todos) / sizeof(todos[0]); i++) {
        if (strcmp(todos[i].kind, kind) == 0) {
            return todos[i].todo;
        }
    }
    return "report this with the output of 'cairn support bundle'";
}

void fsck_found(struct fsck *fsck, const char *kind, const char *text)
{
    (void)pthread_mutex_lock(&fsck->lock);
    json_int_t before = json_integer_value(json_object_get(fsck->by_kind, kind));
    (void)json_object_set_new(fsck->by_kind, kind, json_integer(before + 1));
    bool names_disk = strcmp(kind, "disk_unreachable") == 0; /* once for each: who waits for a disk looks for it */
    /* Objects come after the shards or bundles that they have lost, which must not crowd them out. */
    const bool names_object = strstr(kind, FSCK_OBJECT_UNREADABLE) != NULL && before < FSCK_FINDINGS_MAX;
    if (fsck->finding_count++ < FSCK_FINDINGS_MAX || names_disk || names_object) {
        (void)json_array_append_new(fsck->findings,
                                    json_pack("{s:s,s:s,s:s}", "kind", kind, "text", text, "todo", todo_of(kind)));
    }
    (void)pthread_mutex_unlock(&fsck->lock);
}

void fsck_pause(struct fsck *fsck, unsigned seconds)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += seconds;
    (void)pthread_mutex_lock(&fsck->lock);
    int rc = 0;
    while (rc == 0 && !atomic_load(&fsck->cancel)) {
        rc = pthread_cond_timedwait(&fsck->wake, &fsck->lock, &until);
    }
    (void)pthread_mutex_unlock(&fsck->lock);
}

bool fsck_stopped(struct fsck *fsck)
{
    return atomic_load(&fsck->cancel);
}

static void on_audit_found(void *data, const char *kind, const char *text)
{
    struct fsck *fsck = data;
    fsck->suspects_own_copy = true;
    fsck_found(fsck, kind, text);
}

void fsck_phase(struct fsck *fsck, const char *phase)
{
    (void)pthread_mutex_lock(&fsck->lock);
    fsck->phase = phase;
    (void)pthread_mutex_unlock(&fsck->lock);
    atomic_store(&fsck->done, 0);
    atomic_store(&fsck->total, 0);
}

static void checked_set(struct fsck *fsck, const struct audit_counts *counts)
{
    (void)pthread_mutex_lock(&fsck->lock);
    json_decref(fsck->checked);
    fsck->checked = json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "metadata_index", (json_int_t)counts->index, "rows",
                              (json_int_t)counts->rows, "buckets", (json_int_t)counts->buckets, "versions",
                              (json_int_t)counts->versions, "extents", (json_int_t)counts->extents, "references",
                              (json_int_t)counts->references, "manifests", (json_int_t)counts->manifests, "gc_items",
                              (json_int_t)counts->gc_items);
    (void)pthread_mutex_unlock(&fsck->lock);
}

/* Under the lock. */
static void end_log(struct fsck *fsck)
{
    if (fsck->state == FSCK_FAILED) {
        LOG_WARN(log_event("fsck_failed"), log_error_of(&fsck->error));
    } else if (fsck->finding_count == 0) {
        LOG_INFO(log_event("fsck_clean"), log_u64("shards", atomic_load(&fsck->shards)));
    } else {
        char *kinds = json_dumps(fsck->by_kind, JSON_COMPACT);
        LOG_WARN(log_event("fsck_found"), log_u64("findings", fsck->finding_count), log_text("kinds", kinds));
        free(kinds);
    }
}

static void run_end(struct fsck *fsck, enum errc rc, const struct error *e)
{
    (void)pthread_mutex_lock(&fsck->lock);
    fsck->state = rc == ERRC_OK ? FSCK_DONE : FSCK_FAILED;
    fsck->error = *e;
    fsck->ended_ms = env_wall_ms(fsck->server->env);
    if (rc == ERRC_OK) {
        fsck->checked_ns = env_now_ns(fsck->server->env);
        fsck->checked_findings = fsck->finding_count;
    }
    if (fsck->scope != FSCK_AUDIT_ONLY) {
        end_log(fsck);
    }
    (void)pthread_mutex_unlock(&fsck->lock);
}

static enum errc metadata_audit(struct fsck *fsck, struct error *e)
{
    struct audit_counts counts;
    struct machine_audit audit = {
        .cancel = &fsck->cancel, .done_rows = &fsck->done, .total_rows = &fsck->total, .found = on_audit_found, .data = fsck
    };
    if (fsck->scope == FSCK_WITH_FOLLOWER && !fsck->suspects_own_copy && fsck_follower_audit(fsck)) {
        return ERRC_OK;
    }
    env_random(fsck->server->env, &audit.hash_key, sizeof(audit.hash_key));
    fsck->suspects_own_copy = false;
    const enum errc rc = voter_audit(fsck->server->voter, &audit, &counts, e);
    fsck->suspects_own_copy |= rc != ERRC_OK;
    if (rc == ERRC_OK) {
        checked_set(fsck, &counts);
    }
    return rc;
}

static void run_task(struct task *task)
{
    struct fsck *fsck = container_of(task, struct fsck, task);
    struct error e = ERROR_INIT;
    fsck_phase(fsck, "metadata");
    enum errc rc = metadata_audit(fsck, &e);
    if (rc == ERRC_OK && fsck->scope != FSCK_AUDIT_ONLY) {
        fsck_phase(fsck, "shards");
        rc = fsck_shards(fsck, &e);
    }
    run_end(fsck, rc, &e);
}

static void results_clear(struct fsck *fsck)
{
    json_decref(fsck->findings);
    json_decref(fsck->by_kind);
    json_decref(fsck->checked);
    fsck->findings = json_array();
    fsck->by_kind = json_object();
    fsck->checked = json_object();
    fsck->finding_count = 0;
    error_clear(&fsck->error);
    atomic_store(&fsck->shards, 0);
    atomic_store(&fsck->open_session_shards, 0);
    atomic_store(&fsck->gc_shards, 0);
    atomic_store(&fsck->bundles, 0);
}

static bool run_begin(struct fsck *fsck, enum fsck_scope scope, bool reads_tiers)
{
    (void)pthread_mutex_lock(&fsck->lock);
    bool begins = fsck->state != FSCK_RUNNING;
    if (begins) {
        results_clear(fsck);
        fsck->state = FSCK_RUNNING;
        fsck->phase = "metadata";
        fsck->scope = scope;
        fsck->reads_tiers = reads_tiers;
        fsck->run++;
        fsck->started_ms = env_wall_ms(fsck->server->env);
        fsck->task.run = run_task;
        executor_post(fsck->executor, &fsck->task);
    }
    (void)pthread_mutex_unlock(&fsck->lock);
    return begins;
}

bool fsck_start(struct fsck *fsck, bool reads_tiers)
{
    return run_begin(fsck, FSCK_ALL_HERE, reads_tiers);
}

bool fsck_last(struct fsck *fsck, uint64_t *ret_age_s, uint64_t *ret_findings)
{
    (void)pthread_mutex_lock(&fsck->lock);
    bool known = fsck->checked_ns != 0;
    *ret_age_s = known ? (env_now_ns(fsck->server->env) - fsck->checked_ns) / 1000000000u : 0;
    *ret_findings = fsck->checked_findings;
    (void)pthread_mutex_unlock(&fsck->lock);
    return known;
}

/* ---- by itself ---- */

static void timer_begin(struct fsck *fsck)
{
    uint64_t delay_ms = fsck->server->options.fsck_every_s * UINT64_C(1000);
    if (delay_ms % DAILY_WINDOW_DAY_MS == 0) {
        delay_ms = delay_ms - DAILY_WINDOW_DAY_MS + daily_window_in_ms(env_wall_ms(fsck->server->env));
    }
    timer_start(fsck->executor, &fsck->timer, delay_ms);
}

static void on_timer(struct task *task)
{
    struct fsck *fsck = container_of(container_of(task, struct timer, task), struct fsck, timer);
    timer_begin(fsck);
    if (voter_leads(fsck->server->voter)) {
        (void)run_begin(fsck, FSCK_WITH_FOLLOWER, false); /* false: somebody asked for one just now */
    }
}

static void on_begin(struct task *task)
{
    timer_begin(container_of(task, struct fsck, begin_task));
}

static void on_scrub(struct task *task)
{
    struct fsck *fsck = container_of(task, struct fsck, scrub_task);
    if (!fsck_stopped(fsck)) {
        tier_scrub_run(fsck->server);
    }
    atomic_store(&fsck->is_scrub_queued, false);
}

void fsck_scrub_tiers(struct fsck *fsck)
{
    if (!atomic_exchange(&fsck->is_scrub_queued, true)) {
        fsck->scrub_task.run = on_scrub;
        executor_post(fsck->executor, &fsck->scrub_task);
    }
}

json_t *fsck_answer(struct fsck *fsck)
{
    static const char *const states[] = { "none", "running", "done", "failed" };
    (void)pthread_mutex_lock(&fsck->lock);
    json_t *json = json_pack("{s:I,s:s,s:I,s:I}", "run", (json_int_t)fsck->run, "state", states[fsck->state], "started_ms",
                             (json_int_t)fsck->started_ms, "ended_ms",
                             (json_int_t)(fsck->state == FSCK_RUNNING ? 0 : fsck->ended_ms));
    if (fsck->state == FSCK_RUNNING) {
        (void)json_object_set_new(json, "phase", json_string(fsck->phase));
        (void)json_object_set_new(json, "phase_done", json_integer((json_int_t)atomic_load(&fsck->done)));
        (void)json_object_set_new(json, "phase_total", json_integer((json_int_t)atomic_load(&fsck->total)));
    } else if (fsck->state != FSCK_NONE) {
        bool done = fsck->state == FSCK_DONE;
        (void)json_object_set_new(json, "clean", json_boolean(done && fsck->finding_count == 0));
        (void)json_object_set_new(json, "error", done ? json_null() : json_string(fsck->error.text));
    }
    (void)json_object_set_new(json, "finding_count", json_integer((json_int_t)fsck->finding_count));
    (void)json_object_set_new(json, "findings_by_kind", json_deep_copy(fsck->by_kind));
    (void)json_object_set_new(json, "findings", fsck->state == FSCK_RUNNING ? json_array() : json_deep_copy(fsck->findings));
    json_t *checked = json_deep_copy(fsck->checked);
    (void)json_object_set_new(checked, "shards", json_integer((json_int_t)atomic_load(&fsck->shards)));
    (void)json_object_set_new(checked, "shards_of_open_sessions",
                              json_integer((json_int_t)atomic_load(&fsck->open_session_shards)));
    (void)json_object_set_new(checked, "shards_to_be_freed", json_integer((json_int_t)atomic_load(&fsck->gc_shards)));
    (void)json_object_set_new(checked, "bundles", json_integer((json_int_t)atomic_load(&fsck->bundles)));
    (void)json_object_set_new(json, "checked", checked);
    (void)json_object_set_new(json, "read_tiers", json_boolean(fsck->reads_tiers));
    (void)pthread_mutex_unlock(&fsck->lock);
    return json;
}

static struct fsck *fsck_new(struct server *server)
{
    struct fsck *fsck = mem_zalloc(sizeof(*fsck));
    fsck->server = server;
    fsck->executor = server->env->vt->executor_create(server->env, "fsck", 1);
    (void)pthread_mutex_init(&fsck->lock, NULL);
    (void)pthread_cond_init(&fsck->wake, NULL);
    results_clear(fsck);
    return fsck;
}

json_t *fsck_leader_answer(struct fsck *fsck, bool begins)
{
    if (fsck->for_leader == NULL) {
        fsck->for_leader = fsck_new(fsck->server);
    }
    struct fsck *audit = fsck->for_leader;
    if (begins) {
        (void)run_begin(audit, FSCK_AUDIT_ONLY, false); /* false: it is still working for an earlier leader */
    }
    json_t *json = fsck_answer(audit);
    (void)pthread_mutex_lock(&audit->lock);
    (void)json_object_set_new(json, "damaged", json_boolean(audit->error.code == ERRC_CORRUPT || audit->error.code == ERRC_IO));
    (void)pthread_mutex_unlock(&audit->lock);
    return json;
}

struct fsck *fsck_create(struct server *server)
{
    struct fsck *fsck = fsck_new(server);
    fsck->timer.task.run = on_timer;
    fsck->begin_task.run = on_begin;
    executor_post(fsck->executor, &fsck->begin_task);
    return fsck;
}

static void fsck_free(struct fsck *fsck)
{
    if (fsck == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&fsck->lock);
    atomic_store(&fsck->cancel, true);
    (void)pthread_cond_broadcast(&fsck->wake);
    (void)pthread_mutex_unlock(&fsck->lock);
    executor_destroy(fsck->executor); /* waits for the run */
    json_decref(fsck->findings);
    json_decref(fsck->by_kind);
    json_decref(fsck->checked);
    (void)pthread_cond_destroy(&fsck->wake);
    (void)pthread_mutex_destroy(&fsck->lock);
    mem_free(fsck);
}

void fsck_destroy(struct fsck *fsck)
{
    if (fsck != NULL) {
        fsck_free(fsck->for_leader);
        fsck_free(fsck);
    }
}
