#include "server/s3_port/kms_door.h"

#include "common/http/http_request.h"
#include "features/kms/kms_request.h"

#define NAMES_MAX 3

/* In the call's arena. */
struct door_action {
    struct query_action action;
    struct query_call *call;
    struct slice body;
    struct kms_request request;
};

static void answer_write(const struct query_call *call, const char *id, struct enc *out)
{
    (void)id;
    if (call->code == NULL) {
        enc_raw(out, call->out.data, call->out.len);
        return;
    }
    static const char *const renamed[][2] = { { "InvalidClientTokenId", "UnrecognizedClientException" },
                                              { "SignatureDoesNotMatch", "InvalidSignatureException" },
                                              { "RequestExpired", "InvalidSignatureException" },
                                              { "ServiceUnavailable", "ServiceUnavailable" }, { "ValidationError", "ValidationException" } };
    const bool has_suffix = strstr(call->code, "Exception") != NULL;
    json_t *json = json_pack("{s:o,s:o?}", "__type", json_sprintf("%s%s", call->code, has_suffix ? "" : "Exception"), "message",
                             json_string(call->message));
    for (size_t i = 0; i < sizeof(renamed) / sizeof(renamed[0]); i++) {
        if (strcmp(call->code, renamed[i][0]) == 0) {
            (void)json_object_set_new(json, "__type", json_string(renamed[i][1]));
        }
    }
    const size_t len = json_dumpb(json, NULL, 0, JSON_COMPACT);
    (void)json_dumpb(json, (char *)enc_reserve(out, len), len, JSON_COMPACT);
    json_decref(json);
}

const struct query_service kms_service = { .name = "kms", .content_type = "application/x-amz-json-1.1", .answer_write = answer_write };

/* For the record of the change. */
static void names_note(struct query_call *call, const struct kms_request *request)
{
    static const char *const names[NAMES_MAX] = { "KeyId", "AliasName", "TargetKeyId" };
    call->params = arena_alloc(&call->arena, NAMES_MAX * sizeof(*call->params));
    for (size_t i = 0; i < NAMES_MAX; i++) {
        const char *text = kms_text(request->in, names[i]);
        text = *text != '\0' ? text : kms_text(json_object_get(request->out, "KeyMetadata"), names[i]);
        if (*text != '\0') {
            call->params[call->param_count++] =
                (struct s3_param){ .name = slice_str(names[i]), .value = slice_str(arena_format(&call->arena, "%s", text)) };
        }
    }
}

static void on_done(struct kms_request *request)
{
    struct query_call *call = container_of(request, struct door_action, request)->call;
    const struct kms_fault *fault = &request->fault;
    if (fault->trouble != KMS_FINE) {
        (void)query_fail(call, fault->trouble == KMS_UNAVAILABLE ? 503 : 400, kms_trouble_names(fault->trouble)->type, "%s", fault->message);
    } else {
        const size_t len = json_dumpb(request->out, NULL, 0, JSON_COMPACT);
        (void)json_dumpb(request->out, (char *)enc_reserve(&call->out, len), len, JSON_COMPACT);
    }
    call->has_asked_policies = request->has_asked_policies;
    call->wait_ms = request->wait_ms;
    names_note(call, request);
    kms_request_end(request);
    call->end(call);
}

static bool action_run(struct query_call *call)
{
    struct door_action *at = container_of((struct query_action *)(uintptr_t)call->action, struct door_action, action);
    struct kms_request *request = &at->request;
    request->kms = kms_of(call->process);
    request->who = (struct key_asker){ call->principal, http_client_address(call->http), call->http->client_uses_tls, SLICE_EMPTY };
    memcpy(request->account, call->principal->account.number.data, ACCOUNT_NUMBER_BYTES);
    request->in = at->body.len > 0 ? json_loadb((const char *)at->body.data, at->body.len, JSON_REJECT_DUPLICATES, NULL) : json_object();
    request->done = on_done;
    if (kms_request_start(request)) {
        on_done(request);
    }
    return true;
}

bool kms_call_begin(struct query_call *call, struct slice body)
{
    const struct slice name = slice_skip(http_header_find(call->http, KMS_TARGET_HEADER), strlen(KMS_TARGET_PREFIX));
    const struct kms_action *action = kms_action_find(name);
    call->service = &kms_service;
    if (action == NULL) {
        return query_fail(call, 400, "UnsupportedOperationException",
                          "This operation is not supported: keys are symmetric, and have no grants, imported material or replicas");
    }
    struct door_action *at = arena_alloc(&call->arena, sizeof(*at));
    *at = (struct door_action){ .action = { action->name, action_run, "", QUERY_ENDS_ITSELF | (action->is_recorded ? QUERY_RECORDED : 0) },
                                .call = call, .body = body, .request.action = action };
    call->action = &at->action;
    return true;
}
