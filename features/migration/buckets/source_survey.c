#include "features/migration/buckets/source_survey.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/migration/buckets/carried_settings.h"
#include "features/migration/source/source_list.h"
#include "features/remote/remote_answer.h"
#include "features/remote/s3_link.h"
#include "features/service/json_set.h"
#include "gateway/access/policy/policy_edition.h"
#include "gateway/s3/foreign_id.h"

#define COUNT_NS        UINT64_C(2000000000)
#define COUNT_PAGES_MAX 10
#define EXAMPLES_MAX    10

enum errc source_survey_buckets(const struct source_survey *survey, json_t *answer, struct error *e)
{
    REMOTE_SCRATCH(arena);
    struct enc list = ENC_INIT;
    json_t *names = json_array();
    const enum errc rc = source_buckets(survey->source, &arena, &list, e);
    const struct slice *buckets = (const void *)list.data;
    for (size_t i = 0; rc == ERRC_OK && i < list.len / sizeof(*buckets); i++) {
        (void)json_array_append_new(names, json_safe_text(buckets[i]));
    }
    (void)json_object_set_new(answer, "buckets", names);
    enc_free(&list);
    return rc;
}

/* ---- counts ---- */

struct tally {
    uint64_t objects, versions, markers, bytes, archived, unusable_ids;
    json_t *archived_keys;
    struct enc cursor; /* the key and the version to continue after; empty at both ends of the bucket */
};

static void entry_count(struct tally *tally, const struct remote_entry *entry)
{
    const struct slice id = entry->version_id;
    tally->unusable_ids += !slice_equal_str(id, "null") && (id.len > META_FOREIGN_ID_BYTES_MAX || foreign_id_form(id) == FOREIGN_ID_NONE);
    if (entry->is_marker) {
        tally->markers++;
        return;
    }
    tally->objects += entry->is_latest ? 1 : 0;
    tally->versions++;
    tally->bytes += entry->size;
    const bool is_archived = slice_equal_str(entry->storage_class, "GLACIER") || slice_equal_str(entry->storage_class, "DEEP_ARCHIVE");
    if (is_archived && tally->archived++ < EXAMPLES_MAX) {
        (void)json_array_append_new(tally->archived_keys, json_safe_text(entry->key));
    }
}

static enum errc page_count(const struct source_survey *survey, struct tally *tally, struct arena *arena, struct error *e)
{
    struct remote_listing listing = { .bucket = survey->bucket, .versions = true };
    struct remote_page page;
    const struct slice before = arena_copy(arena, enc_slice(&tally->cursor));
    struct dec cursor = dec_of(before);
    if (before.len > 0) {
        listing.after_key = dec_bytes(&cursor);
        listing.after_version = dec_bytes(&cursor);
    }
    if (!dec_done(&cursor)) {
        return error_set(e, ERRC_INVALID, "'after' must be the 'next' of an earlier answer");
    }
    const enum errc rc = source_list(survey->source, &listing, arena, &page, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < page.count; i++) {
        entry_count(tally, &page.entries[i]);
    }
    enc_reset(&tally->cursor);
    if (!page.is_truncated) {
        return ERRC_OK;
    }
    enc_bytes(&tally->cursor, page.next_key);
    enc_bytes(&tally->cursor, page.next_version);
    return slice_equal(before, enc_slice(&tally->cursor)) ? error_set(e, ERRC_CORRUPT, "the source's listing does not advance") : ERRC_OK;
}

static enum errc pages_count(const struct source_survey *survey, struct tally *tally, struct error *e)
{
    const struct slice after = survey->after;
    const uint64_t until_ns = env_now_ns(survey->env) + COUNT_NS;
    if (after.len > 0 && !hex_decode((const char *)after.data, after.len, enc_reserve(&tally->cursor, (after.len + 1) / 2))) {
        return error_set(e, ERRC_INVALID, "'after' must be the 'next' of an earlier answer");
    }
    for (unsigned pages = 1;; pages++) {
        REMOTE_SCRATCH(arena);
        const enum errc rc = page_count(survey, tally, &arena, e);
        if (rc != ERRC_OK || tally->cursor.len == 0 || pages == COUNT_PAGES_MAX || env_now_ns(survey->env) >= until_ns) {
            return rc;
        }
    }
}

static json_t *cursor_json(struct slice cursor)
{
    char *text = mem_alloc(2 * cursor.len + 1);
    hex_encode(cursor.data, cursor.len, text);
    json_t *json = json_stringn(text, 2 * cursor.len);
    mem_free(text);
    return json;
}

enum errc source_survey_count(const struct source_survey *survey, json_t *answer, struct error *e)
{
    struct tally tally = { .archived_keys = json_array() };
    const enum errc rc = pages_count(survey, &tally, e);
    json_number_set(answer, "objects", tally.objects);
    json_number_set(answer, "versions", tally.versions);
    json_number_set(answer, "delete_markers", tally.markers);
    json_number_set(answer, "bytes", tally.bytes);
    json_number_set(answer, "unusable_ids", tally.unusable_ids);
    json_number_set(answer, "archived", tally.archived);
    (void)json_object_set_new(answer, "archived_keys", tally.archived_keys);
    (void)json_object_set_new(answer, "next", rc == ERRC_OK && tally.cursor.len > 0 ? cursor_json(enc_slice(&tally.cursor)) : json_null());
    enc_free(&tally.cursor);
    return rc;
}

