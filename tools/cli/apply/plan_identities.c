/*
 * Policies, users and groups of the file. A list that the file gives is the whole list: else no right could be taken away.
 *
 * What takes rights away comes before all else: nobody is to hold the old and the new ones at once, not in a run that is interrupted
 * either. Whatever frees somebody of a Deny gives rights, and comes last, like the enabling of a user.
 */
#include "common/base/env.h"
#include "gateway/access/policy/policy.h"
#include "gateway/s3/s3_time.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/apply_s3.h"

#include <stdlib.h>
#include <string.h>

/* The cluster's, by name; its users are the plan's. */
struct identities {
    struct apply_plan *plan;
    const struct apply_file *file;
    json_t *policies, *groups, *keys;
};

static json_t *file_table(const struct apply_plan *plan, const char *name)
{
    return json_object_get(plan->apply->file.root, name);
}

/* ---- policies ---- */

static enum errc policy_plan(struct identities *all, const char *name, const json_t *wanted, struct error *e)
{
    const json_t *listed = apply_named(all->policies, name);
    json_t *shown = NULL;
    if (json_is_true(json_object_get(listed, "built_in")) || policy_canned(slice_str(name)) != NULL) {
        return apply_file_fail(all->file, wanted, e, "the policy %s is built in and cannot be changed: choose another name", name);
    }
    enum errc rc = apply_same(apply_text(listed, "state"), "ok") ? apply_ask(all->plan->apply, "policies/show", name, &shown, e) : ERRC_OK;
    if (rc == ERRC_OK && !json_equal(json_object_get(shown, "policy"), wanted)) {
        char *text = json_dumps(wanted, JSON_COMPACT);
        apply_plan_about(all->plan, "policy", name);
        apply_policy_plan(all->plan, json_object_get(shown, "policy"), wanted, apply_post_step,
                          apply_post_data("policies", json_pack("{s:s,s:s}", "name", name, "policy", text)));
        free(text);
    }
    json_decref(shown);
    return rc;
}

/* Of one of the cluster's. One that cannot be read may. */
static bool policy_denies(const struct identities *all, const char *name)
{
    struct error ignored = ERROR_INIT;
    json_t *shown = NULL;
    bool denies = apply_ask(all->plan->apply, "policies/show", name, &shown, &ignored) != ERRC_OK ||
                  apply_policy_denies(json_object_get(shown, "policy"));
    json_decref(shown);
    return denies;
}

static void attach_add(struct identities *all, const char *policy, bool attaches)
{
    struct apply_plan *plan = all->plan;
    json_t *body = json_pack("{s:s,s:s}", "name", policy, plan->kind, plan->name);
    apply_plan_add(plan, attaches ? APPLY_ADD : APPLY_REMOVE, apply_post_step,
                   apply_post_data(attaches ? "policies/attach" : "policies/detach", body), "policy %s", policy);
    apply_plan_rank(plan, attaches ? APPLY_IN_TURN : policy_denies(all, policy) ? APPLY_LATE : APPLY_EARLY);
}

static void list_plan(struct identities *all, const json_t *wanted, const json_t *there,
                      void (*add)(struct identities *all, const char *name, bool comes))
{
    size_t index;
    json_t *name;
    json_array_foreach(wanted, index, name) {
        if (!apply_listed(there, json_string_value(name))) {
            add(all, json_string_value(name), true);
        }
    }
    json_array_foreach(wanted != NULL ? there : NULL, index, name) {
        if (!apply_listed(wanted, json_string_value(name))) {
            add(all, json_string_value(name), false);
        }
    }
}

static enum errc attached_plan(struct identities *all, const json_t *holder, const json_t *there, struct error *e)
{
    size_t index;
    json_t *entry;
    json_array_foreach(json_object_get(holder, "policies"), index, entry) {
        const char *name = json_string_value(entry);
        if (apply_named(file_table(all->plan, "policies"), name) == NULL && apply_named(all->policies, name) == NULL &&
            policy_canned(slice_str(name)) == NULL) {
            return apply_file_fail(all->file, entry, e, "there is no policy %s, in the file or in the cluster", name);
        }
    }
    list_plan(all, json_object_get(holder, "policies"), json_object_get(there, "policies"), attach_add);
    return ERRC_OK;
}

