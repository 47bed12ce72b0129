/*
 *   MARKS -> SESSIONS -> (close own leftovers) -> for each run of closed sessions, for each disk:
 *   LIST OPENS -> EXIST -> ABORT ... -> LIST -> EXIST -> FREE -> LIST ... -> next disk, next run -> MARK -> sleep
 */
#include "upkeep/orphan_sweep.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/shard_call.h"
#include "upkeep/swept_sessions.h"

#define NAME_BYTES (ID_BYTES + 1)
#define LIST_LIMIT NODE_FREE_MAX    /* so that one page is freed by one call */
#define INTERVAL_MS_DEFAULT 30000u
#define INTERVAL_FACTOR_MAX 20      /* a session that cannot be seen to its end is listed anew with each pass */
#define MAY_MS 5000                 /* until it is asked again whether it may begin */
#define SWEEP_ARENA_BYTES (4u << 20)
#define MISSED_BYTES_MAX    ((size_t)1024 * ID_BYTES) /* if a run has missed more disks, it is repeated on all */

/* Sessions that are listed together. Every number in the range is that of a session whose row was seen. */
struct run {
    struct session_range range;
    bool open;         /* a single leftover of this node, to be closed */
    struct enc missed; /* ids of the disks that are still to be asked; empty: all */
};

struct orphan_sweep {
    struct orphan_sweep_config config;
    struct timer timer;
    struct meta_op op;
    struct arena arena;
    bool busy, stopping;
    void (*stop_done)(void *data);
    void *stop_data;
    struct swept_sessions swept;
    bool is_stored;                 /* the metadata keeps `swept` */
    bool is_unsaved;                /* and lacks a change of it */
    struct swept_sessions revisits; /* their marks go when the next pass begins: the one under way may have passed over a disk */
    struct swept_sessions running;  /* those of `runs` */
    struct run *runs;               /* unfinished ones stay for the next pass */
    uint64_t own_session;           /* when they were found */
    uint64_t unseen_session;        /* the first that the listing of sessions has not reached */
    size_t run_count, run_at;
    struct enc all_disks; /* ids, of this pass */
    struct enc missed;    /* by the run under way */
    unsigned disk_at;
    struct extent_id from;          /* of the next page */
    bool opens;                     /* first the shards that were begun and never committed */
    uint32_t abort_at;              /* of the names */
    bool page_more;
    uint8_t names[LIST_LIMIT * NAME_BYTES];
    uint32_t name_count;
    uint64_t freed, passes;
    unsigned interval_factor;
};

static void sweep_next(struct orphan_sweep *sweep);

static void runs_free(struct orphan_sweep *sweep)
{
    for (size_t i = 0; i < sweep->run_count; i++) {
        enc_free(&sweep->runs[i].missed);
    }
    mem_free(sweep->runs);
    sweep->runs = NULL;
    sweep->run_count = 0;
    swept_sessions_free(&sweep->running);
}

static void sweep_free(struct orphan_sweep *sweep)
{
    void (*done)(void *data) = sweep->stop_done;
    void *data = sweep->stop_data;
    timer_stop(sweep->config.executor, &sweep->timer);
    if (sweep->op.client != NULL) {
        meta_op_release(&sweep->op);
    }
    arena_done(&sweep->arena);
    runs_free(sweep);
    swept_sessions_free(&sweep->swept);
    swept_sessions_free(&sweep->revisits);
    enc_free(&sweep->all_disks);
    enc_free(&sweep->missed);
    mem_free(sweep);
    done(data);
}

static void sweep_sleep(struct orphan_sweep *sweep)
{
    sweep->busy = false;
    if (sweep->stopping) {
        sweep_free(sweep);
        return;
    }
    sweep->interval_factor = sweep->run_count == 0 ? 1 : 2 * sweep->interval_factor;
    if (sweep->interval_factor > INTERVAL_FACTOR_MAX) {
        sweep->interval_factor = INTERVAL_FACTOR_MAX;
    }
    timer_start(sweep->config.executor, &sweep->timer, (uint64_t)sweep->config.interval_ms * sweep->interval_factor);
}

