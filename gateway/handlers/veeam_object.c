/*
 *   offered to this caller? -> allowed? -> QUOTAS -+-> system.xml
 *                                                  +-> BUCKET (its bytes) -> capacity.xml
 */
#include "gateway/handlers/veeam_object.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "gateway/data/data_store.h"
#include "gateway/request/disk_room.h"

#include <inttypes.h>

#define FOLDER          ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/"
#define SYSTEM_KEY      FOLDER "system.xml"
#define CAPACITY_KEY    FOLDER "capacity.xml"
#define XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

bool veeam_object_is_wanted(const struct request *r, const struct meta_object_reply *reply)
{
    return (reply->outcome == META_NO_KEY || reply->outcome == META_NOT_ARRIVED) &&
           (slice_equal_str(r->s3.key, SYSTEM_KEY) || slice_equal_str(r->s3.key, CAPACITY_KEY));
}

/* ---- who learns what ---- */

/* A bucket that is public, or shared with another account, must not publish its owner's usage and quotas. */
static bool is_offered(const struct request *r, const struct meta_bucket *bucket)
{
    return r->site == NULL && r->auth.principal->kind != PRINCIPAL_ANONYMOUS && !access_is_foreign(r->auth.principal, bucket->owner);
}

/* The free space changes with everybody's writes, so it would tell a tenant about the others. */
static bool may_see_disks(const struct request *r)
{
    return slice_equal_str(r->auth.principal->account.number, ACCOUNT_ROOT);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t quota_room_bytes(const struct meta_quotas_reply *reply)
{
    uint64_t room_bytes = META_QUOTA_NONE;
    for (uint32_t i = 0; i < reply->count; i++) {
        const struct meta_quota *quota = &reply->quotas[i];
        if (quota->most.bytes != META_QUOTA_NONE) {
            room_bytes = least(room_bytes, quota->most.bytes - least(quota->used.bytes, quota->most.bytes));
        }
    }
    return room_bytes;
}

/* ---- the documents ---- */

static struct slice headers_make(struct request *r)
{
    struct enc pairs = { 0 };
    meta_pairs_append(&pairs, slice_str("Content-Type"), slice_str("application/xml"));
    const struct slice headers = arena_copy(&r->scratch, enc_slice(&pairs));
    ASSERT(headers.data != NULL);
    enc_free(&pairs);
    return headers;
}

static void document_offer(struct request *r, const char *text)
{
    ASSERT(text != NULL);
    const struct veeam_object *object = r->state;
    struct meta_object_reply *reply = object->reply;
    uint8_t md5[MD5_BYTES];
    char *etag = request_zalloc(r, (2 * MD5_BYTES) + 1);
    reply->inline_bytes = slice_str(text);
    digest_once(DIGEST_MD5, text, reply->inline_bytes.len, md5);
    hex_encode(md5, sizeof(md5), etag);
    reply->row.etag = slice_str(etag);
    reply->row.size = reply->inline_bytes.len;
    reply->body.headers = headers_make(r);
    access_check_found(&r->access, reply); /* for the request's record and event */
    object->next(r);
}

/* The quotation marks are part of the values. */
static const char *system_text(struct request *r, bool has_capacity)
{
    return arena_format(&r->scratch,
                        XML_DECLARATION "<SystemInfo><ProtocolVersion>\"1.0\"</ProtocolVersion>"
                                        "<ModelName>\"Cairn " CAIRN_VERSION "\"</ModelName><ProtocolCapabilities>"
                                        "<CapacityInfo>%s</CapacityInfo><UploadSessions>false</UploadSessions><IAMSTS>false</IAMSTS>"
                                        "</ProtocolCapabilities></SystemInfo>",
                        has_capacity ? "true" : "false");
}

/* Veeam reads signed numbers of 64 bits. */
static const char *capacity_text(struct request *r, uint64_t used_bytes, uint64_t room_bytes)
{
    const uint64_t used = least(used_bytes, INT64_MAX), available = least(room_bytes, INT64_MAX - used);
    return arena_format(&r->scratch,
                        XML_DECLARATION "<CapacityInfo><Capacity>%" PRIu64 "</Capacity><Available>%" PRIu64 "</Available>"
                                        "<Used>%" PRIu64 "</Used></CapacityInfo>",
                        used + available, available, used);
}

/* ---- the request ---- */

static void bucket_asked(struct request *r)
{
    const struct veeam_object *object = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_buckets_reply *reply = &r->calls->op.buckets;
    if (reply->count == 0 || reply->buckets[0].id != r->bucket.id) { /* the name may be somebody else's by now */
        request_fail_outcome(r, META_NO_BUCKET);
        return;
    }
    const struct meta_bucket *bucket = &reply->buckets[0];
    uint64_t disk_bytes = UINT64_MAX;
    if (may_see_disks(r) && !disk_room_of_map(request_store(r)->map, bucket->class_k, bucket->class_m, bucket->class_medium, &disk_bytes)) {
        request_fail_with(r, S3_ERROR_SERVICE_UNAVAILABLE, "The disks have not reported their free space yet.");
        return;
    }
    document_offer(r, capacity_text(r, bucket->bytes, least(object->quota_room_bytes, disk_bytes)));
}

static void quotas_known(struct request *r)
{
    const struct veeam_object *object = r->state;
    const bool has_capacity = may_see_disks(r) || object->quota_room_bytes != META_QUOTA_NONE;
    if (slice_equal_str(r->s3.key, SYSTEM_KEY)) {
        document_offer(r, system_text(r, has_capacity));
    } else if (has_capacity) {
        const struct meta_query query = { .type = META_QRY_BUCKET, .bucket = r->s3.bucket };
        (void)request_query(r, &query, bucket_asked); /* found again as r->calls */
    } else {
        request_fail_outcome(r, META_NO_KEY);
    }
}

static void quotas_asked(struct request *r)
{
    struct veeam_object *object = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_quotas_reply *reply = &r->calls->op.quotas;
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
        return;
    }
    object->quota_room_bytes = quota_room_bytes(reply);
    quotas_known(r);
}

static void read_allowed(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = r->bucket.id };
    (void)request_query(r, &query, quotas_asked); /* found again as r->calls */
}

void veeam_object_read(struct request *r, struct veeam_object *object, struct meta_object_reply *reply, request_step *next)
{
    ASSERT(r->state == object);
    if (!is_offered(r, &reply->bucket)) {
        reply->outcome = META_NO_KEY;
        access_object_read(r, reply, next);
        return;
    }
    *object = (struct veeam_object){ .reply = reply, .next = next };
    /* It is authorized as an object of the bucket's owner without an ACL. A missing key would need s3:ListBucket too. */
    *reply = (struct meta_object_reply){ .outcome = META_OK,
                                         .bucket = reply->bucket,
                                         .row = { .seq = 1, .null_version = true, .mtime_ms = r->wall_ms } };
    access_object_read(r, reply, read_allowed);
}
