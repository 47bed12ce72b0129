/*
 * A quota is kept under a bucket's name, an account's canonical id, or a user's name as his record spells it.
 *
 * A user who is an account of his own had buckets before he had a quota, perhaps before buckets had users: with his first quota he gets
 * those of his account that count for nobody. In a shared account nobody can say whose they are.
 */
#include "server/admin/buckets/admin_quota.h"

#include "features/identity/iam/bucket_walk.h"
#include "features/identity/store/users_change.h"
#include "features/service/json_set.h"
#include "gateway/request/access/quota_check.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/server.h"

#include <stdio.h>

#define BUCKETS_SHOWN 1000

/* Whose quota a request means. */
struct holder {
    struct server *server;
    struct identity_set *set;
    uint8_t scope;
    struct slice name;           /* as it is kept */
    uint64_t bucket_id;          /* of a bucket */
    const struct identity *user; /* of a user */
    struct slice account;        /* canonical id, of an account or a user */
};

static unsigned status_of(enum errc rc)
{
    return rc == ERRC_OK ? 200 : rc == ERRC_NOT_FOUND ? 404 : 503;
}

static uint8_t scope_of(struct slice text)
{
    for (uint8_t scope = META_QUOTA_BUCKET; scope <= META_QUOTA_USER; scope++) {
        if (slice_equal_str(text, quota_scope_text(scope))) {
            return scope;
        }
    }
    return 0;
}

/* ---- whose ---- */

static unsigned bucket_find(struct holder *holder, const char *name, struct error *e)
{
    holder->name = slice_str(name);
    if (lifecycle_bucket_find(holder->server, holder->name, &holder->bucket_id, e) != ERRC_OK) {
        return 503;
    }
    return holder->bucket_id != 0 ? 200 : identity_fail(e, 404, "there is no bucket '%.63s': see 'cairn bucket list'", name);
}

static unsigned account_find(struct holder *holder, const char *name, struct error *e)
{
    const struct principal *owner;
    unsigned status = limit_account_find(holder->server, holder->set, name, &owner, e);
    holder->name = holder->account = status == 200 ? owner->account.canonical_id : SLICE_EMPTY;
    return status;
}

static unsigned user_find(struct holder *holder, const char *name, struct error *e)
{
    const struct identity *user = identity_set_find(holder->set, IDENTITY_USER, slice_str(name));
    if (user == NULL && strcmp(name, ACCOUNT_ROOT_NAME) == 0) {
        return server_fail(e, 404, "root is not a user: what the root keys create counts toward the account root");
    }
    if (user == NULL) {
        return identity_fail(e, 404, "there is no user '%.64s': see 'cairn user list'", name);
    }
    holder->user = user;
    holder->name = user->name;
    holder->account = user->damage == ERRC_OK ? identity_principal(holder->set, user)->account.canonical_id : SLICE_EMPTY;
    return 200;
}

static unsigned holder_find(const struct admin_query *query, struct identity_set *set, uint8_t scope, const char *name,
                            struct holder *ret_holder, struct error *e)
{
    *ret_holder = (struct holder){ .server = query->server, .set = set, .scope = scope };
    name = name != NULL ? name : "";
    switch (scope) {
    case META_QUOTA_BUCKET: return bucket_find(ret_holder, name, e);
    case META_QUOTA_ACCOUNT: return account_find(ret_holder, name, e);
    case META_QUOTA_USER: return user_find(ret_holder, name, e);
    default:
        return server_fail(e, 400, "'scope' must be bucket, account or user");
    }
}

static unsigned body_holder_find(const struct admin_query *query, struct identity_set *set, struct holder *ret_holder,
                                 struct error *e)
{
    uint8_t scope = scope_of(slice_str(identity_body_text(query, "scope")));
    return holder_find(query, set, scope, identity_body_text(query, "name"), ret_holder, e);
}

/* ---- show ---- */

struct counted {
    const struct holder *holder;
    json_t *names;
    uint64_t count, unassigned;
};

static enum errc counted_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    struct counted *counted = data;
    const struct holder *holder = counted->holder;
    bool is_of_account = slice_equal(bucket->owner, holder->account);
    (void)e;
    counted->unassigned += is_of_account && user.len == 0;
    if ((holder->user != NULL ? slice_equal(user, holder->name) : is_of_account) && counted->count++ < BUCKETS_SHOWN) {
        (void)json_array_append_new(counted->names, identity_text_json(bucket->name));
    }
    return ERRC_OK;
}

static enum errc buckets_show(const struct holder *holder, json_t *json, struct error *e)
{
    struct counted counted = { .holder = holder, .names = json_array() };
    const struct bucket_walk walk = { holder->user != NULL, counted_see, &counted };
    enum errc rc = bucket_walk_run(&holder->server->context, &walk, e);
    (void)json_object_set_new(json, "buckets", counted.names);
    json_number_set(json, "bucket_count", counted.count);
    if (holder->user != NULL) {
        json_number_set(json, "unassigned_bucket_count", counted.unassigned);
    }
    return rc;
}

