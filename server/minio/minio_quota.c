/* `mc quota`: the limit in bytes of a bucket's own quota. Its other limits are neither shown nor changed. */
#include "server/minio/minio_verbs.h"

#include "server/server.h"

static unsigned answered(struct minio_request *request, unsigned status)
{
    request->code = status == 404 ? "NoSuchBucket" : request->code;
    return status;
}

unsigned minio_quota(struct minio_request *request, json_t **ret_json)
{
    json_t *shown = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/quotas/bucket", minio_param(request, "bucket"), NULL, &shown);
    const json_t *first = json_array_get(json_object_get(shown, "quotas"), 0); /* its own, if it has one */
    bool is_own = first != NULL && strcmp(json_string_value(json_object_get(first, "scope")), "bucket") == 0;
    const json_t *limit = is_own ? json_object_get(first, "max_bytes") : NULL;
    json_int_t bytes = json_integer_value(limit);
    *ret_json = json_pack("{s:I,s:I,s:s*}", "quota", bytes, "size", bytes, "quotatype", json_is_integer(limit) ? "hard" : NULL);
    json_decref(shown);
    return answered(request, status);
}

/* Absent is 0; -1: it is no such number. */
static json_int_t number_of(const json_t *body, const char *name)
{
    const json_t *value = json_object_get(body, name);
    return value == NULL ? 0 : json_is_integer(value) && json_integer_value(value) >= 0 ? json_integer_value(value) : -1;
}

/* Clients name the size in one of two members; 0 is no limit. */
static unsigned limit_set(struct minio_request *request, const json_t *body)
{
    const char *type = json_string_value(json_object_get(body, "quotatype"));
    json_int_t bytes = number_of(body, "size") != 0 ? number_of(body, "size") : number_of(body, "quota");
    if (number_of(body, "rate") != 0 || number_of(body, "requests") != 0) {
        return server_fail(&request->e, 400, "rate limits apply to accounts and access keys, not to buckets: see 'cairn rate --help'");
    }
    if (bytes < 0 || (type != NULL && *type != '\0' && strcmp(type, "hard") != 0)) {
        return server_fail(&request->e, 400, "a quota must be a number of bytes, and of the type hard");
    }
    return minio_change(request, "/admin/v1/quotas", json_pack("{s:s,s:s,s:o}", "scope", "bucket", "name", minio_param(request, "bucket"),
                                                               "max_bytes", bytes > 0 ? json_integer(bytes) : json_null()));
}

unsigned minio_quota_set(struct minio_request *request, json_t **ret_json)
{
    json_t *body = minio_body(request);
    unsigned status = body != NULL ? limit_set(request, body) : 400;
    (void)ret_json;
    json_decref(body);
    return answered(request, status);
}