static void op_begin(struct orphan_sweep *sweep, void (*done)(struct meta_op *op))
{
    if (sweep->op.client != NULL) {
        meta_op_release(&sweep->op);
    }
    arena_done(&sweep->arena);
    arena_init(&sweep->arena, SWEEP_ARENA_BYTES);
    meta_op_init(&sweep->op, sweep->config.executor, &sweep->arena, done, sweep);
}

static struct run *run_now(struct orphan_sweep *sweep)
{
    return &sweep->runs[sweep->run_at];
}

static struct slice run_disks(struct orphan_sweep *sweep)
{
    return enc_slice(run_now(sweep)->missed.len > 0 ? &run_now(sweep)->missed : &sweep->all_disks);
}

static struct disk_id disk_now(struct orphan_sweep *sweep)
{
    struct disk_id disk;
    memcpy(disk.bytes, run_disks(sweep).data + (size_t)sweep->disk_at * ID_BYTES, ID_BYTES);
    return disk;
}

static struct extent_id session_first_id(uint64_t session)
{
    struct extent_id id = { { 0 } };
    store_be64(id.bytes, session);
    return id;
}

static void disk_begin(struct orphan_sweep *sweep, unsigned disk_at)
{
    sweep->disk_at = disk_at;
    sweep->opens = true;
    sweep->page_more = false;
    sweep->from = session_first_id(run_now(sweep)->range.first);
}

/* The disk could not be seen to its end: it is asked again in the next pass. */
static void disk_skip(struct orphan_sweep *sweep)
{
    const struct disk_id disk = disk_now(sweep);
    enc_raw(&sweep->missed, disk.bytes, ID_BYTES);
    disk_begin(sweep, sweep->disk_at + 1);
    sweep_next(sweep);
}

static void page_next(struct orphan_sweep *sweep)
{
    if (sweep->opens) { /* one page has them all */
        sweep->opens = false;
    } else if (!sweep->page_more) {
        disk_begin(sweep, sweep->disk_at + 1);
    }
    sweep_next(sweep);
}

/* ---- one page of one disk ---- */

static struct shard_call *call_new(struct orphan_sweep *sweep, uint16_t method, void (*done)(struct shard_call *call),
                                   struct rpc_channel **ret_channel)
{
    struct cluster_map_shard where = { .disk = disk_now(sweep) };
    *ret_channel = NULL;
    if (cluster_map_channel(sweep->config.store->map, where.disk, ret_channel) != ERRC_OK) {
        *ret_channel = NULL; /* ends with UNAVAILABLE */
    }
    return shard_call_new(sweep->config.store, sweep->config.executor, method, &where, 0, sweep, done);
}

static void free_done(struct shard_call *call)
{
    struct orphan_sweep *sweep = call->owner;
    bool ok = call->status == ERRC_OK;
    shard_call_free(call);
    if (ok) {
        sweep->freed += sweep->name_count;
        page_next(sweep);
    } else {
        disk_skip(sweep);
    }
}

static void abort_next(struct orphan_sweep *sweep);

static void abort_done(struct shard_call *call)
{
    struct orphan_sweep *sweep = call->owner;
    enum errc status = call->status;
    shard_call_free(call);
    if (status != ERRC_OK && status != ERRC_NOT_FOUND) { /* gone meanwhile: another sweep was there */
        disk_skip(sweep);
        return;
    }
    sweep->freed += status == ERRC_OK;
    sweep->abort_at++;
    abort_next(sweep);
}