/* ---- users ---- */

const char *apply_account_of(const struct apply_plan *plan, const char *user)
{
    const json_t *there = apply_named(plan->users, user), *wanted = apply_named(file_table(plan, "users"), user);
    const char *name;
    json_t *other;
    if (there == NULL) {
        return apply_text(wanted, "account") != NULL ? apply_text(wanted, "account")
               : wanted != NULL || apply_same(user, ACCOUNT_ROOT_NAME) ? user : NULL;
    }
    json_object_foreach(plan->users, name, other) {
        if (json_is_true(json_object_get(other, "owns_account")) && apply_same(apply_text(other, "account"),
                                                                               apply_text(there, "account"))) {
            return name;
        }
    }
    return ACCOUNT_ROOT_NAME;
}

/* Every new user gets a key. One whose secret nobody has seen is of no use to anybody. */
static enum errc user_make(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *made = NULL;
    enum errc rc = apply_post(apply, "users", json_deep_copy(data), &made, e);
    if (rc == ERRC_OK && apply_text(data, "access_key") == NULL) {
        rc = apply_post(apply, "keys/delete", json_pack("{s:s?}", "access_key", apply_text(made, "access_key")), NULL, e);
    }
    json_decref(made);
    return rc;
}

static void user_add(struct apply_plan *plan, const json_t *user, const char *account)
{
    const char *key = apply_text(user, "access_key");
    account = apply_same(account, plan->name) ? NULL : apply_same(account, ACCOUNT_ROOT_NAME) ? ACCOUNT_ROOT_NAME : account;
    json_t *body = json_pack("{s:s,s:s*,s:s*,s:s*}", "name", plan->name, "account", account, "access_key", key, "secret_key",
                             apply_text(user, "secret_key"));
    apply_plan_add(plan, APPLY_ADD, user_make, body, "%s%s, %s%s", account != NULL ? "in the account of " : "an account of its own",
                   account != NULL ? account : "", key != NULL ? "access key " : "no key ('cairn key create' creates one)",
                   key != NULL ? key : "");
}

static void other_keys_note(struct identities *all, const char *key)
{
    const char *other;
    json_t *entry;
    json_object_foreach(all->keys, other, entry) {
        if (strcmp(other, key) != 0 && apply_same(apply_text(entry, "user"), all->plan->name) && apply_same(apply_text(entry, "state"),
                                                                                                      "enabled")) {
            apply_plan_note(all->plan, "user %s also has the access key %s, which is kept (see 'cairn key delete')", all->plan->name,
                            other);
        }
    }
}

/* A new secret does not make a key last longer. The data have its end as a time; the admin port wants what is left of it. */
static enum errc key_put(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *body = json_deep_copy(data);
    uint64_t end_ms, now_ms = env_wall_ms(env_real());
    if (apply_text(data, "expires") != NULL && s3_time_parse_iso(slice_str(apply_text(data, "expires")), &end_ms)) {
        unsigned long long seconds = end_ms > now_ms + 1000 ? (end_ms - now_ms) / 1000 : 1;
        (void)json_object_set_new(body, "expires", json_sprintf("%llus", seconds));
    }
    return apply_post(apply, "keys", body, NULL, e);
}

/* Of a user who is there. `comes_back`: he is disabled and will not be, so that nothing can be tried now and all must be right then. */
static enum errc key_plan(struct identities *all, const json_t *user, const json_t *there, bool comes_back, struct error *e)
{
    struct apply_plan *plan = all->plan;
    const char *key = apply_text(user, "access_key"), *secret = apply_text(user, "secret_key");
    const json_t *listed = json_object_get(all->keys, key);
    bool is_live = apply_same(apply_text(listed, "state"), "enabled");
    bool fits = listed != NULL && !(comes_back && is_live);
    enum errc rc = ERRC_OK;
    if (fits && !is_live) {
        apply_plan_note(plan, "the access key %s of user %s is %s, and is left unchanged", key, plan->name, apply_text(listed, "state"));
    } else if (fits && plan->apply->s3.endpoint[0] == '\0') {
        apply_plan_note(plan, "the secret of user %s is not compared: that requires 's3:' or --endpoint", plan->name);
    } else if (fits && apply_same(apply_text(there, "state"), "enabled")) {
        rc = apply_s3_secret_fits(plan->apply, key, secret, &fits, e);
    }
    if (!fits) {
        json_t *body = json_pack("{s:s,s:s,s:s,s:b,s:s*}", "user", plan->name, "access_key", key, "secret_key", secret, "replace", true,
                                 "expires", apply_text(listed, "expires"));
        apply_plan_add(plan, listed == NULL ? APPLY_ADD : APPLY_CHANGE, key_put, body, "%saccess key %s",
                       listed == NULL ? "" : "the secret of ", key);
    }
    other_keys_note(all, key);
    return rc;
}

