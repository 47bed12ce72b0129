#include "gateway/handlers/listing_rows.h"

#include "common/base/assert.h"
#include "gateway/request/access/acl_request.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/object/archive_state.h"

struct listing_start listing_start_past(struct arena *arena, struct slice group)
{
    struct listing_start start = { .inclusive = true };
    uint8_t *room = arena_alloc(arena, group.len + 1);
    ASSERT(room != NULL); /* a key's length in a fresh arena */
    start.nothing = !s3_prefix_successor(group, room, &start.marker);
    return start;
}

struct listing_start listing_start_after(struct arena *arena, struct slice marker, struct slice prefix,
                                         struct slice delimiter)
{
    struct slice group;
    if (marker.len > 0 && delimiter.len > 0 && s3_common_prefix(marker, prefix, delimiter, &group)) {
        return listing_start_past(arena, group);
    }
    return (struct listing_start){ .marker = marker };
}

bool listing_owners_await(struct request *r, const struct meta_list_reply *reply, request_step *again)
{
    for (uint32_t i = 0; i < reply->count; i++) {
        if (!reply->entries[i].is_prefix) {
            (void)acl_shown_owner(r, reply->entries[i].row.owner);
        }
    }
    return request_accounts_await(r, again);
}

static bool wants_restore_status(const struct request *r)
{
    struct slice names;
    return s3_value_get(&r->s3, "x-amz-optional-object-attributes", &names) && names.len > 0 &&
           memmem(names.data, names.len, "RestoreStatus", strlen("RestoreStatus")) != NULL;
}

struct s3_list_entry listing_entry(struct request *r, const struct meta_list_entry *in, bool with_version)
{
    if (in->is_prefix) {
        return (struct s3_list_entry){ .is_prefix = true, .key = in->key };
    }
    const struct meta_row *row = &in->row;
    struct s3_list_entry entry = {
        .key = in->key,
        .etag = row->etag,
        .modified_ms = row->mtime_ms,
        .bytes = row->size,
        .storage_class = row->storage_class.len > 0 ? row->storage_class : slice_str("STANDARD"),
        .owner = acl_shown_owner(r, row->owner),
        .has_restore_status = archive_state_has_restore(row) && wants_restore_status(r),
        .is_restoring = row->is_restoring,
        .restored_until_ms = row->restored_until_ms,
        .is_latest = in->latest,
        .is_delete_marker = row->delete_marker,
    };
    if (row->checksum_algorithm < CHECKSUM_KIND_COUNT) {
        entry.checksum_kind = (enum checksum_kind)row->checksum_algorithm;
        entry.checksum_type = checksum_type_from_meta(row->checksum_algorithm, row->checksum_type);
    }
    if (with_version) {
        entry.version_id = request_version_text(r, row);
    }
    return entry;
}

#define LARGE_PAGE_ENTRIES 250
#define CHEAP_KEYS_BYTES (128u << 10) /* a full page of ordinary keys is not worth the change of thread */

struct listing_document {
    struct s3_list_result result;
    void (*write)(struct enc *out, const struct s3_list_result *result);
};

static void listing_write(struct request *r)
{
    const struct listing_document *document = r->state;
    document->write(&r->out, &document->result);
}

static void listing_send(struct request *r)
{
    request_reply_xml(r, 200);
}

void listing_reply(struct request *r, const struct s3_list_result *result,
                   void (*write)(struct enc *out, const struct s3_list_result *result))
{
    struct listing_document *document = request_zalloc(r, sizeof(*document));
    size_t keys_bytes = 0;
    for (size_t i = 0; i < result->entry_count; i++) {
        keys_bytes += result->entries[i].key.len;
    }
    if (result->entry_count >= LARGE_PAGE_ENTRIES) {
        listing_turns_note_large_page(r->gateway->listings, request_share_account(r), env_now_ns(request_config(r)->env));
    }
    *document = (struct listing_document){ *result, write };
    r->state = document;
    request_compute(r, keys_bytes > CHEAP_KEYS_BYTES, listing_write, listing_send);
}
