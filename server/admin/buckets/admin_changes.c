/* The feed of a bucket's changes for `cairn changes`: the readers are those of the S3 port's (gateway/handlers/bucket_changes.c). */
#include "common/base/level.h"
#include "features/identity/store/users_change.h"
#include "gateway/events/change_feed.h"
#include "gateway/events/target_list.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

static unsigned refusal_status(struct change_refusal refusal, struct error *e)
{
    return refusal.code == S3_ERROR_NONE ? 200 : server_fail(e, (unsigned)s3_error_status(refusal.code), refusal.text);
}

static unsigned reader_find(struct server *server, const char *bucket, const char *name, uint64_t *ret_bucket, struct error *e)
{
    if (name == NULL || !target_name_valid(slice_str(name))) {
        return server_fail(e, 400, "a reader's name must be 1 to 64 letters, digits, '-', '_' and '.'");
    }
    return journal_bucket_find(server, bucket, ret_bucket, e);
}

unsigned admin_changes(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    uint64_t bucket = 0;
    unsigned status = reader_find(query->server, admin_param(query, "bucket"), admin_param(query, "name"), &bucket, e);
    if (status == 200) {
        const struct meta_query ask = meta_changes_query(bucket, META_READER_FEED, slice_str(admin_param(query, "name")), 0, 0);
        status = http_status_of(meta_call_query(query->process, &call, &ask, e));
    }
    status = status == 200 ? refusal_status(change_feed_page_refusal(&call.op.changes), e) : status;
    if (status == 200) {
        *ret_json = change_feed_page(&call.op.changes, query->server->admin.version_cipher);
    }
    return status;
}

/* put: with its action and cursor. */
static unsigned reader_put(const struct admin_query *query, struct meta_reader_put put, json_t **ret_json, struct error *e)
{
    const char *bucket = identity_body_text(query, "bucket"), *name = identity_body_text(query, "reader");
    META_CALL(call);
    put.kind = META_READER_FEED;
    put.name = slice_str(name);
    if (voter_level(query->server->voter) >= LEVEL_TENANTS) {
        put.account = query->server->context.root->account.canonical_id;
        put.is_operator = true;
    }
    unsigned status = reader_find(query->server, bucket, name, &put.bucket_id, e);
    status = status == 200 ? http_status_of(service_level_check(query->process, "journals", META_JOURNAL_LEVEL, e)) : status;
    status = status == 200 ? http_status_of(meta_call_propose(&query->server->context, &call,
                                                              &(struct meta_command){ .type = META_CMD_READER_PUT, .reader_put = put }, e))
                           : status;
    status = status == 200 ? refusal_status(change_feed_refusal(&call.op.result), e) : status;
    *ret_json = json_pack("{s:s,s:s,s:I}", "bucket", bucket, "reader", name, "cursor", (json_int_t)call.op.result.value);
    return status;
}

unsigned admin_changes_open(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct meta_reader_put put = { .action = META_READER_OPEN };
    if (json_object_get(query->body, "since") != NULL && !change_feed_since(slice_str(identity_body_text(query, "since")), &put)) {
        return server_fail(e, 400, "'since' must be a sequence number, a time such as 2026-11-23T03:20:00Z, a date, or oldest");
    }
    return reader_put(query, put, ret_json, e);
}

unsigned admin_changes_ack(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const json_t *cursor = json_object_get(query->body, "cursor");
    if (!json_is_integer(cursor) || json_integer_value(cursor) < 0) {
        return server_fail(e, 400, "'cursor' must come from a previous page");
    }
    return reader_put(query, (struct meta_reader_put){ .action = META_READER_ACK, .cursor = (uint64_t)json_integer_value(cursor) },
                      ret_json, e);
}

unsigned admin_changes_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return reader_put(query, (struct meta_reader_put){ .action = META_READER_REMOVE }, ret_json, e);
}
