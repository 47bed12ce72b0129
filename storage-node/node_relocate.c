/*
 * Compacts a data segment, on file systems where holes return no space. Steps and crashes: README.md.
 *
 *   a batch:  copy some shards -> sync the target -> a tombstone and a new COMMIT record for each
 */
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "storage-node/node_disk.h"

#define BATCH_SHARDS_MAX 32
#define BATCH_BYTES      (8u << 20) /* no further shard joins a batch of this size */
#define PIECE_BYTES      (1u << 20)
#define RANGE_KEY_BYTES  17
#define RANGE_BYTES      (8 + SHARD_NAME_BYTES)

struct shard_move {
    struct relocation *relocation;
    struct shard_check check; /* holds the record's meta */
    struct log_op vacate, settle;
};

struct relocation {
    struct node_disk *disk;
    struct segment *source;
    uint64_t offset; /* the ranges before it are done */
    struct shard_move moves[BATCH_SHARDS_MAX];
    unsigned move_count;
    unsigned answer_count; /* log executor, like the next one while the batch is there */
    bool log_failed;
};

struct range {
    uint64_t offset, bytes;
    struct shard_name name;
};

static void batch_begin(struct node_disk *disk, void *data);

/* NOT_FOUND: there is none left, or none that can be understood. */
static enum errc range_next(const struct relocation *relocation, struct range *ret, struct error *e)
{
    struct node_disk *disk = relocation->disk;
    const struct kv_vt *vt = disk->kv->vt;
    const struct index_key first = index_key_range(relocation->source->number, relocation->offset);
    const struct index_key end = index_key_range(relocation->source->number + 1, 0);
    const unsigned call = watch_begin(&disk->watch);
    struct kv_iterator *it = vt->iterate(disk->kv, index_key_slice(&first), index_key_slice(&end));
    vt->iterator_seek(it, index_key_slice(&first));
    const bool is_found =
        vt->iterator_valid(it) && vt->iterator_key(it).len == RANGE_KEY_BYTES && vt->iterator_value(it).len == RANGE_BYTES;
    if (is_found) {
        const uint8_t *value = vt->iterator_value(it).data;
        ret->offset = load_be64(vt->iterator_key(it).data + RANGE_KEY_BYTES - 8);
        ret->bytes = load_le64(value);
        memcpy(ret->name.extent.bytes, value + 8, ID_BYTES);
        ret->name.index = value[8 + ID_BYTES];
    }
    const enum errc rc = vt->iterator_valid(it) ? ERRC_OK : vt->iterator_error(it, e);
    vt->iterator_destroy(it);
    watch_end(&disk->watch, call);
    if (rc != ERRC_OK) {
        return disk_fault(disk, rc, e, FAULT_INDEX);
    }
    return is_found ? ERRC_OK : ERRC_NOT_FOUND;
}

/* ---- one shard ---- */

