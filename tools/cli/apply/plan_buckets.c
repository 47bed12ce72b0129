/* Buckets of the file: read at the admin port, made and changed through S3, where every rule of S3 holds for them. */
#include "common/base/base64.h"
#include "common/base/mem.h"
#include "gateway/access/principal.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/apply_s3.h"

#include <stdlib.h>
#include <string.h>

struct bucket {
    struct apply_plan *plan;
    const struct apply_file *file;
    const json_t *wanted;
    json_t *there; /* NULL: not yet */
};

/* ---- steps ---- */

/* A port that was still to come when the plan was made has not been looked at. */
static enum errc change_ask(const struct apply *apply, const struct s3_question *question, struct error *e)
{
    enum errc rc = apply_s3_check(apply, e);
    return rc == ERRC_OK ? apply_s3_ask(apply, question, NULL, e) : rc;
}

static enum errc bucket_make(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *owner = NULL;
    enum errc rc = apply_text(data, "owner") != NULL ? apply_ask(apply, "users/show", apply_text(data, "owner"), &owner, e) : ERRC_OK;
    const struct s3_question question = { "PUT", apply_text(data, "target"), "", owner != NULL ? "x-amz-cairn-owner" : NULL,
                                          apply_text(owner, "canonical_id") };
    if (rc == ERRC_OK && owner != NULL && question.header_value == NULL) {
        rc = error_set(e, ERRC_CORRUPT, "its owner's record cannot be read");
    }
    rc = rc == ERRC_OK ? change_ask(apply, &question, e) : rc;
    json_decref(owner);
    return rc;
}

/* Without a body: deleted. */
static enum errc document_put(struct apply *apply, const json_t *data, struct error *e)
{
    const char *body = apply_text(data, "body");
    uint8_t digest[SHA256_BYTES];
    char checksum[2 * SHA256_BYTES];
    sha256_once(body != NULL ? body : "", body != NULL ? strlen(body) : 0, digest);
    (void)base64_encode(digest, sizeof(digest), checksum);
    const struct s3_question question = { body != NULL ? "PUT" : "DELETE", apply_text(data, "target"), body,
                                          body != NULL ? "x-amz-checksum-sha256" : NULL, checksum };
    return change_ask(apply, &question, e);
}

static json_t *document_data(const struct apply_plan *plan, const char *part, const char *body)
{
    return json_pack("{s:o,s:s*}", "target", json_sprintf("/%s?%s", plan->name, part), "body", body);
}

/* ---- the difference ---- */

static enum errc owner_plan(struct bucket *bucket, struct error *e)
{
    struct apply_plan *plan = bucket->plan;
    const json_t *named = json_object_get(bucket->wanted, "owner");
    const char *owner = json_string_value(named), *there = apply_text(bucket->there, "owner");
    const char *user = apply_same(owner, ACCOUNT_ROOT_NAME) ? NULL : owner;
    if (owner != NULL && apply_account_of(plan, owner) == NULL) {
        return apply_file_fail(bucket->file, named, e, "there is no user %s, in the file or in the cluster", owner);
    }
    if (owner != NULL && bucket->there != NULL && !apply_same(apply_account_of(plan, owner), there)) {
        return apply_file_fail(bucket->file, named, e, "%s belongs to the account of %s, and a bucket cannot move to another account",
                               plan->name, there != NULL ? there : "a deleted user");
    }
    if (bucket->there == NULL) {
        apply_plan_add(plan, APPLY_ADD, bucket_make, json_pack("{s:o,s:s*}", "target", json_sprintf("/%s", plan->name), "owner", user),
                       "owner %s", user != NULL ? user : ACCOUNT_ROOT_NAME);
    }
    if (user != NULL && !apply_same(apply_text(bucket->there, "quota_user"), user)) {
        apply_plan_add(plan, bucket->there == NULL ? APPLY_ADD : APPLY_CHANGE, apply_post_step,
                       apply_post_data("quotas/assign", json_pack("{s:s,s:s}", "bucket", plan->name, "user", user)),
                       "counts for the quota of %s", user);
    }
    return ERRC_OK;
}

