#include "features/service/meta_call.h"

#include "common/base/assert.h"
#include "features/service/caller_watch.h"
#include "features/service/service_context.h"

#define ARENA_BYTES (8u << 20) /* a limit, not an allocation: the arrays of the longest answer */

static _Thread_local uint64_t thread_read_bytes;

uint64_t meta_call_thread_bytes(void)
{
    return thread_read_bytes;
}

void meta_call_end(struct meta_call *call)
{
    meta_op_release(&call->op);
    call->op = (struct meta_op){ .client = NULL };
    arena_done(&call->arena);
}

struct meta_call meta_call_begin(struct meta_call *call, struct executor *executor, void (*done)(struct meta_op *op), void *data)
{
    const struct meta_call before = *call;
    arena_init(&call->arena, ARENA_BYTES);
    meta_op_init(&call->op, executor, &call->arena, done, data);
    return before;
}

static void on_answer(struct meta_op *op)
{
    waiter_wake(op->data, op->status);
}

static enum errc call_run(const struct service_context *process, struct meta_call *call, const struct meta_query *query,
                          const struct meta_command *command, struct error *e)
{
    if (caller_watch_check(e) != ERRC_OK) {
        meta_call_end(call); /* the previous answer must not pass for this one */
        call->op.status = ERRC_CANCELED;
        return ERRC_CANCELED;
    }
    struct waiter waiter;
    waiter_init(&waiter);
    struct meta_call before = meta_call_begin(call, process->completions, on_answer, &waiter);
    if (query != NULL) {
        meta_query(process->meta, &call->op, query);
    } else {
        caller_watch_note_change();
        meta_propose(process->meta, &call->op, command);
    }
    meta_call_end(&before);
    const enum errc rc = waiter_wait(&waiter);
    call->op.data = NULL;
    thread_read_bytes += call->op.call.reply.len;
    if (rc == ERRC_OK) {
        return rc;
    }
    const char *cause = call->op.error.code != ERRC_OK ? call->op.error.text : errc_text(rc);
    /* INTERNAL is kept for the caller's own faults, which become a 500. UNAVAILABLE would make some callers repeat the call. */
    return error_set(e, rc == ERRC_INTERNAL ? ERRC_IO : rc, "metadata %s: %s", query != NULL ? "query" : "command", cause);
}

enum errc meta_call_query(const struct service_context *process, struct meta_call *call, const struct meta_query *query, struct error *e)
{
    return call_run(process, call, query, NULL, e);
}

enum errc meta_call_propose(const struct service_context *process, struct meta_call *call, const struct meta_command *command,
                            struct error *e)
{
    return call_run(process, call, NULL, command, e);
}

enum errc meta_call_map(const struct service_context *process, struct meta_call *call, struct error *e)
{
    return meta_call_query(process, call, &(struct meta_query){ .type = META_QRY_CLUSTER }, e);
}

enum errc meta_call_bucket(const struct service_context *process, struct meta_call *call, struct slice name, struct error *e)
{
    return meta_call_query(process, call, &(struct meta_query){ .type = META_QRY_BUCKET, .bucket = name }, e);
}

enum errc meta_call_setting(const struct service_context *process, struct meta_call *call, const char *name, struct error *e)
{
    const enum errc rc = meta_call_query(process, call, &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(name) }, e);
    if (rc != ERRC_OK || call->op.setting.outcome != META_OK) {
        call->op.setting.value = SLICE_EMPTY;
    }
    return rc;
}

enum errc meta_call_outcome(const struct service_context *process, const struct meta_command *command, uint8_t *ret_outcome,
                            struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_propose(process, &call, command, e);
    *ret_outcome = rc == ERRC_OK ? call.op.result.outcome : META_OK;
    return rc;
}

enum errc meta_call_require(const struct service_context *process, const struct meta_command *command, const char *what, struct error *e)
{
    uint8_t outcome;
    const enum errc rc = meta_call_outcome(process, command, &outcome, e);
    return outcome == META_OK ? rc : error_set(e, ERRC_CONFLICT, "%s could not be saved: outcome %u", what, outcome);
}

