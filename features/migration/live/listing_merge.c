#include "features/migration/live/listing_merge.h"

#include "features/migration/live/source_rows.h"

struct merge {
    const struct listing_sides *sides;
    struct meta_query query; /* its marker advances with each round */
    struct enc marker;
    struct source_rows source;
    struct meta_call local;
    struct meta_list_reply reply;
    struct enc entries;
};

static enum errc merge_run(struct merge *merge, struct error *e);

static bool lists_versions(const struct merge *merge)
{
    return merge->query.type == META_QRY_LIST_VERSIONS;
}

static int entry_compare(const struct merge *merge, const struct meta_list_entry *a, const struct meta_list_entry *b)
{
    const int order = slice_compare(a->key, b->key);
    if (order != 0 || !lists_versions(merge) || a->is_prefix) {
        return order;
    }
    return (a->row.seq < b->row.seq) - (a->row.seq > b->row.seq);
}

static void entry_emit(struct merge *merge, const struct meta_list_entry *entry)
{
    if (merge->reply.count == merge->query.limit) {
        merge->reply.truncated = true;
        return;
    }
    meta_list_entry_encode(&merge->entries, entry);
    merge->reply.count++;
}

/* ---- one round ---- */

static void probes_write(const struct source_rows *source, bool with_versions, struct enc *out)
{
    for (const struct meta_list_entry *entry = source->entries; entry != NULL && entry < source->entries + source->count; entry++) {
        struct meta_probe probe = { .key = entry->key };
        if (entry->is_prefix) {
            probe.id.nonce = META_PROBE_PREFIX_NONCE;
        } else if (with_versions) {
            probe.id = (struct meta_version_id){ .seq = entry->row.imported_seq,
                                                 .nonce = entry->row.nonce,
                                                 .null_version = entry->row.null_version };
        }
        meta_probe_append(out, &probe);
    }
}

/* It asks for one row more than fits. So if the local page ends before the source's, the merged page is full. */
static enum errc local_read(struct merge *merge, struct error *e)
{
    struct enc probes = ENC_INIT;
    struct meta_query query = merge->query;
    probes_write(&merge->source, lists_versions(merge), &probes);
    query.ids = enc_slice(&probes);
    query.limit = merge->query.limit - merge->reply.count + 1;
    const enum errc rc = merge->sides->local(merge->sides->data, &query, &merge->local, e);
    enc_free(&probes);
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct meta_list_reply *local = &merge->local.op.list;
    merge->reply.outcome = local->outcome;
    if (local->outcome != META_OK || !meta_bucket_is_migrating(&local->bucket)) { /* it has just finished */
        merge->source.count = 0;
        merge->source.is_last = true;
    }
    return local->probes.len >= merge->source.count ? ERRC_OK : error_set(e, ERRC_CORRUPT, "the metadata did not answer every probe");
}

/* Everything under a prefix of the source may have been deleted here. This listing has no delimiter, so it does not recurse further. */
static enum errc prefix_emit_unless_empty(struct merge *merge, const struct meta_list_entry *prefix, struct error *e)
{
    struct merge below = { .sides = merge->sides,
                           .query = { .type = merge->query.type, .bucket_id = merge->query.bucket_id, .prefix = prefix->key, .limit = 0 } };
    const enum errc rc = merge_run(&below, e);
    if (below.reply.truncated) {
        entry_emit(merge, prefix);
    }
    return rc;
}

/* twin: the local row in the same position, or NULL. state: enum meta_probe_state. */
static enum errc source_entry_merge(struct merge *merge, struct meta_list_entry entry, uint8_t state, struct meta_list_entry *twin,
                                    struct error *e)
{
    const unsigned hiding = lists_versions(merge) ? META_PROBE_IMPORTED | META_PROBE_REMOVED | META_PROBE_ARRIVED : META_PROBE_FINAL;
    entry.latest = entry.latest && (state & META_PROBE_FINAL) == 0;
    if (twin != NULL) {
        twin->latest = twin->latest || entry.latest;
    } else if (entry.is_prefix && state != 0) {
        return prefix_emit_unless_empty(merge, &entry, e);
    } else if ((state & hiding) == 0) {
        struct enc *first = merge->sides->source_key;
        if (first != NULL && first->len == 0 && !entry.is_prefix && entry.key.len <= KEY_BYTES_MAX) {
            enc_raw(first, entry.key.data, entry.key.len);
        }
        entry_emit(merge, &entry);
    }
    return ERRC_OK;
}

