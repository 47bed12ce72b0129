#include "gateway/access/access_actions.h"

#include "common/base/assert.h"
#include "gateway/access/acl.h"

struct needs {
    const struct s3_request *request;
    struct access_need *items;
    size_t count;
};

static void need_add(struct needs *needs, struct access_need need)
{
    ASSERT(needs->count < ACCESS_NEEDS_MAX);
    needs->items[needs->count++] = need;
}

static bool has_header(const struct s3_request *request, const char *name)
{
    struct slice value;
    return s3_value_get(request, name, &value) && value.len > 0;
}

/* ---- grants of ACLs that are as good as a policy's Allow ---- */

static enum s3_permission bucket_permission(enum s3_operation operation)
{
    switch (operation) {
    case S3_OPERATION_HEAD_BUCKET:
    case S3_OPERATION_LIST_OBJECTS:
    case S3_OPERATION_LIST_OBJECTS_V2:
    case S3_OPERATION_GET_BUCKET_ARCHIVE:
    case S3_OPERATION_LIST_OBJECT_VERSIONS:
    case S3_OPERATION_LIST_MULTIPART_UPLOADS: return S3_PERMISSION_READ;
    case S3_OPERATION_PUT_OBJECT:
    case S3_OPERATION_POST_OBJECT:
    case S3_OPERATION_COPY_OBJECT:
    case S3_OPERATION_RENAME_OBJECT:
    case S3_OPERATION_CREATE_MULTIPART_UPLOAD:
    case S3_OPERATION_UPLOAD_PART:
    case S3_OPERATION_UPLOAD_PART_COPY:
    case S3_OPERATION_COMPLETE_MULTIPART_UPLOAD:
    case S3_OPERATION_ABORT_MULTIPART_UPLOAD:
    case S3_OPERATION_LIST_PARTS: return S3_PERMISSION_WRITE;
    case S3_OPERATION_GET_BUCKET_ACL: return S3_PERMISSION_READ_ACP;
    case S3_OPERATION_PUT_BUCKET_ACL: return S3_PERMISSION_WRITE_ACP;
    default: return 0;
    }
}

static enum s3_permission object_permission(enum s3_operation operation)
{
    switch (operation) {
    case S3_OPERATION_GET_OBJECT:
    case S3_OPERATION_HEAD_OBJECT:
    case S3_OPERATION_GET_OBJECT_TORRENT:
    case S3_OPERATION_SELECT_OBJECT_CONTENT: return S3_PERMISSION_READ;
    case S3_OPERATION_GET_OBJECT_ACL: return S3_PERMISSION_READ_ACP;
    case S3_OPERATION_PUT_OBJECT_ACL: return S3_PERMISSION_WRITE_ACP;
    default: return 0;
    }
}

/* ---- actions ---- */

static const struct {
    enum s3_operation operation;
    const char *action; /* with versionId */
} of_versions[] = {
    { S3_OPERATION_GET_OBJECT, "s3:GetObjectVersion" },
    { S3_OPERATION_HEAD_OBJECT, "s3:GetObjectVersion" },
    { S3_OPERATION_GET_OBJECT_ATTRIBUTES, "s3:GetObjectVersionAttributes" },
    { S3_OPERATION_GET_OBJECT_ACL, "s3:GetObjectVersionAcl" },
    { S3_OPERATION_PUT_OBJECT_ACL, "s3:PutObjectVersionAcl" },
    { S3_OPERATION_GET_OBJECT_TAGGING, "s3:GetObjectVersionTagging" },
    { S3_OPERATION_PUT_OBJECT_TAGGING, "s3:PutObjectVersionTagging" },
    { S3_OPERATION_DELETE_OBJECT_TAGGING, "s3:DeleteObjectVersionTagging" },
    { S3_OPERATION_GET_OBJECT_TORRENT, "s3:GetObjectVersionTorrent" },
};

static const char *action_name(const struct s3_request *request, bool has_version)
{
    for (size_t i = 0; i < sizeof(of_versions) / sizeof(of_versions[0]) && has_version; i++) {
        if (of_versions[i].operation == request->operation) {
            return of_versions[i].action;
        }
    }
    return s3_operation_row(request->operation)->action;
}

static bool is_policy(enum s3_operation operation)
{
    return operation == S3_OPERATION_GET_BUCKET_POLICY || operation == S3_OPERATION_PUT_BUCKET_POLICY ||
           operation == S3_OPERATION_DELETE_BUCKET_POLICY;
}

