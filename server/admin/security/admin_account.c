/* Admin verbs that show, suspend and resume accounts. An account has no record: it is made and deleted with the user whose it is. */
#include "common/base/level.h"
#include "common/messages/lifecycle_pause.h"
#include "features/identity/iam/bucket_walk.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/security/admin_identities.h"
#include "server/server.h"

const struct principal *identity_account_named(struct identity_set *set, const char *name)
{
    if (strcmp(name, ACCOUNT_ROOT_NAME) == 0) {
        return identity_set_config(set)->root;
    }
    const struct identity *user = identity_set_find(set, IDENTITY_USER, slice_str(name));
    if (user != NULL && user->damage == ERRC_OK && user->owns_account) {
        return identity_principal(set, user);
    }
    return strlen(name) == ACCOUNT_NUMBER_BYTES && strspn(name, "0123456789") == ACCOUNT_NUMBER_BYTES
               ? identity_account(set, ACCOUNT_BY_PRINCIPAL, slice_str(name))
               : NULL;
}

static json_t *account_json(struct slice name, const struct account *account, bool pauses_lifecycle)
{
    return json_pack("{s:o,s:o,s:o,s:o,s:o,s:b,s:b}", "name", identity_text_json(name), "account", identity_text_json(account->number),
                     "canonical_id", identity_text_json(account->canonical_id), "display_name", identity_text_json(account->display_name),
                     "email", identity_text_json(account->email), "suspended", account->is_suspended, "lifecycle_paused", pauses_lifecycle);
}

static void account_add(const struct admin_query *query, struct identity_set *set, const struct identity *user, json_t *accounts)
{
    char canonical_id[CANONICAL_ID_BYTES + 1];
    (void)query;
    (void)set;
    if (user->damage == ERRC_OK && user->owns_account) {
        account_canonical_id(user->account, canonical_id);
        const struct account account = { user->account, slice_str(canonical_id), user->display_name, user->email, user->suspends_account };
        (void)json_array_append_new(accounts, account_json(user->name, &account, user->pauses_lifecycle));
    }
}

static json_t *accounts_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    json_t *page = identity_page_json(query, set, IDENTITY_USER, "accounts", account_add);
    (void)ret_status;
    (void)e;
    if (admin_param(query, "after") == NULL) {
        (void)json_array_insert_new(json_object_get(page, "accounts"), 0,
                                    account_json(slice_str(ACCOUNT_ROOT_NAME), &query->server->context.root->account, false));
    }
    return page;
}

struct owned {
    struct slice owner;
    json_int_t count;
};

static enum errc owned_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    struct owned *owned = data;
    (void)user;
    (void)e;
    owned->count += slice_equal(bucket->owner, owned->owner) ? 1 : 0;
    return ERRC_OK;
}

static json_t *account_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    static const char *const members[] = { NULL, "users", "groups", "policies", "roles", "providers" };
    const char *name = admin_param_or(query, "name", "");
    const struct principal *owner = identity_account_named(set, name);
    if (owner == NULL) {
        *ret_status = identity_fail(e, 404, "there is no account '%.64s': see 'cairn account list'", name);
        return NULL;
    }
    struct owned owned = { .owner = owner->account.canonical_id };
    const struct identity *record = identity_set_get(set, identity_term_owner(owner->account.canonical_id));
    json_t *json = account_json(owner->kind == PRINCIPAL_ROOT ? slice_str(ACCOUNT_ROOT_NAME) : principal_full_name(owner), &owner->account,
                                record != NULL && record->pauses_lifecycle);
    for (enum identity_kind kind = IDENTITY_USER; kind <= IDENTITY_PROVIDER; kind++) {
        const size_t count = identity_set_walk(set, identity_term_all_in(owner->account.number, kind), SLICE_EMPTY, NULL, NULL);
        (void)json_object_set_new(json, members[kind], json_integer((json_int_t)count));
    }
    *ret_status = bucket_walk_run(query->process, &(struct bucket_walk){ false, owned_see, &owned }, e) == ERRC_OK ? 200 : 503;
    (void)json_object_set_new(json, "buckets", json_integer(owned.count));
    return json;
}

unsigned admin_accounts(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, accounts_show, ret_json, e);
}

unsigned admin_account_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, account_show, ret_json, e);
}

/* ---- suspend, resume ---- */

static unsigned state_decide(struct users_change *change)
{
    const json_t *suspended = json_object_get(change->query->body, "suspended");
    const char *name = identity_body_text(change->query, "name");
    if (!json_is_boolean(suspended)) {
        return server_fail(change->e, 400, "'suspended' must be true or false");
    }
    const json_t *pause = json_object_get(change->query->body, "pause_lifecycle");
    if (pause != NULL && !json_is_boolean(pause)) {
        return server_fail(change->e, 400, "'pause_lifecycle' must be true or false");
    }
    if (json_is_true(pause) && json_is_false(suspended)) {
        return server_fail(change->e, 400, "lifecycle rules can be paused only while the account is suspended");
    }
    const struct principal *owner = identity_account_named(change->set, name);
    if (owner == NULL) {
        return identity_fail(change->e, 404, "there is no account '%.64s': see 'cairn account list'", name);
    }
    if (owner->kind == PRINCIPAL_ROOT) {
        return server_fail(change->e, 400, "root's account cannot be suspended");
    }
    change->target = *identity_set_get(change->set, identity_term_owner(owner->account.canonical_id));
    /* A script that suspends the account again must not set its rules going. */
    const bool pauses = json_is_true(suspended) && (pause != NULL ? json_is_true(pause) : change->target.pauses_lifecycle);
    change->same = change->target.suspends_account == json_is_true(suspended) && change->target.pauses_lifecycle == pauses;
    change->target.pauses_lifecycle = pauses;
    change->target.suspends_account = json_is_true(suspended);
    return 200;
}

static json_t *state_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return json_pack("{s:o,s:o,s:b,s:b}", "name", identity_text_json(change->target.name), "account",
                     identity_text_json(change->target.account), "suspended", change->target.suspends_account, "lifecycle_paused",
                     change->target.pauses_lifecycle);
}

unsigned admin_account_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    unsigned status = http_status_of(service_level_check(query->process, "suspended accounts", LEVEL_TENANTS, e));
    if (status == 200 && json_is_true(json_object_get(query->body, "pause_lifecycle"))) {
        status = http_status_of(service_level_check(query->process, "paused lifecycle rules", LIFECYCLE_PAUSE_LEVEL, e));
    }
    return status == 200 ? users_change_run(query, state_decide, state_answer, ret_json, e) : status;
}
