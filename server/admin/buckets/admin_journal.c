/* Readers of all journals, and the limits of what is kept for them. */
#include "server/admin/buckets/admin_journal.h"

#include "features/identity/store/users_change.h"
#include "features/journal/journal_limits.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

unsigned journal_setting_put(struct server *server, const char *name, struct slice value, struct error *e)
{
    const unsigned status = http_status_of(service_level_check(&server->context, "journals and targets", META_JOURNAL_LEVEL, e));
    return status == 200 && meta_setting_write(&server->context, name, value, e) != ERRC_OK ? 503 : status;
}

unsigned journal_bucket_find(struct server *server, const char *name, uint64_t *ret_id, struct error *e)
{
    if (lifecycle_bucket_find(server, slice_str(name != NULL ? name : ""), ret_id, e) != ERRC_OK) {
        return 503;
    }
    return *ret_id != 0 ? 200 : identity_fail(e, 404, "there is no bucket '%.64s': see 'cairn bucket list'", name != NULL ? name : "");
}

/* ---- limits ---- */

static unsigned limits_get(struct server *server, struct journal_limits *ret, struct error *e)
{
    META_CALL(call);
    unsigned status = http_status_of(meta_call_setting(&server->context, &call, JOURNAL_LIMITS_SETTING, e));
    if (status == 200 && journal_limits_decode(call.op.setting.value, ret) != ERRC_OK) {
        status = server_fail(e, 500, "the limits of journals cannot be read");
    }
    return status;
}

static json_t *limits_json(const struct journal_limits *limits)
{
    return json_pack("{s:I,s:I}", "keep_bytes", (json_int_t)limits->bytes, "keep_seconds", (json_int_t)limits->seconds);
}

unsigned admin_journal_limits(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct journal_limits limits = { 0, 0 };
    struct enc value = ENC_INIT;
    unsigned status = limits_get(query->server, &limits, e);
    status = status == 200 ? limit_read(query->body, "keep_bytes", JOURNAL_BYTES_MIN, 0, &limits.bytes, e) : status;
    status = status == 200 ? limit_read(query->body, "keep_seconds", 1, 0, &limits.seconds, e) : status;
    if (status == 200 && (limits.bytes == 0 || limits.seconds == 0 || limits.seconds > JOURNAL_SECONDS_MAX)) {
        return server_fail(e, 400, "a journal's size and age limits must both be above zero, and the age at most ten years");
    }
    journal_limits_encode(&value, &limits);
    status = status == 200 ? journal_setting_put(query->server, JOURNAL_LIMITS_SETTING, enc_slice(&value), e) : status;
    enc_free(&value);
    *ret_json = limits_json(&limits);
    return status;
}

/* ---- readers ---- */

struct listing {
    const char *bucket; /* NULL: all */
    json_t *readers;
};

static enum errc row_add(void *data, const struct meta_reader_row *row, struct error *e)
{
    static const char *const kinds[] = { [META_READER_FEED] = "feed", [META_READER_WATCH] = "watch", [META_READER_TARGET] = "target",
                                         [META_READER_REPLICA] = "replica" };
    const struct listing *listing = data;
    const struct meta_reader *reader = &row->reader;
    (void)e;
    if (listing->bucket != NULL && !slice_equal_str(row->journal.bucket, listing->bucket)) {
        return ERRC_OK;
    }
    json_t *json = json_pack("{s:o,s:s,s:o,s:b,s:o,s:o}", "bucket", identity_text_json(row->journal.bucket), "kind", kinds[reader->kind],
                             "name", identity_text_json(reader->name), "closed", reader->closed, "oldest", identity_time_json(row->oldest_ms),
                             "seen", identity_time_json(reader->seen_ms));
    (void)json_object_set_new(json, "owner", reader->has_account ? identity_text_json(reader->account) : json_null());
    json_number_set(json, "cursor", reader->cursor);
    json_number_set(json, "waiting", meta_reader_waiting(&row->journal, reader));
    json_number_set(json, "dropped", reader->dropped + meta_reader_lost(&row->journal, reader));
    json_number_set(json, "journal_bytes", row->journal.bytes);
    (void)json_array_append_new(listing->readers, json);
    return ERRC_OK;
}

unsigned admin_journal(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct journal_limits limits = { 0, 0 };
    struct listing listing = { admin_param(query, "bucket"), json_array() };
    unsigned status = limits_get(query->server, &limits, e);
    *ret_json = limits_json(&limits);
    (void)json_object_set_new(*ret_json, "readers", listing.readers);
    return status == 200 ? http_status_of(journal_rows_visit(query->process, row_add, &listing, e)) : status;
}
