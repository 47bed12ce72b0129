/* Condition keys: what the request, the connection and the object say (S3-SURFACE 4.17). */
#include "gateway/request/access/access_check.h"

#include "gateway/request/access/access_moved.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/s3/s3_tags.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

#include <strings.h>

/* The rest of a key after its prefix, which is compared in any case. */
static bool key_under(struct slice key, const char *prefix, struct slice *ret_rest)
{
    size_t len = strlen(prefix);
    if (!s3_name_starts(key, prefix)) {
        return false;
    }
    *ret_rest = slice_skip(key, len);
    return true;
}

/* False where the arena is full: then the decision is a refusal (access_check.c), and it doesn't matter what else is said. */
static bool one(struct request *r, struct slice value, struct policy_values *ret)
{
    struct slice *item = arena_alloc(&r->values, sizeof(*item));
    if (item != NULL) {
        *item = value;
        *ret = (struct policy_values){ item, 1 };
    }
    return item != NULL;
}

static bool text(struct request *r, char *value, struct policy_values *ret)
{
    return value != NULL && one(r, slice_str(value), ret);
}

/* ---- aws: ---- */

/* "192.0.2.1:4711", "[2001:db8::1]:4711" */
static bool header_value(struct request *r, const char *name, struct policy_values *ret)
{
    struct slice value;
    return s3_value_get(&r->s3, name, &value) && one(r, value, ret);
}

static bool time_value(struct request *r, uint64_t wall_ms, struct policy_values *ret)
{
    char iso[S3_TIME_ISO_BYTES];
    s3_time_iso(wall_ms, iso);
    return text(r, arena_strndup(&r->values, iso, strlen(iso)), ret);
}

static const struct principal *owner_find(const struct access_check *check)
{
    struct request *r = check->request;
    if (check->bucket.id == 0) {
        return NULL;
    }
    if (slice_equal(r->auth.principal->account.canonical_id, check->bucket.owner)) {
        return r->auth.principal;
    }
    return request_account(r, ACCOUNT_BY_CANONICAL_ID, check->bucket.owner);
}

static bool owner_account(struct access_check *check, struct policy_values *ret)
{
    const struct principal *owner = owner_find(check);
    return owner != NULL && one(check->request, owner->account.number, ret);
}

static bool request_tag(struct request *r, struct slice name, struct policy_values *ret)
{
    return r->sent != NULL && bucket_tag_values(r->sent->tags, r->sent->tag_count, name, ret);
}

/* Those that are set, or that UntagResource takes away. */
static bool request_tag_keys(struct request *r, struct policy_values *ret)
{
    const size_t sent = r->sent != NULL ? r->sent->tag_count : 0,
                 params = r->s3.operation == S3_OPERATION_UNTAG_RESOURCE ? r->s3.param_count : 0;
    struct slice *keys = arena_alloc(&r->values, (sent + params + 1) * sizeof(*keys));
    *ret = (struct policy_values){ keys, 0 };
    for (size_t i = 0; keys != NULL && i < sent; i++) {
        keys[ret->count++] = r->sent->tags[i].key;
    }
    for (size_t i = 0; keys != NULL && i < params; i++) {
        if (slice_equal_str(r->s3.params[i].name, "tagKeys")) {
            keys[ret->count++] = r->s3.params[i].value;
        }
    }
    return ret->count > 0;
}

