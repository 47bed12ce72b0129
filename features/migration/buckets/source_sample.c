#include "features/migration/buckets/source_sample.h"

#include "features/migration/copy/download_sums.h"
#include "features/migration/source/source_answer.h"
#include "features/service/json_set.h"

#define SAMPLE_NS       UINT64_C(5000000000)
#define SPREAD_VERSIONS 8
#define WHOLE_BYTES_MAX (4U << 20) /* of a larger version, only the end is read */
#define RANGE_BYTES     (64U << 10)

enum trait { TRAIT_OLD = 1, TRAIT_PARTS = 2, TRAIT_CLASS = 4, TRAIT_ODD_KEY = 8 };

struct sample {
    const struct source_survey *survey;
    bool is_versioned, has_lock;
};

static unsigned traits_of(const struct remote_entry *entry)
{
    unsigned traits = entry->is_latest ? 0 : TRAIT_OLD;
    traits |= source_answer_part_count(entry->etag) > 0 ? TRAIT_PARTS : 0;
    traits |= entry->storage_class.len > 0 ? TRAIT_CLASS : 0;
    for (size_t i = 0; i < entry->key.len; i++) {
        traits |= entry->key.data[i] < '-' || entry->key.data[i] > 'z' ? TRAIT_ODD_KEY : 0;
    }
    return traits;
}

static enum errc body_check(struct remote *source, const struct source_object *object, struct error *e)
{
    struct download_sums sums;
    struct slice bytes;
    enum errc rc;
    download_sums_init(&sums, object);
    while ((rc = remote_read(source, &bytes, e)) == ERRC_OK && bytes.len > 0) {
        download_sums_add(&sums, bytes);
    }
    if (rc == ERRC_OK) {
        rc = download_sums_check(&sums, e);
    }
    download_sums_done(&sums);
    return rc;
}

static enum errc version_try(const struct sample *sample, const struct remote_entry *entry, struct error *e)
{
    REMOTE_SCRATCH(scratch);
    struct remote *source = sample->survey->source;
    struct source_object object;
    struct source_request request = { .bucket = sample->survey->bucket, .key = entry->key, .etag = entry->etag };
    if (sample->is_versioned) {
        request.version_id = entry->version_id;
    } else if (!slice_equal_str(entry->version_id, "null")) {
        return error_set(e, ERRC_UNSUPPORTED, "it has a version id, although the bucket has no versioning");
    }
    if (entry->size > WHOLE_BYTES_MAX) {
        request.first = entry->size - RANGE_BYTES;
        request.length = RANGE_BYTES;
    }
    enum errc rc = source_get(source, &request, &scratch, &object, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (object.size != entry->size) {
        return error_set(e, ERRC_CONFLICT, "the source offers another size than it lists");
    }
    rc = body_check(source, &object, e);
    if (rc == ERRC_OK) {
        rc = source_tags(source, &request, &scratch, &object, e);
    }
    return rc == ERRC_OK && sample->has_lock ? source_lock(source, &request, &object, e) : rc;
}

/* Takes versions at even distances, and the first one with each trait. */
static enum errc page_sample(const struct sample *sample, const struct remote_page *page, json_t *answer, struct error *e)
{
    const uint64_t until_ns = env_now_ns(sample->survey->env) + SAMPLE_NS;
    json_t *complaints = json_array();
    unsigned seen_traits = 0, count = 0;
    for (uint32_t i = 0, next = 0; i < page->count && env_now_ns(sample->survey->env) < until_ns; i++) {
        const struct remote_entry *entry = &page->entries[i];
        struct error flaw = ERROR_INIT;
        if (entry->is_marker || (i < next && (traits_of(entry) & ~seen_traits) == 0)) {
            continue;
        }
        seen_traits |= traits_of(entry);
        next = i + page->count / SPREAD_VERSIONS;
        count++;
        const enum errc rc = version_try(sample, entry, &flaw);
        if ((rc == ERRC_UNAVAILABLE || rc == ERRC_CANCELED) && remote_was_throttled(sample->survey->source)) {
            json_decref(complaints);
            return error_set(e, rc, "%s", flaw.text); /* the client asks again */
        }
        if (rc != ERRC_OK) {
            struct enc text = ENC_INIT;
            enc_format(&text, "'%.*s' cannot be copied: %s", (int)entry->key.len, (const char *)entry->key.data, flaw.text);
            (void)json_array_append_new(complaints, json_safe_text(enc_slice(&text)));
            enc_free(&text);
        }
    }
    json_number_set(answer, "sampled", count);
    (void)json_object_set_new(answer, "unreadable", complaints);
    return ERRC_OK;
}

static bool setting_has(const json_t *answer, const char *name, const char *element)
{
    REMOTE_SCRATCH(scratch);
    const char *text = json_string_value(json_object_get(json_object_get(answer, name), "text"));
    return text != NULL && s3_xml_child_text(remote_answer_tree(slice_str(text), &scratch), element).len > 0;
}

enum errc source_sample_with_settings(const struct source_survey *survey, json_t *answer, struct error *e)
{
    REMOTE_SCRATCH(scratch);
    struct remote_page page;
    enum errc rc = source_survey_settings(survey, answer, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct remote_listing listing = { .bucket = survey->bucket, .versions = true };
    if (source_list(survey->source, &listing, &scratch, &page, NULL) != ERRC_OK) {
        if (remote_was_throttled(survey->source)) {
            return error_set(e, ERRC_UNAVAILABLE, "the bucket could not be listed for a sample");
        }
        return ERRC_OK; /* the plan's count fails in the same way, unless the bucket is refused before that */
    }
    const bool is_versioned = setting_has(answer, "versioning", "Status") && !page.lacks_versions;
    const struct sample sample = { survey, is_versioned, is_versioned && setting_has(answer, "lock", "ObjectLockEnabled") };
    rc = source_versions_adopt(&page, is_versioned, e);
    return rc == ERRC_OK ? page_sample(&sample, &page, answer, e) : rc;
}