/* Nobody will commit them: their session is closed, and its commands are refused. */
static void abort_next(struct orphan_sweep *sweep)
{
    if (sweep->abort_at == sweep->name_count || sweep->stopping) {
        page_next(sweep);
        return;
    }
    const uint8_t *name = sweep->names + (size_t)sweep->abort_at * NAME_BYTES;
    struct rpc_channel *channel;
    struct shard_call *call = call_new(sweep, RPC_NODE_SHARD_ABORT, abort_done, &channel);
    struct node_shard_name message = { .disk = call->disk, .index = name[ID_BYTES] };
    memcpy(message.extent.bytes, name, ID_BYTES);
    node_shard_name_encode(&call->head, &message);
    shard_call_start(call, channel);
}

static void exist_done(struct meta_op *op)
{
    struct orphan_sweep *sweep = op->data;
    if (op->status != ERRC_OK || op->exist.bitmap.len * 8 < sweep->name_count) {
        disk_skip(sweep);
        return;
    }
    uint32_t orphans = 0;
    for (uint32_t i = 0; i < sweep->name_count; i++) {
        if ((op->exist.bitmap.data[i / 8] >> (i % 8) & 1) == 0) {
            memmove(sweep->names + (size_t)orphans * NAME_BYTES, sweep->names + (size_t)i * NAME_BYTES, NAME_BYTES);
            orphans++;
        }
    }
    sweep->name_count = orphans;
    if (orphans == 0 || sweep->stopping) {
        page_next(sweep);
        return;
    }
    if (sweep->opens) {
        sweep->abort_at = 0;
        abort_next(sweep);
        return;
    }
    struct rpc_channel *channel;
    struct shard_call *call = call_new(sweep, RPC_NODE_SHARD_FREE, free_done, &channel);
    struct node_shard_free message = { call->disk, orphans, slice_of(sweep->names, (size_t)orphans * NAME_BYTES) };
    node_shard_free_encode(&call->head, &message);
    shard_call_start(call, channel);
}

static void exist_ask(struct orphan_sweep *sweep)
{
    struct enc ids = ENC_INIT;
    for (uint32_t i = 0; i < sweep->name_count; i++) {
        enc_raw(&ids, sweep->names + (size_t)i * NAME_BYTES, ID_BYTES);
    }
    struct meta_query query = { .type = META_QRY_EXTENTS_EXIST, .ids = enc_slice(&ids) };
    op_begin(sweep, exist_done);
    meta_query(sweep->config.store->meta, &sweep->op, &query);
    enc_free(&ids);
}

/* Shards of the page's last extent may go on behind it: that extent is left to the next page. */
static void page_take(struct orphan_sweep *sweep, const struct node_shard_list_reply *reply, uint32_t count)
{
    sweep->page_more = count > 0 && reply->more;
    sweep->name_count = count;
    if (count == 0) {
        return;
    }
    memcpy(sweep->names, reply->names.data, (size_t)count * NAME_BYTES);
    const uint8_t *last = sweep->names + (size_t)(count - 1) * NAME_BYTES;
    memcpy(sweep->from.bytes, last, ID_BYTES);
    while (sweep->page_more && sweep->name_count > 0 &&
           memcmp(sweep->names + (size_t)(sweep->name_count - 1) * NAME_BYTES, last, ID_BYTES) == 0) {
        sweep->name_count--;
    }
    if (sweep->name_count == 0) {
        sweep->name_count = count; /* one extent fills the page: no index is beyond it */
        store_be64(sweep->from.bytes + 8, load_be64(sweep->from.bytes + 8) + 1);
    }
}

static void list_done(struct shard_call *call)
{
    struct orphan_sweep *sweep = call->owner;
    struct node_shard_list_reply reply = { 0 };
    bool ok = call->status == ERRC_OK &&
              node_shard_list_reply_decode(enc_slice(&call->call.reply), &reply) == ERRC_OK &&
              reply.count <= LIST_LIMIT && reply.names.len == (size_t)reply.count * NAME_BYTES;
    if (sweep->opens) {
        sweep->name_count = ok ? reply.count : 0;
        if (sweep->name_count > 0) {
            memcpy(sweep->names, reply.names.data, (size_t)sweep->name_count * NAME_BYTES);
        }
    } else {
        page_take(sweep, &reply, ok ? reply.count : 0);
    }
    shard_call_free(call);
    if (!ok) {
        disk_skip(sweep);
    } else if (sweep->name_count == 0) {
        page_next(sweep);
    } else {
        exist_ask(sweep);
    }
}

