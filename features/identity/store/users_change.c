/*
 *   READ -> DECIDE -> WRITE -> what the gateways knew is void
 *     ^ something has changed meanwhile ---'
 */
#include "features/identity/store/users_change.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/key_use.h"
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_lookup.h"
#include "features/identity/store/users_read.h"
#include "features/identity/store/users_write.h"
#include "features/service/service_context.h"
#include "gateway/access/policy/policy_grants.h"
#include "gateway/s3/s3_time.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#define ATTEMPTS_MAX 30
#define BACKOFF_MS 20 /* at most, at random: processes that met do not meet again */

static void rest(uint64_t ms)
{
    struct timespec left = { .tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000 };
    while (nanosleep(&left, &left) != 0) {
    }
}

/* ---- writing ---- */

/* Older processes do not know it, and would refuse all requests of its holder. */
static bool has_administrator_policy(const struct identity *target)
{
    for (uint32_t i = 0; i < target->attached_count; i++) {
        if (slice_equal_str(target->attached[i], POLICY_ADMINISTRATOR)) {
            return true;
        }
    }
    return slice_equal_str(target->boundary, POLICY_ADMINISTRATOR);
}

static enum errc case_refuse(struct error *e, const char *what, struct slice existing, struct slice wanted)
{
    return error_set(e, ERRC_EXISTS,
                     "there is a %s '%.*s' already, and names must differ in more than case: use that spelling to change it, or choose "
                     "another name than '%.*s'",
                     what, (int)existing.len, (const char *)existing.data, (int)wanted.len, (const char *)wanted.data);
}

