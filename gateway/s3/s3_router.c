#include "gateway/s3/s3_router.h"

#include "common/base/assert.h"
#include "gateway/s3/s3_name.h"

#define ROUTER_CONFLICT_MAX 8 /* subresources that a refusal names */

static const struct s3_operation_row router_rows[S3_OPERATION_COUNT] = {
    [S3_OPERATION_NONE] = { "Unknown", "", S3_RESOURCE_SERVICE, "", "", "", 0, false, "" },
#define X(name, text, method, resource, query, query_two, header, wave, offered, action) \
    [S3_OPERATION_##name] = { text, method, S3_RESOURCE_##resource, query, query_two, header, wave, offered, action },
    S3_OPERATION_MAP(X)
#undef X
};

/* What a refusal says: AWS's own sentence blames a header, which few of these have. */
static const char *const router_refusals[S3_OPERATION_COUNT] = {
#define X(name, text, method, resource, query, query_two, header, wave, offered, action) [S3_OPERATION_##name] = text " is not supported.",
    S3_OPERATION_MAP(X)
#undef X
};

const struct s3_operation_row *s3_operation_row(enum s3_operation op)
{
    ASSERT(op > S3_OPERATION_NONE);
    ASSERT(op < S3_OPERATION_COUNT);
    return &router_rows[op];
}

const char *s3_operation_name(enum s3_operation op)
{
    ASSERT(op < S3_OPERATION_COUNT);
    return router_rows[op].name;
}

bool s3_operation_implemented(enum s3_operation op)
{
    ASSERT(op < S3_OPERATION_COUNT);
    return router_rows[op].implemented;
}

/* The first operation that a query name selects, on whatever resource and method; NONE: it selects nothing. */
static int router_subresource(const struct s3_request *request, struct slice name)
{
    for (int op = 1; op < S3_OPERATION_COUNT && name.len > 0; op++) {
        if (slice_equal_str(name, router_rows[op].query)) {
            /* Only buckets are listed, or have a journal; on a key these names mean nothing. */
            bool is_buckets = op == S3_OPERATION_LIST_OBJECTS_V2 || op == S3_OPERATION_LISTEN_BUCKET_NOTIFICATION ||
                              op == S3_OPERATION_READ_BUCKET_CHANGES;
            /* An object may have been fetched with such a parameter before it meant something. */
            bool is_puts = op == S3_OPERATION_REPLICATE_ATTRIBUTES && !slice_equal_str(request->method, "PUT");
            return (is_buckets && request->key.len > 0) || is_puts ? S3_OPERATION_NONE : op;
        }
    }
    return S3_OPERATION_NONE;
}

/* uploadId selects operations of its own, but with part= it is what GetPart needs besides. */
static bool router_is_second(const struct s3_request *request, struct slice name)
{
    bool is_second = false;
    for (int op = 1; op < S3_OPERATION_COUNT; op++) {
        const struct s3_operation_row *row = &router_rows[op];
        is_second = is_second || (slice_equal_str(name, row->query_two) && s3_param_get(request, row->query) != NULL);
    }
    return is_second;
}

/* Names them all, in order, as S3 does. */
static enum s3_error router_conflict(const struct s3_request *request, const bool *given, struct s3_error_info *err)
{
    const char *names[ROUTER_CONFLICT_MAX];
    size_t count = 0;
    for (int op = 1; op < S3_OPERATION_COUNT; op++) {
        size_t at = count;
        if (!given[op] || count == ROUTER_CONFLICT_MAX) {
            continue;
        }
        for (; at > 0 && strcmp(names[at - 1], router_rows[op].query) > 0; at--) {
            names[at] = names[at - 1];
        }
        names[at] = router_rows[op].query;
        count++;
    }
    const char *text = "Conflicting query string parameters: ";
    for (size_t i = 0; i < count && text != NULL; i++) {
        text = arena_format(request->arena, "%s%s%s", text, i > 0 ? ", " : "", names[i]);
    }
    return s3_fail_argument(err, text, "ResourceType", slice_str(names[0]));
}

/* *ret_name "" when there is none. */
static enum s3_error router_find_subresource(const struct s3_request *request, const char **ret_name,
                                             struct s3_error_info *err)
{
    bool given[S3_OPERATION_COUNT] = { false }; /* first rows of the subresources */
    unsigned count = 0;
    *ret_name = "";
    for (size_t i = 0; i < request->param_count; i++) {
        int op = router_subresource(request, request->params[i].name);
        if (op != S3_OPERATION_NONE && !router_is_second(request, request->params[i].name)) {
            count += op != S3_OPERATION_LISTEN_BUCKET_NOTIFICATION || !given[op]; /* that one comes once for each event */
            given[op] = true;
            *ret_name = router_rows[op].query;
        }
    }
    if (count > 1) {
        return router_conflict(request, given, err);
    }
    static const char *const once[] = { "partNumber", "versionId", "id", "annotationName" };
    for (size_t i = 0; i < sizeof(once) / sizeof(once[0]); i++) {
        if (s3_param_count(request, once[i]) > 1) {
            return s3_fail_argument(err, "A query parameter may be given only once", once[i], SLICE_EMPTY);
        }
    }
    return S3_ERROR_NONE;
}

static bool router_header_present(const struct s3_request *request, const struct s3_operation_row *row)
{
    struct slice value;
    return s3_value_get(request, row->header, &value);
}

#define CONTROL_PATH "/v20180820"
#define CONTROL_TAGS "tags/" /* of the key */

/* By the path: of a call for tags the bucket is another by now. */
bool s3_route_is_control(const struct s3_request *request)
{
    struct slice account;
    struct slice rest = slice_skip(request->path, strlen(CONTROL_PATH));
    return !request->is_virtual_hosted && slice_starts(request->path, slice_str(CONTROL_PATH)) && (rest.len == 0 || rest.data[0] == '/') &&
           s3_value_get(request, "x-amz-account-id", &account);
}

/* arn:PARTITION:s3:::NAME. Other resources that S3 Control tags are not here. */
static enum s3_error router_tagged(struct s3_request *request, struct s3_error_info *err)
{
    struct slice rest = slice_skip(request->key, strlen(CONTROL_TAGS));
    const uint8_t *middle = rest.len > 0 ? memmem(rest.data, rest.len, ":s3:::", 6) : NULL;
    struct slice name = middle != NULL ? slice_skip(rest, (size_t)(middle - rest.data) + 6) : SLICE_EMPTY;
    if (!slice_starts(rest, slice_str("arn:aws")) || !s3_bucket_name_valid(name)) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "Only buckets can be tagged with this operation.");
    }
    request->bucket = name;
    request->key = SLICE_EMPTY;
    return S3_ERROR_NONE;
}

