/*
 * Checkpoints between voters: pieces of this one's for others, and another's for this one when it is too far behind.
 *
 * An install, and what a crash after each step leaves:
 *   1 fetch      DIR/metadata/fetching: used again; the voter is as it was
 *   2 publish    checkpoint-<index> above the log's end: no start looks at it
 *   3 a generation whose state has install_index: the next start goes on with 4
 *   4 log and store are removed, the checkpoint's entry begins the log
 *   5 a generation with install_index 0: done
 * 4 and 5 are those of a start (voter_install.c): the voter starts again in place.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/log/checkpoint_fetch.h"
#include "metadata/log/checkpoint_files.h"
#include "metadata/voter/voter_state.h"

#include <string.h>

#define FETCH_PAUSE_NS UINT64_C(2000000000) /* between two attempts */

/* ---- for others ---- */

static void describe(struct voter *voter, struct rpc_call *call, const struct snapshot_request *request)
{
    const struct voter_checkpoints *checkpoints = &voter->checkpoints;
    const bool is_for_voter = request->kind == SNAPSHOT_DESCRIBE;
    if ((is_for_voter && !voter->lead.leading) || voter->life.dead) {
        voter_refuse(voter, call);
        return;
    }
    const bool lacks_entry = checkpoints->newest_entry.type == 0 && (is_for_voter || voter->peers != NULL); /* a single server keeps none */
    const bool is_too_late_to_pin =
        voter->peers == NULL && checkpoints->under_way && checkpoints->pinned_index != checkpoints->newest.index;
    if (checkpoints->newest.index < request->index || lacks_entry || is_too_late_to_pin) {
        if (checkpoints->wanted == 0 && !checkpoints->under_way && request->index <= voter->applied.index) {
            voter_checkpoint_at(voter, 1);
        }
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "a checkpoint is being made"));
        voter_advance(voter);
        return;
    }
    voter->fetch.read_ns = env_now_ns(voter->env);
    (void)voter_retention_pin(voter, checkpoints->newest.index, is_for_voter); /* the newest is always kept */
    const struct snapshot_description description = {
        .cluster = voter->dirs.state.cluster,
        .index = checkpoints->newest.index,
        .members = voter->raft.members,
        .entry = { checkpoints->newest.term, checkpoints->newest_entry.type, enc_slice(&checkpoints->newest_entry.data) },
    };
    snapshot_description_encode(&call->reply, &description);
    rpc_call_finish(call, ERRC_OK);
}

/* Names of the checkpoint's folder only. */
static bool name_is_plain(struct slice name)
{
    return name.len > 0 && name.len < FILE_NAME_BYTES && memchr(name.data, '/', name.len) == NULL &&
           memchr(name.data, '\0', name.len) == NULL && name.data[0] != '.';
}

static enum errc piece_read(struct voter *voter, const struct snapshot_request *request, struct enc *reply,
                            struct error *e)
{
    struct env *env = voter->env;
    struct voter_store *store = voter_store_acquire(voter);
    if (store == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "the metadata database is currently unavailable");
    }
    char *folder = checkpoint_path(voter->dirs.mirrors[store->mirror].mirror.dir, request->index, "");
    char *path = mem_format("%s/%.*s", folder, (int)request->name.len, (const char *)request->name.data);
    struct env_file *file = NULL;
    size_t len = 0;
    enum errc rc = env->vt->open(env, path, ENV_OPEN_READ, &file, e);
    if (rc == ERRC_OK) {
        rc = env->vt->pread(env, file, enc_reserve(reply, request->length), request->length, request->offset, &len, e);
        reply->len = rc == ERRC_OK ? len : 0;
        env->vt->close(env, file);
    }
    mem_free(path);
    mem_free(folder);
    voter_store_release(store);
    return rc;
}