static bool has_inline(const struct identity *holder, struct slice name)
{
    for (uint32_t i = 0; i < holder->inline_count; i++) {
        if (slice_equal(holder->inlines[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* Only added names are checked: an earlier release may have stored two that differ in case. */
static enum errc inline_names_check(struct users_change *change)
{
    const struct identity *target = &change->target;
    const struct identity *stored = target->inline_count > 1 ? identity_set_find(change->set, target->kind, target->name) : NULL;
    for (uint32_t i = 0; stored != NULL && i < target->inline_count; i++) {
        const struct slice name = target->inlines[i].name;
        for (uint32_t k = 0; k < target->inline_count; k++) {
            if (k != i && s3_names_equal(name, target->inlines[k].name) && !has_inline(stored, name)) {
                return case_refuse(change->e, "policy", target->inlines[k].name, name);
            }
        }
    }
    return ERRC_OK;
}

/* The write is conditional on the revision of the set, so no other process can take a name in between. */
static enum errc names_check(struct users_change *change)
{
    const struct identity *target = &change->target;
    struct identity_terms terms;
    identity_terms_of(target, &terms);
    for (uint32_t i = 0; i < terms.unique_count; i++) {
        const struct identity *other = identity_set_get(change->set, terms.all[i]);
        if (other == NULL || slice_equal(other->name, target->name) || slice_equal(other->name, change->former_name)) {
            continue;
        }
        if (s3_names_equal(other->name, target->name)) {
            return case_refuse(change->e, identity_kind_text(other->kind), other->name, target->name);
        }
        return error_set(change->e, ERRC_EXISTS, "a %s with this name already exists in the account, or one with this key or address",
                         identity_kind_text(other->kind));
    }
    return inline_names_check(change);
}

static enum errc target_check(struct users_change *change)
{
    struct identity *target = &change->target;
    target->account = target->account.len > 0 ? target->account : slice_str(ACCOUNT_ROOT);
    if (!users_view_is_indexed(change->set) && (identity_is_newer(target) || change->former_name.len > 0)) {
        return error_set(change->e, ERRC_UNSUPPORTED,
                         "this needs level %d: upgrade every process, and the format level rises automatically. 'cairn node list' shows "
                         "which are behind",
                         META_IDENTITY_LEVEL);
    }
    if (has_administrator_policy(target) && users_view_level(change->set) < POLICY_ADMINISTRATOR_LEVEL) {
        return error_set(change->e, ERRC_UNSUPPORTED,
                         "the policy " POLICY_ADMINISTRATOR " needs level %d: upgrade every process, and the format level rises "
                         "automatically. 'cairn node list' shows which are behind",
                         POLICY_ADMINISTRATOR_LEVEL);
    }
    return names_check(change);
}

static enum errc target_seal(struct users_change *change, struct enc *ret_record)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    identity_record_key(change->process->credentials, key);
    env_random(change->process->env, nonce, sizeof(nonce));
    const enum errc rc = identity_record_seal(&change->target, key, nonce, ret_record);
    mem_wipe(key, sizeof(key));
    return rc == ERRC_OK ? ERRC_OK
                         : error_set(change->e, ERRC_CONFLICT,
                                     "the record of '%.*s' would exceed %u KiB: use managed policies instead of inline ones",
                                     (int)change->target.name.len, (const char *)change->target.name.data, IDENTITY_RECORD_BYTES_MAX >> 10);
}

static enum errc record_write(struct users_change *change, struct slice record, bool *ret_stale)
{
    struct service_context *process = change->process;
    struct identity_terms terms;
    char name[IDENTITY_RECORD_NAME_BYTES], former[IDENTITY_RECORD_NAME_BYTES] = "";
    uint8_t outcome = META_OK;
    identity_record_name(change->target.kind, change->target.name, name);
    if (change->former_name.len > 0 && !slice_equal(change->former_name, change->target.name)) {
        identity_record_name(change->target.kind, change->former_name, former);
    }
    struct meta_command command = users_write_command(process, slice_str(name), record, users_view_is_indexed(change->set) ? &terms : NULL);
    if (command.type == META_CMD_IDENTITY_SET) {
        command.identity_set.replaces = slice_str(former);
        command.identity_set.check = true;
        command.identity_set.revision = identity_set_revision(change->set);
    } else {
        command.identity_put.check = true;
        command.identity_put.revision = identity_set_revision(change->set);
    }
    if (meta_call_outcome(process, &command, &outcome, change->e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    if (outcome == META_STAND_BY && change->target.kind == IDENTITY_REVOCATIONS) { /* each site has its own sessions */
        command.replica = (struct meta_replica){ .given = true, .is_mirror = true };
        if (meta_call_outcome(process, &command, &outcome, change->e) != ERRC_OK) {
            return ERRC_UNAVAILABLE;
        }
    }
    *ret_stale = outcome == META_STALE || outcome == META_NO_STAND_BY;
    if (site_refusal_text(outcome) != NULL) {
        return error_set(change->e, ERRC_UNSUPPORTED, "%s", site_refusal_text(outcome));
    }
    return outcome == META_OK || *ret_stale ? ERRC_OK : error_set(change->e, ERRC_INTERNAL, "the change could not be saved");
}

/* 200 and *ret_stale: once more. */
static enum errc decide_and_write(const struct users_changer *changer, struct users_change *change, bool *ret_stale)
{
    struct enc record = ENC_INIT;
    uint8_t outcome;
    if (!users_view_is_indexed(change->set) && users_view_level(change->set) >= META_IDENTITY_LEVEL) {
        *ret_stale = true;
        return key_use_begin(change->process, change->e) == ERRC_OK &&
                       users_index_build(change->process, identity_set_revision(change->set), &outcome, change->e) == ERRC_OK
                   ? ERRC_OK
                   : ERRC_UNAVAILABLE;
    }
    enum errc rc = changer->decide(change);
    const bool writes = !change->same && !change->remove;
    rc = rc == ERRC_OK && writes ? target_check(change) : rc;
    rc = rc == ERRC_OK && writes ? target_seal(change, &record) : rc;
    rc = users_view_status(change->set, change->e) == ERRC_OK ? rc : ERRC_UNAVAILABLE;
    rc = rc == ERRC_OK && !change->same ? record_write(change, enc_slice(&record), ret_stale) : rc;
    enc_free(&record);
    return rc;
}

/* When the verb has ended, the change is in force at every gateway: what one knew before it does not count any more. */
static void gateways_await(const struct users_changer *changer, const struct users_change *change, struct admin_wait *wait)
{
    const uint64_t lease_ms = leased_cache_wait_ms(IDENTITY_DIRECTORY_LEASE_MS);
    if (change->only_adds && users_view_is_indexed(change->set)) {
        return;
    }
    if (wait != NULL && change->process->is_cluster) {
        admin_delay(change->query, lease_ms);
    } else if (wait != NULL) {
        wait->needs_identities = true;
    } else if (!change->process->is_cluster) {
        server_identities_await(change->process);
    } else if (changer->ret_wait_ms != NULL) {
        *changer->ret_wait_ms = lease_ms;
    } else {
        rest(lease_ms);
    }
}

/* The set still has the record as it was. */
static void uses_forget(const struct users_change *change)
{
    const struct identity *target = &change->target;
    if (change->same || change->only_adds || (target->kind != IDENTITY_USER && target->kind != IDENTITY_ROLE)) {
        return;
    }
    const struct identity *before =
        identity_set_find(change->set, target->kind, change->former_name.len > 0 ? change->former_name : target->name);
    if (before != NULL) {
        key_use_forget(change->process, before, change->remove ? NULL : target);
    }
}

static void change_free(struct users_change *change)
{
    mem_wipe(change->secret_key, sizeof(change->secret_key));
    enc_free(&change->list);
    enc_free(&change->pins);
    users_view_close(change->set);
    mem_free(change);
}

enum errc users_change_finish(struct users_change *change, struct error *e)
{
    change->query = change->data = NULL; /* the request is gone */
    change->e = e;
    const enum errc rc = change->afterwards(change);
    change_free(change);
    return rc;
}

static enum errc attempt(const struct users_changer *changer, bool *ret_stale, struct error *e)
{
    struct service_context *process = changer->process;
    struct admin_wait *wait = changer->query != NULL ? changer->query->wait : NULL;
    struct users_change *change = mem_alloc(sizeof(*change));
    *change = (struct users_change){ .process = process, .query = changer->query, .data = changer->data, .e = e };
    *ret_stale = false;
    (void)pthread_mutex_lock(&process->identities_lock);
    change->now_ms = env_wall_ms(process->env);
    const enum errc rc =
        users_view_open(process, &change->set, e) == ERRC_OK ? decide_and_write(changer, change, ret_stale) : ERRC_UNAVAILABLE;
    (void)pthread_mutex_unlock(&process->identities_lock);
    if (rc != ERRC_OK || *ret_stale) {
        change_free(change);
        return rc;
    }
    LOG_INFO(log_event(change->remove ? "identity_removed" : "identity_changed"), log_text("kind", identity_kind_text(change->target.kind)),
             log_slice("name", change->target.name));
    gateways_await(changer, change, wait);
    uses_forget(change);
    if (changer->decided != NULL) {
        changer->decided(change);
    }
    if (change->afterwards == NULL) {
        change_free(change);
        return ERRC_OK;
    }
    if (wait == NULL) {
        return users_change_finish(change, e);
    }
    ASSERT(wait->unfinished == NULL);
    wait->unfinished = change;
    return ERRC_OK;
}

enum errc users_change_make(const struct users_changer *changer, struct error *e)
{
    for (unsigned i = 0; i < ATTEMPTS_MAX; i++) {
        bool stale;
        uint8_t random;
        const enum errc rc = attempt(changer, &stale, e);
        if (rc != ERRC_OK || !stale) {
            return rc;
        }
        env_random(changer->process->env, &random, sizeof(random));
        rest(i > 0 ? random % BACKOFF_MS : 0);
    }
    return error_set(e, ERRC_UNAVAILABLE, "users, groups or policies are being changed concurrently: try again");
}

/* ---- admin verbs ---- */

struct verb {
    identity_decide *decide;
    identity_answer *answer;
    json_t **ret_json;
    unsigned status;
};

/* For clients of a store whose names are case-sensitive, to whom `Backup` is not `backup`. */
static unsigned spelling_check(struct users_change *change)
{
    const struct identity *target = &change->target;
    const char *name = identity_body_text(change->query, "name");
    if (*name == '\0') {
        name = identity_body_text(change->query, "user");
    }
    if (!json_is_true(json_object_get(change->query->body, "exact_case")) || slice_equal_str(target->name, name)) {
        return 200;
    }
    return identity_fail(change->e, 404, "there is no %s '%.128s': the name '%.*s' differs in case, so nothing was changed",
                         identity_kind_text(target->kind), name, (int)target->name.len, (const char *)target->name.data);
}

static enum errc verb_decide(struct users_change *change)
{
    struct verb *verb = change->data;
    verb->status = verb->decide(change);
    if (verb->status == 200) {
        verb->status = spelling_check(change);
    }
    return verb->status == 200 ? ERRC_OK : ERRC_DENIED;
}

/* The answer says what is there now: a reader of it need not guess what the change has done. */
static void verb_answer(const struct users_change *change)
{
    struct verb *verb = change->data;
    struct identity_set *set = NULL;
    verb->status = 503;
    if (users_view_open(change->process, &set, change->e) == ERRC_OK) {
        *verb->ret_json = verb->answer(change, set);
        verb->status = users_view_status(set, change->e) == ERRC_OK ? 200 : 503;
        users_view_close(set);
    }
}

unsigned users_change_run(const struct admin_query *query, identity_decide *decide, identity_answer *answer, json_t **ret_json,
                          struct error *e)
{
    struct verb verb = { decide, answer, ret_json, 503 };
    const enum errc rc = users_change_make(&(struct users_changer){ query->process, query, &verb, verb_decide, verb_answer, NULL }, e);
    return rc == ERRC_OK || rc == ERRC_DENIED ? verb.status : http_status_of_refusal(rc);
}

unsigned identity_show_run(const struct admin_query *query, json_t *(*show)(const struct admin_query *query, struct identity_set *set,
                                                                           unsigned *ret_status, struct error *e),
                           json_t **ret_json, struct error *e)
{
    struct identity_set *set = NULL;
    unsigned status = 200;
    if (users_view_open(query->process, &set, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = show(query, set, &status, e);
    status = users_view_status(set, e) == ERRC_OK ? status : 503;
    users_view_close(set);
    return status;
}

/* ---- what a request means ---- */

const char *identity_body_text(const struct admin_query *query, const char *name)
{
    const char *text = json_string_value(json_object_get(query->body, name));
    return text != NULL ? text : "";
}

unsigned identity_fail(struct error *e, unsigned status, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args); /* a long list is cut off */
    va_end(args);
    return server_fail(e, status, text);
}

unsigned identity_target(struct users_change *change, enum identity_kind kind, const char *name)
{
    const struct identity *found = identity_set_find(change->set, kind, slice_str(name));
    const char *what = identity_kind_text(kind);
    if (found == NULL) {
        return identity_fail(change->e, 404, "there is no %s '%.128s': see 'cairn %s list'", what, name, what);
    }
    if (found->damage != ERRC_OK && !found->canned) {
        return identity_fail(change->e, 409, "the record of %s '%.128s' cannot be read (%s): delete it and create it again", what, name,
                             errc_text(found->damage));
    }
    change->target = *found;
    return 200;
}

uint32_t identity_membership_find(const struct identity *user, struct slice group)
{
    uint32_t i = 0;
    while (i < user->group_count && !s3_names_equal(user->groups[i], group)) {
        i++;
    }
    return i;
}

enum errc identity_target_new_in(struct users_change *change, struct slice account, enum identity_kind kind, const char *name,
                                 const char *id_prefix)
{
    const char *what = identity_kind_text(kind);
    const bool is_roots = slice_equal_str(account, ACCOUNT_ROOT);
    if (!identity_name_valid(kind, slice_str(name))) {
        return error_set(change->e, ERRC_INVALID, "a %s name must have 1 to %d characters from A-Z, a-z, 0-9 and _+=,.@-", what,
                         kind == IDENTITY_USER || kind == IDENTITY_ROLE ? USER_NAME_BYTES_MAX : IDENTITY_NAME_BYTES_MAX);
    }
    (void)snprintf(change->name, sizeof(change->name), "%.*s%s%s", is_roots ? 0 : (int)account.len, (const char *)account.data,
                   is_roots ? "" : "/", name);
    if (identity_set_find(change->set, kind, slice_str(change->name)) != NULL) {
        return error_set(change->e, ERRC_CONFLICT, "there is a %s '%s' already (names must differ in more than case)", what, name);
    }
    if (!users_view_is_indexed(change->set) && identity_set_count(change->set) >= IDENTITIES_UNINDEXED_MAX) {
        return error_set(change->e, ERRC_CONFLICT, "there are %d users, groups and policies already: delete some, or upgrade every process",
                         IDENTITIES_UNINDEXED_MAX);
    }
    if (!is_roots &&
        identity_set_walk(change->set, identity_term_all_in(account, kind), SLICE_EMPTY, NULL, NULL) >= IDENTITIES_OF_ACCOUNT_MAX) {
        return error_set(change->e, ERRC_CONFLICT, "an account can have at most %d of each kind: delete a %s", IDENTITIES_OF_ACCOUNT_MAX,
                         what);
    }
    const bool has_long_id = kind <= IDENTITY_ROLE && users_view_level(change->set) >= IDENTITY_FORMS_LEVEL;
    credentials_id_make_sized(change->process->env, id_prefix, has_long_id ? IDENTITY_LONG_ID_BYTES : IDENTITY_ID_BYTES, change->id);
    change->target = (struct identity){ .kind = kind, .name = slice_str(change->name), .id = slice_str(change->id), .account = account,
                                        .created_ms = change->now_ms };
    change->only_adds = kind <= IDENTITY_ROLE;
    return ERRC_OK;
}

unsigned identity_target_new(struct users_change *change, enum identity_kind kind, const char *name, const char *id_prefix)
{
    return http_status_of_refusal(identity_target_new_in(change, slice_str(ACCOUNT_ROOT), kind, name, id_prefix));
}

unsigned identity_target_put(struct users_change *change, enum identity_kind kind, const char *name, const char *id_prefix)
{
    const struct identity *found = identity_set_find(change->set, kind, slice_str(name));
    if (found == NULL) {
        return identity_target_new(change, kind, name, id_prefix);
    }
    if (found->canned) {
        return identity_fail(change->e, 409, "the policy '%s' is built in and cannot be changed: choose another name", name);
    }
    if (found->id.len == 0) { /* the whole record is damaged, which this reports */
        return identity_target(change, kind, name);
    }
    change->target = *found;
    change->target.name = slice_str(name);
    return 200;
}

unsigned identity_target_holder(struct users_change *change)
{
    const char *user = identity_body_text(change->query, "user");
    const char *group = identity_body_text(change->query, "group");
    const char *role = identity_body_text(change->query, "role");
    if ((*user != '\0') + (*group != '\0') + (*role != '\0') != 1) {
        return server_fail(change->e, 400, "specify a user, group or role: --user NAME, --group NAME or --role NAME");
    }
    return *user != '\0'    ? identity_target(change, IDENTITY_USER, user)
           : *group != '\0' ? identity_target(change, IDENTITY_GROUP, group)
                            : identity_target(change, IDENTITY_ROLE, role);
}

static enum errc dead_trust_keep(struct users_change *change, const struct identity *role, const struct policy *trust)
{
    struct policy *stored = NULL;
    if (role == NULL ||
        policy_parse(role->text, &(struct policy_scope){ .kind = POLICY_TRUST, .pins = role->pins }, &stored, NULL) != ERRC_OK) {
        return ERRC_OK;
    }
    const struct policy_edit edit = { stored, trust, role->text, change->target.text, identity_holder_of, change->set, role->account };
    const enum errc rc = policy_pins_keep(&edit, &change->pins, change->e);
    policy_destroy(stored);
    return rc;
}

enum errc identity_target_trust_pin(struct users_change *change, const struct identity *edited_role)
{
    struct policy *trust = NULL;
    enum errc rc = ERRC_OK;
    enc_reset(&change->pins);
    if (policy_parse(change->target.text, &(struct policy_scope){ .kind = POLICY_TRUST }, &trust, NULL) == ERRC_OK) {
        rc = dead_trust_keep(change, edited_role, trust);
        policy_pins_write(trust, identity_holder_of, change->set, &change->pins);
        policy_destroy(trust);
    }
    change->target.pins = enc_slice(&change->pins);
    return rc;
}

json_t *identity_name_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return json_pack("{s:o}", "name", identity_text_json(change->target.name));
}
