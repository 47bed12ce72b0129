/*
 * Admin verbs of policies: those of their own record, which users and groups have attached, and those that belong to one user or group.
 */
#include "common/base/level.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/policy/minio_policy.h"
#include "gateway/access/policy/policy.h"
#include "gateway/access/policy/policy_review.h"
#include "gateway/access/policy/policy_written.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/security/admin_identities.h"
#include "server/admin/security/admin_revision.h"
#include "server/server.h"

static bool names_holder(const struct admin_query *query)
{
    return *identity_body_text(query, "user") != '\0' || *identity_body_text(query, "group") != '\0' ||
           *identity_body_text(query, "role") != '\0';
}

/* Where a name stands among those attached; their count: nowhere. */
static uint32_t attached_find(const struct identity *holder, struct slice policy)
{
    uint32_t i = 0;
    while (i < holder->attached_count && !slice_equal(holder->attached[i], policy)) {
        i++;
    }
    return i;
}

static uint32_t inline_find(const struct identity *holder, struct slice policy)
{
    uint32_t i = 0;
    while (i < holder->inline_count && !slice_equal(holder->inlines[i].name, policy)) {
        i++;
    }
    return i;
}

/* ---- list, show ---- */

/* As a boundary too. */
static unsigned attached_count(struct identity_set *set, struct slice policy)
{
    return (unsigned)(identity_set_walk(set, identity_term_having(IDENTITY_POLICY, policy), SLICE_EMPTY, NULL, NULL) +
                      identity_set_walk(set, identity_term_bounded_by(policy), SLICE_EMPTY, NULL, NULL));
}

static void policy_add(const struct admin_query *query, struct identity_set *set, const struct identity *policy, json_t *policies)
{
    json_t *json = json_pack("{s:o,s:b,s:i,s:o,s:s}", "name", identity_text_json(policy->name), "built_in", policy->canned, "attached",
                             (int)attached_count(set, policy->name), "created", identity_time_json(policy->created_ms), "state",
                             policy->damage == ERRC_OK ? "ok" : "damaged");
    size_t at = json_array_size(policies);
    (void)query;
    while (at > 0 &&
           slice_compare(policy->name, slice_str(json_string_value(json_object_get(json_array_get(policies, at - 1), "name")))) < 0) {
        at--;
    }
    (void)json_array_insert_new(policies, at, json);
}

/* The built-in ones are on the first page. */
static json_t *policies_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    json_t *page = identity_page_json(query, set, IDENTITY_POLICY, "policies", policy_add);
    (void)ret_status;
    (void)e;
    for (size_t i = 0; i < POLICY_CANNED_COUNT && admin_param(query, "after") == NULL; i++) {
        policy_add(query, set, identity_set_find(set, IDENTITY_POLICY, slice_str(policy_canned_name(i))), json_object_get(page, "policies"));
    }
    return page;
}

unsigned admin_policies(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, policies_show, ret_json, e);
}

json_t *identity_written_add(json_t *json, struct slice stored)
{
    struct enc written = ENC_INIT;
    if (policy_written_read(stored, &written)) {
        (void)json_object_set_new(json, "as_written", json_loadb((const char *)written.data, written.len, 0, NULL));
    }
    enc_free(&written);
    return json;
}

/* `name` is a policy's, or with `key` (user/NAME, group/NAME or role/NAME) one of that holder's own. */
static json_t *policy_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct slice name = slice_str(admin_param_or(query, "name", ""));
    struct slice text = SLICE_EMPTY;
    const char *owner = admin_param(query, "key") != NULL ? strchr(admin_param(query, "key"), '/') : NULL;
    if (owner != NULL) {
        enum identity_kind kind = slice_starts(slice_str(admin_param(query, "key")), slice_str("group/"))  ? IDENTITY_GROUP
                                  : slice_starts(slice_str(admin_param(query, "key")), slice_str("role/")) ? IDENTITY_ROLE
                                                                                                           : IDENTITY_USER;
        const struct identity *holder = identity_set_find(set, kind, slice_str(owner + 1));
        uint32_t at = holder != NULL ? inline_find(holder, name) : 0;
        text = holder != NULL && at < holder->inline_count ? holder->inlines[at].text : SLICE_EMPTY;
    } else {
        const struct identity *policy = identity_set_find(set, IDENTITY_POLICY, name);
        text = policy != NULL ? policy->text : SLICE_EMPTY;
    }
    json_t *document = text.len > 0 ? json_loadb((const char *)text.data, text.len, 0, NULL) : NULL;
    if (document == NULL) {
        *ret_status = identity_fail(e, 404, "there is no such policy: see 'cairn policy list', and 'cairn user show' for inline policies");
        return NULL;
    }
    json_t *json = json_pack("{s:o,s:o}", "name", identity_text_json(name), "policy", document);
    return admin_revision_add(identity_written_add(json, text), text);
}

unsigned admin_policy_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, policy_show, ret_json, e);
}

/* ---- put ---- */

static bool principal_exists(void *data, struct slice name)
{
    return identity_account(data, ACCOUNT_BY_PRINCIPAL, name) != NULL;
}

