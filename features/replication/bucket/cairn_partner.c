/*
 * To another Cairn a version goes with a manifest (docs/formats/replication.md), and is the same version there. Every request may be
 * made twice, and in any order: metadata/machine/apply/apply_replica.c.
 */
#include "common/base/base64.h"
#include "features/replication/bucket/lane.h"
#include "features/replication/bucket/parcel_call.h"
#include "features/replication/bucket/version_key.h"
#include "gateway/request/object/replica_manifest.h"
#include "gateway/s3/s3_operations.h"

#define HEADER_TAGS_BYTES_MAX 2048   /* more of tags and ACL follow in a request of their own */
#define BLIND_BYTES_MAX (1u << 20)   /* a new version up to this size is sent without asking whether it is there */

static struct replica_manifest manifest_of(const struct lane *lane)
{
    const struct meta_object_reply *version = lane_version(lane);
    const struct meta_row *row = &version->row;
    const struct journal_shop *shop = lane->partner->shop;
    bool is_mirror = lane->errand->slot == META_SLOT_MIRROR;
    struct replica_manifest manifest = {
        .is_mirror = is_mirror, .null_version = is_mirror && row->null_version, .mtime_ms = row->mtime_ms,
        .origin = row->replication.alias != 0 ? row->replication.origin : shop->origin + lane->errand->bucket_id, .etag = row->etag,
        .owner = is_mirror ? row->owner : SLICE_EMPTY, .attributes = version->attributes,
        .seals_tags = is_mirror && lane->had_sealed_tags };
    version_id_format(shop->cipher, &(struct meta_version_id){ meta_row_public_seq(row), row->nonce, false, row->foreign_id }, manifest.id);
    if (row->is_imported) {
        manifest.is_imported = true;
        manifest.origin = meta_row_place(row);
    }
    if (!is_mirror) {
        manifest.attributes.acl = SLICE_EMPTY;
        manifest.attributes.stamps[META_STAMP_ACL] = 0;
    }
    if (!is_mirror && row->replication.alias != 0 && version->attributes.stamps[META_STAMP_RETENTION] == 0) { /* it may be our default */
        manifest.attributes.lock_mode = META_LOCK_NONE;
        manifest.attributes.event_hold = META_HOLD_UNSET;
        manifest.attributes.retain_until_ms = manifest.attributes.event_days = manifest.attributes.event_years = 0;
    }
    return manifest;
}

static bool is_long(const struct meta_attributes *attributes)
{
    return attributes->tags.len + attributes->acl.len > HEADER_TAGS_BYTES_MAX;
}

static void manifest_header(struct s3_call *call, struct replica_manifest manifest)
{
    struct enc bytes = ENC_INIT;
    if (is_long(&manifest.attributes)) {
        manifest.attributes.tags = manifest.attributes.acl = SLICE_EMPTY;
        manifest.attributes.stamps[META_STAMP_TAGS] = manifest.attributes.stamps[META_STAMP_ACL] = 0;
    }
    replica_manifest_encode(&bytes, &manifest);
    char *text = arena_alloc(&call->arena, base64_len(bytes.len) + 1);
    s3_call_header(call, S3_REPLICA_HEADER, slice_of(text, base64_encode(bytes.data, bytes.len, text)));
    enc_free(&bytes);
}

static void commit_write(struct lane *lane, struct s3_call *call)
{
    manifest_header(call, manifest_of(lane));
}

/* A stand-by hears of the wrap with the attributes, once it may have changed: metadata/machine/apply/apply_rewrap.c. */
static enum reason offer_run(struct lane *lane, struct s3_call *call, struct slice manifest)
{
    const struct meta_object_reply *version = lane_version(lane);
    if (lane->errand->slot != META_SLOT_MIRROR || !meta_is_envelope(version->body.user_metadata) ||
        version->attributes.stamps[META_STAMP_ACL] == 0) {
        call->body = manifest;
        return lane_call(lane, call);
    }
    struct version_key key = { .seal = NULL };
    struct enc envelope = ENC_INIT;
    enum reason reason = version_key_get(lane, NULL, &key);
    if (reason == REASON_NONE) {
        meta_envelope_append(&envelope, &(struct meta_envelope){ .wrap = key.wrap.bytes });
        reason = parcel_call_run(
            call, (struct parcel_label){ .envelope = enc_slice(&envelope), .keys = enc_slice(&key.box), .manifest = manifest },
            &(struct source_stream){ .lane = lane });
    }
    enc_free(&envelope);
    version_key_end(&key);
    return reason;
}

