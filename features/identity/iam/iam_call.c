#include "features/identity/iam/iam_call.h"

#include "features/identity/iam/iam_providers.h"
#include "features/identity/store/root_keys.h"
#include "gateway/access/text_list.h"

#define PREPARATIONS_MAX (2 * IDENTITIES_OF_ACCOUNT_MAX) /* of one call: two renames in opposite directions could go on forever */

const char *iam_noun(enum identity_kind kind)
{
    static const char *const nouns[IDENTITY_KIND_END] = { [IDENTITY_USER] = "User", [IDENTITY_GROUP] = "Group", [IDENTITY_ROLE] = "Role",
                                                          [IDENTITY_POLICY] = "Policy", [IDENTITY_PROVIDER] = "OpenIDConnectProvider" };
    return nouns[kind];
}

const char *iam_word(struct iam_call *call, const char *before, enum identity_kind kind, const char *after)
{
    return arena_format(&call->query->arena, "%s%s%s", before, iam_noun(kind), after);
}

struct slice iam_arn(struct iam_call *call, const struct identity *identity)
{
    struct enc arn = ENC_INIT;
    identity_arn(identity, &arn);
    return query_keep(call->query, &arn);
}

bool iam_absent(struct iam_call *call, const char *what, const char *name)
{
    return query_fail(call->query, 404, "NoSuchEntity", "The %s with name %s cannot be found.", what, name);
}

bool iam_full(struct iam_call *call, const char *what, unsigned most)
{
    return query_fail(call->query, 409, "LimitExceeded", "Cannot exceed quota for %s: %u", what, most);
}

uint32_t iam_index(const struct slice *names, uint32_t count, struct slice name)
{
    uint32_t i = 0;
    while (i < count && !slice_equal(names[i], name)) {
        i++;
    }
    return i;
}

void iam_remove(void *items, size_t item_bytes, uint32_t *count, uint32_t index)
{
    uint8_t *at = (uint8_t *)items + index * item_bytes;
    (*count)--;
    memmove(at, at + item_bytes, (*count - index) * item_bytes);
}

/* ---- accounts ---- */

bool iam_is_visible(const struct iam_call *call, const struct identity *identity)
{
    return identity != NULL && (identity->canned || slice_equal(identity->account, call->account)) &&
           (identity->kind != IDENTITY_PROVIDER || iam_provider_is_oidc(identity));
}

bool iam_is_roots(const struct iam_call *call)
{
    return slice_equal_str(call->account, ACCOUNT_ROOT);
}

bool iam_is_operators(const struct iam_call *call, struct slice policy)
{
    return policy.len > 0 && !iam_is_visible(call, identity_set_find(call->set, IDENTITY_POLICY, policy));
}

struct slice iam_callers_bound(const struct iam_call *call)
{
    const struct principal_limit *limit = &call->query->principal->limits[PRINCIPAL_BOUNDARY];
    const struct slice name = limit->count > 0 ? policy_name(limit->policies[0]) : SLICE_EMPTY;
    return iam_is_operators(call, name) ? name : SLICE_EMPTY;
}

/* ---- which entity ---- */

static bool goes_by_arn(enum identity_kind kind)
{
    return kind == IDENTITY_POLICY || kind == IDENTITY_PROVIDER;
}

static bool name_read(struct iam_call *call, enum identity_kind kind, const char *parameter, const char **ret_text)
{
    if (goes_by_arn(kind)) {
        return query_arn(call->query, parameter, ret_text);
    }
    const size_t most = kind == IDENTITY_ROLE ? USER_NAME_BYTES_MAX : IDENTITY_NAME_BYTES_MAX;
    return query_text_check(call->query, parameter, 1, most, IAM_NAME_OTHERS, ret_text);
}

enum query_tags_of iam_tag_holder(const struct iam_call *call)
{
    return goes_by_arn(call->action->kind) ? QUERY_TAGS_OF_RESOURCE : QUERY_TAGS_OF_PRINCIPAL;
}

static const struct identity *look_up(struct iam_call *call, enum identity_kind kind, struct slice text)
{
    const struct identity *found = goes_by_arn(kind) ? identity_set_by_arn(call->set, text)
                                                     : identity_set_get(call->set, identity_term_in_account(call->account, kind, text));
    return iam_is_visible(call, found) && found->kind == kind ? found : NULL;
}

const struct identity *iam_find(struct iam_call *call, enum identity_kind kind, const char *parameter)
{
    const char *text;
    if (!name_read(call, kind, parameter, &text)) {
        return NULL;
    }
    const struct identity *found = look_up(call, kind, slice_str(text));
    if (found == NULL) {
        (void)iam_absent(call, identity_kind_text(kind), text);
    }
    return found;
}

/* ---- who may ---- */

static bool may(struct iam_call *call, const char *name, struct slice resource, struct slice said)
{
    struct access_ground ground;
    const char *action = arena_format(&call->query->arena, "iam:%s", name);
    const struct policy_request request = query_request(call->query, action, resource);
    return access_allows(&request, &ground) || query_deny(call->query, action, said, ground.why);
}