static enum errc versions_plan(struct bucket *bucket, struct error *e)
{
    struct apply_plan *plan = bucket->plan;
    const json_t *versioning = json_object_get(bucket->wanted, "versioning"), *lock = json_object_get(bucket->wanted, "object_lock");
    bool is_locked = json_is_true(json_object_get(bucket->there, "object_lock"));
    bool has_versions = apply_same(apply_text(bucket->there, "versioning"), "enabled");
    if (is_locked && (json_is_false(lock) || json_is_false(versioning))) {
        return apply_file_fail(bucket->file, bucket->wanted, e, "%s has object lock: neither object lock nor versioning can be turned off",
                               plan->name);
    }
    if (has_versions ? json_is_false(versioning) : json_is_true(versioning) || json_is_true(lock)) {
        const char *body = has_versions ? "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
                                        : "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
        apply_plan_add(plan, has_versions ? APPLY_CHANGE : APPLY_ADD, document_put, document_data(plan, "versioning", body), "versioning%s",
                       has_versions ? " suspended" : "");
    }
    if (json_is_true(lock) && !is_locked) {
        const char *body = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>";
        apply_plan_add(plan, APPLY_ADD, document_put, document_data(plan, "object-lock", body), "object lock (permanent)");
    }
    return ERRC_OK;
}

static enum errc class_plan(struct bucket *bucket, struct error *e)
{
    struct apply_plan *plan = bucket->plan;
    const json_t *named = json_object_get(bucket->wanted, "class");
    const char *name = json_string_value(named);
    if (name == NULL || (bucket->there == NULL && strcmp(name, "STANDARD") == 0)) {
        return ERRC_OK;
    }
    if (json_object_get(json_object_get(bucket->file->root, "remote_classes"), name) != NULL ||
        apply_text(json_object_get(plan->classes, name), "remote") != NULL) {
        return apply_file_fail(bucket->file, named, e, "uploads cannot go to the remote class %s: use a lifecycle transition", name);
    }
    const char *code = apply_class_scheme(plan, name);
    if (code == NULL) {
        return apply_file_fail(bucket->file, named, e, "there is no class %s, in the file or in the cluster", name);
    }
    const bool follows_standard = !json_is_true(json_object_get(bucket->there, "own_medium"));
    const char *medium = apply_class_medium(plan, name);
    const char *otherwise = follows_standard ? apply_class_medium(plan, "STANDARD") : apply_medium_shown(bucket->there);
    if (!apply_same(apply_text(bucket->there, "erasure"), code) || !apply_same(medium, otherwise)) {
        apply_plan_add(plan, bucket->there == NULL ? APPLY_ADD : APPLY_CHANGE, apply_post_step,
                       apply_post_data("buckets/class", json_pack("{s:s,s:s}", "bucket", plan->name, "class", name)),
                       "new objects in %s, the erasure scheme%s of %s", code, apply_same(medium, otherwise) ? "" : " and medium", name);
    }
    return ERRC_OK;
}

static enum errc policy_plan(struct bucket *bucket, struct error *e)
{
    const json_t *wanted = json_object_get(bucket->wanted, "policy");
    char *text = NULL, *target = mem_format("/%s?policy", bucket->plan->name);
    bool has_one = bucket->there != NULL && !apply_same(apply_text(bucket->there, "policy"), "none");
    const struct s3_question question = {
        .method = "GET", .target = target, .header_name = "user-agent", .header_value = POLICY_WRITTEN_AGENT
    };
    enum errc rc = wanted != NULL && has_one ? apply_s3_ask(bucket->plan->apply, &question, &text, e) : ERRC_OK;
    json_t *there = text != NULL ? json_loads(text, 0, NULL) : NULL;
    if (rc == ERRC_OK && wanted != NULL && (json_is_null(wanted) ? has_one : !json_equal(there, wanted))) {
        char *body = json_is_null(wanted) ? NULL : json_dumps(wanted, JSON_COMPACT);
        apply_policy_plan(bucket->plan, there, body != NULL ? wanted : NULL, document_put, document_data(bucket->plan, "policy", body));
        free(body);
    }
    json_decref(there);
    mem_free(text);
    mem_free(target);
    return rc;
}

/* Gives; NULL for no tags. */
static char *tagging_write(json_t *tags)
{
    struct enc out = ENC_INIT;
    const char *key;
    json_t *value;
    s3_xml_raw(&out, "<Tagging><TagSet>");
    json_object_foreach(tags, key, value) {
        s3_xml_open(&out, "Tag");
        s3_xml_element_str(&out, "Key", key);
        s3_xml_element_str(&out, "Value", json_string_value(value));
        s3_xml_close(&out, "Tag");
    }
    s3_xml_raw(&out, "</TagSet></Tagging>");
    char *text = json_object_size(tags) > 0 ? mem_strndup((const char *)out.data, out.len) : NULL;
    enc_free(&out);
    return text;
}

