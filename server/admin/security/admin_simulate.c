/*
 * Admin verb of `cairn policy simulate`: may somebody do this there, and which statement of which policy says so?
 *
 * The answer is that of the one decision (gateway/access/access_decide.h); the list of policies says what each alone says to it. Of the
 * conditions' keys a request has those that the caller names.
 */
#include "features/identity/iam/access_trial.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/policy/operator_action.h"
#include "server/admin/admin_api.h"
#include "server/server.h"

#include <strings.h>

struct simulation {
    struct server *server;
    struct identity_set *set;
    const struct identity *user;     /* or a role. NULL: root, or nobody */
    struct error *e;
    json_t *context;                 /* key: value, or a list of them */
    json_t *says;                    /* what each policy says */
    struct access_trial trial;
};

/* ---- what the request would have ---- */

static bool context_value(void *data, struct slice key, struct policy_values *ret)
{
    struct simulation *s = data;
    const char *name;
    json_t *value;
    json_object_foreach(s->context, name, value) {
        if (strlen(name) == key.len && strncasecmp(name, (const char *)key.data, key.len) == 0) {
            size_t count = json_is_array(value) ? json_array_size(value) : 1;
            struct slice *items = arena_zalloc(&s->trial.arena, (count + 1) * sizeof(*items));
            for (size_t i = 0; i < count && items != NULL; i++) {
                const char *text = json_string_value(json_is_array(value) ? json_array_get(value, i) : value);
                items[i] = slice_str(text != NULL ? text : "");
            }
            *ret = (struct policy_values){ items, items != NULL ? count : 0 };
            return true;
        }
    }
    return false;
}

/* ---- what each policy says ---- */

static void policy_ask(struct simulation *s, const struct policy *policy, struct slice name, const char *of, struct slice holder,
                       bool is_limit)
{
    static const char *const effects[] = { "nothing", "allow", "deny" };
    struct policy_request request = { .action = slice_str(s->trial.need.action), .resource = s->trial.question.resource,
                                      .principal = s->trial.question.principal, .value = context_value, .data = s, .is_limit = is_limit };
    struct policy_decision decision = policy_evaluate(policy, &request);
    json_t *json = json_pack("{s:o,s:s,s:o,s:s}", "policy", identity_text_json(name), "of", of, "name", identity_text_json(holder), "says",
                             effects[decision.effect]);
    if (is_limit) {
        (void)json_object_set_new(json, "limit", json_true());
    }
    if (decision.effect != POLICY_NONE) {
        (void)json_object_set_new(json, "statement", json_integer((json_int_t)decision.statement));
        (void)json_object_set_new(json, "sid", identity_text_json(decision.sid));
    }
    (void)json_array_append_new(s->says, json);
}

static void text_ask(struct simulation *s, struct slice text, bool is_strict, struct slice name, const struct identity *holder)
{
    struct policy *policy = NULL;
    struct error unread = ERROR_INIT;
    if (policy_parse(text, &(struct policy_scope){ .kind = POLICY_IDENTITY, .is_strict = is_strict, .takes_minio_forms = true }, &policy,
                     &unread) == ERRC_OK) {
        policy_ask(s, policy, name, identity_kind_text(holder->kind), holder->name, false);
        policy_destroy(policy);
    }
}

static void holder_ask(struct simulation *s, const struct identity *holder)
{
    for (uint32_t i = 0; holder != NULL && i < holder->attached_count; i++) {
        const struct identity *policy = identity_set_find(s->set, IDENTITY_POLICY, holder->attached[i]);
        text_ask(s, policy != NULL ? policy->text : SLICE_EMPTY, policy != NULL && policy->is_strict, holder->attached[i], holder);
    }
    const size_t first_inline = json_array_size(s->says);
    for (uint32_t i = 0; holder != NULL && i < holder->inline_count; i++) {
        text_ask(s, holder->inlines[i].text, holder->inlines[i].is_strict, holder->inlines[i].name, holder);
    }
    /* An inline policy may have the same name as an attached one. */
    for (size_t i = first_inline; i < json_array_size(s->says); i++) {
        (void)json_object_set_new(json_array_get(s->says, i), "inline", json_true());
    }
}

static void policies_ask(struct simulation *s)
{
    holder_ask(s, s->user);
    for (uint32_t i = 0; s->user != NULL && i < s->user->group_count; i++) {
        const struct identity *group = identity_set_find(s->set, IDENTITY_GROUP, s->user->groups[i]);
        if (group != NULL && !group->disabled) {
            holder_ask(s, group);
        }
    }
    for (size_t kind = 0; s->user != NULL && kind < PRINCIPAL_LIMITS; kind++) {
        const struct principal_limit *limit = &s->trial.question.principal->limits[kind];
        const bool is_boundary = kind == PRINCIPAL_BOUNDARY;
        for (size_t i = 0; i < limit->count; i++) {
            policy_ask(s, limit->policies[i], is_boundary ? s->user->boundary : slice_str("key policy"), is_boundary ? "boundary" : "key",
                       s->user->name, true);
        }
    }
    if (s->trial.documents != NULL && s->trial.documents->policy != NULL) {
        policy_ask(s, s->trial.documents->policy, slice_str("bucket policy"), "bucket", s->trial.bucket, false);
    }
}

