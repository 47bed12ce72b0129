#include "upkeep/extent_rebuild.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "erasure/geometry.h"
#include "gateway/data/cluster_map_rewrite.h"
#include "gateway/data/shard_call.h"
#include "upkeep/copy_duty.h"

#define TICK_MS  50
#define ALONE_NS UINT64_C(2000000000) /* since it was last allowed to work: the next repairer waits longer than that */

#define BATCH_MS     250
#define BATCH_AGE_MS 500 /* a rebuild that is quicker would lose too much by waiting */

enum rebuild_state {
    REBUILD_STATING,
    REBUILD_ADOPTING,
    REBUILD_CLEARING,
    REBUILD_NOTING,
    REBUILD_COPYING,
    REBUILD_COMMITTING,
    REBUILD_CHECKING,
    REBUILD_PUBLISHING,
    REBUILD_OVER,
};

struct extent_rebuild {
    struct data_store *store;
    struct extent_rebuild_params params;
    enum rebuild_state state;
    struct extent_rebuild_result result;
    uint8_t before[CODE_SHARDS_MAX];     /* positions when it began: adopted shards change params.extent */
    struct rebuild_plan plan;
    struct geometry geometry;            /* of `plan.after` */
    uint32_t adopted;                    /* marked missing, but found whole on their disk: nothing to be made */
    uint32_t wrong;                      /* targets under whose names something else was seen on their disk */
    struct cluster_map_shard where[CODE_SHARDS_MAX];   /* of `after` */
    struct cluster_map_shard sources[CODE_SHARDS_MAX]; /* of the extent as it is */
    unsigned stat_next;
    unsigned stat_found;
    struct shard_header header;          /* from STAT; owner's key in `key` */
    uint8_t *key;
    struct enc footer;
    struct list calls;
    unsigned pending;
    enum errc call_status;               /* first bad answer of the step */
    bool named;                          /* new shards may be on disks */
    bool committing;                     /* and may be durable there */
    bool checking;                       /* they are, and their nodes were asked to read them */
    uint64_t freed_ns;                   /* when it ends, though they may not be freed yet; 0: at once */
    struct copy_duty *duty;              /* COPYING */
    struct timer timer;
    struct meta_op op;
    uint64_t map_revision;               /* that `after` was placed by */
    struct session_read pin;             /* with `pinned`, from NOTING to the end */
    bool pinned;
    uint64_t started_ms, batch_ms; /* batch_ms: when its next step is due; 0: it does not wait */
    bool publish_again;            /* at the next tick */
    bool canceled;
    uint64_t allowed_ns;                 /* when it was last known that it may work */
    struct task step_task;
    bool step_posted;
};

static void rebuild_step(struct extent_rebuild *r);
static void targets_call(struct extent_rebuild *r, uint16_t method, uint32_t targets);

static unsigned count_of(const struct extent *extent)
{
    return (unsigned)extent->code.k + extent->code.m;
}

static void may_look(struct extent_rebuild *r)
{
    if (r->params.may == NULL || r->params.may(r->params.may_data)) {
        r->allowed_ns = env_now_ns(r->store->env);
    } else {
        r->canceled = true;
    }
}

static uint64_t call_limit_ns(const struct extent_rebuild *r)
{
    return r->store->config.call_timeout_ms * UINT64_C(1000000);
}

/* Forgets the new shards: open ones are aborted, stored ones freed, if they can be ours. A process that stood still for a while
 * leaves them: another repairer may have recorded shards under the same names meanwhile. The next rebuild would find them whole
 * and publish them, so this one does not end before they are freed. */
static void targets_drop(struct extent_rebuild *r)
{
    may_look(r);
    if (env_now_ns(r->store->env) - r->allowed_ns >= ALONE_NS) {
        return;
    }
    for (unsigned i = 0; i < count_of(&r->plan.after); i++) {
        if ((r->plan.targets >> i & 1) != 0) {
            struct shard_call *call = shard_call_new(r->store, r->params.executor, RPC_NODE_SHARD_ABORT, &r->where[i], i,
                                                     NULL, NULL);
            struct node_shard_name name = { call->disk, r->plan.after.id, (uint8_t)i };
            node_shard_name_encode(&call->head, &name);
            shard_call_start(call, r->where[i].channel);
        }
    }
    if (r->committing) {
        r->freed_ns = env_now_ns(r->store->env) + call_limit_ns(r);
        targets_call(r, RPC_NODE_SHARD_FREE, r->plan.targets);
    }
}