static unsigned text_check(struct users_change *change, enum policy_kind kind, struct slice text, bool is_adapted)
{
    const bool wants_minio_forms = kind == POLICY_IDENTITY && json_is_true(json_object_get(change->query->body, "minio_forms"));
    const struct policy_scope scope = { .kind = kind,
                                        .principal_exists = principal_exists,
                                        .data = change->set,
                                        .is_new = true,
                                        .takes_minio_forms = is_adapted || wants_minio_forms,
                                        .is_adapted = is_adapted };
    struct policy *policy = NULL;
    if (!is_adapted && text.len > POLICY_TEXT_BYTES_MAX) {
        return identity_fail(change->e, 400, "a policy can have at most %d bytes", POLICY_TEXT_BYTES_MAX);
    }
    if (policy_parse(text, &scope, &policy, change->e) != ERRC_OK) {
        char where[POLICY_FLAW_BYTES];
        if (policy_flaw(text, where)) { /* the parser's message does not say where */
            error_clear(change->e);
            return identity_fail(change->e, 400, "the policy is not valid JSON: %s", where);
        }
        return 400;
    }
    const bool is_newer = policy_needs_level_11(policy);
    policy_destroy(policy);
    return is_newer ? http_status_of(
                          service_level_check(change->process, "policies with unknown actions or in MinIO's forms", LEVEL_MINIO, change->e))
                    : 200;
}

unsigned identity_policy_check(struct users_change *change, enum policy_kind kind, struct slice text)
{
    return text_check(change, kind, text, false);
}

unsigned identity_policy_take(struct users_change *change, const char *member, struct slice *ret_text)
{
    const struct slice given = slice_str(identity_body_text(change->query, member));
    *ret_text = given;
    if (!json_is_true(json_object_get(change->query->body, "minio_meaning"))) {
        return text_check(change, POLICY_IDENTITY, given, false);
    }
    struct enc *text = &change->list;
    enc_reset(text);
    if (minio_policy_adapt(given, MINIO_POLICY_SENT, text, NULL, change->e) != ERRC_OK) {
        return 400;
    }
    const unsigned status = text_check(change, POLICY_IDENTITY, enc_slice(text), true);
    if (status != 200) {
        return status;
    }
    if (minio_policy_keep_written(text, given, users_view_level(change->set), change->e) != ERRC_OK) {
        return 400;
    }
    *ret_text = enc_slice(text);
    return 200;
}

static unsigned inline_put(struct users_change *change, struct identity_document document)
{
    unsigned status = identity_target_holder(change);
    struct identity *holder = &change->target;
    uint32_t at = status == 200 ? inline_find(holder, document.name) : 0;
    if (status == 200 && !identity_name_valid(IDENTITY_POLICY, document.name)) {
        return server_fail(change->e, 400, "a policy name must have 1 to 128 characters from A-Z, a-z, 0-9 and _+=,.@-");
    }
    if (status == 200 && at == IDENTITY_INLINE_MAX) {
        return identity_fail(change->e, 409, "a user or group can have at most %d inline policies", IDENTITY_INLINE_MAX);
    }
    if (status == 200) {
        status = admin_revision_check(change, at < holder->inline_count ? holder->inlines[at].text : SLICE_EMPTY);
    }
    if (status == 200) {
        holder->inlines[at] = document;
        holder->inline_count += at == holder->inline_count ? 1 : 0;
    }
    return status;
}

/* For who knows the policy through IAM, a new version takes the place of the one in force; its "*" is the operator's again. */
static void version_replace(struct users_change *change)
{
    struct identity *policy = &change->target;
    if (policy->star_is_iam || policy->versions_made > 1) {
        policy->versions_made = policy->version = (policy->versions_made > 0 ? policy->versions_made : 1) + 1;
        policy->version_ms = change->now_ms;
    }
    policy->star_is_iam = false;
}

static unsigned put_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    struct slice text;
    unsigned status = identity_policy_take(change, "policy", &text);
    if (status != 200) {
        return status;
    }
    if (names_holder(change->query)) {
        return inline_put(change, (struct identity_document){ .name = slice_str(name), .text = text, .is_strict = true });
    }
    status = identity_target_put(change, IDENTITY_POLICY, name, "ANPA");
    if (status != 200) {
        return status;
    }
    status = admin_revision_check(change, change->target.text);
    version_replace(change);
    change->target.text = text;
    change->target.is_strict = true;
    return status;
}

static json_t *policy_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    json_t *json = json_pack("{s:s}", "name", identity_body_text(change->query, "name"));
    if (change->target.kind != IDENTITY_POLICY) {
        (void)json_object_set_new(json, identity_kind_text(change->target.kind), identity_text_json(change->target.name));
    }
    return json;
}

static void warning_add(void *data, const struct policy_warning *warning)
{
    (void)json_array_append_new(data, json_sprintf("statement %zu: %s", warning->statement, warning->text));
}

