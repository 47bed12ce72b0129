#include "server/admin/security/account_sets.h"

#include "common/base/level.h"
#include "features/identity/store/users_change.h"
#include "features/remote/pool/remote_config.h"
#include "gateway/events/replication_rules.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

static unsigned names_resolve(struct server *server, const json_t *names, struct enc *out, struct error *e)
{
    struct identity_set *set;
    unsigned status = 200;
    if (users_view_open(&server->context, &set, e) != ERRC_OK) {
        return 503;
    }
    for (size_t i = 0; i < json_array_size(names) && status == 200; i++) {
        const char *name = json_string_value(json_array_get(names, i));
        const struct principal *owner;
        status = limit_account_find(server, set, name != NULL ? name : "", &owner, e);
        if (status == 200) {
            enc_raw(out, owner->account.canonical_id.data, owner->account.canonical_id.len);
        }
    }
    if (users_view_status(set, e) != ERRC_OK) {
        status = 503;
    }
    users_view_close(set);
    return status;
}

unsigned account_set_read(const struct admin_query *query, struct slice before, struct enc *out, struct error *e)
{
    const json_t *names = json_object_get(query->body, "accounts");
    if (names == NULL) {
        enc_raw(out, before.data, before.len);
        return 200;
    }
    if (json_is_null(names)) {
        return 200;
    }
    if (json_array_size(names) == 0 || json_array_size(names) > META_ACCOUNT_SET_MAX) {
        return identity_fail(e, 400, "'accounts' must be a list of 1 to %d accounts, or null for all", META_ACCOUNT_SET_MAX);
    }
    const unsigned status = http_status_of(service_level_check(query->process, "lists of accounts", LEVEL_TENANTS, e));
    return status == 200 ? names_resolve(query->server, names, out, e) : status;
}

json_t *account_set_json(struct server *server, struct slice accounts)
{
    struct identity_set *set = NULL;
    struct error e = ERROR_INIT;
    if (accounts.len == 0) {
        return json_null();
    }
    const bool has_names = users_view_open(&server->context, &set, &e) == ERRC_OK;
    json_t *names = json_array();
    for (size_t at = 0; at + CANONICAL_ID_BYTES <= accounts.len; at += CANONICAL_ID_BYTES) {
        const struct slice id = slice_of(accounts.data + at, CANONICAL_ID_BYTES);
        const struct principal *owner = has_names ? identity_account(set, ACCOUNT_BY_CANONICAL_ID, id) : NULL;
        (void)json_array_append_new(names, identity_text_json(owner != NULL ? limit_account_name(owner) : id));
    }
    users_view_close(has_names ? set : NULL);
    return names;
}

/* ---- destinations ---- */

static unsigned destination_find(struct server *server, const char *remote, const char *bucket,
                                 char ret_setting[META_DESTINATION_SETTING_BYTES], struct error *e)
{
    META_CALL(call);
    struct target_list remotes;
    if (remote == NULL || bucket == NULL || !s3_bucket_name_valid(slice_str(bucket))) {
        return server_fail(e, 400, "a destination needs the name of a remote and a valid bucket name");
    }
    if (remotes_read(&server->context, &call, &remotes, e) != ERRC_OK) {
        return 503;
    }
    const struct target *found = target_list_find(&remotes, slice_str(remote));
    if (found == NULL) {
        return identity_fail(e, 404, "there is no remote '%.64s': see 'cairn remote list'", remote);
    }
    char room[REMOTE_SERVICE_BYTES];
    (void)meta_destination_setting(remote_service(found, room), slice_str(bucket), ret_setting);
    return http_status_of(service_level_check(&server->context, "owners of destinations", LEVEL_TENANTS, e));
}

static unsigned destination_show(struct server *server, const char *remote, const char *bucket, json_t **ret_json, struct error *e)
{
    char setting[META_DESTINATION_SETTING_BYTES];
    META_CALL(call);
    unsigned status = destination_find(server, remote, bucket, setting, e);
    if (status == 200) {
        status = http_status_of(meta_call_setting(&server->context, &call, setting, e));
    }
    if (status == 200) {
        *ret_json = json_pack("{s:s,s:s,s:o}", "name", remote, "bucket", bucket, "accounts",
                              call.op.setting.outcome == META_OK ? account_set_json(server, call.op.setting.value) : json_array());
    }
    return status;
}

unsigned admin_destination_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return destination_show(query->server, admin_param(query, "name"), admin_param(query, "bucket"), ret_json, e);
}

unsigned admin_destination_share(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *remote = identity_body_text(query, "name"), *bucket = identity_body_text(query, "bucket");
    char setting[META_DESTINATION_SETTING_BYTES];
    struct enc accounts = ENC_INIT;
    if (json_object_get(query->body, "accounts") == NULL) {
        return server_fail(e, 400, "'accounts' is missing");
    }
    unsigned status = destination_find(query->server, remote, bucket, setting, e);
    if (status == 200) {
        status = account_set_read(query, SLICE_EMPTY, &accounts, e);
    }
    if (status == 200) {
        status = journal_setting_put(query->server, setting, enc_slice(&accounts), e);
    }
    enc_free(&accounts);
    return status == 200 ? destination_show(query->server, remote, bucket, ret_json, e) : status;
}