static void rebuild_end(struct extent_rebuild *r, enum errc status, const char *what)
{
    if (r->state == REBUILD_OVER) {
        return;
    }
    if (r->duty != NULL) {
        copy_duty_free(r->duty);
        r->duty = NULL;
    }
    if (status != ERRC_OK && r->named && r->state != REBUILD_PUBLISHING) {
        targets_drop(r);
    }
    r->state = REBUILD_OVER;
    r->result.status = status;
    if (status != ERRC_OK) {
        (void)error_set(&r->result.error, status, "rebuild of an extent: %s", what); /* kept in the result */
    }
}

static void step_run(struct task *task)
{
    struct extent_rebuild *r = container_of(task, struct extent_rebuild, step_task);
    r->step_posted = false;
    rebuild_step(r);
}

static void step_post(struct extent_rebuild *r)
{
    if (!r->step_posted) {
        r->step_posted = true;
        executor_post(r->params.executor, &r->step_task);
    }
}

/* ---- the plan ---- */

static void plan_begin(struct extent_rebuild *r)
{
    const struct extent *extent = &r->params.extent;
    struct geometry before;
    memcpy(r->before, extent->position, sizeof(r->before));
    r->map_revision = cluster_map_revision(r->store->map);
    if (geometry_init(&before, extent->stored_bytes, &extent->code) != ERRC_OK) {
        rebuild_end(r, ERRC_CORRUPT, "its record is malformed");
        return;
    }
    if (cluster_map_locate(r->store->map, extent, r->sources) != ERRC_OK) {
        cluster_map_refresh(r->store->map, NULL, NULL);
        rebuild_end(r, ERRC_UNAVAILABLE, "its group is unknown here");
        return;
    }
    if (!rebuild_plan_make(r->store->map, extent, r->params.leaving, r->params.misplaced, &r->plan) ||
        cluster_map_locate(r->store->map, &r->plan.after, r->where) != ERRC_OK) {
        rebuild_end(r, ERRC_UNAVAILABLE, "no disks for the new shards");
        return;
    }
    cluster_map_rewrite_begins(r->store->map, &r->plan.after, r->plan.targets);
    r->state = r->plan.adopt_only ? REBUILD_ADOPTING : r->state;
    if (geometry_init(&r->geometry, r->plan.after.stored_bytes, &r->plan.after.code) != ERRC_OK) {
        rebuild_end(r, ERRC_CORRUPT, "its erasure scheme is invalid");
    }
}

/* ---- calls ---- */

static void call_done(struct shard_call *call)
{
    struct extent_rebuild *r = call->owner;
    bool harmless = call->call.method == RPC_NODE_SHARD_FREE && call->status == ERRC_NOT_FOUND;
    if (call->status != ERRC_OK && !harmless && r->call_status == ERRC_OK) {
        r->call_status = call->status;
    }
    r->pending--;
    shard_call_free(call);
    if (r->pending == 0) {
        step_post(r);
    }
}

static struct shard_call *call_new(struct extent_rebuild *r, uint16_t method, unsigned shard)
{
    struct shard_call *call =
        shard_call_new(r->store, r->params.executor, method, &r->where[shard], shard, r, call_done);
    list_append(&r->calls, &call->node);
    r->pending++;
    return call;
}

/* An unmarked shard is lost or damaged: as if somebody had read it. */
static void stat_suspect(struct extent_rebuild *r, const struct shard_call *call)
{
    struct data_repair_hook *repair = r->store->repair;
    bool marked = (r->params.extent.missing >> call->shard & 1) != 0;
    if (!marked && repair != NULL && (call->status == ERRC_NOT_FOUND || call->status == ERRC_CORRUPT)) {
        repair->suspect(repair, &r->params.extent, call->shard, call->status);
    }
}

