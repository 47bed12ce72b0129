#include "gateway/access/policy/minio_policy.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "gateway/access/policy/minio_conditions.h"
#include "gateway/access/policy/policy_document.h"
#include "gateway/access/policy/policy_names.h"
#include "gateway/access/policy/policy_review.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/s3/s3_request.h"

#include <stdlib.h>

#define DEPTH_MAX          16
#define S3_ARN "arn:aws:s3:::"
#define OWN_GRANT_SID      "CairnAllow" /* of `cairn bucket allow` and the console */
#define IMPLIED_FOR_PUBLIC 1 /* the first rows below, which add no access to old versions */

/* In MinIO, a statement with the first action also decides the requests for which AWS has the second. */
static const struct {
    const char *action, *implied;
} implied_actions[] = {
    { "s3:GetObjectVersion", "s3:GetObject" },
    { "s3:GetObject", "s3:GetObjectVersion" },
    { "s3:DeleteObject", "s3:DeleteObjectVersion" },
    { "s3:GetObjectTagging", "s3:GetObjectVersionTagging" },
    { "s3:PutObjectTagging", "s3:PutObjectVersionTagging" },
    { "s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging" },
    { "s3:ListBucket", "s3:ListBucketVersions" },
};

/* ---- comparison ---- */

static int texts_compare(const void *left, const void *right)
{
    return slice_compare(enc_slice(left), enc_slice(right));
}

/* Takes the texts. A set of one is written like its member, since a single value means a list of one. */
static void set_write(struct enc *texts, size_t count, const char *brackets, struct enc *out)
{
    qsort(texts, count, sizeof(*texts), texts_compare);
    const bool is_single = brackets[0] == '[' && count > 0 && texts_compare(&texts[0], &texts[count - 1]) == 0;
    enc_raw(out, brackets, !is_single);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || texts_compare(&texts[i - 1], &texts[i]) != 0) {
            enc_raw(out, ",", i > 0);
            enc_raw(out, texts[i].data, texts[i].len);
        }
    }
    enc_raw(out, brackets + 1, !is_single);
    for (size_t i = 0; i < count; i++) {
        enc_free(&texts[i]);
    }
    mem_free(texts);
}

static int bytes_append(const char *bytes, size_t len, void *out)
{
    enc_raw(out, bytes, len);
    return 0;
}

/* Writes the same bytes for values that differ only in order and repetition. False: it is nested more deeply than any policy. */
/* NOLINTNEXTLINE(misc-no-recursion): the depth is limited. */
static bool canonical_write(json_t *value, unsigned depth, struct enc *out)
{
    if (depth > DEPTH_MAX) {
        return false;
    }
    if (!json_is_array(value) && !json_is_object(value)) {
        return json_dump_callback(value, bytes_append, out, JSON_ENCODE_ANY) == 0;
    }
    bool is_written = true;
    struct enc *texts = mem_zalloc((json_array_size(value) + json_object_size(value) + 1) * sizeof(*texts));
    size_t count = 0;
    for (; count < json_array_size(value); count++) {
        is_written &= canonical_write(json_array_get(value, count), depth + 1, &texts[count]);
    }
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at), count++) {
        enc_bytes(&texts[count], slice_str(json_object_iter_key(at)));
        is_written &= canonical_write(json_object_iter_value(at), depth + 1, &texts[count]);
    }
    set_write(texts, count, json_is_array(value) ? "[]" : "{}", out);
    return is_written;
}

static bool text_canonicalize(struct slice text, struct enc *out)
{
    json_auto_t *document = json_loadb((const char *)text.data, text.len, 0, NULL);
    return document != NULL && canonical_write(document, 0, out);
}

bool minio_policy_equal(struct slice text, struct slice other_text)
{
    if (text.len == 0 || other_text.len == 0) {
        return text.len == other_text.len;
    }
    struct enc form = ENC_INIT, other_form = ENC_INIT;
    const bool is_equal =
        text_canonicalize(text, &form) && text_canonicalize(other_text, &other_form) && texts_compare(&form, &other_form) == 0;
    enc_free(&form);
    enc_free(&other_form);
    return is_equal;
}

/* ---- rewriting ---- */

/* Turns a single value into a list of one. */
static json_t *member_as_list(json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    if (value != NULL && !json_is_array(value)) {
        (void)json_object_set_new(object, name, json_pack("[O]", value));
    }
    return json_object_get(object, name);
}

