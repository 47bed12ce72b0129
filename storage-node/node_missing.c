/*
 * Segment files that were gone at the start. Their shards are still in the index, so the metadata would count them until a scrub came by.
 *
 * After a crash, the index may also name a file that was rightly deleted. So the index is searched for a shard that lacks its file. If
 * there is one, the disk reports damage without a name, and the leader runs fsck until all are rebuilt (server/fsck/disk_logs.h).
 * Shards of the metadata backup are unknown to fsck, so each is reported by name.
 * A marker stays in the index until a search has found nothing, so that a restart does not forget them.
 */
#include "storage-node/node_disk.h"

#include "common/base/backup_extent.h"
#include "common/base/mem.h"

#define SEARCH_ROWS 4096 /* of one step; repair waits for the same executor */

void missing_segment_note(struct node_disk *disk)
{
    if (disk->care.missing.is_searching) {
        return;
    }
    const struct index_key key = index_key_segment(MISSING_MARKER_SEGMENT);
    struct enc value = ENC_INIT;
    index_segment_encode(&value, &(struct index_segment){ .kind = SEGMENT_DATA, .live_count = 1 });
    disk->kv->vt->batch_put(disk->log.batch, index_key_slice(&key), enc_slice(&value));
    enc_free(&value);
    disk->care.missing = (struct missing_files){ .is_searching = true };
}

static bool entry_lacks_a_file(const struct node_disk *disk, const struct index_entry *entry)
{
    return segments_find(disk->segments, entry->log_segment) == NULL ||
           (entry->large && segments_find(disk->segments, entry->data_segment) == NULL);
}

bool missing_hides(struct node_disk *disk, struct slice key, struct slice value)
{
    struct shard_name name;
    struct index_entry entry;
    if (!shard_name_from_key(key, &name) || index_entry_decode(value, &entry) != ERRC_OK || !entry_lacks_a_file(disk, &entry)) {
        return false;
    }
    struct enc memory = ENC_INIT; /* The row is read again, because compaction may have moved the shard and deleted its old file. */
    struct error e = ERROR_INIT;
    const bool is_lost = index_get(disk, &name, false, &memory, &entry, &e) == ERRC_OK && entry_lacks_a_file(disk, &entry);
    enc_free(&memory);
    return is_lost;
}

static void removal_note(struct log_op *log, struct kv_batch *batch)
{
    const struct index_key key = index_key_segment(MISSING_MARKER_SEGMENT);
    log->disk->kv->vt->batch_delete(batch, index_key_slice(&key));
}

static void removal_done(struct log_op *log, enum errc rc, struct error *e)
{
    (void)rc; /* if the marker stays, the next start searches again */
    (void)e;
    struct node_disk *disk = log->disk;
    mem_free(log);
    atomic_fetch_sub(&disk->pending, 1);
}

static void missing_forget(struct node_disk *disk)
{
    struct log_op *removal = mem_zalloc(sizeof(*removal));
    removal->kind = LOG_NOTE;
    removal->note = removal_note;
    removal->done = removal_done;
    disk->care.missing.is_searching = false;
    atomic_fetch_add(&disk->pending, 1);
    log_submit(disk, removal);
}

enum search_result { SEARCH_GOES_ON, SEARCH_FOUND_ONE, SEARCH_FOUND_NONE };

static enum search_result rows_search(struct node_disk *disk, struct kv_iterator *it)
{
    const struct kv_vt *vt = disk->kv->vt;
    for (unsigned rows = 0; vt->iterator_valid(it); rows++, vt->iterator_next(it)) {
        if (rows >= SEARCH_ROWS && shard_name_from_key(vt->iterator_key(it), &disk->care.missing.next)) {
            return SEARCH_GOES_ON;
        }
        if (!missing_hides(disk, vt->iterator_key(it), vt->iterator_value(it))) {
            continue;
        }
        struct shard_name name;
        if (!shard_name_from_key(vt->iterator_key(it), &name) || !extent_id_is_backup(name.extent)) {
            return SEARCH_FOUND_ONE;
        }
        disk->care.missing.has_reported = true;
        disk_report_corrupt(disk, name.extent, name.index);
    }
    return SEARCH_FOUND_NONE;
}

enum errc missing_search_step(struct node_disk *disk)
{
    const struct kv_vt *vt = disk->kv->vt;
    const struct index_key from = index_key_shard(&disk->care.missing.next), end = index_key_end('x');
    struct error e = ERROR_INIT;
    const unsigned call = watch_begin(&disk->watch);
    struct kv_iterator *it = vt->iterate(disk->kv, index_key_slice(&from), index_key_slice(&end));
    vt->iterator_seek(it, index_key_slice(&from));
    const enum search_result result = rows_search(disk, it);
    const enum errc rc = result == SEARCH_FOUND_NONE ? vt->iterator_error(it, &e) : ERRC_OK;
    vt->iterator_destroy(it);
    watch_end(&disk->watch, call);
    if (rc != ERRC_OK) {
        return disk_fault(disk, rc, &e, FAULT_INDEX);
    }
    if (result == SEARCH_FOUND_ONE) {
        disk->care.missing.has_reported = true;
        disk->care.missing.next = (struct shard_name){ .extent = BACKUP_EXTENT_FIRST }; /* they come last */
        disk_report_corrupt(disk, (struct extent_id){ { 0 } }, 0);
    } else if (result == SEARCH_FOUND_NONE && disk->care.missing.has_reported) {
        disk->care.missing.is_searching = false;
    } else if (result == SEARCH_FOUND_NONE) {
        missing_forget(disk);
    }
    return ERRC_OK;
}
