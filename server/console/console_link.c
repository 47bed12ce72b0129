/* Share links: presigned URLs whose temporary keys outlive the console session, and whose secret never leaves the server. */
#include "features/identity/store/users_change.h"
#include "features/service/meta_call.h"
#include "gateway/access/share_links.h"
#include "gateway/auth/auth_signer.h"
#include "gateway/s3/s3_uri.h"
#include "server/config/public_url.h"
#include "server/console/console_actions.h"
#include "server/console/console_port.h"
#include "server/console/federated_keys.h"
#include "server/server.h"

#define LINK_BYTES_MAX (HTTP_HEAD_BYTES_MAX - 2048) /* leaves room for a browser's headers */

static const char *target_make(struct query_call *call, struct slice token)
{
    static const char *const options[][2] = { { "VersionId", "versionId" },
                                              { "ContentDisposition", "response-content-disposition" },
                                              { "ContentType", "response-content-type" } };
    const char *path = arena_format(&call->arena, "%s/%s/", query_text(call, "Bucket"), query_text(call, "Key"));
    const bool survives_browsers = strstr(path, "/./") == NULL && strstr(path, "/../") == NULL;
    struct enc target = ENC_INIT;
    enc_u8(&target, '/');
    s3_uri_encode(&target, slice_of(path, strlen(path) - 1), survives_browsers);
    enc_format(&target, "?X-Amz-Security-Token=%.*s", (int)token.len, (const char *)token.data);
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        const char *value = query_text(call, options[i][0]);
        if (value != NULL) {
            enc_format(&target, "&%s=", options[i][1]);
            s3_uri_encode(&target, slice_str(value), false);
        }
    }
    return (const char *)query_keep(call, &target).data;
}

static void link_write(struct query_call *call, struct identity_set *set, struct slice token, const struct principal *principal)
{
    const struct session_token *session = principal->session;
    const struct auth_signer signer = { session->access_key, session->secret_key, slice_str(call->process->region) };
    const char *origin = console_port_s3_url(server_of(call->process)->console, call->http, &call->arena);
    const uint32_t seconds = (uint32_t)((session->expires_ms - call->now_ms + 999) / 1000);
    struct slice target;
    (void)set;
    if (auth_presign(&signer, &call->arena, "GET", slice_str(target_make(call, token)), public_url_authority(origin), seconds, call->now_ms,
                     &target) != ERRC_OK ||
        target.len > LINK_BYTES_MAX) {
        (void)query_fail(call, 400, "ValidationError",
                         "The link would be too long, because of the file's name or the number of your groups.");
        return;
    }
    (void)console_answer(call, json_pack("{s:s+%,s:I,s:o,s:o}", "url", origin, (const char *)target.data, target.len, "expires_ms",
                                         (json_int_t)session->expires_ms, "access_key", identity_text_json(session->access_key), "id",
                                         session->sign_in.len > 0 ? identity_text_json(session->sign_in) : json_null()));
}

static uint64_t latest_expiry_ms(struct identity_set *set, const struct session_token *session, uint64_t now_ms)
{
    if (session->kind == SESSION_EXTERNAL) {
        const uint64_t seconds = federated_keys_seconds_max(set, session);
        return seconds > 0 ? now_ms + seconds * 1000 : session->ends_ms;
    }
    const struct identity_key *key = console_parent_key(set, session);
    return key != NULL && key->expires_ms != 0 ? key->expires_ms : UINT64_MAX;
}

static bool bucket_id_find(struct query_call *call, const char *bucket, uint64_t *ret_id)
{
    struct error e = ERROR_INIT;
    META_CALL(asked);
    if (meta_call_bucket(call->process, &asked, slice_str(bucket), &e) != ERRC_OK) {
        return query_fail_unavailable(call, &e);
    }
    *ret_id = asked.op.buckets.count > 0 ? asked.op.buckets.buckets[0].id : 0;
    return *ret_id != 0 || query_fail(call, 404, "NoSuchBucket", "This bucket does not exist.");
}

/*
 * 1. The link is entered in its owner's list. A crash leaves an entry without a link, which can be revoked and will expire.
 * 2. Its keys are issued. They are tried first, which takes a view that has the new entry.
 */
static bool listed_link_issue(struct query_call *call, struct session_token *session)
{
    const char *version = query_text(call, "VersionId");
    struct identity_set *set = NULL;
    struct error e = ERROR_INIT;
    char id[CREDENTIALS_ID_BYTES + 1];
    credentials_id_make(call->process->env, "ALNK", id);
    session->sign_in = arena_copy(&call->arena, slice_str(id));
    const struct share_link link = { .id = session->sign_in,
                                     .parent_key = session->parent_key,
                                     .bucket = slice_str(query_text(call, "Bucket")),
                                     .key = slice_str(query_text(call, "Key")),
                                     .version_id = slice_str(version != NULL ? version : ""),
                                     .created_ms = call->now_ms,
                                     .expires_ms = session->expires_ms };
    if (!bucket_id_find(call, query_text(call, "Bucket"), &session->bucket_id) || !console_link_enter(call, &link)) {
        return false;
    }
    if (users_view_open(call->process, &set, &e) == ERRC_OK) {
        (void)sts_session_issue_as(call, set, session, link_write); /* it sets the call's error */
    }
    if (set == NULL || users_view_status(set, &e) != ERRC_OK) {
        (void)query_fail_unavailable(call, &e);
    }
    users_view_close(set);
    if (call->code != NULL) {
        (void)console_link_remove(call, link.id); /* otherwise the entry stays, as after a crash */
    }
    return call->code == NULL;
}

bool console_link_create(struct query_call *call, struct identity_set *set)
{
    struct session_token session = *call->principal->session;
    uint32_t seconds = STS_SECONDS_USUAL;
    const char *text;
    if (!query_text_check(call, "Bucket", 3, BUCKET_NAME_BYTES_MAX, ".-", &text) ||
        !query_text_check(call, "Key", 1, KEY_BYTES_MAX, NULL, &text) ||
        !query_text_check(call, "VersionId", 0, KEY_BYTES_MAX, NULL, &text) ||
        !query_number(call, "DurationSeconds", 1, AUTH_PRESIGN_SECONDS_MAX, &seconds)) {
        return false;
    }
    const uint64_t wanted_ms = call->now_ms + seconds * UINT64_C(1000), latest_ms = latest_expiry_ms(set, &session, call->now_ms);
    session.use = SESSION_FOR_LINK;
    session.sign_in = SLICE_EMPTY;
    session.expires_ms = session.ends_ms = wanted_ms < latest_ms ? wanted_ms : latest_ms;
    if (users_view_level(set) < SHARE_LINKS_LEVEL) {
        return sts_session_issue_as(call, set, &session, link_write);
    }
    return listed_link_issue(call, &session);
}
