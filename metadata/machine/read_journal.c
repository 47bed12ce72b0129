/*
 * Journals with their readers, and the changes that one reader has before it.
 *
 * Three iterators of one moment: a change that is trimmed meanwhile is there or told of, never passed over in silence.
 */
#include "metadata/machine/journal_rows.h"
#include "metadata/machine/read.h"

#define ROWS_MAX (READ_ROWS_MAX + META_READERS_MAX)

struct view {
    struct kv_iterator *journals, *readers, *changes;
    struct meta_reader *all;
};

static enum errc too_large(struct reader *r)
{
    return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
}

/* Over the buckets from `first` to before `end`. */
static struct kv_iterator *table_walk(struct reader *r, enum key_table table, uint64_t first, uint64_t end)
{
    struct key from, to;
    key_table_u64(&from, table, first);
    key_table_u64(&to, table, end);
    return r->kv->vt->iterate(r->kv, key_slice(&from), key_slice(&to));
}

/* At the first journal. */
static enum errc view_open(struct reader *r, uint64_t first, uint64_t end, struct view *ret)
{
    struct key key;
    if (r->cached_only) {
        return ERRC_WOULD_BLOCK;
    }
    ret->all = arena_alloc(r->arena, META_READERS_MAX * sizeof(*ret->all));
    if (ret->all == NULL) {
        return too_large(r);
    }
    if (!r->locked) {
        machine_view_lock(r->m);
    }
    ret->journals = table_walk(r, TABLE_JOURNAL, first, end);
    ret->readers = table_walk(r, TABLE_READER, first, end);
    ret->changes = table_walk(r, TABLE_CHANGE, first, end);
    if (!r->locked) {
        machine_view_unlock(r->m);
    }
    key_table_u64(&key, TABLE_JOURNAL, first);
    r->kv->vt->iterator_seek(ret->journals, key_slice(&key));
    return ERRC_OK;
}

static enum errc view_close(struct reader *r, struct view *view, enum errc rc)
{
    r->kv->vt->iterator_destroy(view->changes);
    r->kv->vt->iterator_destroy(view->readers);
    return read_walk_end(r, view->journals, rc);
}

/* The one that the view stands at, and its readers. */
static enum errc journal_take(struct reader *r, struct view *view, struct meta_journal *ret)
{
    struct slice value = arena_copy(r->arena, r->kv->vt->iterator_value(view->journals));
    enum errc rc = value.data != NULL ? journal_head_decode(value, ret, r->e) : too_large(r);
    return rc == ERRC_OK ? journal_readers_take(r->kv, view->readers, ret, r->arena, view->all, r->e) : rc;
}

/* ---- CHANGES ---- */

static bool texts_keep(struct arena *arena, struct meta_change *change)
{
    struct slice *texts[] = { &change->key, &change->etag, &change->detail, &change->principal, &change->address, &change->request_id,
                              &change->host_id };
    bool kept = true;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        *texts[i] = arena_copy(arena, *texts[i]);
        kept = kept && (texts[i]->len == 0 || texts[i]->data != NULL);
    }
    return kept;
}

static enum errc changes_take(struct reader *r, struct view *view, struct meta_changes_reply *reply)
{
    const struct meta_journal *journal = &reply->journal;
    uint64_t end = meta_reader_end(journal, &reply->reader);
    uint64_t cursor = r->query->from > reply->reader.cursor ? r->query->from : reply->reader.cursor;
    uint32_t limit = read_limit(r, META_CHANGES_MAX);
    reply->has_gap = cursor < journal->floor;
    reply->through = !reply->has_gap ? cursor : journal->floor < end ? journal->floor : end;
    reply->changes = reply->through < end ? arena_alloc(r->arena, limit * sizeof(*reply->changes)) : NULL;
    while (reply->through < end && reply->count < limit) {
        if (reply->changes == NULL) {
            return too_large(r);
        }
        struct meta_change *change = &reply->changes[reply->count];
        if (reply->count > 0) {
            r->kv->vt->iterator_next(view->changes);
        }
        enum errc rc = reply->count > 0 ? journal_change_at(r->kv, view->changes, change, r->e)
                                        : journal_change_behind(r->kv, view->changes, journal->bucket_id, reply->through, change, r->e);
        if (rc != ERRC_OK || !texts_keep(r->arena, change)) {
            return rc != ERRC_OK ? rc : too_large(r);
        }
        bool follows = reply->count > 0 ? change->number == change[-1].number + 1
                                        : reply->through != reply->reader.cursor || change->number == reply->reader.passed;
        if (!follows) {
            return record_error(r->e, ERRC_CORRUPT, "a journal: a change is missing");
        }
        reply->through = change->sequence;
        reply->count++;
    }
    return ERRC_OK;
}