static enum s3_resource router_resource(const struct s3_request *request)
{
    if (!request->is_virtual_hosted && slice_equal_str(request->bucket, "WriteGetObjectResponse")) {
        return S3_RESOURCE_RESPONSE;
    }
    if (s3_route_is_control(request)) {
        return slice_starts(request->key, slice_str(CONTROL_TAGS)) ? S3_RESOURCE_TAGGED : S3_RESOURCE_ACCOUNT;
    }
    return request->key.len > 0      ? S3_RESOURCE_OBJECT
           : request->bucket.len > 0 ? S3_RESOURCE_BUCKET
                                     : S3_RESOURCE_SERVICE;
}

/* The selection for an archive does not fit in a URL, so that operation can also be posted. */
static bool router_takes_method(int op, struct slice method)
{
    return slice_equal_str(method, router_rows[op].method) || (op == S3_OPERATION_GET_BUCKET_ARCHIVE && slice_equal_str(method, "POST"));
}

/* The row with the most selectors of those whose selectors are all there. */
static enum s3_operation router_match(const struct s3_request *request, enum s3_resource resource,
                                      const char *subresource, bool *ret_lacks_second)
{
    enum s3_operation best = S3_OPERATION_NONE;
    int best_score = -1;
    *ret_lacks_second = false;
    for (int op = 1; op < S3_OPERATION_COUNT; op++) {
        const struct s3_operation_row *row = &router_rows[op];
        if (row->resource != resource || !router_takes_method(op, request->method) || strcmp(row->query, subresource) != 0) {
            continue;
        }
        if (row->query_two[0] != '\0' && s3_param_get(request, row->query_two) == NULL) {
            *ret_lacks_second = true;
            continue;
        }
        if (row->header[0] != '\0' && !router_header_present(request, row)) {
            continue;
        }
        int score = (row->query_two[0] != '\0') * 2 + (row->header[0] != '\0');
        if (score > best_score) {
            best = (enum s3_operation)op;
            best_score = score;
        }
    }
    return best;
}

