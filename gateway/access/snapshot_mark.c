#include "gateway/access/snapshot_mark.h"

#include "common/base/mem.h"
#include "gateway/access/bucket_access.h"
#include "gateway/access/text_list.h"

#define POLICY_START "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Sid\":\"Snapshot\","

#define CLONE_TAG 0 /* a snapshot's mark starts with the length of a name */

bool snapshot_mark_is_read_only(struct slice document)
{
    return document.len > 0 && document.data[0] != CLONE_TAG;
}

static struct slice sources_of(struct slice document)
{
    return document.len > 0 && document.data[0] == CLONE_TAG ? slice_skip(document, 1) : document;
}

bool snapshot_mark_write(struct slice source, const struct bucket_documents *documents, bool is_read_only, struct enc *out)
{
    const struct slice earlier = sources_of(documents->snapshot);
    if (!is_read_only) {
        enc_u8(out, CLONE_TAG);
    }
    enc_bytes(out, source);
    enc_bytes(out, snapshot_policy_is(source, documents->policy) ? SLICE_EMPTY : documents->policy);
    enc_bytes(out, documents->tagging);
    bool has_room = text_list_count(earlier) / 3 < SNAPSHOT_SOURCES_MAX;
    struct dec dec = dec_of(earlier);
    for (size_t left = text_list_count(earlier) / 3; left > 0; left--) {
        const struct slice name = dec_bytes(&dec), policy = dec_bytes(&dec), tags = dec_bytes(&dec);
        if (!has_room && left > 1 && policy.len == 0 && tags.len == 0) { /* a long chain forgets a link that had only a name */
            has_room = true;
            continue;
        }
        enc_bytes(out, name);
        enc_bytes(out, policy);
        enc_bytes(out, tags);
    }
    return has_room;
}

struct snapshot_mark *snapshot_mark_create(struct slice document)
{
    struct snapshot_mark *mark = mem_zalloc(sizeof(*mark) + document.len);
    struct dec dec = dec_of(sources_of(document));
    uint8_t *name_room = mark->names;
    bool is_read = true;
    while (is_read && dec_left(&dec) > 0 && mark->source_count < SNAPSHOT_SOURCES_MAX) {
        const struct slice name = dec_bytes(&dec), policy = dec_bytes(&dec), tagging = dec_bytes(&dec);
        if (dec.failed || name.len == 0) {
            is_read = false;
            break;
        }
        struct snapshot_source *source = &mark->sources[mark->source_count++];
        source->name = slice_of(memcpy(name_room, name.data, name.len), name.len);
        name_room += name.len;
        source->access = bucket_access_create(name, &(struct bucket_documents){ .policy = policy, .tagging = tagging });
        is_read = !source->access->is_unreadable;
    }
    if (!is_read || !dec_done(&dec)) {
        snapshot_mark_destroy(mark);
        return NULL;
    }
    return mark;
}

void snapshot_mark_destroy(struct snapshot_mark *mark)
{
    for (size_t i = 0; mark != NULL && i < mark->source_count; i++) {
        bucket_access_unref(mark->sources[i].access);
    }
    mem_free(mark);
}

/* Lifecycle rules ask no policy when they delete: so none may be put. */
void snapshot_policy_write(struct slice bucket, struct enc *out)
{
    enc_format(out,
               POLICY_START "\"Effect\":\"Deny\",\"Principal\":\"*\","
                            "\"Action\":[\"s3:PutObject*\",\"s3:DeleteObject*\",\"s3:PutLifecycleConfiguration\"],"
                            "\"Resource\":[\"arn:aws:s3:::%.*s\",\"arn:aws:s3:::%.*s/*\"]}]}",
               (int)bucket.len, (const char *)bucket.data, (int)bucket.len, (const char *)bucket.data);
}

bool snapshot_policy_is(struct slice bucket, struct slice policy)
{
    if (!slice_starts(policy, slice_str(POLICY_START))) {
        return false;
    }
    struct enc expected = ENC_INIT;
    snapshot_policy_write(bucket, &expected);
    const bool is = slice_equal(policy, enc_slice(&expected));
    enc_free(&expected);
    return is;
}

bool snapshot_permits(const char *action)
{
    static const char *const harmless[] = {
        "s3:ReadBucketChanges",
        "s3:RestoreObject", /* an archived version could not be read otherwise */
        "s3:PutBucketPolicy",
        "s3:DeleteBucketPolicy",
        "s3:DeleteBucket", /* only if it is empty */
        "s3:PutBucketPublicAccessBlock",
        "s3:PutBucketTagging",
        "s3:TagResource",
        "s3:UntagResource",
        "s3:PutBucketCORS",
        "s3:PutBucketWebsite",
        "s3:DeleteBucketWebsite",
        "s3:PutBucketLogging",
        "s3:PutMetricsConfiguration",
        "s3:PutInventoryConfiguration",
    };
    for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++) {
        if (strcmp(action, harmless[i]) == 0) {
            return true;
        }
    }
    return slice_starts(slice_str(action), slice_str("s3:Get")) || slice_starts(slice_str(action), slice_str("s3:List"));
}

bool snapshot_clone_inherits(const char *action)
{
    return strcmp(action, "s3:PutObject") != 0 && strcmp(action, "s3:AbortMultipartUpload") != 0 &&
           strcmp(action, "s3:DeleteObject") != 0 && strcmp(action, "s3:DeleteObjectVersion") != 0 &&
           strcmp(action, "s3:DeleteBucket") != 0;
}
