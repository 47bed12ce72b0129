#include "features/identity/iam/iam_simulate.h"

#include "features/identity/iam/access_trial.h"
#include "features/identity/iam/iam_page.h"
#include "features/identity/iam/iam_shapes.h"
#include "features/identity/iam/iam_statement.h"
#include "gateway/access/text_list.h"

#include <stdio.h>

#define INPUTS_MAX 10
#define ACTIONS_MAX 128
#define RESOURCES_MAX 128
#define CONTEXT_KEYS_MAX 64
#define CONTEXT_VALUES_MAX 64
#define CONTEXT_ARENA_BYTES (4u << 20)
#define KEY_BYTES 24
#define PAGE_STEPS_MAX      (8 * (size_t)POLICY_STEPS_MAX) /* then the page ends early */
#define BUCKET_STEPS        10000                          /* for reading and parsing a bucket's documents */

struct simulation {
    struct iam_call *call;
    struct principal principal;              /* a copy, with the policies that were sent; nobody takes a reference */
    struct query_call context;               /* only its condition keys: those that were sent, none of the call's own */
    struct policy *inputs[INPUTS_MAX + 1];   /* and a boundary */
    struct slice input_texts[INPUTS_MAX + 1];
    size_t input_count;
    const struct identity *holder;   /* NULL: only the policies that were sent count */
    struct policy_request sent_keys; /* answers from `context` */
    struct enc missing_keys;         /* list: those that the current decision has asked for in vain */
    bool asks_buckets;
    size_t steps; /* of all results so far */
};

/* ---- what is sent ---- */

static bool inputs_read(struct simulation *s, const char *list, size_t most)
{
    struct query_call *query = s->call->query;
    size_t count = 0;
    if (!query_member_count(query, list, most, &count)) {
        return false;
    }
    for (size_t i = 1; i <= count; i++) {
        const char *text = query_member(query, list, i, NULL);
        struct error e = ERROR_INIT;
        const struct policy_scope scope = { .kind = POLICY_IDENTITY, .star_is_iam = true, .is_strict = true };
        if (policy_parse(slice_str(text != NULL ? text : ""), &scope, &s->inputs[s->input_count], &e) != ERRC_OK) {
            return query_fail(query, 400, "InvalidInput", "%s.member.%zu: %s", list, i, e.text);
        }
        s->input_texts[s->input_count] = slice_str(text != NULL ? text : "");
        policy_name_set(s->inputs[s->input_count++], slice_str(arena_format(&query->arena, "%s.%zu", list, i)));
    }
    return true;
}

static bool policies_read(struct simulation *s)
{
    struct principal *principal = &s->principal;
    if (!inputs_read(s, "PolicyInputList", INPUTS_MAX)) {
        return false;
    }
    const size_t his = principal->policy_count, sent = s->input_count;
    const struct policy **all = arena_alloc(&s->call->query->arena, (his + sent + 1) * sizeof(*all));
    if (!inputs_read(s, "PermissionsBoundaryPolicyInputList", 1)) {
        return false;
    }
    for (size_t i = 0; i < his + s->input_count; i++) {
        all[i] = i < his ? principal->policies[i] : s->inputs[i - his];
    }
    principal->policies = all;
    principal->policy_count = his + sent;
    if (s->input_count > sent) {
        principal->limits[PRINCIPAL_BOUNDARY] = (struct principal_limit){ true, &all[his + sent], 1 };
    }
    return true;
}

/* A key's type is not asked: it is the condition's operator that says how a value is read. */
static bool context_read(struct simulation *s)
{
    struct query_call *query = s->call->query;
    size_t count = 0, values = 0;
    if (!query_member_count(query, "ContextEntries", CONTEXT_KEYS_MAX, &count)) {
        return false;
    }
    for (size_t i = 1; i <= count; i++) {
        const char *name = query_member(query, "ContextEntries", i, "ContextKeyName");
        const char *list = arena_format(&query->arena, "ContextEntries.member.%zu.ContextKeyValues", i);
        if (name == NULL || !query_member_count(query, list, CONTEXT_VALUES_MAX, &values)) {
            return query_fail(query, 400, "InvalidInput", "A context entry must have a ContextKeyName");
        }
        for (size_t j = 1; j <= values; j++) {
            const char *value = query_member(query, list, j, NULL);
            query_context_add(&s->context, "", slice_str(name), slice_str(value != NULL ? value : ""));
        }
    }
    return true;
}