/* A recode clears its targets. After a restore they may hold the only whole set, so it first makes sure that it has enough sources. */
static unsigned stats_needed(const struct extent_rebuild *r)
{
    return r->plan.recode ? r->params.extent.code.k : 1;
}

static void stat_done(struct shard_call *call)
{
    struct extent_rebuild *r = call->owner;
    struct node_shard_stat_reply reply;
    r->pending--;
    stat_suspect(r, call);
    if (call->status == ERRC_OK && node_shard_stat_reply_decode(enc_slice(&call->call.reply), &reply) == ERRC_OK &&
        extent_id_equal(reply.header.extent, r->params.extent.id) && ++r->stat_found == stats_needed(r)) {
        r->header = reply.header;
        r->key = (uint8_t *)mem_strndup((const char *)reply.header.owner.key.data, reply.header.owner.key.len);
        r->header.owner.key.data = r->key;
        enc_raw(&r->footer, reply.footer.data, reply.footer.len);
        r->state = r->plan.recode ? REBUILD_CLEARING : REBUILD_ADOPTING;
    }
    shard_call_free(call);
    step_post(r);
}

/* The next shard that may tell of the extent: unmarked ones, then marked ones, which may be whole after all. False: none is left. */
static bool stat_pick(struct extent_rebuild *r, unsigned *ret_shard)
{
    unsigned count = count_of(&r->params.extent);
    bool found = false;
    while (!found && r->stat_next < 2 * count) {
        bool marked = (r->params.extent.missing >> r->stat_next % count & 1) != 0;
        found = marked == (r->stat_next >= count);
        *ret_shard = r->stat_next++ % count;
    }
    return found;
}

static void stat_ask(struct extent_rebuild *r)
{
    const struct extent *extent = &r->params.extent;
    unsigned shard = 0;
    if (!stat_pick(r, &shard)) {
        rebuild_end(r, ERRC_UNAVAILABLE, r->stat_found == 0 ? "none of its shards can be reached" : "too few of its shards can be reached");
        return;
    }
    struct shard_call *call = shard_call_new(r->store, r->params.executor, RPC_NODE_SHARD_STAT, &r->sources[shard],
                                             shard, r, stat_done);
    struct node_shard_name name = { call->disk, extent->id, (uint8_t)shard };
    node_shard_name_encode(&call->head, &name);
    list_append(&r->calls, &call->node);
    r->pending++;
    shard_call_start(call, r->sources[shard].channel);
}

/* Where too few others are left: the marks of what was found whole go, and nothing else changes. */
static void adopted_publish(struct extent_rebuild *r)
{
    r->plan.targets = 0;
    r->plan.after.missing = r->params.extent.missing & ~r->adopted;
    if (r->adopted == 0 && !rebuild_lost(&r->params.extent)) {
        rebuild_end(r, ERRC_UNAVAILABLE, "too few of its shards are on online disks");
    } else if (r->adopted == 0) {
        rebuild_end(r, r->call_status != ERRC_OK ? ERRC_UNAVAILABLE : ERRC_CORRUPT,
                    "more shards are lost than its erasure scheme tolerates");
    } else {
        r->call_status = ERRC_OK; /* one that can't be asked stays marked */
        r->state = REBUILD_PUBLISHING;
    }
}

/* What was found whole is a source for the rest. */
static void adopted_take(struct extent_rebuild *r)
{
    r->plan.targets &= ~r->adopted;
    r->params.extent.missing &= ~r->adopted;
    for (unsigned i = 0; i < count_of(&r->plan.after); i++) {
        if ((r->adopted >> i & 1) != 0) {
            r->params.extent.position[i] = r->plan.after.position[i];
        }
    }
}