/* The header makes a Cairn that does not know the parameter refuse. */
static enum reason offer(struct lane *lane, struct sending *sending)
{
    const struct replica_manifest manifest = manifest_of(lane);
    struct enc bytes = ENC_INIT;
    struct s3_call call;
    replica_manifest_encode(&bytes, &manifest);
    lane_call_init(lane, &call, "PUT");
    s3_call_param(&call, "replica", SLICE_EMPTY);
    s3_call_header(&call, S3_REPLICA_HEADER, slice_str("1"));
    enum reason reason = offer_run(lane, &call, enc_slice(&bytes));
    if (reason == REASON_REFUSED && manifest.seals_tags) { /* a flag that older ones do not know */
        reason = lane_fail(lane, reason, "it is encrypted, which needs level 10 at the standby. The standby answered %s", lane->problem);
    }
    sending->is_there = reason == REASON_NONE;
    if (s3_call_has_code(&call, "NoSuchVersion")) {
        reason = REASON_NONE;
    }
    s3_call_end(&call);
    enc_free(&bytes);
    return reason;
}

static enum reason marker_send(struct lane *lane, struct sending *sending)
{
    struct s3_call call;
    lane_call_init(lane, &call, "DELETE");
    commit_write(lane, &call);
    enum reason reason = lane_call(lane, &call);
    lane->has_made = reason == REASON_NONE;
    if (s3_call_has_code(&call, "ConditionalRequestConflict")) {
        reason = REASON_NONE;
    }
    sending->is_there = reason == REASON_NONE;
    s3_call_end(&call);
    return reason;
}

enum reason cairn_partner_send(struct lane *lane, struct sending *sending)
{
    const struct meta_object_reply *version = lane_version(lane);
    struct transfer transfer = { .commit = commit_write, .rule = sending->rule };
    if (version->row.delete_marker) {
        return sending->may_make ? marker_send(lane, sending) : REASON_NONE;
    }
    bool is_blind = sending->may_make && sending->is_new && version->row.size <= BLIND_BYTES_MAX;
    enum reason reason = is_blind ? REASON_NONE : offer(lane, sending);
    if (reason != REASON_NONE || sending->is_there || !sending->may_make) {
        return reason;
    }
    reason = transfer_run(lane, &transfer);
    sending->is_there = lane->has_made;
    sending->is_gone = transfer.is_gone;
    return reason == REASON_NONE && (transfer.is_there || is_long(&version->attributes)) ? offer(lane, sending) : reason;
}

enum reason cairn_partner_delete(struct lane *lane, const struct item *item)
{
    struct replica_manifest manifest = { .is_mirror = lane->errand->slot == META_SLOT_MIRROR };
    struct s3_call call;
    /* A listing does not tell the id of a null version. The manifest needs some id, but the parameter says what is deleted. */
    version_id_encode(lane->partner->shop->cipher, item->version.null_version ? 1 : item->version.seq, item->version.nonce, false,
                      manifest.id);
    lane_call_init(lane, &call, "DELETE");
    const char *id = item->foreign_id[0] != '\0' ? item->foreign_id : manifest.id;
    s3_call_param(&call, "versionId", slice_str(manifest.is_mirror && item->was_null ? "null" : id));
    if (manifest.is_mirror) { /* what the first site has let go, the second one does not keep */
        s3_call_header(&call, "x-amz-bypass-governance-retention", slice_str("true"));
    }
    manifest_header(&call, manifest);
    enum reason reason = lane_call(lane, &call);
    s3_call_end(&call);
    return reason;
}