void iam_entity_context_add(struct query_call *query, struct identity_set *set, const struct identity *identity)
{
    const struct identity *boundary = identity_set_find(set, IDENTITY_POLICY, identity->boundary);
    if (boundary != NULL && query_text(query, "PermissionsBoundary") == NULL) {
        struct enc arn = ENC_INIT;
        identity_arn(boundary, &arn);
        query_context_add(query, "iam:PermissionsBoundary", SLICE_EMPTY, query_keep(query, &arn));
    }
    for (struct slice rest = identity->tags, name, value; text_pair_next(&rest, &name, &value);) {
        query_context_add(query, "aws:ResourceTag/", name, value);
        query_context_add(query, "iam:ResourceTag/", name, value);
    }
}

bool iam_authorize(struct iam_call *call, const struct identity *identity, struct slice said)
{
    iam_entity_context_add(call->query, call->set, identity);
    return may(call, call->action->query.name, iam_arn(call, identity), said);
}

/* The condition keys that parameters give. */
static bool context_read(struct iam_call *call)
{
    struct query_call *query = call->query;
    const char *policy = query_text(query, "PolicyArn"), *boundary = query_text(query, "PermissionsBoundary");
    size_t count = 0;
    if (!query_tags(query, iam_tag_holder(call), &call->tags) || !query_member_count(query, "TagKeys", IDENTITY_TAGS_MAX, &count)) {
        return false;
    }
    for (size_t i = 1; i <= count; i++) {
        const char *key = query_member(query, "TagKeys", i, NULL);
        if (key == NULL) {
            return query_fail(query, 400, "ValidationError", "TagKeys must be a list of strings");
        }
        query_context_add(query, "aws:TagKeys", SLICE_EMPTY, slice_str(key));
    }
    if (policy != NULL && call->action->kind != IDENTITY_POLICY) {
        query_context_add(query, "iam:PolicyARN", SLICE_EMPTY, slice_str(policy));
    }
    if (boundary != NULL) {
        query_context_add(query, "iam:PermissionsBoundary", SLICE_EMPTY, slice_str(boundary));
    }
    query_context_add(query, "aws:ResourceAccount", SLICE_EMPTY, call->account);
    return true;
}

/* A refusal reads the same whether or not there is such an entity: it does not have its path. */
static bool entity_find(struct iam_call *call)
{
    const enum identity_kind kind = call->action->kind;
    const struct principal *caller = call->query->principal;
    const char *parameter = iam_word(call, "", kind, goes_by_arn(kind) ? "Arn" : "Name"), *text;
    if (call->action->subject == IAM_OR_SELF && query_text(call->query, parameter) == NULL && caller->kind == PRINCIPAL_USER) {
        text = arena_format(&call->query->arena, "%.*s", IAM_TEXT(caller->name));
    } else if (!name_read(call, kind, parameter, &text)) {
        return false;
    }
    const struct slice name = slice_str(text);
    const struct slice said =
        goes_by_arn(kind) ? name : iam_arn(call, &(struct identity){ .kind = kind, .name = name, .account = call->account });
    call->entity = look_up(call, kind, name);
    return call->entity != NULL ? iam_authorize(call, call->entity, said)
                                : may(call, call->action->query.name, said, said) && iam_absent(call, identity_kind_text(kind), text);
}

/* Until its first key is made, the holder is a user without keys and without a name. */
static void root_key_holder_find(struct iam_call *call)
{
    static const struct identity unmade = { .kind = IDENTITY_USER };
    const struct identity *holder = root_keys_holder(call->set);
    call->entity = iam_is_visible(call, holder) ? holder : &unmade;
}

static bool subject_find(struct iam_call *call)
{
    const struct iam_action *action = call->action;
    if (action->subject == IAM_ACCOUNT) {
        return may(call, action->query.name, slice_str("*"), slice_str("*"));
    }
    const bool is_of_root = call->query->principal->kind == PRINCIPAL_ROOT && action->subject == IAM_OR_SELF &&
                            query_text(call->query, "UserName") == NULL; /* who has no record */
    const bool is_of_root_keys = is_of_root && strstr(action->query.name, "AccessKey") != NULL;
    if (is_of_root_keys) {
        root_key_holder_find(call);
    }
    if (is_of_root_keys || (is_of_root && strcmp(action->query.name, "GetUser") == 0)) {
        return may(call, action->query.name, slice_str("*"), slice_str("*"));
    }
    return action->subject == IAM_ITS_OWN || entity_find(call);
}