static void list_ask(struct orphan_sweep *sweep)
{
    struct rpc_channel *channel;
    uint16_t method = sweep->opens ? RPC_NODE_SHARD_OPENS : RPC_NODE_SHARD_LIST;
    struct shard_call *call = call_new(sweep, method, list_done, &channel);
    /* An orphan without its file must be freed too, or its disk would be in doubt at every start. */
    const bool includes_lost = !sweep->opens && sweep->config.lists_lost != NULL && sweep->config.lists_lost(sweep->config.may_data);
    struct node_shard_list message = { call->disk, sweep->from, session_first_id(run_now(sweep)->range.end), LIST_LIMIT, includes_lost };
    node_shard_list_encode(&call->head, &message);
    shard_call_start(call, channel);
}

/* ---- the runs of a pass ---- */

static void run_begin(struct orphan_sweep *sweep, size_t run_at)
{
    sweep->run_at = run_at;
    enc_free(&sweep->missed);
    if (run_at < sweep->run_count) {
        disk_begin(sweep, 0);
    }
}

static void run_end(struct orphan_sweep *sweep)
{
    struct run *run = run_now(sweep);
    enc_free(&run->missed);
    if (sweep->missed.len > 0) {
        enc_raw(&run->missed, sweep->missed.data, sweep->missed.len <= MISSED_BYTES_MAX ? sweep->missed.len : 0);
        run_begin(sweep, sweep->run_at + 1);
        return;
    }
    swept_sessions_add(&sweep->swept, run->range);
    swept_sessions_remove(&sweep->running, run->range);
    sweep->is_unsaved = true;
    *run = sweep->runs[--sweep->run_count];
    run_begin(sweep, sweep->run_at);
}

static void close_done(struct meta_op *op)
{
    struct orphan_sweep *sweep = op->data;
    if (op->status == ERRC_OK) {
        run_now(sweep)->open = false; /* decided: it is closed now, by us or before */
    } else {
        run_begin(sweep, sweep->run_at + 1); /* another time */
    }
    sweep_next(sweep);
}

static void close_ask(struct orphan_sweep *sweep)
{
    struct meta_command command = { .type = META_CMD_SESSION_CLOSE };
    command.session_close.session = run_now(sweep)->range.first;
    op_begin(sweep, close_done);
    meta_propose(sweep->config.store->meta, &sweep->op, &command);
}

static void marks_saved(struct meta_op *op)
{
    struct orphan_sweep *sweep = op->data;
    sweep->is_unsaved = op->status != ERRC_OK || op->result.outcome != META_OK;
    sweep_sleep(sweep);
}

static void pass_end(struct orphan_sweep *sweep)
{
    enc_free(&sweep->all_disks);
    sweep->passes += !sweep->stopping;
    if (sweep->stopping || !sweep->is_stored || !sweep->is_unsaved) {
        sweep_sleep(sweep);
        return;
    }
    struct enc value = ENC_INIT;
    swept_sessions_encode(&value, &sweep->swept);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(SWEPT_SESSIONS_SETTING), enc_slice(&value) } };
    op_begin(sweep, marks_saved);
    meta_propose(sweep->config.store->meta, &sweep->op, &command);
    enc_free(&value);
}

static bool disk_is_removed(struct orphan_sweep *sweep)
{
    struct cluster_map_disk disk;
    return !cluster_map_disk_find(sweep->config.store->map, disk_now(sweep), &disk) || disk.map_state == META_DISK_REMOVED;
}