/* ---- settings ---- */

/* Some services take a subresource that they do not know for a request to list the bucket. */
static bool is_absent(const struct s3_call *call)
{
    static const char listing[] = "<ListBucketResult";
    static const char no_ownership[] = "<ObjectOwnership></ObjectOwnership>"; /* from SeaweedFS */
    const struct slice body = enc_slice(&call->answer);
    if (call->status / 100 != 2) {
        return call->status == 404 || call->status == 405 || call->status == 501;
    }
    if (body.len > 0 && memmem(body.data, body.len, no_ownership, sizeof(no_ownership) - 1) != NULL) {
        return true;
    }
    return body.len == 0 || (body.data[0] == '<' && memmem(body.data, body.len, listing, sizeof(listing) - 1) != NULL);
}

/* A refusal becomes part of the answer. A source that is down fails the whole question. */
static enum errc setting_fetch(struct remote *source, struct s3_call *call, const char *name, json_t *answer, struct error *e)
{
    struct error cause = ERROR_INIT;
    const enum errc rc = remote_call(source, call, &cause);
    if (call->bucket_len > 0 && call->status == 404 && s3_call_has_code(call, "NoSuchBucket")) {
        return error_set(e, ERRC_NOT_FOUND, "the source has no such bucket");
    }
    /* A proxy's error page says nothing about the setting. Garage answers 404 without any body if there is none. */
    const bool is_from_proxy = rc == ERRC_UNAVAILABLE && call->bucket_len > 0 && call->answer.len > 0;
    if ((rc == ERRC_OK || call->status >= 400) && !is_from_proxy && is_absent(call)) {
        return ERRC_OK;
    }
    if (rc == ERRC_UNAVAILABLE || rc == ERRC_CANCELED) {
        *e = cause;
        return rc;
    }
    json_t *found = rc == ERRC_OK ? json_pack("{s:s%}", "text", (const char *)call->answer.data, call->answer.len) : NULL;
    if (found == NULL) {
        found = json_pack("{s:o}", "error", json_safe_text(slice_str(rc == ERRC_OK ? "it is not UTF-8" : cause.text)));
    }
    (void)json_object_set_new(answer, name, found);
    return ERRC_OK;
}

static enum errc quota_fetch(const struct source_survey *survey, json_t *answer, struct error *e)
{
    struct s3_call call;
    s3_call_init(&call, "GET", slice_str("minio"), slice_str("admin/v3/get-bucket-quota"));
    call.bucket_len = 0;
    s3_call_param(&call, "bucket", survey->bucket);
    const enum errc rc = setting_fetch(survey->source, &call, "quota", answer, e);
    s3_call_end(&call);
    return rc;
}

/* At these, the path of MinIO's admin API names an object in somebody's bucket. A proxy may hide MinIO's own name. */
static bool lacks_admin_api(const struct s3_call *call)
{
    const struct slice server = s3_call_answer_header(call, "server");
    return slice_equal_str(server, "AmazonS3") || slice_starts(server, slice_str("SeaweedFS")) || slice_equal_str(server, "UploadServer");
}

/* If the listing fails, so will the count and the copy, which both say why. */
static bool lacks_versions(const struct source_survey *survey)
{
    REMOTE_SCRATCH(scratch);
    struct remote_page page;
    const struct remote_listing listing = { .bucket = survey->bucket, .versions = true, .limit = 1 };
    return source_list(survey->source, &listing, &scratch, &page, NULL) == ERRC_OK && page.lacks_versions;
}

enum errc source_survey_settings(const struct source_survey *survey, json_t *answer, struct error *e)
{
    bool may_have_quota = true, says_minio = false, lacks_ownership = false;
    for (const struct setting_kind *kind = setting_kinds; kind->name != NULL; kind++) {
        if (kind->subresource == NULL) {
            continue;
        }
        struct s3_call call;
        s3_call_init(&call, "GET", survey->bucket, SLICE_EMPTY);
        s3_call_param(&call, kind->subresource, SLICE_EMPTY);
        if (strcmp(kind->subresource, "policy") == 0) {
            s3_call_header(&call, POLICY_EVALUATED_HEADER, slice_str("true"));
        }
        const enum errc rc = setting_fetch(survey->source, &call, kind->name, answer, e);
        may_have_quota = may_have_quota && !lacks_admin_api(&call);
        says_minio |= slice_starts(s3_call_answer_header(&call, "server"), slice_str("MinIO"));
        lacks_ownership |= kind->document_kind == META_DOC_OWNERSHIP && call.status == 501;
        s3_call_end(&call);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    (void)json_object_set_new(answer, "lacks_versions", json_boolean(lacks_versions(survey)));
    const enum errc rc = may_have_quota ? quota_fetch(survey, answer, e) : ERRC_OK;
    const bool acts_like_minio = lacks_ownership && json_object_get(json_object_get(answer, "quota"), "text") != NULL;
    (void)json_object_set_new(answer, "is_minio", json_boolean(says_minio || acts_like_minio));
    return rc;
}