static void tags_plan(struct bucket *bucket)
{
    json_t *wanted = json_object_get(bucket->wanted, "tags"), *there = json_object(), *tag;
    size_t index;
    json_array_foreach(json_object_get(bucket->there, "tags"), index, tag) {
        (void)json_object_set(there, apply_text(tag, "key"), json_object_get(tag, "value"));
    }
    if (wanted != NULL && !json_equal(there, wanted)) {
        char *body = tagging_write(wanted), *before = json_dumps(there, JSON_SORT_KEYS), *after = json_dumps(wanted, JSON_SORT_KEYS);
        bool had = json_object_size(there) > 0;
        apply_plan_add(bucket->plan, had ? APPLY_CHANGE : APPLY_ADD, document_put, document_data(bucket->plan, "tagging", body),
                       "tags %s%s%s",
                       had ? before : "", had ? " -> " : "", after);
        mem_free(body);
        free(before);
        free(after);
    }
    json_decref(there);
}

/* Gives. What the bucket has, as buckets/show tells it (NULL: nothing), with what the file names in its place. */
static json_t *encryption_merged(const json_t *bucket, json_t *wanted)
{
    json_t *merged = json_pack("{s:s,s:n,s:b,s:b}", "algorithm", "none", "kms_key", "bucket_key", false, "block_customer_keys", false);
    (void)json_object_update(merged, json_object_get(bucket, "default_encryption")); /* fails where there is none */
    (void)json_object_update(merged, wanted);
    if (strncmp(apply_text(merged, "algorithm"), "aws:kms", strlen("aws:kms")) != 0) {
        (void)json_object_set_new(merged, "kms_key", json_null());
    }
    return merged;
}

/* Gives; NULL where nothing is left to say. */
static char *encryption_write(const json_t *wanted)
{
    struct enc out = ENC_INIT;
    s3_xml_raw(&out, "<ServerSideEncryptionConfiguration><Rule>");
    const size_t empty_len = out.len;
    if (!apply_same(apply_text(wanted, "algorithm"), "none")) {
        s3_xml_open(&out, "ApplyServerSideEncryptionByDefault");
        s3_xml_element_str(&out, "SSEAlgorithm", apply_text(wanted, "algorithm"));
        if (apply_text(wanted, "kms_key") != NULL) {
            s3_xml_element_str(&out, "KMSMasterKeyID", apply_text(wanted, "kms_key"));
        }
        s3_xml_close(&out, "ApplyServerSideEncryptionByDefault");
    }
    if (json_is_true(json_object_get(wanted, "bucket_key"))) {
        s3_xml_element_str(&out, "BucketKeyEnabled", "true");
    }
    if (json_is_true(json_object_get(wanted, "block_customer_keys"))) {
        s3_xml_raw(&out, "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>");
    }
    const bool is_empty = out.len == empty_len;
    s3_xml_raw(&out, "</Rule></ServerSideEncryptionConfiguration>");
    char *text = is_empty ? NULL : mem_strndup((const char *)out.data, out.len);
    enc_free(&out);
    return text;
}

/* The bucket is looked at again: what a new one begins with is the gateway's to say, and stays where the file is silent. */
static enum errc encryption_put(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *there = NULL;
    enum errc rc = apply_ask(apply, "buckets/show", apply_text(data, "bucket"), &there, e);
    if (rc == ERRC_OK && json_object_get(there, "default_encryption") == NULL) {
        rc = error_set(e, ERRC_INVALID, "encryption needs a cluster that runs 0.9.0 or later");
    }
    json_t *merged = encryption_merged(there, json_object_get(data, "wanted"));
    char *body = encryption_write(merged);
    json_t *document = json_pack("{s:o,s:s*}", "target", json_sprintf("/%s?encryption", apply_text(data, "bucket")), "body", body);
    rc = rc == ERRC_OK ? document_put(apply, document, e) : rc;
    json_decref(document);
    mem_free(body);
    json_decref(merged);
    json_decref(there);
    return rc;
}

static void encryption_plan(struct bucket *bucket)
{
    json_t *wanted = json_object_get(bucket->wanted, "encryption"), *merged = encryption_merged(bucket->there, wanted);
    if (json_object_size(wanted) > 0 && !json_equal(merged, json_object_get(bucket->there, "default_encryption"))) {
        char *text = json_dumps(wanted, JSON_SORT_KEYS);
        apply_plan_add(bucket->plan, json_is_true(json_object_get(bucket->there, "encryption")) ? APPLY_CHANGE : APPLY_ADD, encryption_put,
                       json_pack("{s:s,s:O}", "bucket", bucket->plan->name, "wanted", wanted), "encryption of new objects %s", text);
        free(text);
    }
    json_decref(merged);
}