/* ---- what would be decided ---- */

static bool context_value(void *data, struct slice key, struct policy_values *ret)
{
    struct simulation *s = data;
    if (s->sent_keys.value(s->sent_keys.data, key, ret) && ret->count > 0) {
        return true;
    }
    size_t count = 0;
    for (struct slice rest = enc_slice(&s->missing_keys), noted; text_list_next(&rest, &noted); count++) {
        if (s3_names_equal(noted, key)) {
            return false;
        }
    }
    if (count < CONTEXT_KEYS_MAX) {
        enc_bytes(&s->missing_keys, key);
    }
    return false;
}

static struct iam_policy_source source_find(const struct simulation *s, const struct access_ground *ground)
{
    for (size_t i = 0; i < s->input_count; i++) {
        if (iam_statement_is_of(ground, s->inputs[i])) {
            return (struct iam_policy_source){ .type = "none", .text = s->input_texts[i] };
        }
    }
    return iam_statement_source(s->call, s->holder, ground);
}

static void reasons_write(const struct simulation *s, const struct access_ground *ground)
{
    struct enc *out = s->call->out;
    s3_xml_open(out, "MatchedStatements");
    if (ground->statement > 0) {
        iam_statement_write(out, ground, source_find(s, ground));
    }
    s3_xml_raw(out, "</MatchedStatements><MissingContextValues>");
    for (struct slice rest = enc_slice(&s->missing_keys), key; text_list_next(&rest, &key);) {
        s3_xml_element(out, "member", key);
    }
    s3_xml_close(out, "MissingContextValues");
}

static void result_write(const struct simulation *s, const struct policy_request *request, bool allowed, const struct access_ground *ground)
{
    struct enc *out = s->call->out;
    const char *denial = ground->statement > 0 ? "explicitDeny" : "implicitDeny";
    s3_xml_open(out, "member");
    s3_xml_element(out, "EvalActionName", request->action);
    s3_xml_element(out, "EvalResourceName", request->resource);
    s3_xml_element_str(out, "EvalDecision", allowed ? "allowed" : denial);
    reasons_write(s, ground);
    if (!slice_equal_str(request->resource, "*")) {
        s3_xml_raw(out, "<ResourceSpecificResults><member>");
        s3_xml_element(out, "EvalResourceName", request->resource);
        s3_xml_element_str(out, "EvalResourceDecision", allowed ? "allowed" : denial);
        reasons_write(s, ground);
        s3_xml_raw(out, "</member></ResourceSpecificResults>");
    }
    s3_xml_close(out, "member");
}

/* What is not about a bucket of the caller's account is decided by the principal's own policies: another account's counts as absent. */
static bool one_run(struct simulation *s, const char *action, const char *resource)
{
    const struct principal *caller = s->call->query->principal;
    struct policy_budget budget = { 0 };
    struct policy_request request = query_request(&s->context, action, slice_str(resource));
    s->sent_keys = request;
    enc_reset(&s->missing_keys);
    request.value = context_value;
    request.data = s;
    request.budget = &budget;
    struct access_ground ground = { .by = ACCESS_UNDECIDED };
    struct access_trial trial;
    struct error e = ERROR_INIT;
    const char *why;
    bool allowed = false;
    access_trial_begin(&trial, s->call->query->process, &e);
    trial.question.principal = request.principal;
    trial.question.value = request.value;
    trial.question.data = request.data;
    trial.question.ground = &ground;
    trial.question.budget = &budget;
    trial.question.lookup_steps = request.lookup_steps;
    trial.only_owner = caller->kind == PRINCIPAL_ROOT ? SLICE_EMPTY : caller->account.canonical_id;
    const bool is_of_bucket = s->asks_buckets && slice_starts(request.resource, slice_str(ACCESS_TRIAL_ARN_PREFIX)) &&
                              access_trial_subject(&trial, resource, action) == 200;
    const unsigned status = is_of_bucket ? access_trial_decide(&trial, &allowed, &why) : 404;
    result_write(s, &request, status == 404 ? access_allows(&request, &ground) : allowed, &ground);
    access_trial_end(&trial);
    s->steps += budget.steps + (is_of_bucket ? BUCKET_STEPS : 0);
    if (policy_budget_is_spent(&budget)) {
        return query_fail(s->call->query, 400, "PolicyEvaluation", "%s would be denied: " POLICY_BUDGET_REFUSAL, action);
    }
    return status != 503 || query_fail_unavailable(s->call->query, &e);
}