static enum errc quotas_show(const struct holder *holder, json_t *json, struct error *e)
{
    if (holder->scope == META_QUOTA_BUCKET) {
        return quota_rows_of_bucket(holder->server, holder->bucket_id, holder->set, json, e);
    }
    if (holder->scope == META_QUOTA_USER) {
        return quota_rows_of_user(holder->server, holder->user, holder->set, json, e);
    }
    json_t *quotas = json_array();
    (void)json_object_set_new(json, "quotas", quotas);
    return quota_rows_add(holder->server, holder->scope, holder->name, holder->set, quotas, e);
}

/* What every verb of one holder answers; NULL where the status is a failure already. */
static json_t *holder_show(const struct holder *holder, unsigned *status, struct error *e)
{
    if (*status != 200) {
        return NULL;
    }
    const struct meta_quota named = { .scope = holder->scope, .name = holder->name };
    json_t *json = json_pack("{s:s,s:o}", "scope", quota_scope_text(holder->scope), "name",
                             identity_text_json(quota_name(&named, holder->set)));
    enum errc rc = quotas_show(holder, json, e);
    *status = status_of(rc == ERRC_OK && holder->scope != META_QUOTA_BUCKET ? buckets_show(holder, json, e) : rc);
    return json;
}

static unsigned show_run(const struct admin_query *query, uint8_t scope, json_t **ret_json, struct error *e)
{
    struct identity_set *set;
    struct holder holder;
    if (users_view_open(query->process, &set, e) != ERRC_OK) {
        return 503;
    }
    unsigned status = holder_find(query, set, scope, admin_param(query, "name"), &holder, e);
    *ret_json = holder_show(&holder, &status, e);
    users_view_close(set);
    return status;
}

unsigned admin_quota_of_bucket(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return show_run(query, META_QUOTA_BUCKET, ret_json, e);
}

unsigned admin_quota_of_account(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return show_run(query, META_QUOTA_ACCOUNT, ret_json, e);
}

unsigned admin_quota_of_user(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return show_run(query, META_QUOTA_USER, ret_json, e);
}

/* ---- list ---- */

struct page {
    struct identity_set *set;
    json_t *quotas;
};

static void page_see(void *data, const struct meta_quota *quota)
{
    const struct page *page = data;
    (void)json_array_append_new(page->quotas, quota_json(quota, page->set));
}

/* `after` and `next`: SCOPE/NAME, the name as it is kept. */
static json_t *quotas_page(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct quota_cursor cursor = { .scope = 0 };
    const char *slash = admin_param(query, "after") != NULL ? strchr(admin_param(query, "after"), '/') : NULL;
    if (slash != NULL) {
        cursor.scope = scope_of(slice_of(admin_param(query, "after"), (size_t)(slash - admin_param(query, "after"))));
        (void)snprintf(cursor.name, sizeof(cursor.name), "%s", slash + 1);
    }
    struct page page = { set, json_array() };
    *ret_status = status_of(quota_rows_page(query->server, &cursor, page_see, &page, e));
    return json_pack("{s:o,s:o}", "quotas", page.quotas, "next",
                     cursor.at_end ? json_null() : json_sprintf("%s/%s", quota_scope_text(cursor.scope), cursor.name));
}

unsigned admin_quotas(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, quotas_page, ret_json, e);
}

/* ---- set ---- */

static unsigned limits_read(const json_t *body, struct meta_quota *quota, struct error *e)
{
    static const char *const names[] = { "max_bytes", "max_objects", "soft_bytes", "soft_objects" };
    uint64_t *const limits[] = { &quota->most.bytes, &quota->most.objects, &quota->soft.bytes, &quota->soft.objects };
    unsigned status = 200, named = 0;
    for (size_t i = 0; status == 200 && i < sizeof(names) / sizeof(names[0]); i++) {
        named += json_object_get(body, names[i]) != NULL;
        status = limit_read(body, names[i], 0, META_QUOTA_NONE, limits[i], e);
    }
    return status != 200 || named > 0 ? status : server_fail(e, 400, "specify a limit: max_bytes, max_objects, soft_bytes or soft_objects");
}

/* A limit may be lowered below the soft one that there is: that must not keep anybody from stopping writes. */
static unsigned soft_check(const json_t *body, const struct meta_quota *quota, struct error *e)
{
    bool is_above = (json_is_integer(json_object_get(body, "soft_bytes")) && quota->soft.bytes > quota->most.bytes) ||
                    (json_is_integer(json_object_get(body, "soft_objects")) && quota->soft.objects > quota->most.objects);
    return is_above ? server_fail(e, 400, "the soft limit must not exceed the hard limit, or it would never warn") : 200;
}

