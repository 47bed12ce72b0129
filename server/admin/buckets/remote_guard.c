#include "server/admin/buckets/remote_guard.h"

#include "features/identity/store/users_change.h"
#include "features/remote/pool/claim_list.h"
#include "features/service/json_set.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/remote_settings.h"
#include "server/server.h"

bool remote_guard_is_restricted(const struct server *server, const struct target *remote)
{
    return slice_equal(remote->accounts, server->context.root->account.canonical_id);
}

/* ---- a new claim ---- */

static const struct remote_claim *same_claim_find(const struct remote_claims *claims, const struct remote_claim *wanted)
{
    for (const struct remote_claim *held = claims->reserved; held != NULL; held = held->next) {
        if (held->use == wanted->use && slice_equal(held->holder, wanted->holder) && slice_equal(held->service, wanted->service) &&
            slice_equal(held->bucket, wanted->bucket) && slice_equal(held->prefix, wanted->prefix)) {
            return held;
        }
    }
    return NULL;
}

static unsigned tenants_check(const struct remote_claims *claims, const struct remote_claim *wanted, struct error *e)
{
    for (const struct remote_claim *rules = claims->rules; rules != NULL; rules = rules->next) {
        if (rules->use == REMOTE_USE_TENANT_RULES && slice_equal(rules->remote, wanted->remote)) {
            return identity_fail(e, 409,
                                 "another account's bucket %.*s replicates to this remote, which %s%.*s restricts to root's account: "
                                 "delete its rules, or add a separate remote",
                                 S3_SHOWN(rules->holder), REMOTE_CLAIM_SHOWN(wanted));
        }
    }
    return 200;
}

unsigned remote_guard_check(struct server *server, struct remote_claim wanted, bool *ret_restricts, struct error *e)
{
    CLAIM_LIST(claims);
    char service[REMOTE_SERVICE_BYTES];
    const struct service_context *process = &server->context;
    *ret_restricts = false;
    if (claim_list_read(process, &claims, e) != ERRC_OK || claim_list_add_rules(process, &claims, e) != ERRC_OK ||
        (wanted.bucket.len > 0 && claim_list_add_migration(process, &claims, wanted.bucket, e) != ERRC_OK)) {
        return 503;
    }
    const struct target *remote = target_list_find(&claims.remotes, wanted.remote);
    if (remote == NULL) {
        return identity_fail(e, 400, "there is no remote named '%.*s': see 'cairn remote list'", S3_SHOWN(wanted.remote));
    }
    wanted.service = remote_service(remote, service);
    /* The rules that lead into a place that is held already are paused. They must not block its settings, or a backup by --now. */
    const struct remote_claim *held = same_claim_find(&claims, &wanted);
    if (held != NULL && slice_equal(held->remote, wanted.remote)) {
        return 200;
    }
    const bool is_open = !remote_guard_is_restricted(server, remote);
    if (is_open && tenants_check(&claims, &wanted, e) != 200) {
        return 409;
    }
    const struct remote_claim *obstacle = held != NULL ? NULL : remote_claims_obstacle(&claims, &wanted);
    if (obstacle != NULL) {
        return identity_fail(e, 409, "%s%.*s already uses this place, through the remote '%.*s': choose another place, or %s",
                             REMOTE_CLAIM_SHOWN(obstacle), S3_SHOWN(obstacle->remote), remote_uses[obstacle->use].release);
    }
    *ret_restricts = is_open;
    return 200;
}

unsigned remote_guard_claim(const struct admin_query *query, struct remote_claim wanted, source_question *probe, json_t **ret_found,
                            struct error *e)
{
    bool restricts;
    json_t *found = NULL;
    unsigned status = remote_guard_check(query->server, wanted, &restricts, e);
    if (status == 200 && remote_uses[wanted.use].writes) {
        status = source_errand_ask_before_writing(query, wanted.remote, wanted.bucket, wanted.prefix, probe, &found, e);
    }
    if (ret_found != NULL) {
        *ret_found = json_incref(found);
    }
    json_decref(found);
    return status == 200 && restricts ? admin_remote_reserve(query->server, wanted.remote, e) : status;
}

/* ---- changes of a remote ---- */

static unsigned use_refuse(const struct remote_claim *claim, const char *remedy, struct error *e)
{
    return identity_fail(e, 409, "%s%.*s uses this remote: %s", REMOTE_CLAIM_SHOWN(claim), remedy);
}