/* A disk that was away and came back whole: its shard is read and checked by its node, and is of this very code. */
static void adopt_done(struct shard_call *call)
{
    struct extent_rebuild *r = call->owner;
    struct node_shard_stat_reply reply;
    if (call->status == ERRC_OK && node_shard_stat_reply_decode(enc_slice(&call->call.reply), &reply) == ERRC_OK &&
        extent_id_equal(reply.header.extent, r->plan.after.id) && reply.header.index == call->shard &&
        reply.header.stored_bytes == r->plan.after.stored_bytes && reply.header.code.matrix == r->plan.after.code.matrix &&
        reply.header.code.k == r->plan.after.code.k && reply.header.code.m == r->plan.after.code.m &&
        reply.header.code.cell_bytes == r->plan.after.code.cell_bytes) {
        r->adopted |= 1u << call->shard;
    } else if (call->status == ERRC_OK || call->status == ERRC_CORRUPT) {
        r->wrong |= 1u << call->shard;
    } else if (call->status != ERRC_NOT_FOUND && r->call_status == ERRC_OK) {
        r->call_status = call->status; /* not known to be gone or wrong: it may be needed, and is not cleared */
    }
    r->pending--;
    shard_call_free(call);
    if (r->pending == 0 && r->plan.adopt_only) {
        adopted_publish(r);
        step_post(r);
    } else if (r->pending == 0) {
        adopted_take(r);
        r->state = r->plan.targets == 0 ? REBUILD_PUBLISHING : REBUILD_CLEARING;
        step_post(r);
    }
}

static void adopt_ask(struct extent_rebuild *r)
{
    for (unsigned i = 0; i < count_of(&r->plan.after); i++) {
        if ((r->plan.targets >> i & 1) == 0) {
            continue;
        }
        struct shard_call *call = shard_call_new(r->store, r->params.executor, RPC_NODE_SHARD_VERIFY, &r->where[i], i, r,
                                                 adopt_done);
        struct node_shard_name name = { call->disk, r->plan.after.id, (uint8_t)i };
        node_shard_name_encode(&call->head, &name);
        list_append(&r->calls, &call->node);
        r->pending++;
        shard_call_start(call, r->where[i].channel);
    }
}

/* One call about each of these targets. */
static void targets_call(struct extent_rebuild *r, uint16_t method, uint32_t targets)
{
    for (unsigned i = 0; i < count_of(&r->plan.after); i++) {
        if ((targets >> i & 1) == 0) {
            continue;
        }
        struct shard_call *call = call_new(r, method, i);
        if (method == RPC_NODE_SHARD_FREE) {
            uint8_t name[ID_BYTES + 1];
            memcpy(name, r->plan.after.id.bytes, ID_BYTES);
            name[ID_BYTES] = (uint8_t)i;
            struct node_shard_free message = { call->disk, 1, slice_of(name, sizeof(name)) };
            node_shard_free_encode(&call->head, &message);
        } else if (method == RPC_NODE_SHARD_VERIFY) {
            struct node_shard_name name = { call->disk, r->plan.after.id, (uint8_t)i };
            node_shard_name_encode(&call->head, &name);
        } else {
            struct node_shard_commit message = { call->disk, r->plan.after.id, (uint8_t)i, enc_slice(&r->footer) };
            node_shard_commit_encode(&call->head, &message);
        }
        shard_call_start(call, r->where[i].channel);
    }
}

/* ---- copying ---- */

static void copied(void *data, const struct shard_copy_result *result)
{
    struct extent_rebuild *r = data;
    r->result.bytes_read = result->bytes_read;
    r->result.bytes_written = result->bytes_written;
    r->result.slow = result->slow;
    if (result->status == ERRC_OK) {
        copy_duty_free(r->duty);
        r->duty = NULL;
        r->state = REBUILD_COMMITTING;
    } else {
        rebuild_end(r, result->status, result->why);
    }
    step_post(r);
}

