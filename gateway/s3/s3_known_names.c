#include "gateway/s3/s3_known_names.h"

#include "gateway/s3/s3_rename.h"

#include <stdlib.h>
#include <strings.h>

/* The service model's, sorted, whether they act here or are refused by their own check. */
static const char *const s3_headers[] = {
    "x-amz-acl",
    "x-amz-bucket-namespace",
    "x-amz-bucket-object-lock-enabled",
    "x-amz-bucket-object-lock-token",
    "x-amz-bypass-governance-retention",
    "x-amz-cairn-cluster", /* ours */
    "x-amz-cairn-owner", /* ours */
    "x-amz-client-token",
    "x-amz-confirm-remove-self-bucket-access",
    "x-amz-copy-source",
    "x-amz-copy-source-if-match",
    "x-amz-copy-source-if-modified-since",
    "x-amz-copy-source-if-none-match",
    "x-amz-copy-source-if-unmodified-since",
    "x-amz-copy-source-range",
    "x-amz-copy-source-server-side-encryption-customer-algorithm",
    "x-amz-copy-source-server-side-encryption-customer-key",
    "x-amz-copy-source-server-side-encryption-customer-key-md5",
    "x-amz-create-session-mode",
    "x-amz-expected-bucket-owner",
    "x-amz-grant-full-control",
    "x-amz-grant-read",
    "x-amz-grant-read-acp",
    "x-amz-grant-write",
    "x-amz-grant-write-acp",
    "x-amz-if-match-initiated-time",
    "x-amz-if-match-last-modified-time",
    "x-amz-if-match-size",
    "x-amz-max-parts",
    "x-amz-metadata-directive",
    "x-amz-mfa",
    "x-amz-mp-object-size",
    "x-amz-object-annotation-directive",
    "x-amz-object-attributes",
    "x-amz-object-if-match",
    "x-amz-object-lock-event-hold",
    "x-amz-object-lock-event-hold-duration-days",
    "x-amz-object-lock-event-hold-duration-years",
    "x-amz-object-lock-legal-hold",
    "x-amz-object-lock-mode",
    "x-amz-object-lock-retain-until-date",
    "x-amz-object-ownership",
    "x-amz-optional-object-attributes",
    "x-amz-part-number-marker",
    "x-amz-rename-source",
    "x-amz-rename-source-if-match",
    "x-amz-rename-source-if-modified-since",
    "x-amz-rename-source-if-none-match",
    "x-amz-rename-source-if-unmodified-since",
    "x-amz-request-payer",
    "x-amz-sdk-checksum-algorithm",
    "x-amz-server-side-encryption",
    "x-amz-server-side-encryption-aws-kms-key-id",
    "x-amz-server-side-encryption-bucket-key-enabled",
    "x-amz-server-side-encryption-context",
    "x-amz-server-side-encryption-customer-algorithm",
    "x-amz-server-side-encryption-customer-key",
    "x-amz-server-side-encryption-customer-key-md5",
    "x-amz-skip-destination-validation",
    "x-amz-source-expected-bucket-owner",
    "x-amz-storage-class",
    "x-amz-tagging",
    "x-amz-tagging-directive",
    "x-amz-transition-default-minimum-object-size",
    "x-amz-website-redirect-location",
    "x-amz-write-offset-bytes",
};

/* Of signatures and of what lies between a client and us, sorted. */
static const char *const carried_headers[] = {
    "x-amz-account-id",
    "x-amz-algorithm",
    "x-amz-api-version",
    "x-amz-apigw-id",
    "x-amz-cf-id",
    "x-amz-cf-pop",
    "x-amz-content-sha256",
    "x-amz-credential",
    "x-amz-date",
    "x-amz-decoded-content-length",
    "x-amz-expires",
    "x-amz-id-2",
    "x-amz-region-set",
    "x-amz-request-id",
    "x-amz-security-token",
    "x-amz-signature",
    "x-amz-signedheaders",
    "x-amz-te",
    "x-amz-trailer",
    "x-amz-user-agent",
};

/* Those with a check of their own: names of metadata are free, and an unknown algorithm is told as such. */
static const char *const families[] = { "x-amz-meta-", "x-amz-checksum-" };

/* What only lists and reads have. */
static const char *const read_params[] = {
    "annotation-prefix",
    "bucket-region",
    "continuation-token",
    "delimiter",
    "encoding-type",
    "fetch-owner",
    "key-marker",
    "marker",
    "max-annotation-results",
    "max-buckets",
    "max-directory-buckets",
    "max-keys",
    "max-parts",
    "max-uploads",
    "part-number-marker",
    "prefix",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
    "start-after",
    "upload-id-marker",
    "version-id-marker",
};

