#include "features/replication/bucket/destination_walk.h"

#include "features/journal/reader_walk.h"
#include "features/remote/pool/remote_config.h"
#include "features/service/service_context.h"
#include "gateway/events/replication_rules.h"

struct visit {
    struct service_context *process;
    enum errc (*visit)(void *data, const struct destination_state *state, struct error *e);
    void *data;
    struct target_list remotes;
};

static enum errc reader_visit(void *data, const struct meta_reader_row *row, struct error *e)
{
    const struct visit *visit = data;
    struct destination_state state = { .bucket_id = row->journal.bucket_id, .bucket = row->journal.bucket, .oldest_ms = row->oldest_ms };
    if (row->reader.kind != META_READER_REPLICA || !meta_replica_reader_parse(row->reader.name, &state.remote, &state.slot)) {
        return ERRC_OK;
    }
    const struct meta_query query = meta_changes_query(state.bucket_id, META_READER_REPLICA, row->reader.name, 0, 1);
    META_CALL(call);
    const struct meta_changes_reply *page = &call.op.changes;
    enum errc rc = meta_call_query(visit->process, &call, &query, e);
    if (rc == ERRC_OK && page->outcome == META_OK) {
        bool is_known = progress_decode(page->filter, &state.progress) == ERRC_OK && state.progress.edition == page->destination.edition;
        state.far_bucket = page->destination.bucket.len > 0 ? page->destination.bucket : state.bucket;
        state.is_closed = page->reader.closed;
        state.lacks_remote = target_list_find(&visit->remotes, state.remote) == NULL;
        state.lag = page->lag;
        state.cursor = page->reader.cursor;
        state.last = page->journal.last;
        state.missed = page->reader.dropped + meta_reader_lost(&page->journal, &page->reader);
        state.is_catching_up =
            !state.is_closed && (!is_known || state.progress.walk != WALK_NONE || state.progress.is_due || page->has_gap);
        rc = visit->visit(visit->data, &state, e);
    }
    return rc;
}

enum errc destinations_visit(struct service_context *process,
                             enum errc (*visit)(void *data, const struct destination_state *state, struct error *e), void *data,
                             struct error *e)
{
    struct visit walk = { .process = process, .visit = visit, .data = data };
    META_CALL(call);
    const enum errc rc = remotes_read(process, &call, &walk.remotes, e);
    return rc == ERRC_OK ? journal_rows_visit(process, reader_visit, &walk, e) : rc;
}