static void copy_begin(struct extent_rebuild *r)
{
    struct copy_duty_params params = {
        .executor = r->params.executor,
        .crew = r->params.crew,
        .claim = r->params.claim,
        .header = r->header,
        .done = copied,
        .data = r,
        .work = { .before = r->params.extent,
                  .after = r->plan.after,
                  .targets = r->plan.targets,
                  .recode = r->plan.recode,
                  .no_clients = r->params.no_clients,
                  .bytes_per_second = r->params.bytes_per_second },
    };
    params.header.code = r->plan.after.code;
    params.header.cell_count = r->geometry.stripe_count;
    params.header.shard_bytes = (uint32_t)r->geometry.shard_bytes;
    memcpy(params.work.places, r->where, sizeof(r->where));
    if (cluster_map_locate(r->store->map, &r->params.extent, params.work.sources) != ERRC_OK) { /* with those that were adopted */
        rebuild_end(r, ERRC_UNAVAILABLE, "an extent cannot be located");
        return;
    }
    r->duty = copy_duty_start(r->store, &params);
}

/* ---- noting ---- */

/* A shard has another place than before. */
static bool moved(const struct extent_rebuild *r)
{
    return r->plan.recode || memcmp(r->before, r->plan.after.position, count_of(&r->plan.after)) != 0;
}

static void noted(struct meta_op *op)
{
    struct extent_rebuild *r = op->data;
    r->pending--;
    if (op->status == ERRC_OK || op->status == ERRC_UNSUPPORTED) { /* the cluster is of level 1: as it was there */
        r->state = REBUILD_COPYING;
    } else {
        rebuild_end(r, ERRC_UNAVAILABLE, "the metadata service does not answer");
    }
    step_post(r);
}

/* The pin is older than the note: nobody frees the new places while publishing them may still come true, not even another process that
 * leads by then. */
static void note(struct extent_rebuild *r)
{
    const struct meta_command command = { .type = META_CMD_EXTENT_MOVES, .extent_moves = { r->plan.after } };
    session_read_begin(r->store->session, &r->pin);
    r->pinned = true;
    r->pending++;
    meta_op_init(&r->op, r->params.executor, NULL, noted, r);
    meta_propose(r->store->meta, &r->op, &command);
}

/* ---- publishing ---- */

static bool same_places(const struct extent *a, const struct extent *b)
{
    return a->code.k == b->code.k && a->code.m == b->code.m && a->code.cell_bytes == b->code.cell_bytes &&
           a->group == b->group && memcmp(a->position, b->position, count_of(a)) == 0;
}

/* Was our proposal applied to this record at some time? Only we move shards and clear bits of `missing`: while all our targets
 * are marked, either it was not, or they were lost again; then dropping them is right too. */
static bool is_ours(const struct extent_rebuild *r, const struct extent *now)
{
    uint32_t ours = r->plan.targets | r->adopted;
    return same_places(now, &r->plan.after) && (moved(r) || (now->missing & ours) != ours);
}

static void published(struct extent_rebuild *r)
{
    for (unsigned i = 0; !r->plan.recode && i < count_of(&r->plan.after); i++) {
        r->result.moved_shards += r->before[i] != r->plan.after.position[i];
    }
    rebuild_end(r, ERRC_OK, "");
}

/* Another repair was faster: its shards may have the names and places of ours. */
static void targets_keep_named(struct extent_rebuild *r, const struct extent *now)
{
    struct cluster_map_shard named[CODE_SHARDS_MAX];
    if (cluster_map_locate(r->store->map, now, named) != ERRC_OK) {
        r->plan.targets = 0; /* those in new places were noted, and are freed as a retired set */
        return;
    }
    for (unsigned i = 0; i < count_of(now) && i < CODE_SHARDS_MAX; i++) {
        const bool is_same_place = now->group == r->plan.after.group && now->position[i] == r->plan.after.position[i];
        if ((is_same_place || disk_id_equal(named[i].disk, r->where[i].disk)) && (now->missing >> i & 1) == 0) {
            r->plan.targets &= ~(1u << i);
        }
    }
}

/* The proposal was stale: because one of ours whose answer was lost came first, or because of somebody else? */
static void record_seen(struct meta_op *op)
{
    struct extent_rebuild *r = op->data;
    r->pending--;
    if (op->status != ERRC_OK) {
        r->publish_again = true; /* stale once more, then asked again */
    } else if (op->extent.outcome == META_OK && is_ours(r, &op->extent.extent)) {
        published(r);
    } else {
        if (op->extent.outcome == META_OK) {
            targets_keep_named(r, &op->extent.extent);
        }
        targets_drop(r);
        rebuild_end(r, ERRC_CONFLICT, "it was changed concurrently");
    }
    step_post(r);
}

