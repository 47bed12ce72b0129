#include "upkeep/free_round.h"

#include "common/rpc/rpc_schema.h"
#include "gateway/data/shard_call.h"

STATIC_ASSERT(NODE_FREE_MAX *CODE_SHARDS_MAX <= UINT16_MAX, "an item can name every disk of a round");

struct free_disk {
    struct disk_id id;
    uint16_t index; /* in the round */
    struct cluster_map_shard where;
    struct enc names;
    uint32_t count;
    bool failed;
};

void free_round_begin(struct free_round *round, struct data_store *store, struct executor *executor)
{
    *round = (struct free_round){ .store = store, .executor = executor };
}

static struct free_disk *disk_at(const struct free_round *round, uint32_t index)
{
    return id_table_at(&round->disks, index);
}

static uint16_t name_add(struct free_round *round, const struct cluster_map_shard *where, struct extent_id extent, unsigned shard)
{
    struct free_disk *disk = id_table_put(&round->disks, where->disk.bytes, sizeof(*disk));
    if (disk->count++ == 0) {
        disk->index = (uint16_t)(round->disks.count - 1);
        disk->where = *where;
    }
    enc_raw(&disk->names, extent.bytes, ID_BYTES);
    enc_u8(&disk->names, (uint8_t)shard);
    return disk->index;
}

void free_round_add(struct free_round *round, const struct extent *extent, uint32_t shards, struct free_item *ret_item)
{
    struct cluster_map_shard where[CODE_SHARDS_MAX];
    *ret_item = (struct free_item){ .disk_count = 0 };
    if (cluster_map_locate(round->store->map, extent, where) != ERRC_OK) {
        cluster_map_refresh(round->store->map, NULL, NULL);
        ret_item->unknown = true;
        return;
    }
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        if ((shards >> i & 1) != 0 && !where[i].removed) {
            ret_item->disks[ret_item->disk_count++] = name_add(round, &where[i], extent->id, i);
        }
    }
}

static void disk_done(struct shard_call *call)
{
    struct free_round *round = call->owner;
    if (call->status != ERRC_OK && call->status != ERRC_NOT_FOUND) {
        disk_at(round, call->first_cell)->failed = true;
    }
    round->pending--;
    shard_call_free(call);
    if (round->pending == 0) {
        round->done(round->data);
    }
}

/* A call to a disk that is known to be offline would only hold up the round until its timeout. */
static void disk_call(struct free_round *round, struct free_disk *disk)
{
    if (cluster_map_disk_gone(round->store->map, disk->id)) {
        disk->failed = true;
        return;
    }
    const struct node_shard_free message = { disk->id, disk->count, enc_slice(&disk->names) };
    struct shard_call *call = shard_call_new(round->store, round->executor, RPC_NODE_SHARD_FREE, &disk->where, 0, round, disk_done);
    call->first_cell = disk->index;
    node_shard_free_encode(&call->head, &message);
    round->pending++;
    shard_call_start(call, disk->where.channel);
}

void free_round_run(struct free_round *round, void (*done)(void *data), void *data)
{
    round->done = done;
    round->data = data;
    for (uint32_t i = 0; i < round->disks.count; i++) {
        disk_call(round, disk_at(round, i));
    }
    if (round->pending == 0) {
        done(data);
    }
}

bool free_round_freed(const struct free_round *round, const struct free_item *item)
{
    for (unsigned i = 0; i < item->disk_count; i++) {
        if (disk_at(round, item->disks[i])->failed) {
            return false;
        }
    }
    return !item->unknown;
}

void free_round_end(struct free_round *round)
{
    for (uint32_t i = 0; i < round->disks.count; i++) {
        enc_free(&disk_at(round, i)->names);
    }
    id_table_free(&round->disks);
}