static bool global_value(struct access_check *check, struct slice key, struct policy_values *ret)
{
    struct request *r = check->request;
    struct slice rest;
    if (s3_name_equal(key, "SourceIp")) {
        return one(r, http_client_address(r->http), ret);
    }
    if (s3_name_equal(key, "SecureTransport")) {
        return one(r, slice_str(r->http->client_uses_tls ? "true" : "false"), ret);
    }
    if (s3_name_equal(key, "Referer")) {
        return header_value(r, "referer", ret);
    }
    if (s3_name_equal(key, "UserAgent")) {
        return header_value(r, "user-agent", ret);
    }
    if (s3_name_equal(key, "CurrentTime")) {
        return time_value(r, r->wall_ms, ret);
    }
    if (s3_name_equal(key, "EpochTime")) {
        return text(r, arena_format(&r->values, "%llu", (unsigned long long)(r->wall_ms / 1000)), ret);
    }
    if (s3_name_equal(key, "RequestedRegion")) {
        return one(r, request_config(r)->s3.region, ret);
    }
    if (s3_name_equal(key, "ResourceAccount")) {
        return owner_account(check, ret);
    }
    if (key_under(key, "RequestTag/", &rest)) {
        return request_tag(r, rest, ret);
    }
    if (s3_name_equal(key, "TagKeys")) {
        return request_tag_keys(r, ret);
    }
    if (s3_name_equal(key, "PrincipalIsAWSService") || s3_name_equal(key, "ViaAWSService")) {
        return one(r, slice_str("false"), ret);
    }
    return false;
}

/* ---- s3: ---- */

static bool param_value(struct request *r, const char *name, struct policy_values *ret)
{
    const struct s3_param *param = s3_param_get(&r->s3, name);
    return param != NULL && one(r, param->value, ret);
}

static bool stored_tag(const struct access_check *check, struct slice name, struct policy_values *ret)
{
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(check->attributes.tags, &at, &pair);) {
        if (slice_equal(pair.name, name)) {
            return one(check->request, pair.value, ret);
        }
    }
    return false;
}

void access_tags_set(struct request *r, struct slice tags)
{
    r->sent_tag_count = 0;
    struct meta_pair pair;
    r->sent_tags = request_zalloc(r, S3_OBJECT_TAGS_MAX * sizeof(*r->sent_tags));
    for (size_t at = 0; r->sent_tag_count < S3_OBJECT_TAGS_MAX && meta_pairs_next(tags, &at, &pair);) {
        r->sent_tags[r->sent_tag_count++] = (struct s3_param){ .name = pair.name, .value = pair.value };
    }
}

bool access_copies_tags(const struct request *r)
{
    struct slice directive;
    return r->s3.operation == S3_OPERATION_COPY_OBJECT &&
           !(s3_value_get(&r->s3, "x-amz-tagging-directive", &directive) && slice_equal_str(directive, "REPLACE"));
}

/* x-amz-tagging is a query string; a bad one, which the handler refuses, has none. A copy with the source's tags does not heed it. */
static void header_tags(struct request *r)
{
    static struct s3_param none;
    struct slice text;
    if (access_copies_tags(r) || !s3_value_get(&r->s3, "x-amz-tagging", &text) ||
        s3_query_parse(&r->scratch, text, &r->sent_tags, &r->sent_tag_count) != ERRC_OK || r->sent_tags == NULL) {
        r->sent_tags = &none;
    }
}

/* Read once: each condition may ask again. */
static size_t sent_tags(struct request *r, const struct s3_param **ret_tags)
{
    if (r->sent_tags == NULL && r->sent != NULL && r->sent->attributes != NULL) {
        access_tags_set(r, r->sent->attributes->tags); /* of PutObjectTagging's document */
    } else if (r->sent_tags == NULL) {
        header_tags(r);
    }
    *ret_tags = r->sent_tags;
    return r->sent_tag_count;
}

static bool sent_tag(struct request *r, struct slice wanted, struct policy_values *ret)
{
    const struct s3_param *tags;
    size_t count = sent_tags(r, &tags);
    for (size_t i = 0; i < count; i++) {
        if (slice_equal(tags[i].name, wanted)) {
            return one(r, tags[i].value, ret);
        }
    }
    return false;
}

static bool sent_tag_names(struct request *r, struct policy_values *ret)
{
    const struct s3_param *tags;
    size_t count = sent_tags(r, &tags);
    struct slice *names = arena_alloc(&r->values, (count + 1) * sizeof(*names));
    for (size_t i = 0; i < count && names != NULL; i++) {
        names[i] = tags[i].name;
    }
    *ret = (struct policy_values){ names, count };
    return count > 0 && names != NULL;
}