static json_t *put_answer(const struct users_change *change, struct identity_set *set)
{
    const struct policy_scope scope = { .kind = POLICY_IDENTITY, .is_strict = true, .takes_minio_forms = true };
    struct policy *policy = NULL;
    json_t *json = policy_answer(change, set), *warnings = json_array();
    if (policy_parse(slice_str(identity_body_text(change->query, "policy")), &scope, &policy, NULL) == ERRC_OK) {
        policy_review(policy, SLICE_EMPTY, warning_add, warnings);
        policy_destroy(policy);
    }
    if (json_array_size(warnings) > 0) {
        (void)json_object_set(json, "warnings", warnings);
    }
    json_decref(warnings);
    return json;
}

unsigned admin_policy_put(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, put_decide, put_answer, ret_json, e);
}

/* ---- delete ---- */

static unsigned inline_delete(struct users_change *change, struct slice name)
{
    unsigned status = identity_target_holder(change);
    struct identity *holder = &change->target;
    uint32_t at = status == 200 ? inline_find(holder, name) : 0;
    if (status == 200 && at == holder->inline_count) {
        return server_fail(change->e, 404, "there is no such inline policy: use 'cairn policy detach' for a managed policy");
    }
    if (status == 200) {
        holder->inline_count--;
        memmove(&holder->inlines[at], &holder->inlines[at + 1], (holder->inline_count - at) * sizeof(holder->inlines[0]));
    }
    return status;
}

static unsigned delete_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    const struct identity *policy = identity_set_find(change->set, IDENTITY_POLICY, slice_str(name));
    if (names_holder(change->query)) {
        return inline_delete(change, slice_str(name));
    }
    if (policy == NULL) {
        return identity_fail(change->e, 404, "there is no policy '%.128s': see 'cairn policy list'", name);
    }
    unsigned count = attached_count(change->set, policy->name);
    if (policy->canned) {
        return identity_fail(change->e, 409, "the policy '%s' is built in", name);
    }
    if (count > 0) {
        return identity_fail(change->e, 409,
                             "%u users or groups have this policy: run 'cairn policy detach' first, or 'unbound' for a boundary ('cairn "
                             "user list', 'cairn group list' and 'cairn role list' show who has it)",
                             count);
    }
    change->target = *policy;
    change->remove = true;
    return 200;
}

unsigned admin_policy_delete(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, delete_decide, policy_answer, ret_json, e);
}

/* ---- attach, detach ---- */

static unsigned attach_decide(struct users_change *change)
{
    unsigned status = identity_target(change, IDENTITY_POLICY, identity_body_text(change->query, "name"));
    struct slice policy = change->target.name;
    status = status == 200 ? identity_target_holder(change) : status;
    if (status != 200) {
        return status;
    }
    struct identity *holder = &change->target;
    change->same = attached_find(holder, policy) < holder->attached_count;
    if (!change->same && holder->attached_count == IDENTITY_ATTACHED_MAX) {
        return identity_fail(change->e, 409, "a user or group can have at most %d policies attached: combine some of them into one",
                             IDENTITY_ATTACHED_MAX);
    }
    if (!change->same) {
        holder->attached[holder->attached_count++] = policy;
    }
    return 200;
}

static unsigned detach_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    unsigned status = identity_target_holder(change);
    if (status != 200) {
        return status;
    }
    struct identity *holder = &change->target;
    uint32_t at = attached_find(holder, slice_str(name));
    if (at == holder->attached_count) {
        return identity_fail(change->e, 404, "the policy '%.128s' is not attached to %s '%.*s'", name, identity_kind_text(holder->kind),
                             (int)holder->name.len, (const char *)holder->name.data);
    }
    holder->attached_count--;
    memmove(&holder->attached[at], &holder->attached[at + 1], (holder->attached_count - at) * sizeof(holder->attached[0]));
    return 200;
}

unsigned admin_policy_attach(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, attach_decide, policy_answer, ret_json, e);
}

unsigned admin_policy_detach(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, detach_decide, policy_answer, ret_json, e);
}

/* ---- of a new user or role ---- */

/* *ret_name: as it is spelled there; empty for an empty one. */
static unsigned policy_named(struct users_change *change, const char *member, struct slice *ret_name)
{
    const char *name = identity_body_text(change->query, member);
    const struct identity *found = *name != '\0' ? identity_set_find(change->set, IDENTITY_POLICY, slice_str(name)) : NULL;
    if (*name != '\0' && (found == NULL || found->damage != ERRC_OK)) {
        return identity_fail(change->e, 404, "there is no policy '%.128s': see 'cairn policy list'", name);
    }
    *ret_name = found != NULL ? found->name : SLICE_EMPTY;
    return 200;
}

unsigned identity_policies_give(struct users_change *change)
{
    struct identity *holder = &change->target;
    unsigned status = policy_named(change, "policy", &holder->attached[0]);
    holder->attached_count = holder->attached[0].len > 0 ? 1 : 0;
    status = status == 200 ? policy_named(change, "boundary", &holder->boundary) : status;
    return status == 200 && policy_canned(holder->boundary) != NULL
               ? server_fail(change->e, 400,
                             "an account could remove a built-in boundary itself: create your own policy with 'cairn policy put'")
               : status;
}