static void record_ask(struct extent_rebuild *r)
{
    struct meta_query query = { .type = META_QRY_EXTENT, .extent = r->params.extent.id };
    r->pending++;
    meta_op_release(&r->op);
    meta_op_init(&r->op, r->params.executor, NULL, record_seen, r);
    meta_query(r->store->meta, &r->op, &query);
}

static void publish_done(struct meta_op *op)
{
    struct extent_rebuild *r = op->data;
    r->pending--;
    if (op->status != ERRC_OK) {
        /* It may still be applied: the same proposal is repeated until one answer is known, since nothing may be
         * cleared or begun again while an older one can come true. */
        r->publish_again = true;
    } else if (op->result.outcome == META_OK) {
        published(r);
    } else if (op->result.outcome == META_STALE || op->result.outcome == META_NO_KEY) {
        record_ask(r);
        return;
    } else {
        targets_drop(r);
        rebuild_end(r, ERRC_CONFLICT, "the metadata service refused it");
    }
    step_post(r);
}

static void publish(struct extent_rebuild *r)
{
    struct meta_command command = { .type = META_CMD_EXTENT_REPAIRED };
    command.extent_repaired.id = r->params.extent.id;
    command.extent_repaired.epoch = r->params.extent.epoch;
    command.extent_repaired.after = r->plan.after;
    command.extent_repaired.after.epoch = r->params.extent.epoch + 1;
    command.extent_repaired.map_revision = r->map_revision;
    r->pending++;
    r->publish_again = false;
    meta_op_release(&r->op);
    meta_op_init(&r->op, r->params.executor, NULL, publish_done, r);
    meta_propose(r->store->meta, &r->op, &command);
}

/* ---- steps ---- */

static void rebuild_finish(struct extent_rebuild *r)
{
    timer_stop(r->params.executor, &r->timer);
    if (r->pinned) {
        session_read_end(r->store->session, &r->pin);
    }
    while (!list_empty(&r->calls)) {
        shard_call_detach(container_of(r->calls.next, struct shard_call, node));
    }
    r->params.done(r->params.data, &r->result);
    if (r->op.client != NULL) {
        meta_op_release(&r->op);
    }
    enc_free(&r->footer);
    mem_free(r->key);
    mem_free(r);
}

static void call_refused(struct extent_rebuild *r)
{
    if (r->checking && (r->call_status == ERRC_CORRUPT || r->call_status == ERRC_NOT_FOUND)) {
        rebuild_end(r, ERRC_CORRUPT, "the written shards cannot be read back");
    } else {
        rebuild_end(r, r->call_status == ERRC_NO_SPACE ? ERRC_NO_SPACE : ERRC_UNAVAILABLE, "a disk did not store its shard");
    }
}

/* A steady trickle of commits and proposals keeps hard disks busy with syncs. So slow rebuilds take these steps at the same instants,
 * and share a sync. True: the timer continues it. */
static bool batch_await(struct extent_rebuild *r)
{
    const uint64_t now_ms = env_now_ns(r->store->env) / 1000000;
    if (r->batch_ms == 0 && r->params.is_one_of_many && now_ms - r->started_ms >= BATCH_AGE_MS) {
        r->batch_ms = (now_ms / BATCH_MS + 1) * BATCH_MS;
    }
    if (now_ms >= r->batch_ms) {
        r->batch_ms = 0;
        return false;
    }
    timer_stop(r->params.executor, &r->timer);
    timer_start(r->params.executor, &r->timer, r->batch_ms - now_ms);
    return true;
}

static void check_step(struct extent_rebuild *r)
{
    if (r->checking && batch_await(r)) {
        return;
    }
    if (r->checking) {
        r->state = REBUILD_PUBLISHING;
        publish(r);
    } else {
        r->checking = true;
        targets_call(r, RPC_NODE_SHARD_VERIFY, r->plan.targets);
    }
}