/* No signature could make an operation of it, and nothing of a bucket is told by saying so (S3-SURFACE B7). */
static bool router_is_nonsense(const struct s3_request *request, enum s3_resource resource, const char *subresource)
{
    bool is_post = slice_equal_str(request->method, "POST") && subresource[0] == '\0';
    return (is_post && resource == S3_RESOURCE_OBJECT) ||
           (is_post && resource == S3_RESOURCE_SERVICE && s3_param_get(request, "Action") == NULL) ||
           (resource == S3_RESOURCE_OBJECT && slice_equal_str(request->method, "PUT") && strcmp(subresource, "uploadId") == 0);
}

static enum s3_error router_refuse(const struct s3_request *request, enum s3_resource resource,
                                   const char *subresource, bool lacks_second, struct s3_error_info *err)
{
    static const char *const types[] = { "SERVICE", "BUCKET", "OBJECT", "ANY", "RESPONSE", "ACCOUNT", "RESOURCE" };
    if (strcmp(subresource, "torrent") == 0 && resource == S3_RESOURCE_BUCKET) {
        return s3_fail(err, S3_ERROR_REQUEST_TORRENT_OF_BUCKET, NULL);
    }
    if (strcmp(subresource, "logging") == 0 && resource == S3_RESOURCE_OBJECT) {
        return s3_fail(err, S3_ERROR_NO_LOGGING_STATUS_FOR_KEY, NULL);
    }
    if (strcmp(subresource, "versions") == 0 && resource == S3_RESOURCE_OBJECT) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "There is no such thing as the ?versions sub-resource for a key");
    }
    if (strcmp(subresource, "uploads") == 0 && resource == S3_RESOURCE_OBJECT && slice_equal_str(request->method, "GET")) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "Key is not expected for the GET method ?uploads subresource");
    }
    if (lacks_second && !router_is_nonsense(request, resource, subresource)) {
        return s3_fail_argument(err, "A query parameter that this operation needs is missing", "ResourceType",
                                slice_str(subresource));
    }
    enum s3_error code = s3_fail(err, S3_ERROR_METHOD_NOT_ALLOWED, NULL);
    s3_error_add(err, "Method", request->method);
    s3_error_add(err, "ResourceType", slice_str(subresource[0] != '\0' ? subresource : types[resource]));
    return code;
}

const char *s3_route_allowed(const struct s3_request *request)
{
    static const char *const methods[] = { "DELETE", "GET", "HEAD", "POST", "PUT" };
    const char *subresource = "";
    const char *text = "";
    enum s3_resource resource = router_resource(request);
    if (router_find_subresource(request, &subresource, NULL) != S3_ERROR_NONE) {
        return text;
    }
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]) && text != NULL; i++) {
        bool is_taken = false;
        for (int op = 1; op < S3_OPERATION_COUNT; op++) {
            const struct s3_operation_row *row = &router_rows[op];
            is_taken = is_taken || (row->resource == resource && strcmp(row->query, subresource) == 0 &&
                                    router_takes_method(op, slice_str(methods[i])));
        }
        if (is_taken) {
            text = arena_format(request->arena, "%s%s%s", text, text[0] != '\0' ? ", " : "", methods[i]);
        }
    }
    return text != NULL ? text : "";
}

static bool router_method_known(struct slice method)
{
    static const char *const methods[] = { "GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS", "PATCH", "TRACE", "CONNECT" };
    bool is_known = false;
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        is_known = is_known || slice_equal_str(method, methods[i]);
    }
    return is_known;
}