static void on_piece(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct voter *voter = call->service_data;
    struct snapshot_request request;
    const enum errc rc = snapshot_request_decode(call->head, &request);
    ASSERT(rc == ERRC_OK); /* on_snapshot_call() has checked it */
    rpc_call_finish(call, piece_read(voter, &request, &call->reply, &call->error));
    voter_reads_end(voter);
}

static void on_snapshot_call(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct voter *voter = call->service_data;
    struct snapshot_request request;
    if (snapshot_request_decode(call->head, &request) != ERRC_OK || (request.kind == SNAPSHOT_PIECE && !name_is_plain(request.name))) {
        rpc_call_finish(call, error_set(&call->error, ERRC_CORRUPT, "the request for a checkpoint is malformed"));
    } else if (request.kind != SNAPSHOT_PIECE) {
        describe(voter, call, &request);
    } else if (!voter_retention_pin(voter, request.index, false)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_NOT_FOUND,
                                        "checkpoint %llu is no longer kept: it was not read for two minutes, the voter restarted, or it "
                                        "took more space than --metadata-retention and the voter's disk allow",
                                        (unsigned long long)request.index));
    } else {
        voter_reads_begin(voter);
        voter->fetch.read_ns = env_now_ns(voter->env);
        call->task.run = on_piece;
        executor_post(voter->query_pool, &call->task);
    }
}

void voter_on_snapshot_read(struct voter *voter, struct rpc_call *call)
{
    call->task.run = on_snapshot_call;
    executor_post(voter->executor, &call->task);
}

/* ---- for this one ---- */

/* A former leader may have uncommitted entries beyond the checkpoint, and the leader no log with which to replace them. */
bool voter_fetch_is_needed(const struct voter *voter)
{
    const struct voter_fetch *fetch = &voter->fetch;
    if (voter->life.dead || fetch->index > voter->log.durable_index) {
        return true;
    }
    return fetch->index > voter->raft.commit_index && raft_core_term(voter->raft.core, fetch->index) != fetch->term;
}

/* On the voter's executor: the rest is a start in place, when nothing is under way. */
static void on_fetched(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, fetch.task);
    voter->fetch.under_way = false;
    voter->fetch.not_before_ns = env_now_ns(voter->env) + FETCH_PAUSE_NS;
    if (voter->fetch.rc != ERRC_OK) {
        voter_event(voter, "metadata_checkpoint_not_fetched", "", voter->fetch.error.text);
    } else if (voter_fetch_is_needed(voter)) {
        voter->fetch.install_wanted = voter->fetch.index;
    }
    voter_advance(voter);
}

/* On the copier. */
static void fetch_done(void *data, enum errc rc, const struct snapshot_description *description, const struct error *e)
{
    struct voter *voter = data;
    voter->fetch.rc = rc;
    voter->fetch.error = *e;
    if (rc == ERRC_OK) {
        voter->fetch.index = description->index;
        voter->fetch.term = description->entry.term;
        voter->fetch.members = description->members;
    }
    voter->fetch.task.run = on_fetched;
    executor_post(voter->executor, &voter->fetch.task);
}

static void fetch_run(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, fetch.task);
    const struct checkpoint_fetch_config config = {
        .env = voter->env,
        .executor = voter->copier,
        .channel = voter->fetch.channel,
        .cluster = voter->dirs.state.cluster,
        .metadata_dir = voter->fetch.folder,
        .cancel = &voter->fetch.is_canceled,
        .done = fetch_done,
        .data = voter,
    };
    checkpoint_fetch_start(&config);
}

void voter_fetch_begin(struct voter *voter, const char *node)
{
    struct rpc_channel *channel = node != NULL ? voter->peers->channel(voter->peers_data, node) : NULL;
    if (voter->fetch.under_way || voter->closing.begun || channel == NULL || voter->stores.now == NULL ||
        voter->fetch.install_wanted != 0 || voter->checkpoints.under_way || voter->join.mirror >= 0 ||
        env_now_ns(voter->env) < voter->fetch.not_before_ns) {
        return;
    }
    voter_event(voter, "metadata_checkpoint_fetched_from", "", node);
    voter->fetch.under_way = true;
    voter->fetch.channel = channel;
    voter->fetch.folder = voter->dirs.mirrors[voter->stores.now->mirror].mirror.dir;
    voter->fetch.task.run = fetch_run;
    executor_post(voter->copier, &voter->fetch.task);
}

