/*
 * Admin verbs of users. A user is an account of its own, or one of several in an account; an account with buckets is not left without
 * its user by accident.
 */
#include "features/identity/iam/bucket_walk.h"
#include "features/identity/store/users_change.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/admin_rate.h"
#include "server/admin/buckets/limits_end.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/security/account_limits.h"
#include "server/admin/security/admin_identities.h"
#include "server/server.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#define EMAIL_BYTES_MAX 254        /* RFC 5321, 4.5.3.1.3 */
#define DISPLAY_NAME_BYTES_MAX 128
#define NAMES_BYTES 160
#define ACCOUNT_NUMBER_FIRST UINT64_C(100000000000) /* root's is all zeros */
#define ACCOUNT_NUMBERS UINT64_C(900000000000)

/* ---- create ---- */

static unsigned account_join(struct users_change *change, const char *account)
{
    if (*identity_body_text(change->query, "email") != '\0' || *identity_body_text(change->query, "display_name") != '\0') {
        return server_fail(change->e, 400, "a user in another user's account uses that account's e-mail address and display name");
    }
    const struct principal *owner = identity_account_named(change->set, account);
    if (owner == NULL) {
        return identity_fail(change->e, 404, "'%.64s' is not a user who owns an account: specify one who does, or root", account);
    }
    change->target.account = owner->account.number;
    return 200;
}

static bool email_valid(struct slice email)
{
    const uint8_t *at = memchr(email.data, '@', email.len);
    bool valid = email.len <= EMAIL_BYTES_MAX && at != NULL && at != email.data && at != email.data + email.len - 1;
    for (size_t i = 0; i < email.len; i++) {
        valid = valid && email.data[i] > ' ' && email.data[i] < 0x7f && (email.data[i] != '@' || email.data + i == at);
    }
    return valid;
}

static bool display_name_valid(struct slice name)
{
    bool valid = name.len <= DISPLAY_NAME_BYTES_MAX;
    for (size_t i = 0; i < name.len; i++) {
        valid = valid && name.data[i] >= ' ' && name.data[i] != 0x7f;
    }
    return valid;
}

static unsigned account_open(struct users_change *change)
{
    struct slice email = slice_str(identity_body_text(change->query, "email"));
    struct slice display_name = slice_str(identity_body_text(change->query, "display_name"));
    if (email.len > 0 && !email_valid(email)) {
        return server_fail(change->e, 400, "the e-mail address must have the form NAME@DOMAIN");
    }
    if (email.len > 0 && identity_set_get(change->set, identity_term_email(email)) != NULL) {
        return server_fail(change->e, 409, "another user has this e-mail address: grants by address would be ambiguous");
    }
    if (!display_name_valid(display_name)) {
        return server_fail(change->e, 400, "a display name can have at most 128 bytes, and no control characters");
    }
    do {
        uint64_t random;
        env_random(change->process->env, &random, sizeof(random));
        (void)snprintf(change->account, sizeof(change->account), "%" PRIu64, ACCOUNT_NUMBER_FIRST + random % ACCOUNT_NUMBERS);
    } while (identity_account(change->set, ACCOUNT_BY_PRINCIPAL, slice_str(change->account)) != NULL);
    change->target.account = slice_str(change->account);
    change->target.owns_account = true;
    change->target.email = email;
    change->target.display_name = display_name.len > 0 ? display_name : change->target.name;
    return 200;
}

static unsigned create_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    const char *account = identity_body_text(change->query, "account");
    if (strcasecmp(name, ACCOUNT_ROOT_NAME) == 0) {
        return server_fail(change->e, 400, "the name root is reserved for the root keys: choose another name");
    }
    unsigned status = identity_target_new(change, IDENTITY_USER, name, "AIDA");
    if (status == 200) {
        status = *account != '\0' ? account_join(change, account) : account_open(change);
    }
    status = status == 200 ? identity_policies_give(change) : status;
    if (status == 200) {
        status = identity_key_add(change);
    }
    /* The limits are written first. A crash then leaves limits without an account, never an account without limits. */
    return status == 200 ? account_limits_follow(change) : status;
}

static json_t *create_answer(const struct users_change *change, struct identity_set *set)
{
    const struct identity *user = identity_set_find(set, IDENTITY_USER, change->target.name);
    json_t *json = user != NULL ? identity_user_json(set, user) : json_object(); /* NULL: deleted again at once */
    return identity_key_answer(change, json);
}

unsigned admin_user_create(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, create_decide, create_answer, ret_json, e);
}

/* ---- list, show ---- */

static void user_add(const struct admin_query *query, struct identity_set *set, const struct identity *user, json_t *users)
{
    (void)query;
    (void)json_array_append_new(users, identity_user_json(set, user));
}

static json_t *users_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    (void)ret_status;
    (void)e;
    return identity_page_json(query, set, IDENTITY_USER, "users", user_add);
}

unsigned admin_users(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, users_show, ret_json, e);
}