static bool stored_tag_names(const struct access_check *check, struct policy_values *ret)
{
    struct slice *names = arena_alloc(&check->request->values, S3_OBJECT_TAGS_MAX * sizeof(*names));
    struct meta_pair pair;
    *ret = (struct policy_values){ names, 0 };
    for (size_t at = 0; names != NULL && ret->count < S3_OBJECT_TAGS_MAX && meta_pairs_next(check->attributes.tags, &at, &pair);) {
        names[ret->count++] = pair.name;
    }
    return ret->count > 0;
}

/* In MinIO, the operation decides which tags a condition sees, and not its key. */
static bool means_stored_tags(const struct access_check *check, bool key_names_them)
{
    if (!check->reads_as_minio) {
        return key_names_them;
    }
    const enum s3_operation operation = check->request->s3.operation;
    return operation == S3_OPERATION_GET_OBJECT || operation == S3_OPERATION_HEAD_OBJECT || operation == S3_OPERATION_GET_OBJECT_TAGGING ||
           operation == S3_OPERATION_DELETE_OBJECT_TAGGING;
}

/* Bucket and key: without what they may begin with, and the version that may follow. */
static bool copy_source_value(struct request *r, struct policy_values *ret)
{
    struct slice value;
    struct slice decoded;
    if (!s3_value_get(&r->s3, "x-amz-copy-source", &value)) {
        return false;
    }
    const uint8_t *question = value.len > 0 ? memchr(value.data, '?', value.len) : NULL; /* that of a key is encoded */
    value.len = question != NULL ? (size_t)(question - value.data) : value.len;
    if (s3_uri_decode_arena(&r->values, value, true, &decoded) != ERRC_OK) {
        return false;
    }
    return one(r, s3_copy_source_bare(decoded), ret);
}

static bool days_value(struct request *r, uint64_t until_ms, struct policy_values *ret)
{
    uint64_t left_ms = until_ms > r->wall_ms ? until_ms - r->wall_ms : 0;
    return text(r, arena_format(&r->values, "%llu", (unsigned long long)((left_ms + 86399999) / 86400000)), ret);
}

/* object-lock-...: of PutObjectRetention's or PutObjectLegalHold's document, else of the headers. */
static bool lock_value(struct request *r, struct slice name, struct policy_values *ret)
{
    struct s3_lock lock;
    bool has_document = r->sent != NULL && r->sent->attributes != NULL;
    if (r->s3.operation == S3_OPERATION_RENAME_OBJECT) {
        return false; /* it sets no lock, whatever its headers say */
    }
    if (has_document) {
        lock = object_lock_of(r->sent->attributes);
    } else if (s3_lock_headers_read(&r->s3, r->wall_ms, &lock, NULL) != S3_ERROR_NONE) {
        return false; /* the handler refuses them */
    }
    if (s3_name_equal(name, "legal-hold")) {
        return lock.hold != S3_HOLD_UNSET && one(r, slice_str(s3_hold_name(lock.hold)), ret);
    }
    if (s3_name_equal(name, "event-hold")) {
        return lock.event_hold != S3_HOLD_UNSET && one(r, slice_str(s3_hold_name(lock.event_hold)), ret);
    }
    uint64_t event_ms = meta_period_ms(lock.event.days, lock.event.years);
    if (s3_name_equal(name, "event-hold-duration-days")) {
        return event_ms > 0 && days_value(r, r->wall_ms + event_ms, ret);
    }
    if (lock.mode == S3_LOCK_NONE) {
        return false;
    }
    if (s3_name_equal(name, "mode")) {
        return one(r, slice_str(s3_lock_mode_name(lock.mode)), ret);
    }
    uint64_t until_ms = event_ms > 0 && r->wall_ms + event_ms > lock.retain_until_ms ? r->wall_ms + event_ms : lock.retain_until_ms;
    if (until_ms == 0) {
        return false; /* a release: the time comes from what was set */
    }
    if (s3_name_equal(name, "retain-until-date")) {
        return time_value(r, until_ms, ret);
    }
    return s3_name_equal(name, "remaining-retention-days") && days_value(r, until_ms, ret);
}

#define AGE_UNKNOWN "999999999999999" /* ms: more than any policy allows */