/* Nothing of the step is under way: what comes next. */
static void rebuild_advance(struct extent_rebuild *r)
{
    switch (r->state) {
    case REBUILD_STATING:
        stat_ask(r);
        break;
    case REBUILD_ADOPTING:
        adopt_ask(r);
        break;
    case REBUILD_CLEARING:
        r->named = true;
        r->state = moved(r) ? REBUILD_NOTING : REBUILD_COPYING;
        targets_call(r, RPC_NODE_SHARD_FREE, r->plan.recode ? r->plan.targets : r->plan.targets & r->wrong);
        if (r->pending == 0) {
            step_post(r);
        }
        break;
    case REBUILD_NOTING:
        note(r);
        break;
    case REBUILD_COPYING:
        if (r->duty == NULL) {
            copy_begin(r);
        }
        break;
    case REBUILD_COMMITTING:
        if (batch_await(r)) {
            break;
        }
        r->state = REBUILD_CHECKING;
        r->committing = true;
        targets_call(r, RPC_NODE_SHARD_COMMIT, r->plan.targets);
        break;
    case REBUILD_CHECKING:
        check_step(r);
        break;
    case REBUILD_PUBLISHING:
        if (r->op.client == NULL) {
            publish(r); /* all was adopted; later rounds are the timer's */
        }
        break;
    case REBUILD_OVER:
        break;
    }
}

static void rebuild_step(struct extent_rebuild *r)
{
    may_look(r); /* before whatever this step sends */
    bool proposes = r->state == REBUILD_PUBLISHING || r->state == REBUILD_NOTING;
    if (r->canceled && (!proposes || r->pending == 0)) {
        rebuild_end(r, ERRC_CANCELED, "canceled"); /* while publishing: outcome unknown, nothing is dropped */
    } else if (r->call_status != ERRC_OK && r->state != REBUILD_OVER) {
        call_refused(r);
    }
    if (r->state != REBUILD_OVER && r->pending == 0) {
        rebuild_advance(r);
    }
    bool frees = r->pending > 0 && env_now_ns(r->store->env) < r->freed_ns;
    if (r->state == REBUILD_OVER && !r->step_posted && !frees) {
        rebuild_finish(r);
    }
}

static void timer_run(struct task *task)
{
    struct extent_rebuild *r = container_of(container_of(task, struct timer, task), struct extent_rebuild, timer);
    uint64_t now_ns = env_now_ns(r->store->env);
    uint64_t limit_ns = call_limit_ns(r);
    list_for_each(node, &r->calls) {
        const struct shard_call *call = container_of(node, struct shard_call, node);
        if (now_ns - call->started_ns > limit_ns && r->call_status == ERRC_OK) {
            r->call_status = ERRC_TIMEOUT; /* calls still under way are left to themselves */
        }
    }
    timer_start(r->params.executor, &r->timer, TICK_MS);
    bool canceled = r->canceled;
    may_look(r);
    if (r->canceled && !canceled) {
        step_post(r);
    }
    if (r->publish_again && r->state == REBUILD_PUBLISHING && r->pending == 0) {
        publish(r);
    }
    if (r->call_status != ERRC_OK || r->state == REBUILD_OVER || r->batch_ms != 0) {
        step_post(r);
    }
}

struct extent_rebuild *extent_rebuild_start(struct data_store *store, const struct extent_rebuild_params *params)
{
    ASSERT(params->done != NULL);
    struct extent_rebuild *r = mem_zalloc(sizeof(*r));
    r->store = store;
    r->params = *params;
    r->started_ms = env_now_ns(store->env) / 1000000;
    list_init(&r->calls);
    r->step_task.run = step_run;
    r->timer.task.run = timer_run;
    plan_begin(r);
    timer_start(params->executor, &r->timer, TICK_MS);
    step_post(r);
    return r;
}

void extent_rebuild_cancel(struct extent_rebuild *rebuild)
{
    rebuild->canceled = true;
    step_post(rebuild);
}