static bool policy_allows(const struct simulation *s)
{
    size_t index;
    const json_t *policy;
    json_array_foreach(s->says, index, policy) {
        if (strcmp(json_string_value(json_object_get(policy, "says")), "allow") == 0 && json_object_get(policy, "limit") == NULL) {
            return true;
        }
    }
    return false;
}

/* Why it is allowed though no policy does. */
static const char *other_reason(const struct simulation *s)
{
    return s->trial.question.principal->kind == PRINCIPAL_ROOT ? "root may do what no Deny forbids" : "a grant of an ACL allows it";
}

static unsigned decide(struct simulation *s, json_t **ret_json)
{
    bool allowed = false;
    const char *why = NULL;
    const unsigned status = access_trial_decide(&s->trial, &allowed, &why);
    if (status != 200) {
        return status;
    }
    policies_ask(s);
    *ret_json = json_pack("{s:b,s:s,s:o,s:O}", "allowed", allowed, "action", s->trial.need.action, "resource",
                          identity_text_json(s->trial.question.resource), "policies", s->says);
    if (allowed) {
        why = policy_allows(s) ? NULL : other_reason(s);
    }
    if (why != NULL) {
        (void)json_object_set_new(*ret_json, "why", json_string(why));
    }
    return 200;
}

/* ---- who ---- */

static unsigned key_principal_find(struct simulation *s, const char *access_key)
{
    struct identity_login login;
    if (identity_login_key(s->set, slice_str(access_key), env_wall_ms(s->server->env), &login) != LOGIN_OK) {
        return identity_fail(s->e, 404, "no access key '%.128s' is in use: see 'cairn key list'", access_key);
    }
    s->user = identity_set_key_owner(s->set, slice_str(access_key));
    s->trial.question.principal = login.principal;
    return 200;
}

/* "root", "-" for a request without a signature, a user's name, role/NAME or key/KEY. The principal belongs to the set, or is a reference.
 */
static unsigned principal_find(struct simulation *s, const char *name)
{
    if (strcmp(name, ACCOUNT_ROOT_NAME) == 0) {
        s->trial.question.principal = s->server->context.root;
        return 200;
    }
    if (strcmp(name, "-") == 0) {
        s->trial.question.principal = principal_anonymous(); /* static: the reference need not come back */
        return 200;
    }
    if (strncmp(name, "key/", strlen("key/")) == 0) {
        return key_principal_find(s, name + strlen("key/"));
    }
    const enum identity_kind kind = strncmp(name, "role/", strlen("role/")) == 0 ? IDENTITY_ROLE : IDENTITY_USER;
    name += kind == IDENTITY_ROLE ? strlen("role/") : 0;
    s->user = identity_set_find(s->set, kind, slice_str(name));
    if (s->user == NULL) {
        return identity_fail(s->e, 404, "there is no %s '%.64s': see 'cairn %s list'", identity_kind_text(kind), name,
                             identity_kind_text(kind));
    }
    if (s->user->damage != ERRC_OK || identity_is_refused(s->set, s->user) || s->user->disabled) {
        return identity_fail(s->e, 409, "the keys of '%.64s' are refused: see 'cairn user show'", name);
    }
    s->trial.question.principal = identity_principal(s->set, s->user);
    return 200;
}

static unsigned subject_read(struct simulation *s, const char *resource, const char *action)
{
    if (strncasecmp(action, "cairn:", strlen("cairn:")) != 0) {
        return access_trial_subject(&s->trial, resource, action);
    }
    if (strpbrk(action, "*?") != NULL || operator_action_is_unknown(slice_str(action))) {
        return identity_fail(s->e, 400, "'%.64s' is not a Cairn action: 'cairn policy --help' lists them", action);
    }
    const char *refusal = access_operator_refusal(s->trial.question.principal, s->server->context.is_minio_exact);
    if (refusal != NULL) {
        return identity_fail(s->e, 409, "admin commands are refused whatever a policy says: %s", refusal);
    }
    s->trial.need = (struct access_need){ .action = action, .on = ACCESS_ON_SERVICE };
    s->trial.question.resource = slice_str("*");
    return 200;
}

static json_t *simulate(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct simulation s = { .server = query->server, .set = set, .e = e, .context = json_object_get(query->body, "context"),
                            .says = json_array() };
    json_t *json = NULL;
    access_trial_begin(&s.trial, query->process, e);
    s.trial.question.value = context_value;
    s.trial.question.data = &s;
    *ret_status = principal_find(&s, identity_body_text(query, "user"));
    if (*ret_status == 200) {
        *ret_status = subject_read(&s, identity_body_text(query, "resource"), identity_body_text(query, "action"));
    }
    if (*ret_status == 200) {
        *ret_status = decide(&s, &json);
    }
    access_trial_end(&s.trial);
    json_decref(s.says);
    return json;
}

unsigned admin_policy_simulate(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, simulate, ret_json, e);
}