static enum s3_error router_check_values(const struct s3_request *request, struct s3_error_info *err)
{
    if (request->operation == S3_OPERATION_LIST_OBJECTS_V2) {
        struct slice value = s3_param_get(request, "list-type")->value;
        if (!slice_equal_str(value, "2")) {
            return s3_fail_argument(err, "Invalid List Type specified in Request", "list-type", value);
        }
    }
    /* What makes versions cannot be told which. */
    const struct s3_param *version = s3_param_get(request, "versionId");
    switch (request->operation) {
    case S3_OPERATION_PUT_OBJECT:
    case S3_OPERATION_POST_OBJECT:
    case S3_OPERATION_COPY_OBJECT:
    case S3_OPERATION_RENAME_OBJECT:
    case S3_OPERATION_CREATE_MULTIPART_UPLOAD:
    case S3_OPERATION_UPLOAD_PART:
    case S3_OPERATION_UPLOAD_PART_COPY:
    case S3_OPERATION_COMPLETE_MULTIPART_UPLOAD:
    case S3_OPERATION_DELETE_BUCKET: /* the key was empty */
        if (version != NULL) {
            return s3_fail_argument(err, "This operation does not accept a version-id.", "versionId", version->value);
        }
        break;
    default:
        break;
    }
    /* A part number must not write or delete the whole object, nor end its upload. */
    bool is_whole = request->operation == S3_OPERATION_PUT_OBJECT || request->operation == S3_OPERATION_COPY_OBJECT ||
                    request->operation == S3_OPERATION_APPEND_OBJECT || request->operation == S3_OPERATION_DELETE_OBJECT ||
                    request->operation == S3_OPERATION_ABORT_MULTIPART_UPLOAD || request->operation == S3_OPERATION_RENAME_OBJECT;
    if (is_whole && s3_param_get(request, "partNumber") != NULL) {
        return s3_fail_argument(err, "This operation applies to a whole object or upload, not to a part", "partNumber",
                                slice_str("partNumber"));
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_route(struct s3_request *request, struct s3_error_info *err)
{
    const char *subresource = "";
    enum s3_resource resource = router_resource(request);
    struct slice source;
    if (!router_method_known(request->method)) {
        return s3_fail(err, S3_ERROR_INVALID_HTTP_METHOD, NULL);
    }
    if (!slice_equal_str(request->method, "PUT") && s3_value_get(request, "x-amz-copy-source", &source)) {
        return s3_fail_argument(err, "You can only specify a copy source header for copy requests.", "x-amz-copy-source", source);
    }
    if (slice_equal_str(request->method, "OPTIONS") && resource != S3_RESOURCE_SERVICE) {
        request->operation = S3_OPERATION_PREFLIGHT;
    } else if (resource == S3_RESOURCE_ACCOUNT && !slice_equal_str(request->key, "configuration/publicAccessBlock")) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, NULL); /* jobs, and what else S3 Control has */
    } else {
        enum s3_error code = router_find_subresource(request, &subresource, err);
        if (code != S3_ERROR_NONE) {
            return code;
        }
        bool lacks_second = false;
        request->operation = router_match(request, resource, subresource, &lacks_second);
        if (request->operation == S3_OPERATION_NONE) {
            request->is_nonsense = router_is_nonsense(request, resource, subresource);
            return router_refuse(request, resource, subresource, lacks_second, err);
        }
        if (resource == S3_RESOURCE_TAGGED && router_tagged(request, err) != S3_ERROR_NONE) {
            request->operation = S3_OPERATION_NONE;
            return S3_ERROR_NOT_IMPLEMENTED;
        }
        if (request->operation == S3_OPERATION_PUT_OBJECT && s3_param_get(request, "append") != NULL) {
            request->operation = S3_OPERATION_APPEND_OBJECT; /* as clients of Ceph ask for it */
        }
    }
    enum s3_error code = router_check_values(request, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (!s3_operation_implemented(request->operation)) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, router_refusals[request->operation]);
    }
    return S3_ERROR_NONE;
}