#define COUNT(names) (sizeof(names) / sizeof((names)[0]))

static int name_order(const void *key, const void *member)
{
    const struct slice *name = key;
    const char *known = *(const char *const *)member;
    int order = strncasecmp((const char *)name->data, known, name->len);
    return order != 0 ? order : strlen(known) > name->len ? -1 : 0;
}

static bool has(const char *const *names, size_t count, struct slice name)
{
    return name.len > 0 && bsearch(&name, names, count, sizeof(*names), name_order) != NULL;
}

static bool is_known(struct slice name)
{
    bool known = has(s3_headers, COUNT(s3_headers), name) || has(carried_headers, COUNT(carried_headers), name);
    for (size_t i = 0; i < COUNT(families); i++) {
        known = known || s3_name_starts(name, families[i]);
    }
    return known;
}

/* Of what one Cairn sends to another, or the console to its server. */
static bool is_own(enum s3_operation operation, struct slice name)
{
    bool takes_replica = operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD ||
                         operation == S3_OPERATION_DELETE_OBJECT || operation == S3_OPERATION_REPLICATE_ATTRIBUTES ||
                         operation == S3_OPERATION_GET_BUCKET_VERSIONING;
    bool is_of_upload = operation == S3_OPERATION_CREATE_MULTIPART_UPLOAD || operation == S3_OPERATION_UPLOAD_PART ||
                        operation == S3_OPERATION_ABORT_MULTIPART_UPLOAD;
    if (s3_name_equal(name, S3_RENAMES_HEADER)) {
        return operation == S3_OPERATION_RENAME_OBJECT;
    }
    if (s3_name_equal(name, S3_SEALED_HEADER)) {
        return operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_CREATE_MULTIPART_UPLOAD ||
               operation == S3_OPERATION_UPLOAD_PART || operation == S3_OPERATION_REPLICATE_ATTRIBUTES;
    }
    return s3_name_equal(name, S3_MIRROR_HEADER) ? takes_replica || is_of_upload : takes_replica && s3_name_equal(name, S3_REPLICA_HEADER);
}

static struct slice list_take(struct slice *list)
{
    const uint8_t *comma = memchr(list->data, ',', list->len);
    const struct slice item = slice_of(list->data, comma != NULL ? (size_t)(comma - list->data) : list->len);
    *list = slice_skip(*list, item.len + 1);
    return s3_trim(item);
}

static bool list_has(struct slice list, struct slice name)
{
    while (list.len > 0) {
        if (s3_names_equal(list_take(&list), name)) {
            return true;
        }
    }
    return false;
}

bool s3_headers_are_unknown(struct slice list, struct slice *ret_other)
{
    while (list.len > 0) {
        const struct slice name = list_take(&list);
        if (!s3_name_starts(name, "x-amz-") || is_known(name) || is_own(S3_OPERATION_PUT_OBJECT, name) ||
            memchr(name.data, ' ', name.len) != NULL || memchr(name.data, '*', name.len) != NULL) {
            *ret_other = name;
            return false;
        }
    }
    return true;
}

static enum s3_error not_offered(struct s3_error_info *err, const char *kind, struct slice name)
{
    enum s3_error code = s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, NULL);
    s3_error_add(err, kind, name);
    return code;
}

enum s3_error s3_known_names_check(const struct s3_request *request, struct slice harmless, unsigned *ret_ignored,
                                   struct s3_error_info *err)
{
    bool reads = slice_equal_str(request->method, "GET") || slice_equal_str(request->method, "HEAD") ||
                 request->operation == S3_OPERATION_GET_BUCKET_ARCHIVE;
    struct slice name;
    struct slice value;
    *ret_ignored = 0;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &value);) {
        if (!s3_name_starts(name, "x-amz-") || is_known(name) || is_own(request->operation, name)) {
            continue;
        }
        if (!reads && !list_has(harmless, name)) {
            return not_offered(err, "Header", name);
        }
        (*ret_ignored)++;
    }
    for (size_t i = 0; i < request->param_count && !reads; i++) {
        if (has(read_params, COUNT(read_params), request->params[i].name)) {
            return not_offered(err, "Parameter", request->params[i].name);
        }
    }
    return S3_ERROR_NONE;
}