/* At the address of another remote, the claims of both meet. */
static unsigned merger_check(const struct remote_claims *claims, const struct remote_claim *list, const struct target *added,
                             struct error *e)
{
    char service[REMOTE_SERVICE_BYTES];
    for (const struct remote_claim *claim = list; claim != NULL; claim = claim->next) {
        struct remote_claim moved = *claim;
        moved.service = remote_service(added, service);
        const bool moves = slice_equal(claim->remote, added->name) && !slice_equal(claim->service, moved.service);
        const struct remote_claim *obstacle = moves ? remote_claims_obstacle(claims, &moved) : NULL;
        if (obstacle != NULL) {
            return identity_fail(e, 409,
                                 "at this URL, %s%.*s would share its place with %s%.*s: correct the URL, or move one of them first",
                                 REMOTE_CLAIM_SHOWN(claim), REMOTE_CLAIM_SHOWN(obstacle));
        }
    }
    return 200;
}

unsigned remote_guard_replace(const struct admin_query *query, const struct target *replaced, const struct target *added, struct error *e)
{
    CLAIM_LIST(claims);
    const bool opens = !slice_equal(replaced->accounts, added->accounts) && !remote_guard_is_restricted(query->server, added);
    const bool moves = !slice_equal(replaced->place, added->place);
    bool is_written = false;
    if (claim_list_read(query->process, &claims, e) != ERRC_OK ||
        ((opens || moves) && claim_list_add_migrations(query->process, &claims, e) != ERRC_OK) ||
        (moves && claim_list_add_rules(query->process, &claims, e) != ERRC_OK)) {
        return 503;
    }
    for (const struct remote_claim *claim = claims.reserved; claim != NULL; claim = claim->next) {
        if (!slice_equal(claim->remote, added->name)) {
            continue;
        }
        if (opens) {
            return use_refuse(claim, "only root's account may use it, and other accounts need a separate remote, with other keys", e);
        }
        if (moves && remote_uses[claim->use].needs_contents && !json_is_true(json_object_get(query->body, "moved"))) {
            return use_refuse(claim, "if the same store has a new URL, confirm that with --moved", e);
        }
        is_written = is_written || remote_uses[claim->use].writes;
    }
    if (merger_check(&claims, claims.reserved, added, e) != 200 || merger_check(&claims, claims.rules, added, e) != 200) {
        return 409;
    }
    return is_written ? remote_settings_try(query, replaced, added, e) : 200;
}

unsigned remote_guard_remove(struct server *server, struct slice remote, struct error *e)
{
    CLAIM_LIST(claims);
    if (claim_list_read(&server->context, &claims, e) != ERRC_OK || claim_list_add_migrations(&server->context, &claims, e) != ERRC_OK) {
        return 503;
    }
    for (const struct remote_claim *claim = claims.reserved; claim != NULL; claim = claim->next) {
        /* A standby cannot end its claim. At a primary, the readers of the mirror keep the remote. */
        if (slice_equal(claim->remote, remote) && claim->use != REMOTE_USE_SITE) {
            return identity_fail(e, 409, "%s%.*s uses this remote: %s first", REMOTE_CLAIM_SHOWN(claim), remote_uses[claim->use].release);
        }
    }
    return 200;
}

/* ---- the status ---- */

json_t *remote_guard_paused_rules(struct server *server)
{
    CLAIM_LIST(claims);
    struct error e = ERROR_INIT;
    const struct service_context *process = &server->context;
    if (claim_list_read(process, &claims, &e) != ERRC_OK ||
        (claims.remotes.count > 0 && claim_list_add_rules(process, &claims, &e) != ERRC_OK) ||
        (claims.rules != NULL && claim_list_add_migrations(process, &claims, &e) != ERRC_OK)) {
        return json_null();
    }
    json_t *rows = json_array();
    for (const struct remote_claim *rules = claims.rules; rules != NULL; rules = rules->next) {
        const struct remote_claim *obstacle = remote_claims_obstacle(&claims, rules);
        if (obstacle != NULL) {
            (void)json_array_append_new(rows, json_pack("{s:o,s:o,s:o,s:s}", "bucket", json_safe_text(rules->holder), "remote",
                                                        json_safe_text(rules->remote), "remote_bucket", json_safe_text(rules->bucket),
                                                        "reason", remote_uses[obstacle->use].pause));
        }
    }
    return rows;
}