static bool signature_value(struct request *r, struct slice key, struct policy_values *ret)
{
    uint64_t signed_ms;
    if (r->auth.form == AUTH_FORM_NONE) {
        return false;
    }
    if (s3_name_equal(key, "authType")) {
        return one(r, slice_str(r->auth.form == AUTH_FORM_PRESIGNED ? "REST-QUERY-STRING"
                                : r->auth.form == AUTH_FORM_POST    ? "POST"
                                                                    : "REST-HEADER"), ret);
    }
    if (s3_name_equal(key, "signatureversion")) {
        return one(r, slice_str(r->auth.is_v2 ? "AWS" : "AWS4-HMAC-SHA256"), ret);
    }
    if (s3_name_equal(key, "signatureAge") && s3_time_parse_basic(slice_str(r->auth.date), &signed_ms)) {
        uint64_t age_ms = r->wall_ms > signed_ms ? r->wall_ms - signed_ms : 0;
        return text(r, arena_format(&r->values, "%llu", (unsigned long long)age_ms), ret);
    }
    /* A URL or a form of version 2 does not say when it was signed, and may be good for years: a policy that denies old ones means it. */
    return s3_name_equal(key, "signatureAge") && one(r, slice_str(AGE_UNKNOWN), ret);
}

/* Keys that are headers, or parameters, under another name. */
static const struct {
    const char *key;
    const char *header;
    const char *param;
} renamed[] = {
    { "prefix", NULL, "prefix" },
    { "delimiter", NULL, "delimiter" },
    { "max-keys", NULL, "max-keys" },
    { "if-match", "if-match", NULL },
};

static bool is_creation(enum s3_operation operation)
{
    return operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_POST_OBJECT || operation == S3_OPERATION_COPY_OBJECT ||
           operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD || operation == S3_OPERATION_RENAME_OBJECT;
}

/* What AWS means by it: nothing is overwritten. With an ETag the condition is our own (S3-SURFACE P1), and a policy that demands
 * s3:if-none-match must not take it for that. */
static bool none_match_value(struct request *r, struct policy_values *ret)
{
    struct slice value;
    bool is_there = s3_value_get(&r->s3, "if-none-match", &value);
    return is_there && (!is_creation(r->s3.operation) || slice_equal_str(value, "*")) && one(r, value, ret);
}

/* Whether a key's absence may be told is asked as a listing of that key alone, whatever the request's query says (S3-SURFACE A12). */
static bool is_absence(const struct access_check *check)
{
    return check->key.len > 0 && check->deciding != NULL && strcmp(check->deciding->action, access_action_list().action) == 0;
}

/* The header that would have asked for what the upload has. */
static bool upload_seal_value(struct access_check *check, struct slice header, struct policy_values *ret)
{
    const enum sse_mode mode = check->upload_mode;
    if (s3_name_equal(header, SSE_HEADER "-aws-kms-key-id")) {
        return sse_has_kms(mode) && one(check->request, check->upload_key_arn, ret);
    }
    return mode != SSE_NONE && s3_name_equal(header, mode == SSE_CUSTOMER ? SSE_HEADER "-customer-algorithm" : SSE_HEADER) &&
           one(check->request, slice_str(sse_algorithm(mode)), ret);
}