/* What AWS refuses to anonymous users whatever is granted: else an open policy lets anybody take the bucket over. */
static bool takes_account(enum s3_operation operation)
{
    switch (operation) {
    case S3_OPERATION_CREATE_BUCKET:
    case S3_OPERATION_PUT_BUCKET_ACL:
    case S3_OPERATION_PUT_OBJECT_ACL:
    case S3_OPERATION_GET_BUCKET_OWNERSHIP_CONTROLS:
    case S3_OPERATION_PUT_BUCKET_OWNERSHIP_CONTROLS:
    case S3_OPERATION_DELETE_BUCKET_OWNERSHIP_CONTROLS:
    case S3_OPERATION_SELECT_OBJECT_CONTENT:
    case S3_OPERATION_CREATE_MULTIPART_UPLOAD:
    case S3_OPERATION_COPY_OBJECT:
    case S3_OPERATION_RENAME_OBJECT:
    case S3_OPERATION_REPLICATE_ATTRIBUTES:
    case S3_OPERATION_UPLOAD_PART_COPY: return true;
    default: return false;
    }
}

static enum access_on place_of(const struct s3_request *request)
{
    if (s3_operation_row(request->operation)->resource == S3_RESOURCE_ACCOUNT) {
        return ACCESS_ON_SERVICE;
    }
    return request->key.len > 0      ? ACCESS_ON_OBJECT
           : request->bucket.len > 0 ? ACCESS_ON_BUCKET
                                     : ACCESS_ON_SERVICE;
}

/* Many clients, such as Docker's registry, name one of these two ACLs in every write. Neither lets a third party in. */
static bool acl_admits_others(const struct s3_request *request)
{
    struct slice acl = SLICE_EMPTY;
    const bool is_harmless = !s3_value_get(request, "x-amz-acl", &acl) || acl.len == 0 || slice_equal_str(acl, "private") ||
                             slice_equal_str(acl, "bucket-owner-full-control");
    return !is_harmless || acl_grants_present(request);
}

/* Headers of a new object. Whoever may write it there may say who else reads it: it will be his. */
static void needs_of_object(struct needs *needs)
{
    const struct s3_request *request = needs->request;
    if (acl_admits_others(request)) {
        need_add(needs,
                 (struct access_need){
                     .action = "s3:PutObjectAcl", .is_of_acl_header = true, .on = ACCESS_ON_OBJECT, .bucket_acl = S3_PERMISSION_WRITE });
    }
    if (has_header(request, "x-amz-tagging")) {
        need_add(needs, (struct access_need){ .action = "s3:PutObjectTagging", .is_aws_only = true, .on = ACCESS_ON_OBJECT });
    }
    if (has_header(request, "x-amz-object-lock-mode") || has_header(request, "x-amz-object-lock-retain-until-date") ||
        has_header(request, "x-amz-object-lock-event-hold")) {
        need_add(needs, (struct access_need){ .action = "s3:PutObjectRetention", .on = ACCESS_ON_OBJECT });
    }
    if (has_header(request, "x-amz-object-lock-legal-hold")) {
        need_add(needs, (struct access_need){ .action = "s3:PutObjectLegalHold", .on = ACCESS_ON_OBJECT });
    }
}

static void needs_of_bucket(struct needs *needs)
{
    const struct s3_request *request = needs->request;
    struct slice lock, acl;
    bool is_private = s3_value_get(request, "x-amz-acl", &acl) && slice_equal_str(acl, "private"); /* as without one */
    if (acl_headers_present(request) && !is_private) {
        need_add(needs, (struct access_need){ .action = "s3:PutBucketAcl", .is_of_acl_header = true, .on = ACCESS_ON_BUCKET });
    }
    if (s3_value_get(request, "x-amz-bucket-object-lock-enabled", &lock) && s3_name_equal(lock, "true")) {
        need_add(needs, (struct access_need){ .action = "s3:PutBucketObjectLockConfiguration", .on = ACCESS_ON_BUCKET });
        need_add(needs, (struct access_need){ .action = "s3:PutBucketVersioning", .on = ACCESS_ON_BUCKET });
    }
    if (has_header(request, "x-amz-object-ownership")) {
        need_add(needs, (struct access_need){ .action = "s3:PutBucketOwnershipControls", .on = ACCESS_ON_BUCKET });
    }
}

