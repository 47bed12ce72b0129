#include "gateway/request/object/expiration_header.h"

#include "gateway/request/object/object_attributes.h"
#include "gateway/s3/documents/s3_lifecycle_rules.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

static const struct lifecycle_rules *rules_of(const struct request *r)
{
    return r->access.documents != NULL ? &r->access.documents->expiring : NULL;
}

static void header_write(struct request *r, const struct lifecycle_rules *rules, const struct lifecycle_version *version)
{
    uint64_t day_ms = request_config(r)->lifecycle_day_ms;
    struct lifecycle_end end = lifecycle_of_version(rules, version, day_ms > 0 ? day_ms : LIFECYCLE_DAY_MS);
    if (end.act != LIFECYCLE_EXPIRE) {
        return;
    }
    char date[S3_TIME_HTTP_BYTES];
    struct enc id = ENC_INIT;
    s3_time_http(end.due_ms, date);
    s3_uri_encode(&id, end.rule->id, false);
    const char *text = arena_format(&r->scratch, "expiry-date=\"%s\", rule-id=\"%.*s\"", date, (int)id.len, (const char *)id.data);
    if (text != NULL) {
        request_header_str(r, "x-amz-expiration", text);
    }
    enc_free(&id);
}

void expiration_header(struct request *r, struct slice key, uint64_t size, uint64_t mtime_ms, struct slice tags)
{
    const struct lifecycle_rules *rules = rules_of(r);
    struct s3_tag list[S3_OBJECT_TAGS_MAX];
    struct lifecycle_version version = { .key = key, .size = size, .since_ms = mtime_ms, .is_current = true, .tags = list };
    if (rules == NULL || rules->count == 0) {
        return;
    }
    version.tag_count = object_tags_decode(tags, list);
    header_write(r, rules, &version);
}

void expiration_header_unsized(struct request *r, struct slice key, uint64_t mtime_ms)
{
    const struct lifecycle_rules *rules = rules_of(r);
    const struct lifecycle_version version = { .key = key, .since_ms = mtime_ms, .is_current = true };
    for (size_t i = 0; rules != NULL && i < rules->count; i++) {
        if (rules->rules[i].has_sizes || rules->rules[i].tag_count > 0) {
            return;
        }
    }
    if (rules != NULL && rules->count > 0) {
        header_write(r, rules, &version);
    }
}

void expiration_header_of_upload(struct request *r, uint64_t initiated_ms)
{
    const uint64_t day_ms = request_config(r)->lifecycle_day_ms;
    uint64_t due_ms = 0;
    const struct lifecycle_rule *rule =
        lifecycle_of_upload(rules_of(r), r->s3.key, initiated_ms, day_ms > 0 ? day_ms : LIFECYCLE_DAY_MS, &due_ms);
    if (rule != NULL) {
        request_header_time(r, "x-amz-abort-date", due_ms);
        (void)request_header(r, "x-amz-abort-rule-id", rule->id); /* left out if the id cannot be a header */
    }
}
