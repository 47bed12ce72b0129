#include "server/admin/buckets/quota_rows.h"

#include "features/identity/store/users_change.h"
#include "features/service/json_set.h"
#include "gateway/request/access/quota_check.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

#define WARNINGS_SHOWN 20

json_t *quota_json(const struct meta_quota *quota, struct identity_set *set)
{
    json_t *json = json_pack("{s:s,s:o,s:s}", "scope", quota_scope_text(quota->scope), "name", identity_text_json(quota_name(quota, set)),
                             "state", quota_state_text(quota_state_of(quota)));
    json_number_set(json, "bytes", quota->used.bytes);
    json_number_set(json, "objects", quota->used.objects);
    (void)json_object_set_new(json, "max_bytes", limit_json(quota->most.bytes, META_QUOTA_NONE));
    (void)json_object_set_new(json, "max_objects", limit_json(quota->most.objects, META_QUOTA_NONE));
    (void)json_object_set_new(json, "soft_bytes", limit_json(quota->soft.bytes, META_QUOTA_NONE));
    (void)json_object_set_new(json, "soft_objects", limit_json(quota->soft.objects, META_QUOTA_NONE));
    return json;
}

/* ---- reading ---- */

/* The answer is empty after an error. */
static enum errc ask(struct server *server, const struct meta_query *query, struct meta_call *call, struct error *e)
{
    const enum errc rc = meta_call_query(&server->context, call, query, e);
    if (rc != ERRC_OK) {
        call->op.quotas = (struct meta_quotas_reply){ .count = 0 };
    }
    if (rc == ERRC_FORMAT) {
        error_clear(e);
        return ERRC_OK;
    }
    return rc;
}

enum errc quota_rows_get(struct server *server, struct meta_quota *quota, struct error *e)
{
    const struct meta_amount none = { META_QUOTA_NONE, META_QUOTA_NONE };
    const struct meta_query query = { .type = META_QRY_QUOTAS, .from = quota->scope, .name = quota->name, .marker_inclusive = true,
                                      .limit = 1 };
    META_CALL(asked);
    enum errc rc = ask(server, &query, &asked, e);
    const struct meta_quota *first = asked.op.quotas.quotas;
    bool is_it = asked.op.quotas.count > 0 && first->scope == quota->scope && slice_equal(first->name, quota->name);
    quota->most = is_it ? first->most : none;
    quota->soft = is_it ? first->soft : none;
    quota->used = is_it ? first->used : (struct meta_amount){ 0, 0 };
    return rc;
}

enum errc quota_rows_add(struct server *server, uint8_t scope, struct slice name, struct identity_set *set, json_t *quotas,
                         struct error *e)
{
    struct meta_quota quota = { .scope = scope, .name = name };
    enum errc rc = quota_rows_get(server, &quota, e);
    if (quota_has_limits(&quota)) {
        (void)json_array_append_new(quotas, quota_json(&quota, set));
    }
    return rc;
}

enum errc quota_rows_page(struct server *server, struct quota_cursor *cursor, void (*see)(void *data, const struct meta_quota *quota),
                          void *data, struct error *e)
{
    const struct meta_query query = quota_cursor_query(cursor);
    META_CALL(asked);
    enum errc rc = ask(server, &query, &asked, e);
    for (uint32_t i = 0; i < asked.op.quotas.count; i++) {
        see(data, &asked.op.quotas.quotas[i]);
    }
    quota_cursor_pass(cursor, &asked.op.quotas);
    return rc;
}

/* ---- writing ---- */

enum errc quota_rows_put(struct server *server, const struct meta_quota *quota, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_QUOTA_PUT, .quota_put = { *quota, !quota_has_limits(quota) } };
    uint8_t outcome;
    enum errc rc = meta_call_outcome(&server->context, &command, &outcome, e);
    if (rc != ERRC_OK || outcome == META_OK) {
        return rc;
    }
    return outcome == META_NO_BUCKET ? error_set(e, ERRC_NOT_FOUND, "the bucket has been deleted")
                                     : error_set(e, ERRC_CONFLICT, "the quota could not be saved: outcome %u", outcome);
}

enum errc quota_rows_assign(struct server *server, uint64_t bucket_id, struct slice user, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_BUCKET_USER, .bucket_user = { bucket_id, user } };
    uint8_t outcome; /* OK, or NO_BUCKET */
    return meta_call_outcome(&server->context, &command, &outcome, e);
}

/* ---- for other verbs ---- */

enum errc quota_rows_of_bucket(struct server *server, uint64_t bucket_id, struct identity_set *set, json_t *json, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = bucket_id };
    META_CALL(asked);
    json_t *quotas = json_array();
    enum errc rc = ask(server, &query, &asked, e);
    for (uint32_t i = 0; i < asked.op.quotas.count; i++) {
        (void)json_array_append_new(quotas, quota_json(&asked.op.quotas.quotas[i], set));
    }
    (void)json_object_set_new(json, "quotas", quotas);
    (void)json_object_set_new(json, "quota_user", asked.op.quotas.user.len > 0 ? identity_text_json(asked.op.quotas.user) : json_null());
    return rc;
}

enum errc quota_rows_of_user(struct server *server, const struct identity *user, struct identity_set *set, json_t *json,
                             struct error *e)
{
    json_t *quotas = json_array();
    (void)json_object_set_new(json, "quotas", quotas);
    enum errc rc = quota_rows_add(server, META_QUOTA_USER, user->name, set, quotas, e);
    if (rc != ERRC_OK || user->damage != ERRC_OK) {
        return rc;
    }
    return quota_rows_add(server, META_QUOTA_ACCOUNT, identity_principal(set, user)->account.canonical_id, set, quotas, e);
}

struct warnings {
    struct server *server;
    struct identity_set *set; /* read for the first account */
    json_t *shown;
    uint64_t count;
};

static void warning_see(void *data, const struct meta_quota *quota)
{
    struct warnings *warnings = data;
    struct error e = ERROR_INIT;
    if (quota_state_of(quota) == QUOTA_OK || warnings->count++ >= WARNINGS_SHOWN) {
        return;
    }
    if (quota->scope == META_QUOTA_ACCOUNT && warnings->set == NULL &&
        users_view_open(&warnings->server->context, &warnings->set, &e) != ERRC_OK) {
        warnings->set = NULL; /* it goes by its canonical id */
    }
    (void)json_array_append_new(warnings->shown, quota_json(quota, warnings->set));
}

enum errc quota_rows_warnings(struct server *server, json_t *json, struct error *e)
{
    struct warnings warnings = { .server = server, .shown = json_array() };
    META_PAGES(pages, .type = META_QRY_QUOTAS);
    const struct meta_quotas_reply *page = &pages.call.op.quotas;
    while (meta_pages_next(&server->context, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            warning_see(&warnings, &page->quotas[i]);
        }
    }
    if (pages.status == ERRC_FORMAT) {
        error_clear(e);
        pages.status = ERRC_OK;
    }
    (void)json_object_set_new(json, "quota_warnings", warnings.shown);
    json_number_set(json, "quota_warning_count", warnings.count);
    users_view_close(warnings.set);
    return pages.status;
}
