#include "gateway/request/access/public_grant.h"

#include "common/io/log.h"

#include <inttypes.h>

#define ENTRIES_MAX 256

bool public_grant_enter(json_t *entries, uint64_t bucket_id, bool is_accepted)
{
    char id[sizeof("18446744073709551615")];
    (void)snprintf(id, sizeof(id), "%" PRIu64, bucket_id);
    if (json_object_get(entries, id) != NULL && !is_accepted) {
        return false;
    }
    (void)json_object_set_new(entries, id, json_boolean(is_accepted));
    if (json_object_size(entries) > ENTRIES_MAX) {
        (void)json_object_del(entries, json_object_iter_key(json_object_iter(entries)));
    }
    return true;
}

static void entries_asked(struct request *r)
{
    if (r->calls->op.status != ERRC_OK) {
        r->access_next(r);
        return;
    }
    const struct slice stored = r->calls->op.setting.value;
    json_auto_t *entries = stored.len > 0 ? json_loadb((const char *)stored.data, stored.len, 0, NULL) : json_object();
    if (!json_is_object(entries) || !public_grant_enter(entries, r->bucket.id, false)) {
        r->access_next(r);
        return;
    }
    LOG_WARN(log_event("public_acl_used"), log_slice("bucket", r->s3.bucket),
             log_text("note", "an ACL grants public access, which MinIO would have ignored: see 'cairn status'"));
    const size_t len = json_dumpb(entries, NULL, 0, JSON_COMPACT);
    char *text = request_zalloc(r, len);
    (void)json_dumpb(entries, text, len, JSON_COMPACT);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(PUBLIC_GRANTS_SETTING), slice_of(text, len) } };
    (void)request_propose(r, &command, r->access_next);
}

void public_grant_note(struct request *r, request_step *next)
{
    if (!request_config(r)->answers_as_minio || r->bucket.id == 0) {
        next(r);
        return;
    }
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(PUBLIC_GRANTS_SETTING) };
    r->access_next = next;
    (void)request_query(r, &query, entries_asked);
}