static void needs_of_bypass(struct needs *needs)
{
    struct slice bypass;
    if (s3_value_get(needs->request, "x-amz-bypass-governance-retention", &bypass) && s3_name_equal(bypass, "true")) {
        need_add(needs, (struct access_need){ .action = "s3:BypassGovernanceRetention", .on = ACCESS_ON_OBJECT, .is_of_lock = true });
    }
}

/* An ETag tells what is there, `If-None-Match: *` only whether. The last need: of a key that isn't there s3:ListBucket decides. */
static void needs_of_match(struct needs *needs)
{
    need_add(needs, (struct access_need){
                        .action = "s3:GetObject", .is_aws_only = true, .on = ACCESS_ON_OBJECT, .object_acl = S3_PERMISSION_READ });
}

/* Besides what the operation needs: a policy that forbids deletes forbids these too. */
static void needs_of_replica(struct needs *needs, const char *action)
{
    if (has_header(needs->request, S3_REPLICA_HEADER) || has_header(needs->request, S3_SEALED_HEADER)) {
        need_add(needs, (struct access_need){ .action = action, .on = ACCESS_ON_OBJECT, .takes_account = true });
    }
}

static bool has_none_match_etag(const struct s3_request *request)
{
    struct slice value;
    return s3_value_get(request, "if-none-match", &value) && value.len > 0 && !slice_equal_str(value, "*");
}

static struct access_need delete_need(bool has_version)
{
    return (struct access_need){ .action = has_version ? "s3:DeleteObjectVersion" : "s3:DeleteObject",
                                 .on = ACCESS_ON_OBJECT,
                                 .denied_with = has_version ? "s3:DeleteObject" : "s3:DeleteObjectVersion",
                                 .bucket_acl = has_version ? 0 : S3_PERMISSION_WRITE };
}

size_t access_actions_delete(const struct s3_request *request, bool has_version, bool has_match,
                             struct access_need ret_needs[ACCESS_NEEDS_MAX])
{
    struct needs needs = { .request = request, .items = ret_needs };
    need_add(&needs, delete_need(has_version));
    needs_of_bypass(&needs);
    if (has_match) {
        needs_of_match(&needs);
    }
    return needs.count;
}

size_t access_actions_source(bool has_version, bool copies_tags, struct access_need ret_needs[ACCESS_NEEDS_MAX])
{
    ret_needs[0] = (struct access_need){ .action = has_version ? "s3:GetObjectVersion" : "s3:GetObject",
                                         .on = ACCESS_ON_OBJECT,
                                         .object_acl = S3_PERMISSION_READ };
    ret_needs[1] = (struct access_need){ .action = has_version ? "s3:GetObjectVersionTagging" : "s3:GetObjectTagging",
                                         .on = ACCESS_ON_OBJECT,
                                         .is_aws_only = true };
    return copies_tags ? 2 : 1;
}

size_t access_actions_part(bool is_versioned, bool is_under_way, struct access_need ret_needs[ACCESS_NEEDS_MAX])
{
    (void)access_actions_source(is_versioned, false, ret_needs); /* one */
    ret_needs[1] = (struct access_need){ .action = "s3:GetIncompleteUpload", .on = ACCESS_ON_OBJECT };
    return is_under_way ? 2 : 1;
}

size_t access_actions_carry(bool has_grants, bool has_tags, struct access_need needs[ACCESS_NEEDS_MAX], size_t count)
{
    struct access_need last = needs[count - 1];
    const bool keeps_last = last.object_acl != 0; /* needs_of_match() must stay at the end */
    struct needs more = { .items = needs, .count = count - keeps_last };
    if (has_grants) {
        need_add(&more,
                 (struct access_need){
                     .action = "s3:PutObjectAcl", .is_of_acl_header = true, .on = ACCESS_ON_OBJECT, .bucket_acl = S3_PERMISSION_WRITE });
    }
    if (has_tags) {
        need_add(&more, (struct access_need){ .action = "s3:PutObjectTagging", .is_aws_only = true, .on = ACCESS_ON_OBJECT });
    }
    if (keeps_last) {
        need_add(&more, last);
    }
    return more.count;
}

struct access_need access_action_rename(void)
{
    return delete_need(false);
}

struct access_need access_action_list(void)
{
    return (struct access_need){ .action = "s3:ListBucket", .on = ACCESS_ON_BUCKET, .bucket_acl = S3_PERMISSION_READ };
}

