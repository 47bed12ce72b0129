#include "server/admin/security/account_limits.h"

#include "common/base/level.h"
#include "features/identity/store/limits_walk.h"
#include "features/identity/store/users_view.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

#include <stdio.h>

#define WARNINGS_SHOWN 20

/* An account without limits is not counted: all of its numbers are META_QUOTA_NONE. */
static unsigned limits_get(struct server *server, struct slice account, struct meta_limits *ret, struct error *e)
{
    char name[sizeof(META_SETTING_LIMITS) + CANONICAL_ID_BYTES];
    META_CALL(call);
    (void)snprintf(name, sizeof(name), META_SETTING_LIMITS "%.*s", (int)account.len, (const char *)account.data);
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        ret->most[limit] = ret->used[limit] = META_QUOTA_NONE;
    }
    unsigned status = http_status_of(meta_call_setting(&server->context, &call, name, e));
    if (status == 200 && call.op.setting.outcome == META_OK && !meta_limits_decode(call.op.setting.value, ret)) {
        status = server_fail(e, 500, "the account's limits cannot be read");
    }
    return status;
}

static unsigned limits_put(struct server *server, const struct meta_limits_put *put, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_LIMITS_PUT, .limits_put = *put };
    uint8_t outcome;
    if (meta_call_outcome(&server->context, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    return site_refusal_text(outcome) != NULL ? server_fail(e, 409, site_refusal_text(outcome)) : 200;
}

static unsigned limits_change(const struct admin_query *query, struct slice account, struct error *e)
{
    struct meta_limits_put put = { .account = account };
    size_t named = 0;
    unsigned status = limits_get(query->server, account, &put.limits, e);
    for (unsigned limit = 0; limit < META_LIMIT_COUNT && status == 200; limit++) {
        named += json_object_get(query->body, meta_limit_rows[limit].member) != NULL;
        status = limit_read(query->body, meta_limit_rows[limit].member, 0, META_QUOTA_NONE, &put.limits.most[limit], e);
    }
    if (status != 200) {
        return status;
    }
    if (named == 0 || named + 1 != json_object_size(query->body)) {
        return server_fail(e, 400, "the body must have 'name' and one or more limits, such as 'buckets', and nothing else");
    }
    status = http_status_of(service_level_check(query->process, "limits of accounts", LEVEL_TENANTS, e));
    return status == 200 ? limits_put(query->server, &put, e) : status;
}

static json_t *limits_json(struct server *server, const struct principal *owner, unsigned *ret_status, struct error *e)
{
    struct meta_limits limits;
    *ret_status = limits_get(server, owner->account.canonical_id, &limits, e);
    json_t *rows = json_object();
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        json_t *row = json_pack("{s:o,s:o}", "used", limit_json(limits.used[limit], META_QUOTA_NONE), "limit",
                                limit_json(limits.most[limit], META_QUOTA_NONE));
        (void)json_object_set_new(rows, meta_limit_rows[limit].member, row);
    }
    return json_pack("{s:o,s:o}", "name", identity_text_json(limit_account_name(owner)), "limits", rows);
}

static json_t *show_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const struct principal *owner;
    *ret_status = limit_account_find(query->server, set, admin_param_or(query, "name", ""), &owner, e);
    return *ret_status == 200 ? limits_json(query->server, owner, ret_status, e) : NULL;
}

static json_t *set_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const struct principal *owner;
    *ret_status = limit_account_find(query->server, set, identity_body_text(query, "name"), &owner, e);
    if (*ret_status == 200) {
        *ret_status = limits_change(query, owner->account.canonical_id, e);
    }
    return *ret_status == 200 ? limits_json(query->server, owner, ret_status, e) : NULL;
}

unsigned admin_account_limits(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, show_run, ret_json, e);
}

unsigned admin_account_limits_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, set_run, ret_json, e);
}

unsigned account_limits_follow(const struct users_change *change)
{
    char account[CANONICAL_ID_BYTES + 1];
    unsigned level = 0; /* from the metadata: `mc admin` gets here in a gateway, which has no voter */
    if (change->target.damage == ERRC_OK && change->target.owns_account && meta_level_read(change->process, &level, change->e) != ERRC_OK) {
        return 503;
    }
    if (level < LEVEL_TENANTS) {
        return 200;
    }
    account_canonical_id(change->target.account, account);
    struct meta_limits_put put = { .account = slice_str(account), .remove = change->remove };
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        put.limits.most[limit] = meta_limit_rows[limit].initial;
    }
    return limits_put(server_of(change->process), &put, change->e);
}

/* ---- for `cairn status` ---- */

struct warnings {
    struct server *server;
    struct identity_set *set; /* opened for the first warning */
    json_t *shown;
    json_int_t count;
};

/* Falls back to the canonical id. */
static struct slice warned_name(struct warnings *warnings, struct slice account)
{
    struct error e = ERROR_INIT;
    if (warnings->set == NULL && users_view_open(&warnings->server->context, &warnings->set, &e) != ERRC_OK) {
        warnings->set = NULL;
        return account;
    }
    const struct principal *owner = identity_account(warnings->set, ACCOUNT_BY_CANONICAL_ID, account);
    return owner != NULL ? limit_account_name(owner) : account;
}

/* A limit of 0 that nothing exceeds only turns a feature off. */
static void warnings_add(void *data, struct slice account, const struct meta_limits *limits)
{
    struct warnings *warnings = data;
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        if (limits->used[limit] == 0 || limits->used[limit] < limits->most[limit]) {
            continue;
        }
        if (warnings->count++ < WARNINGS_SHOWN) {
            json_t *row = json_pack("{s:o,s:s,s:s,s:I,s:I}", "name", identity_text_json(warned_name(warnings, account)), "kind",
                                    meta_limit_rows[limit].member, "description", meta_limit_rows[limit].words, "used",
                                    (json_int_t)limits->used[limit], "limit", (json_int_t)limits->most[limit]);
            (void)json_array_append_new(warnings->shown, row);
        }
    }
}

enum errc account_limits_warnings(struct server *server, json_t *json, struct error *e)
{
    struct warnings warnings = { .server = server, .shown = json_array() };
    const enum errc rc = limits_walk(&server->context, warnings_add, &warnings, e);
    (void)json_object_set_new(json, "limit_warnings", warnings.shown);
    (void)json_object_set_new(json, "limit_warning_count", json_integer(warnings.count));
    users_view_close(warnings.set);
    return rc;
}