static enum errc filter_take(struct reader *r, struct meta_changes_reply *reply)
{
    struct key key;
    journal_reader_key(&key, TABLE_READER_FILTER, reply->journal.bucket_id, &reply->reader);
    enum errc rc = read_must(r, &key, &r->value);
    if (rc == ERRC_OK && record_bytes_decode(enc_slice(&r->value), &reply->filter) != ERRC_OK) {
        return record_error(r->e, ERRC_CORRUPT, "a reader's filter");
    }
    return rc;
}

static enum errc destination_take(struct reader *r, struct meta_changes_reply *reply)
{
    struct key key;
    struct meta_plan plan;
    struct meta_lag lag[META_SLOTS] = { { 0 } };
    struct slice remote, bytes = SLICE_EMPTY;
    unsigned slot;
    key_plan(&key, reply->journal.bucket_id);
    enum errc rc = read_get(r, &key, &r->body);
    bool is_whole = rc != ERRC_OK || record_bytes_decode(enc_slice(&r->body), &bytes) == ERRC_OK;
    key_table_u64(&key, TABLE_LAG, reply->journal.bucket_id);
    rc = rc == ERRC_OK ? read_get(r, &key, &r->row) : rc;
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    if (!is_whole || !meta_plan_decode(bytes, &plan) || !meta_replica_reader_parse(reply->reader.name, &remote, &slot) ||
        (rc == ERRC_OK && record_lag_decode(enc_slice(&r->row), lag) != ERRC_OK)) {
        return record_error(r->e, ERRC_CORRUPT, "a destination");
    }
    reply->destination = plan.slots[slot];
    reply->lag = lag[slot];
    return ERRC_OK;
}

enum errc read_changes_query(struct reader *r)
{
    struct meta_changes_reply reply = { .outcome = META_NO_KEY };
    struct view view;
    enum errc rc = view_open(r, r->query->bucket_id, r->query->bucket_id + 1, &view);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = r->kv->vt->iterator_valid(view.journals) ? journal_take(r, &view, &reply.journal) : ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < reply.journal.readers && reply.outcome != META_OK; i++) {
        if (view.all[i].kind == r->query->part_number && slice_equal(view.all[i].name, r->query->name)) {
            reply.outcome = META_OK;
            reply.reader = view.all[i];
            rc = changes_take(r, &view, &reply);
        }
    }
    rc = view_close(r, &view, rc);
    rc = rc == ERRC_OK && reply.reader.kind >= META_READER_TARGET ? filter_take(r, &reply) : rc;
    rc = rc == ERRC_OK && reply.reader.kind == META_READER_REPLICA ? destination_take(r, &reply) : rc;
    if (rc == ERRC_OK) {
        meta_changes_reply_encode(r->reply, &reply);
    }
    return rc;
}

/* ---- JOURNALS ---- */

static enum errc rows_take(struct reader *r, struct view *view, struct meta_journals_reply *reply)
{
    struct meta_journal journal;
    enum errc rc = journal_take(r, view, &journal);
    if (rc == ERRC_OK && journal.readers == 0) {
        reply->rows[reply->count++] = (struct meta_reader_row){ .journal = journal };
    }
    for (uint32_t i = 0; rc == ERRC_OK && i < journal.readers; i++) {
        const struct meta_reader *reader = &view->all[i];
        struct meta_change next = { .time_ms = 0 };
        if (r->query->want_body && meta_reader_waiting(&journal, reader) > 0) {
            uint64_t cursor = reader->cursor > journal.floor ? reader->cursor : journal.floor;
            rc = journal_change_behind(r->kv, view->changes, journal.bucket_id, cursor, &next, r->e);
        }
        reply->rows[reply->count++] = (struct meta_reader_row){ journal, *reader, next.time_ms };
    }
    return rc;
}

enum errc read_journals_query(struct reader *r)
{
    struct meta_journals_reply reply = { .stamp = atomic_load(&r->m->journals_stamp) };
    struct view view;
    reply.unchanged = reply.stamp == r->query->from;
    if (reply.unchanged) {
        meta_journals_reply_encode(r->reply, &reply);
        return ERRC_OK;
    }
    enum errc rc = view_open(r, r->query->bucket_id + 1, UINT64_MAX, &view);
    if (rc != ERRC_OK) {
        return rc;
    }
    reply.rows = arena_alloc(r->arena, ROWS_MAX * sizeof(*reply.rows));
    rc = reply.rows != NULL ? ERRC_OK : too_large(r);
    for (; rc == ERRC_OK && r->kv->vt->iterator_valid(view.journals) && !reply.truncated; r->kv->vt->iterator_next(view.journals)) {
        reply.truncated = reply.count >= read_limit(r, READ_ROWS_MAX);
        rc = reply.truncated ? ERRC_OK : rows_take(r, &view, &reply);
    }
    rc = view_close(r, &view, rc);
    if (rc == ERRC_OK) {
        meta_journals_reply_encode(r->reply, &reply);
    }
    return rc;
}
