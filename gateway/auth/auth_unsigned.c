#include "gateway/auth/auth_unsigned.h"

#include "gateway/auth/auth_sigv2.h"
#include "gateway/s3/minio_extensions.h"
#include "gateway/s3/s3_known_names.h"

enum unsigned_use {
    USE_NARROWS,   /* it selects a part of what the signed request would answer */
    USE_IN_READS,  /* the same in a read. It says what a write changes, so there it counts as the next one */
    USE_BY_SIGNER, /* refused in a URL, which is handed to others. Whoever signs a header sends the request too */
    USE_NEVER,
};

static const struct unsigned_row {
    enum s3_resource resource;
    enum unsigned_use use;
    enum s3_error refusal;
    const char *names; /* separated by spaces; a final '*' stands for any ending */
} rows[] = {
    { S3_RESOURCE_SERVICE, USE_NARROWS, S3_ERROR_NONE, "bucket-region continuation-token max-buckets prefix" },
    { S3_RESOURCE_BUCKET, USE_NARROWS, S3_ERROR_NONE,
      "continuation-token delimiter encoding-type fetch-owner key-marker list-type marker max-keys max-uploads prefix start-after "
      "upload-id-marker version-id-marker" },
    { S3_RESOURCE_OBJECT, USE_NARROWS, S3_ERROR_NONE,
      "annotation-prefix continuation-token encoding-type max-annotation-results max-parts part-number-marker" },
    { S3_RESOURCE_BUCKET, USE_IN_READS, S3_ERROR_ACCESS_DENIED, "id" },
    { S3_RESOURCE_BUCKET, USE_BY_SIGNER, S3_ERROR_ACCESS_DENIED,
      "abac ack changes default-storage-class encryption events intelligent-tiering max ownershipControls policyStatus publicAccessBlock "
      "metadataConfiguration metadataTable reader since suffix wait" },
    { S3_RESOURCE_OBJECT, USE_BY_SIGNER, S3_ERROR_ACCESS_DENIED,
      "annotation annotationName append attributes legal-hold part renameObject replica retention" },
    { S3_RESOURCE_SERVICE, USE_BY_SIGNER, S3_ERROR_ACCESS_DENIED, "max-directory-buckets" },
    { S3_RESOURCE_TAGGED, USE_BY_SIGNER, S3_ERROR_ACCESS_DENIED, "tagKeys" },
    { S3_RESOURCE_BUCKET, USE_BY_SIGNER, S3_ERROR_INVALID_REQUEST, "metadata" },
    { S3_RESOURCE_OBJECT, USE_BY_SIGNER, S3_ERROR_INVALID_REQUEST, "lambdaArn transform transform-*" },
    { S3_RESOURCE_BUCKET, USE_NEVER, S3_ERROR_INVALID_REQUEST, "cairn-archive" },
    { S3_RESOURCE_OBJECT, USE_NEVER, S3_ERROR_INVALID_REQUEST, "encryption" },
};

static bool names_have(const char *names, struct slice name)
{
    while (*names != '\0') {
        const size_t len = strcspn(names, " ");
        if (names[len - 1] == '*' ? slice_starts(name, slice_of(names, len - 1)) : slice_equal(name, slice_of(names, len))) {
            return true;
        }
        names += len + (names[len] == ' ');
    }
    return false;
}

static const struct unsigned_row *row_find(enum s3_resource resource, struct slice name)
{
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].resource == resource && names_have(rows[i].names, name)) {
            return &rows[i];
        }
    }
    return NULL;
}

static bool row_admits(const struct unsigned_row *row, const struct s3_request *request, bool is_url)
{
    switch (row->use) {
    case USE_NARROWS:
        return true;
    case USE_IN_READS:
        return !is_url || slice_equal_str(request->method, "GET");
    case USE_BY_SIGNER:
        return !is_url;
    case USE_NEVER:
        break;
    }
    return false;
}

static bool is_signed(struct slice name, bool is_url)
{
    return auth_sigv2_covers(name) || (is_url && (s3_name_starts(name, "x-amz-") || names_have("AWSAccessKeyId Expires Signature", name)));
}

static bool selects(const struct s3_operation_row *operation, struct slice name)
{
    return name.len > 0 && (slice_equal_str(name, operation->query) || slice_equal_str(name, operation->query_two));
}

/* Some parameters are refused with any signature, lest the request be mistaken for a simpler one. They must stay for that. */
static bool is_refused_later(const struct s3_request *request, struct s3_param *param)
{
    struct s3_error_info ignored = S3_ERROR_INFO_INIT;
    struct s3_request alone = *request;
    unsigned ignored_count;
    alone.header_count = 0;
    alone.params = param;
    alone.param_count = 1;
    return s3_known_names_check(&alone, SLICE_EMPTY, &ignored_count, &ignored) != S3_ERROR_NONE ||
           minio_extensions_check(&alone, &ignored) != S3_ERROR_NONE;
}

static enum s3_error refuse(enum s3_error code, struct slice name, struct s3_error_info *err)
{
    (void)s3_fail(err, code, "Signature version 2 does not cover this parameter: use Signature Version 4 (AWS4-HMAC-SHA256).");
    s3_error_add(err, "Parameter", name);
    return code;
}

static enum s3_error param_judge(const struct s3_request *request, struct s3_param *param, bool is_url, bool *ret_stays,
                                 struct s3_error_info *err)
{
    const struct s3_operation_row *operation = s3_operation_row(request->operation);
    *ret_stays = true;
    if (is_signed(param->name, is_url)) {
        return S3_ERROR_NONE;
    }
    const struct unsigned_row *row = row_find(operation->resource, param->name);
    if (row != NULL) {
        return row_admits(row, request, is_url) ? S3_ERROR_NONE : refuse(row->refusal, param->name, err);
    }
    if (selects(operation, param->name)) {
        return operation->implemented || is_url ? refuse(S3_ERROR_ACCESS_DENIED, param->name, err) : S3_ERROR_NONE;
    }
    *ret_stays = is_refused_later(request, param);
    return S3_ERROR_NONE;
}

enum s3_error auth_unsigned_filter(struct s3_request *request, bool is_url, struct s3_error_info *err)
{
    for (size_t i = 0; i < request->param_count && request->operation != S3_OPERATION_NONE;) {
        bool stays;
        const enum s3_error code = param_judge(request, &request->params[i], is_url, &stays, err);
        if (code != S3_ERROR_NONE) {
            return code;
        }
        if (stays) {
            i++;
        } else {
            memmove(&request->params[i], &request->params[i + 1], (--request->param_count - i) * sizeof(request->params[0]));
        }
    }
    return S3_ERROR_NONE;
}
