#include "features/identity/iam/query_form.h"

#include "features/identity/iam/iam_actions.h"
#include "features/identity/iam/sts_actions.h"
#include "gateway/s3/s3_uri.h"

#define PARAMS_MAX 1024

static bool text_decode(struct query_call *call, struct slice raw, struct slice *ret)
{
    uint8_t *text = arena_zalloc(&call->arena, raw.len + 1);
    *ret = slice_of(text, 0);
    return s3_uri_decode(raw, true, text, &ret->len) && memchr(text, '\0', ret->len) == NULL && s3_utf8_valid(*ret);
}

static bool params_add(struct query_call *call, struct slice form)
{
    while (form.len > 0) {
        const uint8_t *end = memchr(form.data, '&', form.len);
        const struct slice pair = slice_of(form.data, end != NULL ? (size_t)(end - form.data) : form.len);
        const uint8_t *equals = pair.len > 0 ? memchr(pair.data, '=', pair.len) : NULL;
        const size_t name_len = equals != NULL ? (size_t)(equals - pair.data) : pair.len;
        struct s3_param param = { .name = SLICE_EMPTY };
        form = slice_skip(form, pair.len + 1);
        if (pair.len == 0) {
            continue;
        }
        if (call->param_count == PARAMS_MAX || !text_decode(call, slice_of(pair.data, name_len), &param.name) ||
            !text_decode(call, slice_skip(pair, name_len + 1), &param.value)) {
            return query_fail(call, 400, "MalformedQueryString", "Parameters must be URL-encoded UTF-8, and at most %d are allowed",
                              PARAMS_MAX);
        }
        if (query_text(call, (const char *)param.name.data) != NULL) {
            return query_fail(call, 400, "MalformedQueryString", "%.64s is given twice", (const char *)param.name.data);
        }
        call->params[call->param_count++] = param;
    }
    return true;
}

static bool is_heeded(const struct query_action *action, struct slice name)
{
    const size_t len = strcspn((const char *)name.data, ".");
    if (slice_equal_str(name, "Action") || slice_equal_str(name, "Version") || s3_name_starts(name, "x-amz-")) {
        return true;
    }
    for (const char *at = action->parameters; *at != '\0'; at += strspn(at, " ")) {
        const size_t its = strcspn(at, " ");
        if (its == len && memcmp(at, name.data, len) == 0) {
            return true;
        }
        at += its;
    }
    return false;
}

static const struct query_service *service_of(const char *version)
{
    if (strcmp(version, iam_service.version) == 0) {
        return &iam_service;
    }
    return strcmp(version, sts_service.version) == 0 ? &sts_service : NULL;
}

static bool action_find(struct query_call *call)
{
    const char *action = query_text(call, "Action"), *version = query_text(call, "Version");
    if (call->service != NULL) { /* chosen by the path */
        version = call->service->version;
    }
    if (action == NULL || version == NULL) {
        return query_fail(call, 400, action == NULL ? "MissingAction" : "MissingParameter", "A call must have an Action and a Version");
    }
    call->service = call->service != NULL ? call->service : service_of(version);
    call->action = call->service != NULL ? call->service->find(slice_str(action)) : NULL;
    if (call->action == NULL) {
        return query_fail(call, 400, "InvalidAction", "Could not find operation %.64s for version %.16s", action, version);
    }
    for (size_t i = 0; i < call->param_count; i++) {
        if (!is_heeded(call->action, call->params[i].name)) {
            return query_fail(call, 400, "ValidationError", "%s does not support the parameter %.64s", action,
                              (const char *)call->params[i].name.data);
        }
    }
    return true;
}

static size_t pairs_count(struct slice form)
{
    size_t count = 1;
    for (size_t i = 0; i < form.len; i++) {
        count += form.data[i] == '&';
    }
    return count;
}

bool query_form_read(struct query_call *call, struct slice query, struct slice body)
{
    const size_t count = pairs_count(query) + pairs_count(body);
    call->params = arena_alloc(&call->arena, (count < PARAMS_MAX ? count : PARAMS_MAX) * sizeof(*call->params));
    return params_add(call, query) && params_add(call, body) && action_find(call);
}