static bool is_action(const char *text)
{
    return text != NULL && strlen(text) <= IDENTITY_NAME_BYTES_MAX && strchr(text, ':') != NULL && strpbrk(text, "*?") == NULL;
}

static bool results_write(struct simulation *s)
{
    struct query_call *query = s->call->query;
    struct iam_page page;
    size_t actions = 0, resources = 0;
    if (!iam_page_begin(s->call, &page) || !query_member_count(query, "ActionNames", ACTIONS_MAX, &actions) ||
        !query_member_count(query, "ResourceArns", RESOURCES_MAX, &resources)) {
        return false;
    }
    const size_t each = resources > 0 ? resources : 1;
    s3_xml_open(s->call->out, "EvaluationResults");
    for (size_t i = 0; i < actions * each && !page.is_truncated; i++) {
        char key[KEY_BYTES];
        (void)snprintf(key, sizeof(key), "%08zu", i);
        if (slice_compare(slice_str(key), page.marker) <= 0 || !iam_page_takes(&page, slice_str(key))) {
            continue;
        }
        const char *action = query_member(query, "ActionNames", i / each + 1, NULL);
        const char *resource = resources > 0 ? query_member(query, "ResourceArns", i % each + 1, NULL) : "*";
        if (!is_action(action) || resource == NULL || strlen(resource) > IAM_ARN_CHARACTERS_MAX) {
            return query_fail(query, 400, "InvalidInput",
                              "Specify each action in full, such as s3:GetObject, and each resource by its ARN");
        }
        if (!query_has_client(query) || !one_run(s, action, resource)) {
            return false;
        }
        if (s->steps > PAGE_STEPS_MAX) {
            page.left = 0;
        }
    }
    s3_xml_close(s->call->out, "EvaluationResults");
    return iam_page_end(&page);
}

static bool simulate(struct iam_call *call, const struct principal *principal, const struct identity *holder)
{
    const bool asks_buckets = holder != NULL && holder->kind != IDENTITY_GROUP;
    struct simulation s = { .call = call, .asks_buckets = asks_buckets, .principal = {
        .kind = principal->kind, .owns_account = principal->owns_account, .account = principal->account, .name = principal->name,
        .full_name = principal->full_name, .user_id = principal->user_id, .arn = principal->arn, .role_arn = principal->role_arn,
        .policies = principal->policies, .policy_count = principal->policy_count, .keys = principal->keys,
        .key_count = principal->key_count, .limits[PRINCIPAL_BOUNDARY] = principal->limits[PRINCIPAL_BOUNDARY] } };
    s.holder = holder;
    s.context.principal = &s.principal;
    arena_init(&s.context.arena, CONTEXT_ARENA_BYTES);
    const bool ok = policies_read(&s) && context_read(&s) && results_write(&s);
    for (size_t i = 0; i < s.input_count; i++) {
        policy_destroy(s.inputs[i]);
    }
    enc_free(&s.missing_keys);
    enc_free(&s.context.context);
    arena_done(&s.context.arena);
    return ok;
}

bool iam_simulate_custom(struct iam_call *call)
{
    return simulate(call, &(struct principal){ .kind = PRINCIPAL_USER, .account = call->query->principal->account }, NULL);
}

bool iam_simulate_principal(struct iam_call *call)
{
    const char *arn;
    if (!query_arn(call->query, "PolicySourceArn", &arn)) {
        return false;
    }
    const struct identity *source = identity_set_by_arn(call->set, slice_str(arn));
    if (!iam_is_visible(call, source) || source->kind == IDENTITY_POLICY || source->kind == IDENTITY_PROVIDER) {
        return query_authorize(call->query, "iam:SimulatePrincipalPolicy", slice_str(arn)) && iam_absent(call, "user, group or role", arn);
    }
    if (!iam_authorize(call, source, slice_str(arn))) {
        return false;
    }
    if (source->disabled || identity_is_refused(call->set, source)) {
        return query_fail(call->query, 400, "InvalidInput",
                          "All requests of this identity are denied: it is disabled, or one of its policies cannot be read");
    }
    return simulate(call, identity_principal(call->set, source), source);
}