static void sweep_next(struct orphan_sweep *sweep)
{
    while (sweep->run_at < sweep->run_count && !sweep->stopping) {
        if (run_now(sweep)->open) {
            close_ask(sweep);
            return;
        }
        if (sweep->disk_at >= run_disks(sweep).len / ID_BYTES) {
            run_end(sweep);
        } else if (disk_is_removed(sweep)) {
            disk_begin(sweep, sweep->disk_at + 1);
        } else {
            list_ask(sweep);
            return;
        }
    }
    pass_end(sweep);
}

static void runs_start(struct orphan_sweep *sweep)
{
    unsigned count = 0;
    struct cluster_map_disk *disks = sweep->run_count > 0 ? cluster_map_disks_copy(sweep->config.store->map, &count) : NULL;
    for (unsigned i = 0; i < count; i++) {
        enc_raw(&sweep->all_disks, disks[i].id.bytes, ID_BYTES);
    }
    mem_free(disks);
    run_begin(sweep, count > 0 ? 0 : sweep->run_count); /* without a map, nothing is proved */
    sweep_next(sweep);
}

/* ---- finding sessions ---- */

/* A run never spans a gap. The session there may be open, or one that a restore has forgotten and whose shards await the salvage. */
static bool run_continues(const struct run *run, const struct meta_session *session)
{
    return run->range.end == session->id && !run->open && !session->open && run->missed.len == 0;
}

static void session_add(struct orphan_sweep *sweep, const struct meta_session *session)
{
    const struct session_range range = { session->id, session->id + 1 };
    swept_sessions_add(&sweep->running, range);
    if (sweep->run_count > 0 && run_continues(&sweep->runs[sweep->run_count - 1], session)) {
        sweep->runs[sweep->run_count - 1].range.end = range.end;
        return;
    }
    sweep->runs = mem_realloc(sweep->runs, (sweep->run_count + 1) * sizeof(*sweep->runs));
    sweep->runs[sweep->run_count++] = (struct run){ .range = range, .open = session->open };
}

static bool session_is_new(const struct orphan_sweep *sweep, uint64_t id)
{
    return swept_sessions_skip(&sweep->swept, id) == id && swept_sessions_skip(&sweep->running, id) == id;
}

static void sessions_ask(struct orphan_sweep *sweep, uint64_t from);

static void sessions_done(struct meta_op *op)
{
    struct orphan_sweep *sweep = op->data;
    if (op->status != ERRC_OK || sweep->stopping) {
        sweep_sleep(sweep);
        return;
    }
    uint64_t own = session_number(sweep->config.store->session);
    for (uint32_t i = 0; i < op->sessions.count; i++) {
        const struct meta_session *s = &op->sessions.sessions[i];
        bool leftover = s->open && s->id < own && node_id_equal(s->node, sweep->config.node);
        if (sweep->config.only_leftovers && !leftover && s->id != own) {
            /* In memory, so that it is not read again. The closed ones before it are included, or each would leave a gap. */
            swept_sessions_add(&sweep->swept, (struct session_range){ sweep->unseen_session, s->id + 1 });
        }
        sweep->unseen_session = s->id + 1;
        if ((!s->open || leftover) && session_is_new(sweep, s->id)) {
            session_add(sweep, s);
        }
    }
    if (op->sessions.count == SESSIONS_PAGE_ROWS) {
        sessions_ask(sweep, op->sessions.sessions[op->sessions.count - 1].id + 1);
    } else {
        runs_start(sweep);
    }
}

static void sessions_ask(struct orphan_sweep *sweep, uint64_t from)
{
    struct meta_query query = { .type = META_QRY_SESSIONS, .from = swept_sessions_skip(&sweep->swept, from), .limit = SESSIONS_PAGE_ROWS };
    query.part_number = sweep->config.only_leftovers ? META_SESSIONS_ONLY_OPEN : 0;
    sweep->unseen_session = query.from;
    op_begin(sweep, sessions_done);
    meta_query(sweep->config.store->meta, &sweep->op, &query);
}