static enum s3_operation operation_of(const char *action)
{
    for (int operation = S3_OPERATION_NONE + 1; operation < S3_OPERATION_COUNT; operation++) {
        if (strcmp(s3_operation_row((enum s3_operation)operation)->action, action) == 0) {
            return (enum s3_operation)operation;
        }
    }
    for (size_t i = 0; i < sizeof(of_versions) / sizeof(of_versions[0]); i++) {
        if (strcmp(of_versions[i].action, action) == 0) {
            return of_versions[i].operation;
        }
    }
    return S3_OPERATION_NONE;
}

struct access_need access_action_need(const char *action, enum access_on on)
{
    enum s3_operation operation = operation_of(action);
    if (operation == S3_OPERATION_DELETE_OBJECT) {
        struct access_need need = delete_need(strcmp(action, "s3:DeleteObjectVersion") == 0);
        need.on = on;
        return need;
    }
    return (struct access_need){ .action = action,
                                 .on = on,
                                 .bucket_acl = bucket_permission(operation),
                                 .object_acl = object_permission(operation),
                                 .is_policy = is_policy(operation),
                                 .takes_account = takes_account(operation) };
}

size_t access_actions(const struct s3_request *request, struct access_need ret_needs[ACCESS_NEEDS_MAX])
{
    struct needs needs = { .request = request, .items = ret_needs };
    enum s3_operation operation = request->operation;
    const struct s3_param *version = s3_param_get(request, "versionId");
    bool has_version = version != NULL && version->value.len > 0; /* an empty one means the current version: S3-SURFACE P2 */
    if (operation == S3_OPERATION_DELETE_OBJECTS || s3_operation_row(operation)->action[0] == '\0') {
        return 0;
    }
    if (operation == S3_OPERATION_DELETE_OBJECT) {
        bool has_match = has_header(request, "if-match") || has_header(request, "x-amz-if-match-size") ||
                         has_header(request, "x-amz-if-match-last-modified-time");
        needs_of_replica(&needs, "s3:ReplicateDelete");
        struct access_need own[ACCESS_NEEDS_MAX];
        size_t count = access_actions_delete(request, has_version, has_match, own);
        for (size_t i = 0; i < count; i++) {
            need_add(&needs, own[i]);
        }
        return needs.count;
    }
    need_add(&needs, (struct access_need){ .action = action_name(request, has_version),
                                           .on = place_of(request),
                                           .bucket_acl = bucket_permission(operation),
                                           .object_acl = object_permission(operation),
                                           .is_policy = is_policy(operation),
                                           .takes_account = takes_account(operation),
                                           .of_upload = operation == S3_OPERATION_LIST_PARTS ||
                                                        operation == S3_OPERATION_ABORT_MULTIPART_UPLOAD });
    switch (operation) {
    case S3_OPERATION_PUT_OBJECT:
    case S3_OPERATION_POST_OBJECT: /* its fields stand for headers by now */
    case S3_OPERATION_COPY_OBJECT:
    case S3_OPERATION_CREATE_MULTIPART_UPLOAD: needs_of_object(&needs); break;
    case S3_OPERATION_CREATE_BUCKET: needs_of_bucket(&needs); break;
    case S3_OPERATION_PUT_OBJECT_RETENTION: needs_of_bypass(&needs); break;
    case S3_OPERATION_GET_OBJECT_ATTRIBUTES:
        need_add(&needs, (struct access_need){ .action = has_version ? "s3:GetObjectVersion" : "s3:GetObject",
                                               .on = ACCESS_ON_OBJECT, .object_acl = S3_PERMISSION_READ });
        break;
    default: break;
    }
    if (operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD ||
        operation == S3_OPERATION_CREATE_MULTIPART_UPLOAD || operation == S3_OPERATION_UPLOAD_PART) {
        needs_of_replica(&needs, "s3:ReplicateObject");
    }
    bool is_write = operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_POST_OBJECT ||
                    operation == S3_OPERATION_COPY_OBJECT || operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD;
    bool has_etag = has_header(request, "if-match") || has_none_match_etag(request);
    bool has_date = has_header(request, "if-modified-since") || has_header(request, "if-unmodified-since");
    if (operation == S3_OPERATION_RENAME_OBJECT ? has_etag || has_date : is_write && has_etag) {
        needs_of_match(&needs);
    }
    return needs.count;
}

struct access_need access_action_page(void)
{
    return (struct access_need){ .action = "s3:GetObject", .on = ACCESS_ON_OBJECT, .bucket_acl = S3_PERMISSION_READ };
}