enum errc meta_setting_write(const struct service_context *process, const char *name, struct slice value, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(name), value } };
    return meta_call_require(process, &command, "the setting", e);
}

enum errc meta_level_read(const struct service_context *process, unsigned *ret_level, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(process, &call, META_SETTING_LEVEL, e);
    if (rc == ERRC_OK) {
        struct dec dec = dec_of(call.op.setting.value);
        *ret_level = call.op.setting.outcome == META_OK ? dec_uint32(&dec) : LEVEL_FIRST;
    }
    return rc;
}

/* ---- pages ---- */

/* Moves the query behind the page's last row. Returns whether another page follows. */
static bool query_advance(struct meta_query *query, const struct meta_op *page)
{
    switch (query->type) {
    case META_QRY_BUCKETS:
        if (page->buckets.count > 0) {
            query->marker = page->buckets.buckets[page->buckets.count - 1].name;
        }
        return page->buckets.count > 0 && page->buckets.truncated;
    case META_QRY_DOCUMENTS:
        if (page->documents.count > 0) {
            query->marker = page->documents.documents[page->documents.count - 1].name;
        }
        return page->documents.count > 0 && page->documents.truncated;
    case META_QRY_JOURNALS:
        if (page->journals.count > 0) {
            query->bucket_id = page->journals.rows[page->journals.count - 1].journal.bucket_id;
        }
        return page->journals.count > 0 && page->journals.truncated;
    case META_QRY_JOBS:
        if (page->jobs.count > 0) {
            query->bucket_id = page->jobs.jobs[page->jobs.count - 1].id;
        }
        return page->jobs.count > 0 && page->jobs.truncated;
    case META_QRY_USAGE: /* the caller sets `marker` to the series that it has reached */
        if (page->usage.count > 0) {
            query->marker_seq = page->usage.points[page->usage.count - 1].hour;
        }
        return page->usage.count > 0 && page->usage.truncated;
    case META_QRY_QUOTAS:
        if (page->quotas.count > 0) {
            query->from = page->quotas.quotas[page->quotas.count - 1].scope;
            query->name = page->quotas.quotas[page->quotas.count - 1].name;
        }
        return page->quotas.count > 0 && page->quotas.truncated;
    case META_QRY_IDENTITIES:
    case META_QRY_IDENTITY_WALK:
    case META_QRY_LIMITS:
    case META_QRY_SETTINGS:
        if (page->identities.count > 0) {
            query->name = page->identities.identities[page->identities.count - 1].access_key;
        }
        return page->identities.count > 0;
    case META_QRY_TIER_USAGE:
        if (page->tier_usage.count > 0) {
            query->bucket_id = page->tier_usage.usages[page->tier_usage.count - 1].bucket_id;
        }
        return page->tier_usage.truncated;
    case META_QRY_BUNDLES:
        if (page->bundles.count > 0) {
            query->extent = page->bundles.bundles[page->bundles.count - 1].id;
        }
        return page->bundles.truncated;
    case META_QRY_TIERED_ROWS:
    case META_QRY_GROUP_EXTENTS:
    case META_QRY_EXTENT_ROWS:
        if (page->repair.count > 0) {
            query->extent = page->repair.extents[page->repair.count - 1].id;
        }
        return page->repair.count > 0;
    case META_QRY_SESSIONS:
        if (page->sessions.count > 0) {
            query->from = page->sessions.sessions[page->sessions.count - 1].id + 1;
        }
        return page->sessions.count > 0;
    case META_QRY_RETIRED:
        if (page->gc.count > 0) {
            query->from = page->gc.items[page->gc.count - 1].seq + 1;
        }
        return page->gc.count > 0;
    default:
        UNREACHABLE();
    }
}

bool meta_pages_next(const struct service_context *process, struct meta_pages *pages, struct error *e)
{
    if (pages->is_last || pages->status != ERRC_OK) {
        return false;
    }
    pages->status = meta_call_query(process, &pages->call, &pages->query, e);
    if (pages->status != ERRC_OK) {
        return false;
    }
    pages->is_last = !query_advance(&pages->query, &pages->call.op);
    return true;
}

void meta_pages_end(struct meta_pages *pages)
{
    meta_call_end(&pages->call);
}