/* MinIO expands variables whatever the version, spells Id as ID, and accepts a Sid twice. */
static void form_adapt(json_t *document)
{
    json_t *statements = member_as_list(document, "Statement"), *seen = json_object();
    (void)json_object_set_new(document, "Version", json_string("2012-10-17"));
    (void)json_object_del(document, "ID");
    for (size_t i = 0; i < json_array_size(statements); i++) {
        json_t *statement = json_array_get(statements, i);
        const char *sid = json_string_value(json_object_get(statement, "Sid"));
        if (sid != NULL && json_object_get(seen, sid) != NULL) {
            (void)json_object_del(statement, "Sid");
        } else if (sid != NULL) {
            (void)json_object_set_new(seen, sid, json_true());
        }
    }
    json_decref(seen);
}

/* The texts of a list, as the names of an object's members. */
static json_t *list_index(const json_t *list)
{
    json_t *index = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        (void)json_object_set_new(index, json_string_value(json_array_get(list, i)), json_true());
    }
    return index;
}

/* Takes the value. */
static void list_extend(json_t *list, json_t *index, json_t *value, size_t statement_number, json_t *notes)
{
    if (json_object_get(index, json_string_value(value)) == NULL) {
        (void)json_object_set_new(index, json_string_value(value), json_true());
        (void)json_array_append(list, value);
        (void)json_array_append_new(
            notes, json_sprintf("statement %zu gains %s, which MinIO implies", statement_number, json_string_value(value)));
    }
    json_decref(value);
}

static bool actions_name(const struct policy_patterns *actions, const char *action)
{
    for (size_t i = 0; i < actions->count; i++) {
        size_t steps = 0;
        if (policy_text_matches(actions->items[i].text, slice_str(action), true, &steps)) {
            return true;
        }
    }
    return false;
}

/* Whether a longer list allows less. */
static bool list_restricts(const struct policy_statement *parsed, const struct policy_patterns *list)
{
    return (parsed->effect == POLICY_DENY) != list->negated;
}

static bool statement_has_principal(const json_t *statement)
{
    return json_object_get(statement, "Principal") != NULL || json_object_get(statement, "NotPrincipal") != NULL;
}

static void actions_extend(json_t *statement, const struct policy_statement *parsed, size_t number, json_t *notes)
{
    json_t *actions = member_as_list(statement, parsed->actions.negated ? "NotAction" : "Action");
    /* A bucket policy's grants gain no versions: whoever publishes objects rarely means their old versions too. */
    const bool grants_to_user = parsed->effect == POLICY_ALLOW && !statement_has_principal(statement);
    const bool takes_all = grants_to_user || list_restricts(parsed, &parsed->actions);
    const size_t count = takes_all ? sizeof(implied_actions) / sizeof(implied_actions[0]) : IMPLIED_FOR_PUBLIC;
    if (!takes_all && parsed->effect == POLICY_DENY) {
        return;
    }
    json_auto_t *index = list_index(actions);
    for (size_t i = 0; i < count; i++) {
        if (actions_name(&parsed->actions, implied_actions[i].action) && !actions_name(&parsed->actions, implied_actions[i].implied)) {
            list_extend(actions, index, json_string(implied_actions[i].implied), number, notes);
        }
    }
}

static bool has_bucket_action(const struct policy_patterns *actions)
{
    for (size_t i = 0; i < actions->count; i++) {
        unsigned kinds = POLICY_ON_NOTHING;
        if (policy_action_kinds(actions->items[i].text, &kinds) && (kinds & POLICY_ON_BUCKET) != 0) {
            return true;
        }
    }
    return actions->negated || actions_name(actions, "s3:ListAllMyBuckets");
}

/* MinIO matches a request for a bucket against "BUCKET/", so a pattern for all of a bucket's objects covers the bucket too. */
static void resources_extend(json_t *statement, const struct policy_statement *parsed, size_t number, json_t *notes)
{
    json_t *resources = member_as_list(statement, parsed->resources.negated ? "NotResource" : "Resource");
    /* It does so only for a user's policy. A bucket policy that publishes objects must not publish the bucket. */
    if (statement_has_principal(statement) && !list_restricts(parsed, &parsed->resources)) {
        return;
    }
    const size_t count = has_bucket_action(&parsed->actions) ? json_array_size(resources) : 0;
    json_auto_t *index = list_index(resources);
    for (size_t i = 0; i < count; i++) {
        const char *arn = json_string_value(json_array_get(resources, i)), *slash = strchr(arn, '/');
        if (!slice_starts(slice_str(arn), slice_str(S3_ARN)) || slash == NULL || slash[1 + strspn(slash + 1, "*")] != '\0') {
            continue;
        }
        /* Cut off at the slash, a pattern such as "*-logs" would match objects of other buckets. */
        const size_t len = (size_t)(slash - arn), plain_len = strcspn(arn, "*?/");
        const bool is_exact = plain_len == len || strcmp(arn + plain_len, "*/*") == 0;
        if (len > strlen(S3_ARN) && (is_exact || list_restricts(parsed, &parsed->resources))) {
            list_extend(resources, index, json_stringn(arn, len), number, notes);
        } else {
            (void)json_array_append_new(notes, json_sprintf("statement %zu: %s does not match the buckets themselves here", number, arn));
        }
    }
}