bool iam_create(struct iam_call *call, struct identity draft, const char *id_prefix)
{
    const enum identity_kind kind = draft.kind = call->action->kind;
    const char *name = arena_format(&call->query->arena, "%.*s", IAM_TEXT(draft.name));
    draft.account = call->account;
    const struct slice arn = iam_arn(call, &draft);
    if (!may(call, call->action->query.name, arn, arn) || (call->tags.len > 0 && !may(call, iam_word(call, "Tag", kind, ""), arn, arn))) {
        return false;
    }
    if (identity_set_get(call->set, identity_term_in_account(call->account, kind, draft.name)) != NULL ||
        (draft.subject.len > 0 && identity_set_get(call->set, identity_term_subject(call->account, kind, draft.subject)) != NULL) ||
        (iam_is_roots(call) && identity_set_find(call->set, kind, draft.name) != NULL)) {
        const struct slice called = draft.subject.len > 0 ? draft.subject : draft.name;
        return query_fail(call->query, 409, "EntityAlreadyExists", "%s with name %.*s already exists.", iam_noun(kind), IAM_TEXT(called));
    }
    if (identity_target_new_in(call->change, call->account, kind, name, id_prefix) != ERRC_OK) {
        return query_fail(call->query, 409, "LimitExceeded", "%s", call->change->e->text);
    }
    call->target->path = draft.path;
    call->target->subject = draft.subject;
    call->target->tags = call->tags;
    return true;
}

/* ---- reading and changing ---- */

static struct iam_call call_of(struct query_call *query, struct identity_set *set)
{
    return (struct iam_call){ .query = query, .action = (const struct iam_action *)query->action, /* its first member */
                              .set = set, .account = query->principal->account.number, .out = &query->out };
}

static bool read_run(struct query_call *query, struct identity_set *set)
{
    struct iam_call call = call_of(query, set);
    return context_read(&call) && subject_find(&call) && call.action->act(&call);
}

/* Else a key for another user, or a role that trusts him, would take him beyond it. */
static bool stays_bound(struct iam_call *call)
{
    const struct slice bound = iam_callers_bound(call);
    const struct identity *target = call->target;
    return bound.len == 0 || (target->kind != IDENTITY_USER && target->kind != IDENTITY_ROLE) || slice_equal(target->boundary, bound) ||
           query_fail(call->query, 403, "AccessDenied",
                      "The operator has given you a permissions boundary: you can change only users and roles that have the same boundary");
}

struct attempts {
    struct query_call *query;
    size_t context_bytes; /* before the first */
    bool is_indexed;
    bool is_preparation;
};

static enum errc change_decide(struct users_change *change)
{
    struct attempts *attempts = change->data;
    struct query_call *query = attempts->query;
    struct iam_call call = call_of(query, change->set);
    call.change = change;
    call.target = &change->target;
    attempts->is_indexed = users_view_is_indexed(change->set);
    query->context.len = attempts->context_bytes;
    query->values = NULL;
    enc_reset(&query->out);
    if (!context_read(&call) || !subject_find(&call)) {
        return ERRC_DENIED;
    }
    if (call.entity != NULL && call.entity->canned) {
        (void)query_fail(query, 400, "UnmodifiableEntity", "This policy is built in and cannot be changed: create your own policy");
        return ERRC_DENIED;
    }
    if (call.entity != NULL) {
        change->target = *call.entity;
    }
    if (!call.action->act(&call)) {
        return ERRC_DENIED;
    }
    attempts->is_preparation = call.is_preparation;
    return call.is_preparation || stays_bound(&call) ? ERRC_OK : ERRC_DENIED;
}

static bool change_run(struct query_call *query)
{
    struct attempts attempts = { .query = query, .context_bytes = query->context.len };
    struct error e = ERROR_INIT;
    const struct users_changer changer = {
        .process = query->process, .data = &attempts, .decide = change_decide, .ret_wait_ms = &query->wait_ms
    };
    unsigned writes = 0;
    enum errc rc;
    do {
        if (writes++ == PREPARATIONS_MAX) {
            return query_fail(query, 409, "ConcurrentModification", "The change is not finished yet: repeat the call");
        }
        rc = users_change_make(&changer, &e);
    } while (rc == ERRC_OK && attempts.is_preparation);
    if (rc == ERRC_OK || rc == ERRC_DENIED) {
        return rc == ERRC_OK;
    }
    if (rc == ERRC_EXISTS) {
        return query_fail(query, 409, "EntityAlreadyExists", "%s", e.text);
    }
    if (rc == ERRC_CONFLICT || rc == ERRC_UNSUPPORTED) {
        const bool is_temporary = !attempts.is_indexed || rc == ERRC_UNSUPPORTED;
        return query_fail(query, 409, is_temporary ? "EntityTemporarilyUnmodifiable" : "LimitExceeded", "%s", e.text);
    }
    return rc == ERRC_INTERNAL ? query_fail(query, 500, "ServiceFailure", "%s", e.text) : query_fail_unavailable(query, &e);
}

bool iam_call_run(struct query_call *query)
{
    const struct session_token *session = query->principal->session;
    if (session != NULL && session->kind != SESSION_ROLE && !session_acts_as_key(session)) {
        return query_fail(query, 403, "AccessDenied", "Cannot call IAM with these session credentials: use a user's keys, or a role");
    }
    return (query->action->flags & QUERY_RECORDED) != 0 ? change_run(query) : query_with_identities(query, read_run);
}