void voter_fetch_settled(struct voter *voter)
{
    voter->fetch.install_wanted = 0;
    voter->fetch.not_before_ns = env_now_ns(voter->env) + FETCH_PAUSE_NS; /* offers that arrived during the install are stale */
}

void voter_fetch_cancel(struct voter *voter)
{
    atomic_store(&voter->fetch.is_canceled, true);
}

/* ---- before the first start ---- */

struct seed {
    struct voter_seed_config config;
    struct mirror mirror;
};

static enum errc seed_state_write(struct seed *seed, const struct snapshot_description *description, struct error *e)
{
    struct mirror_state *state = mem_zalloc(sizeof(*state));
    *state = (struct mirror_state){ .cluster = seed->config.cluster, .generation = 1, .term = description->entry.term,
                                    .raft_id = seed->config.raft_id, .members = description->members,
                                    .install_index = description->index, .wanted = 1, .dir_count = 1 };
    state->dirs[0].disk = seed->config.dir.disk;
    state->dirs[0].is_mirror = true;
    state->dirs[0].is_counted = true;
    size_t len = strlen(seed->config.dir.path);
    enum errc rc = len < MIRROR_PATH_BYTES ? ERRC_OK : error_set(e, ERRC_LIMIT, "'%s' is too long", seed->config.dir.path);
    if (rc == ERRC_OK) {
        memcpy(state->dirs[0].path, seed->config.dir.path, len + 1);
        env_random(seed->config.env, &state->nonce, sizeof(state->nonce));
        rc = mirror_state_write(&seed->mirror, state, e);
    }
    mem_free(state);
    return rc;
}

/* A member's log and votes were durable, and majorities were counted with them: without them it is nobody that may vote. */
static enum errc seed_is_new(const struct seed *seed, const struct snapshot_description *description, struct error *e)
{
    for (unsigned i = 0; i < description->members.count; i++) {
        if (description->members.list[i].id == seed->config.raft_id) {
            return error_set(e, ERRC_CONFLICT,
                             "this voter is a member already, but its metadata is missing from '%s': join a new one with an empty --data, "
                             "then remove this one with 'cairn metadata remove'",
                             seed->config.dir.path);
        }
    }
    return ERRC_OK;
}

static void seed_done(void *data, enum errc rc, const struct snapshot_description *description, const struct error *story)
{
    struct seed *seed = data;
    struct error e = *story;
    rc = rc == ERRC_OK ? seed_is_new(seed, description, &e) : rc;
    rc = rc == ERRC_OK ? seed_state_write(seed, description, &e) : rc;
    seed->config.done(seed->config.data, rc, &e);
    mirror_done(&seed->mirror);
    mem_free(seed);
}

void voter_seed_start(const struct voter_seed_config *config)
{
    struct seed *seed = mem_zalloc(sizeof(*seed));
    struct error e = ERROR_INIT;
    seed->config = *config;
    mirror_init(&seed->mirror, config->env, config->cluster, config->dir.disk, config->dir.path);
    enum errc rc = mirror_create(&seed->mirror, &e);
    if (rc != ERRC_OK) {
        seed_done(seed, rc, NULL, &e);
        return;
    }
    const struct checkpoint_fetch_config fetch = {
        .env = config->env, .executor = config->executor, .channel = config->channel, .cluster = config->cluster,
        .metadata_dir = seed->mirror.dir, .done = seed_done, .data = seed,
    };
    checkpoint_fetch_start(&fetch);
}