static bool s3_value(struct access_check *check, struct slice key, struct policy_values *ret)
{
    struct request *r = check->request;
    struct slice rest;
    struct slice value;
    const bool filters_as_minio = r->s3.operation == S3_OPERATION_LIST_BUCKETS && check != &r->access && request_config(r)->is_minio_exact;
    if (filters_as_minio && (s3_name_equal(key, "prefix") || s3_name_equal(key, "delimiter"))) { /* as if its top folder were listed */
        return one(r, slice_str(s3_name_equal(key, "prefix") ? "" : "/"), ret);
    }
    if (s3_name_equal(key, "prefix") && is_absence(check)) {
        return one(r, check->key, ret);
    }
    if (s3_name_equal(key, "if-match") && r->s3.operation == S3_OPERATION_DELETE_OBJECTS) { /* each key has its own */
        return check->entry_etag.len > 0 && one(r, check->entry_etag, ret);
    }
    if (s3_name_equal(key, "if-none-match")) {
        return none_match_value(r, ret);
    }
    for (size_t i = 0; i < sizeof(renamed) / sizeof(renamed[0]); i++) {
        if (s3_name_equal(key, renamed[i].key)) {
            return renamed[i].param != NULL ? param_value(r, renamed[i].param, ret) : header_value(r, renamed[i].header, ret);
        }
    }
    if (s3_name_equal(key, "VersionId")) { /* also of the source of a copy, and of each key of DeleteObjects */
        const bool is_unseen = check->reads_as_minio && r->s3.operation == S3_OPERATION_DELETE_OBJECTS;
        return !is_unseen && check->version_id.len > 0 && one(r, check->version_id, ret);
    }
    const bool names_stored_tag = key_under(key, "ExistingObjectTag/", &rest);
    if (names_stored_tag || key_under(key, "RequestObjectTag/", &rest)) {
        return means_stored_tags(check, names_stored_tag) ? stored_tag(check, rest, ret) : sent_tag(r, rest, ret);
    }
    if (s3_name_equal(key, "RequestObjectTagKeys")) {
        return means_stored_tags(check, false) ? stored_tag_names(check, ret) : sent_tag_names(r, ret);
    }
    if (check->moved != NULL && s3_name_starts(key, "x-amz-") && !s3_name_starts(key, SSE_HEADER)) {
        char *name = arena_strndup(&r->values, key.data, key.len);
        return name != NULL && access_moved_header(r, check->moved, name, &value) && one(r, value, ret);
    }
    if (s3_name_equal(key, "x-amz-copy-source")) {
        return copy_source_value(r, ret);
    }
    if (check->has_upload_seal && s3_name_starts(key, SSE_HEADER)) { /* whatever the request says: the part is sealed as its upload is */
        return upload_seal_value(check, key, ret);
    }
    if (s3_name_starts(key, SSE_HEADER) && s3_value_get(&r->s3, S3_SEALED_HEADER, &value)) { /* a parcel: only a mirror's is no SSE-C */
        return s3_name_equal(key, SSE_HEADER "-customer-algorithm") && one(r, slice_str(sse_algorithm(SSE_CUSTOMER)), ret);
    }
    if (s3_name_starts(key, "x-amz-")) {
        char *name = arena_strndup(&r->values, key.data, key.len);
        return name != NULL && s3_value_get(&r->s3, name, &value) && one(r, value, ret);
    }
    if (s3_name_equal(key, "TlsVersion")) {
        const char *version = r->http->tls_version;
        return version != NULL && strncmp(version, "TLSv", 4) == 0 && one(r, slice_str(version + 4), ret);
    }
    if (key_under(key, "object-lock-", &rest)) {
        return lock_value(r, rest, ret);
    }
    if (s3_name_equal(key, "LocationConstraint")) {
        return r->sent != NULL && r->sent->location.len > 0 && one(r, r->sent->location, ret);
    }
    if (s3_name_equal(key, "InventoryAccessibleOptionalFields") && r->sent != NULL) {
        *ret = r->sent->fields;
        return ret->count > 0;
    }
    if (s3_name_equal(key, "ObjectCreationOperation")) {
        return one(r, slice_str(is_creation(r->s3.operation) ? "true" : "false"), ret);
    }
    if (s3_name_equal(key, "ResourceAccount")) {
        return owner_account(check, ret);
    }
    return signature_value(r, key, ret);
}

void access_values_prepare(struct access_check *check)
{
    struct request *r = check->request;
    const struct s3_param *tags;
    (void)owner_find(check); /* the request keeps the answer */
    if (access_wants(r->auth.principal, check->documents, POLICY_WANTS_OBJECT_TAGS)) {
        (void)sent_tags(r, &tags); /* likewise */
    }
}

bool access_value(void *data, struct slice key, struct policy_values *ret)
{
    struct slice rest;
    if (key_under(key, "aws:", &rest)) {
        return global_value(data, rest, ret);
    }
    return key_under(key, "s3:", &rest) && s3_value(data, rest, ret);
}