static enum errc user_check(struct identities *all, const char *name, const json_t *user, struct error *e)
{
    const char *account = apply_text(user, "account"), *key = apply_text(user, "access_key");
    const char *holder = key != NULL ? apply_text(json_object_get(all->keys, key), "user") : NULL;
    if (account != NULL && !apply_same(apply_account_of(all->plan, account), account)) {
        return apply_file_fail(all->file, user, e, "the account of %s: %s is neither root nor a user with an account of its own", name,
                               account);
    }
    if (account != NULL && !apply_same(apply_account_of(all->plan, name), account)) {
        return apply_file_fail(all->file, user, e, "%s is in the account of %s, and a user cannot move to another account", name,
                               apply_account_of(all->plan, name));
    }
    if (key != NULL && ((holder != NULL && !apply_same(holder, name)) || strcmp(key, all->plan->apply->admin.access_key) == 0)) {
        return apply_file_fail(all->file, user, e, "the access key of %s already belongs to %s", name,
                               holder != NULL ? holder : ACCOUNT_ROOT_NAME);
    }
    return ERRC_OK;
}

static enum errc user_plan(struct identities *all, const char *name, const json_t *user, struct error *e)
{
    struct apply_plan *plan = all->plan;
    const json_t *there = apply_named(plan->users, name), *enabled = json_object_get(user, "enabled");
    const char *key = apply_text(user, "access_key");
    bool flips = enabled != NULL && json_is_true(enabled) == apply_same(apply_text(there, "state"), "disabled");
    json_t *shown = NULL;
    enum errc rc = user_check(all, name, user, e);
    apply_plan_about(plan, "user", name);
    if (there == NULL) {
        user_add(plan, user, apply_text(user, "account"));
    } else if (rc == ERRC_OK && key != NULL) {
        rc = key_plan(all, user, there, flips && json_is_true(enabled), e);
    }
    if (key != NULL) { /* so that no later user of the file has it, too */
        (void)json_object_set_new(all->keys, key, json_pack("{s:s}", "user", name));
    }
    if (flips) {
        apply_plan_add(plan, APPLY_CHANGE, apply_post_step,
                       apply_post_data("users/state", json_pack("{s:s,s:O}", "name", name, "enabled", enabled)),
                       "%s", json_is_true(enabled) ? "enabled" : "disabled");
        apply_plan_rank(plan, json_is_true(enabled) ? APPLY_LATE : there != NULL ? APPLY_EARLY : APPLY_IN_TURN);
    }
    rc = rc == ERRC_OK ? attached_plan(all, user, there, e) : rc;
    if (rc == ERRC_OK && there != NULL && json_object_get(user, "quota") != NULL) {
        rc = apply_ask(plan->apply, "quotas/user", name, &shown, e);
    }
    apply_quota_plan(plan, json_object_get(user, "quota"), shown);
    json_decref(shown);
    return rc;
}

static enum errc owner_plan(struct identities *all, const char *name, const json_t *user, struct error *e)
{
    return apply_same(apply_account_of(all->plan, name), name) ? user_plan(all, name, user, e) : ERRC_OK;
}

static enum errc joiner_plan(struct identities *all, const char *name, const json_t *user, struct error *e)
{
    return apply_same(apply_account_of(all->plan, name), name) ? ERRC_OK : user_plan(all, name, user, e);
}

/* ---- groups ---- */

static bool group_denies(const struct identities *all, const char *name)
{
    size_t index;
    json_t *policy;
    json_array_foreach(json_object_get(apply_named(all->groups, name), "policies"), index, policy) {
        if (policy_denies(all, json_string_value(policy))) {
            return true;
        }
    }
    return false;
}