static enum errc adopt_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    const struct holder *holder = data;
    bool is_his = user.len == 0 && slice_equal(bucket->owner, holder->account);
    return is_his ? quota_rows_assign(holder->server, bucket->id, holder->name, e) : ERRC_OK;
}

/* Buckets first: where that breaks off, the same verb goes on with it. */
static unsigned quota_set(const json_t *body, struct holder *holder, struct error *e)
{
    struct meta_quota quota = { .scope = holder->scope, .name = holder->name };
    unsigned status = status_of(quota_rows_get(holder->server, &quota, e));
    bool is_first = !quota_has_limits(&quota);
    status = status == 200 ? limits_read(body, &quota, e) : status;
    status = status == 200 ? soft_check(body, &quota, e) : status;
    if (status != 200 || (is_first && !quota_has_limits(&quota))) {
        return status;
    }
    status = http_status_of(service_level_check(&holder->server->context, "quotas", META_QUOTA_LEVEL, e));
    if (status == 200 && is_first && holder->user != NULL && holder->user->owns_account) {
        const struct bucket_walk walk = { true, adopt_see, holder };
        status = status_of(bucket_walk_run(&holder->server->context, &walk, e));
    }
    return status == 200 ? status_of(quota_rows_put(holder->server, &quota, e)) : status;
}

static json_t *set_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct holder holder;
    *ret_status = body_holder_find(query, set, &holder, e);
    *ret_status = *ret_status == 200 ? quota_set(query->body, &holder, e) : *ret_status;
    return holder_show(&holder, ret_status, e);
}

unsigned admin_quota_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, set_run, ret_json, e);
}

/* ---- remove ---- */

static enum errc quota_end(struct server *server, uint8_t scope, struct slice name, bool *ret_was_there, struct error *e)
{
    struct meta_quota quota = { .scope = scope, .name = name };
    enum errc rc = quota_rows_get(server, &quota, e);
    *ret_was_there = quota_has_limits(&quota);
    quota.most = quota.soft = (struct meta_amount){ META_QUOTA_NONE, META_QUOTA_NONE };
    return *ret_was_there ? quota_rows_put(server, &quota, e) : rc;
}

/* Whoever is not there is taken by the name that the list shows: the end of a user may have broken off before his quota went. */
static json_t *remove_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct holder holder;
    struct error unknown = ERROR_INIT;
    const char *name = identity_body_text(query, "name");
    unsigned found = body_holder_find(query, set, &holder, &unknown);
    bool was_there = false;
    if (found == 200 || (found == 404 && *name != '\0' && strlen(name) <= META_QUOTA_NAME_BYTES_MAX)) {
        *ret_status = status_of(quota_end(query->server, holder.scope, found == 200 ? holder.name : slice_str(name), &was_there, e));
    }
    if (*ret_status == 200 && !was_there) {
        *ret_status = found != 200 ? server_fail(e, found, unknown.text)
                                   : identity_fail(e, 404, "the %s '%s' has no quota: see 'cairn quota list'",
                                                   quota_scope_text(holder.scope), name);
    }
    return json_pack("{s:s,s:s}", "scope", quota_scope_text(holder.scope), "name", name);
}

unsigned admin_quota_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, remove_run, ret_json, e);
}

static enum errc release_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    const struct holder *holder = data;
    return slice_equal(user, holder->name) ? quota_rows_assign(holder->server, bucket->id, SLICE_EMPTY, e) : ERRC_OK;
}

enum errc admin_quota_user_end(struct server *server, const struct identity *user, struct error *e)
{
    char account[CANONICAL_ID_BYTES + 1];
    struct holder holder = { .server = server, .name = user->name };
    const struct bucket_walk walk = { true, release_see, &holder };
    bool was_there;
    enum errc rc = quota_end(server, META_QUOTA_USER, user->name, &was_there, e);
    if (rc == ERRC_OK && user->damage == ERRC_OK && user->owns_account) {
        account_canonical_id(user->account, account);
        rc = quota_end(server, META_QUOTA_ACCOUNT, slice_str(account), &was_there, e);
    }
    return rc == ERRC_OK ? bucket_walk_run(&server->context, &walk, e) : rc;
}

/* ---- whom a bucket counts for ---- */

static json_t *assign_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct holder bucket, user = { .name = SLICE_EMPTY };
    const json_t *name = json_object_get(query->body, "user");
    unsigned status = holder_find(query, set, META_QUOTA_BUCKET, identity_body_text(query, "bucket"), &bucket, e);
    if (status == 200 && !json_is_null(name)) {
        status = holder_find(query, set, META_QUOTA_USER, json_string_value(name), &user, e);
    }
    status = status == 200 ? http_status_of(service_level_check(query->process, "quotas", META_QUOTA_LEVEL, e)) : status;
    *ret_status = status == 200 ? status_of(quota_rows_assign(query->server, bucket.bucket_id, user.name, e)) : status;
    return holder_show(&bucket, ret_status, e);
}

unsigned admin_quota_assign(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, assign_run, ret_json, e);
}