/* In MinIO a user's id is the name. A condition that has both keys becomes invalid JSON, and is refused. */
static void text_write(const json_t *document, struct enc *text)
{
    struct enc dump = ENC_INIT;
    const size_t len = json_dumpb(document, NULL, 0, JSON_COMPACT);
    (void)json_dumpb(document, (char *)enc_reserve(&dump, len), len, JSON_COMPACT);
    enc_reset(text);
    for (size_t at = 0; at < len; at++) {
        const struct slice rest = slice_skip(enc_slice(&dump), at);
        enc_u8(text, rest.data[0]);
        if (slice_starts(rest, slice_str("{aws:userid}")) || slice_starts(rest, slice_str("\"aws:userid\":"))) {
            enc_format(text, "aws:username");
            at += strlen("aws:userid");
        }
    }
    enc_free(&dump);
}

/* ---- checks ---- */

/* NULL after an error. */
static struct policy *document_parse(const json_t *document, struct enc *text, struct error *e)
{
    static const struct policy_scope scope = {
        .kind = POLICY_IDENTITY, .is_new = true, .is_strict = true, .takes_minio_forms = true, .is_adapted = true
    };
    text_write(document, text);
    struct policy *policy = NULL;
    return policy_parse(enc_slice(text), &scope, &policy, e) == ERRC_OK ? policy : NULL;
}

/* A pattern such as "*-logs" matches buckets here, but not the "BUCKET/" of MinIO. */
static enum errc bucket_patterns_check(json_t *statement, const struct policy_statement *parsed, size_t number, struct error *e)
{
    const json_t *resources = member_as_list(statement, parsed->resources.negated ? "NotResource" : "Resource");
    const bool may_widen = has_bucket_action(&parsed->actions) && !list_restricts(parsed, &parsed->resources);
    json_auto_t *index = list_index(resources);
    for (size_t i = 0; may_widen && i < json_array_size(resources); i++) {
        const char *arn = json_string_value(json_array_get(resources, i));
        if (!slice_starts(slice_str(arn), slice_str(S3_ARN)) || strchr(arn, '/') != NULL || strpbrk(arn, "*?") == NULL ||
            arn[strlen(arn) - 1] == '*') {
            continue;
        }
        json_auto_t *objects = json_sprintf("%s/*", arn);
        if (json_object_get(index, json_string_value(objects)) == NULL) {
            return error_set(e, ERRC_INVALID,
                             "in statement %zu, %.80s matches no bucket in MinIO, but would here: remove it, or also list it with /*",
                             number, arn);
        }
    }
    return ERRC_OK;
}

static enum errc statement_check(const struct policy_statement *statement, size_t number, enum minio_policy_origin origin, struct error *e)
{
    for (size_t i = 0; i < statement->actions.count && statement->effect == POLICY_ALLOW && origin == MINIO_POLICY_EXPORTED; i++) {
        if (s3_name_starts(statement->actions.items[i].text, "cairn:") || s3_name_starts(statement->actions.items[i].text, "iam:")) {
            return error_set(e, ERRC_INVALID, "statement %zu allows cairn: or iam: actions, which MinIO does not have", number);
        }
    }
    for (size_t i = 0; i < statement->resources.count && list_restricts(statement, &statement->resources); i++) {
        if (s3_name_starts(statement->resources.items[i].text, "arn:minio:")) {
            return error_set(e, ERRC_INVALID, "statement %zu excludes an arn:minio: resource, which would match nothing here", number);
        }
    }
    for (size_t i = 0; i < statement->condition_count; i++) {
        const struct slice key = statement->conditions[i].key;
        if (!policy_key_known(key)) {
            return error_set(e, ERRC_INVALID, "statement %zu has a condition key that Cairn lacks: %.*s", number, (int)key.len,
                             (const char *)key.data);
        }
    }
    return ERRC_OK;
}