static void member_add(struct identities *all, const char *user, bool joins)
{
    struct apply_plan *plan = all->plan;
    json_t *body = json_pack("{s:s,s:s,s:b}", "group", plan->name, "user", user, "member", joins);
    apply_plan_add(plan, joins ? APPLY_ADD : APPLY_REMOVE, apply_post_step, apply_post_data("groups/member", body), "member %s", user);
    apply_plan_rank(plan, joins ? APPLY_IN_TURN : group_denies(all, plan->name) ? APPLY_LATE : APPLY_EARLY);
}

static enum errc group_plan(struct identities *all, const char *name, const json_t *group, struct error *e)
{
    const json_t *there = apply_named(all->groups, name);
    size_t index;
    json_t *member;
    json_array_foreach(json_object_get(group, "members"), index, member) {
        if (apply_account_of(all->plan, json_string_value(member)) == NULL) {
            return apply_file_fail(all->file, member, e, "there is no user %s, in the file or in the cluster", json_string_value(member));
        }
    }
    apply_plan_about(all->plan, "group", name);
    if (there == NULL) {
        apply_plan_add(all->plan, APPLY_ADD, apply_post_step, apply_post_data("groups", json_pack("{s:s}", "name", name)), "%s", "");
    }
    enum errc rc = attached_plan(all, group, there, e);
    list_plan(all, json_object_get(group, "members"), json_object_get(there, "members"), member_add);
    return rc;
}

/* ---- the door ---- */

/* An entry creates or replaces, so it must not take over a namesake. Lists of members and policies only refer, and may differ in case. */
static enum errc spellings_check(const struct identities *all, const char *table, const json_t *existing, struct error *e)
{
    const char *name;
    json_t *entry;
    json_object_foreach(file_table(all->plan, table), name, entry)
    {
        const char *stored = apply_text(apply_named(existing, name), "name");
        if (stored != NULL && strcmp(stored, name) != 0) {
            return apply_file_fail(all->file, entry, e,
                                   "'%s' differs only in case from '%s' among the cluster's %s: use that spelling, or choose another name",
                                   name, stored, table);
        }
    }
    return ERRC_OK;
}

static enum errc each_plan(struct identities *all, const char *table,
                           enum errc (*one_plan)(struct identities *, const char *, const json_t *, struct error *), struct error *e)
{
    const char *name;
    json_t *entry;
    enum errc rc = ERRC_OK;
    json_object_foreach(file_table(all->plan, table), name, entry) {
        rc = rc == ERRC_OK ? one_plan(all, name, entry, e) : rc;
    }
    return rc;
}

enum errc apply_identities_plan(struct apply_plan *plan, struct error *e)
{
    struct identities all = { .plan = plan, .file = &plan->apply->file };
    size_t first = plan->count;
    enum errc rc = apply_ask_table(plan->apply, "users", "name", &plan->users, e);
    rc = rc == ERRC_OK ? apply_ask_table(plan->apply, "policies", "name", &all.policies, e) : rc;
    rc = rc == ERRC_OK ? apply_ask_table(plan->apply, "groups", "name", &all.groups, e) : rc;
    rc = rc == ERRC_OK ? apply_ask_table(plan->apply, "keys", "access_key", &all.keys, e) : rc;
    rc = rc == ERRC_OK ? spellings_check(&all, "policies", all.policies, e) : rc;
    rc = rc == ERRC_OK ? spellings_check(&all, "users", plan->users, e) : rc;
    rc = rc == ERRC_OK ? spellings_check(&all, "groups", all.groups, e) : rc;
    rc = rc == ERRC_OK ? each_plan(&all, "policies", policy_plan, e) : rc;
    rc = rc == ERRC_OK ? each_plan(&all, "users", owner_plan, e) : rc; /* an account before those who join it */
    rc = rc == ERRC_OK ? each_plan(&all, "users", joiner_plan, e) : rc;
    rc = rc == ERRC_OK ? each_plan(&all, "groups", group_plan, e) : rc;
    apply_plan_sort(plan, first);
    json_decref(all.policies);
    json_decref(all.groups);
    json_decref(all.keys);
    return rc;
}
