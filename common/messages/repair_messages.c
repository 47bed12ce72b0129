#include "common/messages/repair_messages.h"

#include "common/base/assert.h"
#include "common/messages/cluster_messages.h"
#include "common/messages/metadata_parts.h"

STATIC_ASSERT(REPAIR_PERMITS_MAX == UINT8_MAX + 1, "every value of a permit's place is one");

static bool lease_is_one(const void *message)
{
    return ((const struct repair_lease *)message)->count > 0;
}

static FIELDS(repair_lease,
    UINT(repair_lease, term),
    UINT(repair_lease, count),
    CHECK(lease_is_one));

static FIELDS(node_shard_lend,
    PART(node_shard_lend, lease, repair_lease),
    RAW(node_shard_lend, holder.bytes),
    BYTES(node_shard_lend, open, BYTES_ANY));
static FIELDS(node_shard_fill,
    PART(node_shard_fill, lease, repair_lease),
    BYTES(node_shard_fill, write, BYTES_ANY));
static FIELDS(node_shard_permit,
    U8(node_shard_permit, place, 0, UINT8_MAX),
    RAW(node_shard_permit, holder.bytes),
    RAW(node_shard_permit, extent.bytes));

static FIELDS(repair_ask,
    U8(repair_ask, slots, 0, REPAIR_SLOTS_MAX),
    BOOL(repair_ask, serves));

static FIELDS(repair_place,
    RAW(repair_place, disk.bytes),
    RAW(repair_place, node.bytes),
    BYTES(repair_place, address, CLUSTER_ADDRESS_BYTES_MAX),
    BOOL(repair_place, last));

/* Both records are of the same bytes, each shard has its place, and what is to be filled can be made. */
static bool order_is_whole(const void *message)
{
    const struct repair_order *order = message;
    const struct extent_code *before = &order->before.code;
    const struct extent_code *after = &order->after.code;
    uint32_t all = (1u << order->place_count) - 1;
    bool same_code =
        before->matrix == after->matrix && before->k == after->k && before->m == after->m && before->cell_bytes == after->cell_bytes;
    if (extent_is_tiered(&order->before) || extent_is_tiered(&order->after)) {
        return false;
    }
    return extent_id_equal(order->before.id, order->after.id) && order->before.stored_bytes == order->after.stored_bytes &&
           order->source_count == (unsigned)before->k + before->m && order->place_count == (unsigned)after->k + after->m &&
           (order->recode ? order->targets == all : same_code && order->targets != 0 && order->targets <= all);
}

static FIELDS(repair_order,
    PART(repair_order, lease, repair_lease),
    PART(repair_order, before, extent),
    PART(repair_order, after, extent),
    UINT(repair_order, targets),
    FLAGS,
    FLAG(repair_order, recode),
    FLAG(repair_order, no_clients),
    UINT(repair_order, bytes_per_second),
    LIST(repair_order, source_count, sources, CODE_SHARDS_MAX, repair_place),
    LIST(repair_order, place_count, places, CODE_SHARDS_MAX, repair_place),
    CHECK(order_is_whole));

static FIELDS(repair_report,
    PART(repair_report, lease, repair_lease),
    FLAGS,
    FLAG(repair_report, ended),
    FLAG(repair_report, slow),
    U8(repair_report, status, 0, ERRC_COUNT - 1),
    UINT(repair_report, lost),
    UINT(repair_report, damaged),
    UINT(repair_report, bytes_read),
    UINT(repair_report, bytes_written));

REPAIR_MESSAGES(FIELDS_MESSAGE)
