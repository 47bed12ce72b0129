/* What must be so on a disk at the end of each flush. Numbers are those of storage-node/README.md, "Invariants". */
#include "common/base/assert.h"
#include "storage-node/node_disk.h"

/* Every shard has one record in the log that lives. Of what was found damaged nobody counts the rest. */
static bool shards_are_counted(const struct node_disk *disk)
{
    uint64_t records = 0;
    for (struct segment *segment = segments_next(disk->segments, 1); segment != NULL;
         segment = segments_next(disk->segments, segment->number + 1)) {
        records += segment->kind == SEGMENT_LOG ? atomic_load(&segment->live_count) : 0;
    }
    return records == atomic_load(&disk->shard_count) || atomic_load(&disk->damage_count) > 0;
}

static bool bytes_are_tallied(const struct node_disk *disk)
{
    uint64_t live_bytes = 0;
    for (struct segment *segment = segments_next(disk->segments, 1); segment != NULL;
         segment = segments_next(disk->segments, segment->number + 1)) {
        live_bytes += atomic_load(&segment->live_bytes);
    }
    return live_bytes == atomic_load(&disk->segments->live_bytes) || !disk_readable(disk);
}

void disk_check_log(const struct node_disk *disk)
{
    const struct log_state *log = &disk->log;
    const struct segment *active = log->active;
    const struct index_position *position = &log->position;
    ASSERT((log->head == NULL) == (log->tail == NULL));
    ASSERT(atomic_load(&disk->log_written) <= position->seq);
    ASSERT_SLOW(shards_are_counted(disk));
    ASSERT_SLOW(bytes_are_tallied(disk));
    if (active == NULL) {
        return;
    }
    ASSERT(active->kind == SEGMENT_LOG && !atomic_load(&active->sealed));
    ASSERT(active->end % FRAME_ALIGN == 0);            /* 3: no sector has two frames */
    ASSERT(active->end + FRAME_ALIGN <= active->size); /* its seal has room, however full the disk is */
    /* 2: what the index says next is what stands there: behind the last frame, or nothing yet of a new segment. */
    ASSERT(position->segment <= active->number);
    ASSERT(active->end == (position->segment == active->number ? position->offset : SEGMENT_HEADER_BYTES));
}

void disk_check_data(const struct node_disk *disk)
{
    const struct data_state *data = &disk->data;
    const struct segment *active = data->active;
    ASSERT(IMPLIES(data->head != NULL, data->tail != NULL));
    if (active != NULL) {
        ASSERT(active->kind == SEGMENT_DATA && !atomic_load(&active->sealed));
        ASSERT(active->end % DATA_ALIGN == 0); /* O_DIRECT writes whole blocks: none is shared by two shards */
        ASSERT(active->end <= active->size);
    }
}