static bool will_compress(const struct bucket *bucket, const char *setting)
{
    const char *store_default = apply_text(bucket->file->root, "compression");
    if (!apply_same(setting, "default")) {
        return apply_same(setting, "on");
    }
    return store_default != NULL ? apply_same(store_default, "on") : json_is_true(json_object_get(bucket->there, "compresses"));
}

static void compression_plan(struct bucket *bucket)
{
    struct apply_plan *plan = bucket->plan;
    const char *before = apply_text(bucket->there, "compression"), *after = apply_text(bucket->wanted, "compression");
    before = before != NULL ? before : "default";
    after = after != NULL ? after : before;
    if (!apply_same(before, after)) {
        apply_plan_add(plan, bucket->there == NULL ? APPLY_ADD : APPLY_CHANGE, apply_post_step,
                       apply_post_data("buckets/compression", json_pack("{s:s,s:s}", "bucket", plan->name, "compression", after)),
                       "compression %s", after);
    }
    json_auto_t *encryption = encryption_merged(bucket->there, json_object_get(bucket->wanted, "encryption"));
    if (will_compress(bucket, after) && !apply_same(apply_text(encryption, "algorithm"), "none")) {
        apply_plan_note(plan, "%s encrypts new objects by default, and encrypted objects are never compressed", plan->name);
    }
}

static enum errc compression_default_plan(struct apply_plan *plan, struct error *e)
{
    const char *wanted = apply_text(plan->apply->file.root, "compression");
    json_auto_t *there = NULL;
    if (wanted == NULL) {
        return ERRC_OK;
    }
    if (apply_ask(plan->apply, "compression", NULL, &there, e) != ERRC_OK) {
        return error_wrap(e, "reading the default for compression");
    }
    /* A default that only MinIO's variable has set would end with that variable. */
    if (!apply_same(wanted, there != NULL ? apply_text(there, "compression") : "off") ||
        json_is_true(json_object_get(there, "from_minio_variable"))) {
        apply_plan_about(plan, "store", "default");
        apply_plan_add(plan, APPLY_CHANGE, apply_post_step, apply_post_data("compression", json_pack("{s:s}", "compression", wanted)),
                       "compression %s", wanted);
    }
    return ERRC_OK;
}

static enum errc bucket_plan(struct apply_plan *plan, const char *name, const json_t *wanted, struct error *e)
{
    struct bucket bucket = { .plan = plan, .file = &plan->apply->file, .wanted = wanted };
    enum errc rc = apply_ask(plan->apply, "buckets/show", name, &bucket.there, e);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        rc = ERRC_OK;
    }
    apply_plan_about(plan, "bucket", name);
    rc = rc == ERRC_OK ? owner_plan(&bucket, e) : rc;
    rc = rc == ERRC_OK ? versions_plan(&bucket, e) : rc;
    rc = rc == ERRC_OK ? class_plan(&bucket, e) : rc;
    apply_quota_plan(plan, json_object_get(wanted, "quota"), bucket.there);
    tags_plan(&bucket);
    encryption_plan(&bucket);
    compression_plan(&bucket);
    rc = rc == ERRC_OK ? policy_plan(&bucket, e) : rc;
    json_decref(bucket.there);
    return rc;
}

enum errc apply_buckets_plan(struct apply_plan *plan, struct error *e)
{
    const struct apply *apply = plan->apply;
    json_t *buckets = json_object_get(apply->file.root, "buckets"), *wanted;
    const char *name;
    if (compression_default_plan(plan, e) != ERRC_OK) {
        return e->code;
    }
    if (json_object_size(buckets) == 0) {
        return ERRC_OK;
    }
    if (apply->s3.endpoint[0] == '\0') {
        return apply_file_fail(&apply->file, buckets, e,
                               "creating buckets needs the S3 endpoint: set 's3: http://HOST:PORT' or --endpoint");
    }
    /* A wrong address is to show before anything changes. */
    enum errc rc = plan->s3_is_to_come ? ERRC_OK : apply_s3_check(apply, e);
    json_object_foreach(buckets, name, wanted) {
        rc = rc == ERRC_OK ? bucket_plan(plan, name, wanted, e) : rc;
    }
    return rc;
}