static enum errc statements_adapt(json_t *document, enum minio_policy_origin origin, struct enc *text, json_t *notes, struct error *e)
{
    struct policy *policy = document_parse(document, text, e);
    enum errc rc = policy != NULL ? ERRC_OK : ERRC_INVALID;
    for (size_t i = 0; rc == ERRC_OK && i < policy->statement_count; i++) {
        json_t *statement = json_array_get(json_object_get(document, "Statement"), i);
        actions_extend(statement, &policy->statements[i], i + 1, notes);
        resources_extend(statement, &policy->statements[i], i + 1, notes);
        rc = statement_check(&policy->statements[i], i + 1, origin, e);
        if (rc == ERRC_OK) {
            rc = bucket_patterns_check(statement, &policy->statements[i], i + 1, e);
        }
        if (rc == ERRC_OK) {
            rc = minio_conditions_adapt(statement, i + 1, notes, e);
        }
    }
    if (rc == ERRC_OK && policy_wants(policy, MINIO_POLICY_STRICTER_KEYS)) {
        (void)json_array_append_new(notes, json_string(MINIO_POLICY_STRICTER_NOTE));
    }
    policy_destroy(policy);
    return rc;
}

static void on_warning(void *notes, const struct policy_warning *warning)
{
    (void)json_array_append_new(notes, json_sprintf("statement %zu: %s", warning->statement, warning->text));
}

enum errc minio_policy_translate(const json_t *document, enum minio_policy_origin origin, struct enc *text, json_t *notes, struct error *e)
{
    if (!json_is_object(document) || json_dumpb(document, NULL, 0, JSON_COMPACT) > POLICY_TEXT_BYTES_MAX) {
        return error_set(e, ERRC_INVALID, "a policy must be a JSON object of at most %d bytes", POLICY_TEXT_BYTES_MAX);
    }
    json_t *copy = json_deep_copy(document);
    form_adapt(copy);
    struct policy *policy = statements_adapt(copy, origin, text, notes, e) == ERRC_OK ? document_parse(copy, text, e) : NULL;
    const bool is_valid = policy != NULL;
    if (is_valid && notes != NULL) {
        policy_review(policy, SLICE_EMPTY, on_warning, notes);
    }
    policy_destroy(policy);
    json_decref(copy);
    return is_valid ? ERRC_OK : ERRC_INVALID;
}

enum errc minio_policy_adapt(struct slice given, enum minio_policy_origin origin, struct enc *text, json_t *notes, struct error *e)
{
    json_error_t flaw;
    json_auto_t *document = json_loadb((const char *)given.data, given.len, JSON_REJECT_DUPLICATES, &flaw);
    if (document == NULL) {
        return error_set(e, ERRC_INVALID, "the policy is not valid JSON: see line %d, column %d", flaw.line, flaw.column);
    }
    const enum errc rc = minio_policy_translate(document, origin, text, notes, e);
    if (rc == ERRC_OK && minio_policy_equal(enc_slice(text), given)) {
        enc_reset(text);
        enc_raw(text, given.data, given.len);
    }
    return rc;
}

static void compact_write(struct slice text, struct enc *out)
{
    json_auto_t *document = json_loadb((const char *)text.data, text.len, 0, NULL);
    (void)json_dump_callback(document, bytes_append, out, JSON_COMPACT);
}

enum errc minio_policy_keep_written(struct enc *text, struct slice given, unsigned level, struct error *e)
{
    const bool is_unchanged = minio_policy_equal(enc_slice(text), given);
    if (!is_unchanged && level >= LEVEL_MINIO_TOOLS) {
        struct enc compact = ENC_INIT;
        if (given.len > POLICY_TEXT_BYTES_MAX) { /* only its layout makes it so long */
            compact_write(given, &compact);
        }
        policy_written_append(text, compact.len > 0 ? enc_slice(&compact) : given);
        enc_free(&compact);
        return ERRC_OK;
    }
    if (text->len <= POLICY_TEXT_BYTES_MAX) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_INVALID, "a policy can have at most %d bytes%s", POLICY_TEXT_BYTES_MAX,
                     is_unchanged ? "" : ", which its adapted form must meet too until every process of the cluster has been upgraded");
}

enum errc minio_policy_import(const json_t *document, unsigned level, struct enc *text, json_t *notes, struct error *e)
{
    enum errc rc = minio_policy_translate(document, MINIO_POLICY_EXPORTED, text, notes, e);
    if (rc == ERRC_OK) {
        struct enc given = ENC_INIT;
        (void)json_dump_callback(document, bytes_append, &given, JSON_COMPACT);
        rc = minio_policy_keep_written(text, enc_slice(&given), level, e);
        enc_free(&given);
    }
    return rc;
}

bool minio_policy_grants_by_name(const struct policy *policy, enum minio_policy_origin origin)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        if (origin == MINIO_POLICY_SENT && slice_starts(statement->sid, slice_str(OWN_GRANT_SID))) {
            continue;
        }
        for (size_t k = 0; statement->effect == POLICY_ALLOW && k < statement->principals.count; k++) {
            if (statement->principals.items[k].form != POLICY_PRINCIPAL_ANYONE &&
                statement->principals.items[k].form != POLICY_PRINCIPAL_SERVICE) {
                return true;
            }
        }
    }
    return false;
}