/* Fills the piece with verified cells, beginning `at` bytes into the shard. */
static enum errc piece_read(struct relocation *relocation, const struct range *range, const struct shard_meta *meta, uint64_t at,
                            struct buffer *piece, struct error *e)
{
    struct env *env = relocation->disk->env;
    struct env_file *file = NULL;
    size_t read_bytes = 0;
    enum errc rc = segment_open(relocation->disk, relocation->source, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = env->vt->pread(env, file, piece->data, piece->len, range->offset + at, &read_bytes, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const uint32_t cell_bytes = meta->header.code.cell_bytes;
    const uint32_t cell_count = (uint32_t)((piece->len + cell_bytes - 1) / cell_bytes);
    const struct slice crcs = slice_skip(meta->cell_crcs, 4 * (size_t)(at / cell_bytes));
    const bool is_intact = read_bytes == piece->len && cells_verify(buffer_slice(piece), crcs, cell_bytes, cell_count) == cell_count;
    return is_intact ? ERRC_OK : ERRC_CORRUPT;
}

/* To the end of the target. */
static enum errc cells_copy(struct relocation *relocation, const struct range *range, const struct shard_meta *meta, struct error *e)
{
    struct env *env = relocation->disk->env;
    const struct segment *target = relocation->disk->care.copy_target;
    const uint64_t shard_bytes = meta->header.shard_bytes;
    const size_t piece_bytes = (size_t)align_up(PIECE_BYTES, meta->header.code.cell_bytes);
    struct buffer *piece = buffer_new(piece_bytes);
    enum errc rc = ERRC_OK;
    for (uint64_t at = 0; at < shard_bytes && rc == ERRC_OK; at += piece_bytes) {
        piece->len = shard_bytes - at < piece_bytes ? (size_t)(shard_bytes - at) : piece_bytes;
        rc = piece_read(relocation, range, meta, at, piece, e);
        if (rc == ERRC_OK) {
            const struct iovec part = { .iov_base = piece->data, .iov_len = piece->len };
            rc = env->vt->pwritev(env, target->file, &part, 1, target->end + at, e);
        }
    }
    buffer_unref(piece);
    return rc;
}

/* NOT_FOUND: it has been freed. */
static enum errc shard_copy(struct relocation *relocation, const struct range *range, struct shard_move *move, struct error *e)
{
    struct node_disk *disk = relocation->disk;
    struct index_entry entry;
    enum errc rc = shard_verify(disk, &range->name, false, &move->check, &entry, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!entry.large || entry.data_segment != relocation->source->number || entry.data_offset != range->offset ||
        index_entry_data_bytes(&entry) != range->bytes) {
        return ERRC_NOT_FOUND;
    }
    rc = data_room(disk, &disk->care.copy_target, range->bytes, true, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return cells_copy(relocation, range, &move->check.meta, e);
}

/* ---- batches ---- */

static void relocation_end(struct relocation *relocation, bool failed)
{
    struct node_disk *disk = relocation->disk;
    for (unsigned i = 0; i < BATCH_SHARDS_MAX; i++) {
        enc_free(&relocation->moves[i].check.memory);
    }
    mem_free(relocation);
    care_compaction_ended(disk, failed);
}

static void batch_end(struct node_disk *disk, void *data)
{
    struct relocation *relocation = data;
    if (!relocation->log_failed) {
        batch_begin(disk, relocation);
        return;
    }
    /* The refused frame may be whole on the disk, where a start would find it. So its target must stay until then. */
    atomic_fetch_add(&disk->care.copy_target->opens, 1);
    relocation_end(relocation, true);
}

/* The partner gets the same result. */
static void on_vacated(struct log_op *log, enum errc rc, struct error *e)
{
    (void)log;
    (void)rc;
    (void)e;
}

static void on_settled(struct log_op *log, enum errc rc, struct error *e)
{
    (void)e;
    struct relocation *relocation = container_of(log, struct shard_move, settle)->relocation;
    relocation->log_failed |= rc != ERRC_OK;
    if (++relocation->answer_count == relocation->move_count) {
        disk_post(log->disk, log->disk->care_executor, batch_end, relocation);
    }
}

/* The shard has just been copied. */
static void batch_add(struct relocation *relocation, const struct range *range)
{
    struct segment *target = relocation->disk->care.copy_target;
    struct shard_move *move = &relocation->moves[relocation->move_count];
    move->relocation = relocation;
    move->vacate = (struct log_op){ .kind = LOG_VACATE, .done = on_vacated, .next = &move->settle, .partner = &move->settle };
    move->vacate.data_segment = relocation->source->number;
    move->vacate.data_offset = range->offset;
    move->settle = (struct log_op){ .kind = LOG_SETTLE, .done = on_settled, .partner = &move->vacate };
    move->settle.moved.meta = enc_slice(&move->check.memory);
    move->settle.moved.header = (struct record_header){
        .type = RECORD_COMMIT,
        .extent = range->name.extent,
        .index = range->name.index,
        .data_segment = target->number,
        .data_offset = target->end,
    };
    if (relocation->move_count > 0) {
        relocation->moves[relocation->move_count - 1].settle.next = &move->vacate;
    }
    relocation->move_count++;
    target->end += range->bytes;
    atomic_fetch_add(&relocation->disk->compacted_bytes, range->bytes);
}

/* All shards of a batch go to one target. An empty batch means that the segment is done. */
static enum errc batch_copy(struct relocation *relocation, struct error *e)
{
    struct node_disk *disk = relocation->disk;
    for (uint64_t batch_bytes = 0; batch_bytes < BATCH_BYTES && relocation->move_count < BATCH_SHARDS_MAX;) {
        struct range range = { .bytes = 0 };
        enum errc rc = range_next(relocation, &range, e);
        if (rc != ERRC_OK) {
            return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
        }
        if (relocation->move_count > 0 && disk->care.copy_target->end + range.bytes > disk->care.copy_target->size) {
            return ERRC_OK;
        }
        relocation->offset = range.offset + 1;
        rc = shard_copy(relocation, &range, &relocation->moves[relocation->move_count], e);
        if (rc == ERRC_OK) {
            batch_add(relocation, &range);
            batch_bytes += range.bytes;
        } else if (rc == ERRC_CORRUPT) {
            disk_report_corrupt(disk, range.name.extent, range.name.index);
        } else if (rc != ERRC_NOT_FOUND) {
            return disk_fault(disk, rc, e, "compaction");
        }
        error_clear(e);
    }
    return ERRC_OK;
}

static void batch_begin(struct node_disk *disk, void *data)
{
    struct relocation *relocation = data;
    struct error e = ERROR_INIT;
    relocation->move_count = 0;
    relocation->answer_count = 0;
    if (!disk_readable(disk) || atomic_load(&disk->closing) || batch_copy(relocation, &e) != ERRC_OK) {
        relocation_end(relocation, true);
        return;
    }
    if (relocation->move_count == 0) {
        /* What is left cannot be copied. The segment goes when repair has replaced and freed it. */
        atomic_store(&relocation->source->damaged, atomic_load(&relocation->source->live_count) > 0);
        relocation_end(relocation, false);
        return;
    }
    atomic_fetch_add(&disk->fsync_count, 1);
    if (disk->env->vt->fdatasync(disk->env, disk->care.copy_target->file, &e) != ERRC_OK) {
        disk_fence(disk, &e, "data sync");
        relocation_end(relocation, true);
        return;
    }
    log_submit(disk, &relocation->moves[0].vacate);
}

void relocate_start(struct node_disk *disk, struct segment *data_segment)
{
    ASSERT(data_segment->kind == SEGMENT_DATA && !disk->segments->can_punch);
    struct relocation *relocation = mem_zalloc(sizeof(*relocation));
    relocation->disk = disk;
    relocation->source = data_segment;
    disk_post(disk, disk->care_executor, batch_begin, relocation);
}