/* Emits both sides up to the end of the source's page. */
static enum errc pages_merge(struct merge *merge, struct error *e)
{
    const struct meta_list_reply *local = &merge->local.op.list;
    enum errc rc = ERRC_OK;
    uint32_t at = 0;
    for (uint32_t i = 0; i < merge->source.count && rc == ERRC_OK; i++) {
        const struct meta_list_entry *entry = &merge->source.entries[i];
        while (at < local->count && entry_compare(merge, &local->entries[at], entry) < 0) {
            entry_emit(merge, &local->entries[at++]);
        }
        if (merge->reply.truncated) {
            return ERRC_OK;
        }
        const bool has_twin = at < local->count && entry_compare(merge, &local->entries[at], entry) == 0;
        rc = source_entry_merge(merge, *entry, local->probes.data[i], has_twin ? &local->entries[at] : NULL, e);
        if (has_twin) {
            entry_emit(merge, &local->entries[at++]);
        }
    }
    while (merge->source.is_last && at < local->count) {
        entry_emit(merge, &local->entries[at++]);
    }
    return rc;
}

static void marker_advance(struct merge *merge, const struct meta_list_entry *last)
{
    enc_reset(&merge->marker);
    enc_raw(&merge->marker, last->key.data, last->key.len);
    merge->query.marker = enc_slice(&merge->marker);
    merge->query.marker_inclusive = false;
    merge->query.marker_seq = last->row.seq;
    merge->query.version.nonce = 0;
}

static bool precedes_marker(const struct meta_query *query, const struct meta_list_entry *entry)
{
    const bool is_place = query->marker_seq != 0 && query->version.nonce == 0;
    return is_place && entry->row.seq >= query->marker_seq && slice_equal(entry->key, query->marker);
}

static enum errc round_run(struct merge *merge, struct error *e)
{
    struct source_rows *source = &merge->source;
    enum errc rc = source_rows_next(source, e);
    while (source->count > 0 && precedes_marker(&merge->query, source->entries)) {
        source->entries++;
        source->count--;
    }
    if (rc != ERRC_OK || (source->count == 0 && !source->is_last)) {
        return rc;
    }
    rc = local_read(merge, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = pages_merge(merge, e);
    if (source->count > 0) {
        marker_advance(merge, &source->entries[source->count - 1]);
    }
    return rc;
}

static enum errc merge_run(struct merge *merge, struct error *e)
{
    const struct meta_query first = merge->query;
    enum errc rc;
    source_rows_init(&merge->source, merge->sides, &first);
    do {
        rc = round_run(merge, e);
    } while (rc == ERRC_OK && !merge->reply.truncated && !merge->source.is_last);
    source_rows_end(&merge->source);
    meta_call_end(&merge->local);
    enc_free(&merge->marker);
    return rc;
}

/* ---- the version marker ---- */

/* Leaves *place at 0 if the source does not have the version. */
static enum errc source_place_find(const struct listing_sides *sides, const struct meta_query *version, uint64_t *place, struct error *e)
{
    const struct meta_query history = { .type = META_QRY_LIST_VERSIONS, .marker = version->key, .marker_seq = UINT64_MAX };
    struct source_rows rows;
    enum errc rc = ERRC_OK;
    source_rows_init(&rows, sides, &history);
    while (rc == ERRC_OK && rows.is_in_marker && *place == 0) {
        rc = source_rows_next(&rows, e);
        for (uint32_t i = 0; i < rows.count; i++) {
            if (meta_row_is(&rows.entries[i].row, &version->version)) {
                *place = rows.entries[i].row.seq;
            }
        }
    }
    source_rows_end(&rows);
    return rc;
}

/* Replaces a version id by a position that both sides share. An id that neither has was written here, above all versions of the source. */
static enum errc marker_locate(const struct listing_sides *sides, struct meta_query *query, struct error *e)
{
    const struct meta_query version = { .type = META_QRY_OBJECT,
                                        .bucket_id = query->bucket_id,
                                        .key = query->marker,
                                        .has_version = true,
                                        .version = { query->version.null_version ? 0 : query->marker_seq, query->version.nonce,
                                                     query->version.null_version } };
    META_CALL(call);
    uint64_t seq = 0;
    enum errc rc = sides->local(sides->data, &version, &call, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (call.op.object.outcome == META_OK) {
        seq = call.op.object.row.seq;
    } else {
        rc = source_place_find(sides, &version, &seq, e);
    }
    query->version.null_version = false;
    if (seq != 0) {
        query->marker_seq = seq;
        query->version.nonce = 0;
    }
    return rc;
}

enum errc listing_merge(const struct listing_sides *sides, const struct meta_query *query, struct enc *ret_reply, struct error *e)
{
    struct merge merge = { .sides = sides, .query = *query, .reply.bucket = *sides->bucket };
    const bool names_version = query->version.nonce != 0 || query->version.null_version;
    merge.query.limit = query->limit < LIST_ROWS_MAX ? query->limit : LIST_ROWS_MAX - 1;
    enum errc rc = names_version ? marker_locate(sides, &merge.query, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = merge_run(&merge, e);
    if (rc == ERRC_OK) {
        meta_list_reply_frame(ret_reply, &merge.reply, enc_slice(&merge.entries));
    }
    enc_free(&merge.entries);
    return rc;
}
