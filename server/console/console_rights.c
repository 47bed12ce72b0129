/* Tells the pages what the user may do, so that they can hide the rest. */
#include "features/identity/iam/access_trial.h"
#include "features/service/service_context.h"
#include "server/console/console_actions.h"

#define CHECKS_MAX         100
#define ACTION_BYTES_MAX   128
#define RESOURCE_BYTES_MAX 2048

bool console_allows(struct query_call *call, const struct principal *principal, const char *action, struct slice resource)
{
    struct policy_request request = query_request(call, action, resource);
    request.principal = principal;
    return access_allows(&request, NULL);
}

bool console_denies(struct query_call *call, const struct principal *principal, const char *action, struct slice resource)
{
    struct policy_request request = query_request(call, action, resource);
    request.principal = principal;
    return access_is_denied(&request);
}

bool console_may_operate(struct query_call *call, const struct principal *principal, const char *operator_action)
{
    return access_operator_refusal(principal, call->process->is_minio_exact) == NULL &&
           console_allows(call, principal, operator_action, slice_str("*"));
}

/* Returns an HTTP status. For a bucket that does not exist, the user's own policies decide. */
static unsigned s3_check(struct query_call *call, const struct policy_request *request, bool *ret_allowed, struct error *e)
{
    struct access_trial trial;
    const char *why = NULL;
    access_trial_begin(&trial, call->process, e);
    trial.question.principal = request->principal;
    trial.question.value = request->value;
    trial.question.data = request->data;
    trial.question.assume = request->assume;
    unsigned status = access_trial_subject(&trial, (const char *)request->resource.data, (const char *)request->action.data);
    if (status == 200) {
        status = access_trial_decide(&trial, ret_allowed, &why);
    }
    access_trial_end(&trial);
    if (status != 404) {
        return status;
    }
    *ret_allowed = access_allows(request, NULL);
    return 200;
}

static bool check_run(struct query_call *call, const char *action, const char *resource, bool *ret_allowed)
{
    struct policy_request request = query_request(call, action, slice_str(resource));
    struct error e = ERROR_INIT;
    request.assume = POLICY_ASSUME_BEST;
    if (s3_name_starts(request.action, "s3:")) {
        const unsigned status = s3_check(call, &request, ret_allowed, &e);
        return status == 200 || console_fail(call, status, &e);
    }
    if (s3_name_starts(request.action, "cairn:")) {
        *ret_allowed = console_may_operate(call, call->principal, action);
        return true;
    }
    const bool may_use_api = !s3_name_starts(request.action, "iam:") || session_acts_as_key(call->principal->session);
    *ret_allowed = may_use_api && access_allows(&request, NULL);
    return true;
}

static bool checks_run(struct query_call *call, const json_t *checks, json_t *results)
{
    if (!json_is_array(checks) || json_array_size(checks) > CHECKS_MAX) {
        return query_fail(call, 400, "ValidationError", "Checks must be a JSON array of at most %d items.", CHECKS_MAX);
    }
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const char *action, *resource;
        bool is_allowed = false;
        if (json_unpack(json_array_get(checks, i), "[ss!]", &action, &resource) != 0 || strlen(action) > ACTION_BYTES_MAX ||
            strlen(resource) > RESOURCE_BYTES_MAX) {
            return query_fail(call, 400, "ValidationError", "Each check must be a pair of an action and an ARN.");
        }
        if (!query_has_client(call) || !check_run(call, action, resource, &is_allowed)) {
            return false;
        }
        (void)json_array_append_new(results, json_boolean(is_allowed));
    }
    return true;
}

bool console_access_check(struct query_call *call, struct identity_set *set)
{
    const char *text = query_text(call, "Checks");
    json_t *checks = text != NULL ? json_loads(text, 0, NULL) : NULL, *results = json_array();
    const bool ok = checks_run(call, checks, results) && console_answer(call, json_pack("{s:O}", "allowed", results));
    (void)set;
    json_decref(checks);
    json_decref(results);
    return ok;
}