static json_t *user_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const char *name = admin_param_or(query, "name", "");
    const struct identity *user = identity_set_find(set, IDENTITY_USER, slice_str(name));
    if (user == NULL) {
        *ret_status = identity_fail(e, 404, "there is no user '%.64s': see 'cairn user list'", name);
        return NULL;
    }
    json_t *json = identity_user_json(set, user);
    (void)json_object_set_new(json, "keys", identity_keys_json(user, env_wall_ms(query->server->env)));
    if (identity_keys_use_add(query->server, json_object_get(json, "keys"), e) != ERRC_OK ||
        quota_rows_of_user(query->server, user, set, json, e) != ERRC_OK || admin_rate_of_user(query->server, user, json, e) != ERRC_OK) {
        *ret_status = 503;
    }
    return json;
}

unsigned admin_user_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, user_show, ret_json, e);
}

/* ---- disable, enable ---- */

static unsigned state_decide(struct users_change *change)
{
    const json_t *enabled = json_object_get(change->query->body, "enabled");
    unsigned status = identity_target(change, IDENTITY_USER, identity_body_text(change->query, "name"));
    if (status != 200 || !json_is_boolean(enabled)) {
        return status != 200 ? status : server_fail(change->e, 400, "'enabled' must be true or false");
    }
    change->same = change->target.disabled == !json_boolean_value(enabled);
    change->target.disabled = !json_boolean_value(enabled);
    return 200;
}

static json_t *user_answer(const struct users_change *change, struct identity_set *set)
{
    const struct identity *user = identity_set_find(set, IDENTITY_USER, change->target.name);
    return user != NULL ? identity_user_json(set, user) : json_object();
}

unsigned admin_user_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, state_decide, user_answer, ret_json, e);
}

/* ---- delete ---- */

/* "a, b, c" as far as there is room. */
struct names {
    char text[NAMES_BYTES];
    size_t len;
    unsigned shown, count;
};

static void names_add(struct names *names, struct slice name)
{
    size_t room = sizeof(names->text) - names->len;
    if (name.len + 3 < room) {
        int len = snprintf(names->text + names->len, room, "%s%.*s", names->len > 0 ? ", " : "", (int)name.len, (const char *)name.data);
        names->len += (size_t)len;
        names->shown++;
    }
    names->count++;
}

struct owned {
    struct slice owner;
    struct names *names;
};

static enum errc owned_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    const struct owned *owned = data;
    (void)user;
    (void)e;
    if (slice_equal(bucket->owner, owned->owner)) {
        names_add(owned->names, bucket->name);
    }
    return ERRC_OK;
}

static enum errc buckets_of(struct server *server, struct slice owner, struct names *ret_names, struct error *e)
{
    const struct bucket_walk walk = { false, owned_see, &(struct owned){ owner, ret_names } };
    return bucket_walk_run(&server->context, &walk, e);
}

static bool joined_add(void *data, const struct identity *other)
{
    struct names *names = data;
    if (!other->owns_account) {
        names_add(names, other->name);
    }
    return names->shown == names->count;
}

static unsigned account_leave(struct users_change *change)
{
    struct names buckets = { .count = 0 };
    const struct identity *user = &change->target;
    char canonical_id[CANONICAL_ID_BYTES + 1];
    bool force = json_is_true(json_object_get(change->query->body, "force"));
    for (enum identity_kind kind = IDENTITY_USER; kind < IDENTITY_KIND_END; kind++) {
        struct names others = { .count = 0 };
        (void)identity_set_walk(change->set, identity_term_all_in(user->account, kind), SLICE_EMPTY, joined_add, &others);
        if (others.count > 0) {
            return identity_fail(change->e, 409, "other identities are in this user's account: %s%s%s. Delete them first",
                                 kind == IDENTITY_USER ? "" : identity_kind_text(kind), kind == IDENTITY_USER ? "" : " ", others.text);
        }
    }
    account_canonical_id(user->account, canonical_id);
    if (buckets_of(server_of(change->process), slice_str(canonical_id), &buckets, change->e) != ERRC_OK) {
        return 503;
    }
    if (buckets.count > 0 && !force) {
        return identity_fail(change->e, 409, "this user has buckets: %s%s. Delete them, or use --force to leave them for root to manage",
                             buckets.text, buckets.shown < buckets.count ? ", ..." : "");
    }
    return 200;
}

static unsigned delete_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    const struct identity *user = identity_set_find(change->set, IDENTITY_USER, slice_str(name));
    if (user == NULL) {
        return identity_fail(change->e, 404, "there is no user '%.64s': see 'cairn user list'", name);
    }
    change->target = *user;
    change->remove = true;
    change->afterwards = limits_end_of_user;
    return user->damage == ERRC_OK && user->owns_account ? account_leave(change) : 200;
}

unsigned admin_user_delete(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, delete_decide, identity_name_answer, ret_json, e);
}