/*
 * Unfinished runs are dropped too if this process has another session than before. The metadata may have been restored meanwhile, and
 * then no longer knows that their sessions were closed.
 */
static void sessions_find(struct orphan_sweep *sweep)
{
    const uint64_t own = session_number(sweep->config.store->session);
    if (sweep->revisits.count > 0 || own != sweep->own_session || sweep->config.only_leftovers) {
        runs_free(sweep);
    }
    sweep->own_session = own;
    for (size_t i = 0; i < sweep->revisits.count; i++) {
        swept_sessions_remove(&sweep->swept, sweep->revisits.ranges[i]);
        sweep->is_unsaved = true;
    }
    swept_sessions_free(&sweep->revisits);
    sessions_ask(sweep, 1);
}

static void marks_done(struct meta_op *op)
{
    struct orphan_sweep *sweep = op->data;
    if (op->status != ERRC_OK || sweep->stopping) {
        sweep_sleep(sweep);
        return;
    }
    swept_sessions_decode(&sweep->swept, op->setting.value);
    sessions_find(sweep);
}

/* The marks are read for each pass, because another process may have changed them. */
static void pass_begin(struct orphan_sweep *sweep)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(SWEPT_SESSIONS_SETTING) };
    sweep->busy = true;
    sweep->is_stored = sweep->config.stores_marks != NULL && sweep->config.stores_marks(sweep->config.may_data);
    if (!sweep->is_stored || sweep->is_unsaved) {
        sessions_find(sweep);
        return;
    }
    op_begin(sweep, marks_done);
    meta_query(sweep->config.store->meta, &sweep->op, &query);
}

static void timer_run(struct task *task)
{
    struct orphan_sweep *sweep = container_of(container_of(task, struct timer, task), struct orphan_sweep, timer);
    if (!session_alive(sweep->config.store->session)) {
        sweep_sleep(sweep); /* our own number is not known: it must not be taken for a leftover */
        return;
    }
    if (sweep->config.may != NULL && !sweep->config.may(sweep->config.may_data)) {
        timer_start(sweep->config.executor, &sweep->timer, MAY_MS);
        return;
    }
    pass_begin(sweep);
}

struct orphan_sweep *orphan_sweep_start(const struct orphan_sweep_config *config)
{
    struct orphan_sweep *sweep = mem_zalloc(sizeof(*sweep));
    sweep->config = *config;
    if (sweep->config.interval_ms == 0) {
        sweep->config.interval_ms = INTERVAL_MS_DEFAULT;
    }
    sweep->interval_factor = 1;
    sweep->timer.task.run = timer_run;
    timer_start(config->executor, &sweep->timer, 0);
    return sweep;
}

void orphan_sweep_stop(struct orphan_sweep *sweep, void (*done)(void *data), void *data)
{
    ASSERT(!sweep->stopping);
    sweep->stopping = true;
    sweep->stop_done = done;
    sweep->stop_data = data;
    if (!sweep->busy) {
        sweep_free(sweep);
    }
}

void orphan_sweep_again(struct orphan_sweep *sweep)
{
    swept_sessions_add(&sweep->revisits, (struct session_range){ 0, UINT64_MAX });
    sweep->interval_factor = 1;
}

void orphan_sweep_revisit(struct orphan_sweep *sweep, uint64_t session)
{
    if (session < UINT64_MAX) {
        swept_sessions_add(&sweep->revisits, (struct session_range){ session, session + 1 });
    }
}

uint64_t orphan_sweep_freed(const struct orphan_sweep *sweep)
{
    return sweep->freed;
}

uint64_t orphan_sweep_passes(const struct orphan_sweep *sweep)
{
    return sweep->passes;
}
