#include "server/export/export_walk.h"

#include "common/base/assert.h"
#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "gateway/s3/version_id.h"
#include "server/export/export_lane.h"
#include "server/export/manifest_line.h"
#include "server/export/minio_remains.h"
#include "server/version_cipher.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define BATCH_BYTES_MAX      (512u << 20)
#define BATCH_ARENA_BYTES    (64u << 20) /* holds the longest names of a full batch */
#define PAGE_ROWS            1000
#define PROGRESS_NS          UINT64_C(5000000000)
#define SHOWN_UNREADABLE_MAX 20

struct walk {
    struct stopped_store *store;
    struct export_folder *folder;
    const struct export_selection *selection;
    struct export_tally *tally;
    struct block_cipher *version_cipher;
    struct export_batch batches[2];
    struct export_batch *filling, *reading; /* one of them each. The lanes read while the other is published and filled again */
    unsigned busy_lanes;
    uint64_t progress_due_ns;
};

static void progress_show(struct walk *walk)
{
    const uint64_t now_ns = env_now_ns(env_real());
    char bytes[FORMAT_AMOUNT_BYTES], total[WORDING_BYTES] = "";
    if (now_ns < walk->progress_due_ns) {
        return;
    }
    walk->progress_due_ns = now_ns + PROGRESS_NS;
    if (walk->selection->expected_count > 0) {
        (void)snprintf(total, sizeof(total), " of %llu", (unsigned long long)walk->selection->expected_count);
    }
    const uint64_t seen_count = atomic_load(&walk->filling->seen_count) + atomic_load(&walk->reading->seen_count);
    const uint64_t written_bytes = atomic_load(&walk->filling->written_bytes) + atomic_load(&walk->reading->written_bytes);
    (void)fprintf(stderr, "Progress: %llu%s objects, %s written\n", (unsigned long long)seen_count, total,
                  format_bytes((long long)written_bytes, bytes));
}

static enum errc unreadable_list(struct walk *walk, json_t *line, const char *reason, struct error *e)
{
    (void)json_object_set_new(line, "reason", terminal_json_string(slice_str(reason)));
    if (walk->tally->unreadable_count++ < SHOWN_UNREADABLE_MAX) {
        json_auto_t *shown = terminal_escaped(line);
        const char *key = json_string_value(json_object_get(shown, "key"));
        (void)fprintf(stderr, "Not exported: %s/%s: %s\n", format_text(shown, "bucket"), key != NULL ? key : "",
                      format_text(shown, "reason"));
    }
    return export_folder_list(walk->folder, EXPORT_UNREADABLE, line, e);
}

/* ---- batches ---- */

static enum errc file_publish(struct walk *walk, struct export_item *item)
{
    const unsigned slot = item->slot;
    if (export_folder_publish(walk->folder, slot, item->path, &item->problem) != ERRC_EXISTS) {
        return item->problem.code;
    }
    error_clear(&item->problem);
    mem_free(item->path);
    item->path = export_path_renamed(&item->name);
    if (export_folder_publish(walk->folder, slot, item->path, &item->problem) == ERRC_EXISTS) {
        export_folder_unstage(walk->folder, slot);
    }
    return item->problem.code;
}

/* If the folder cannot have its name, the object becomes an empty file. */
static enum errc folder_publish(struct walk *walk, struct export_item *item)
{
    int fd = -1;
    if (export_folder_make(walk->folder, item->path, &item->problem) != ERRC_EXISTS) {
        return item->problem.code;
    }
    error_clear(&item->problem);
    mem_free(item->path);
    item->path = export_path_renamed(&item->name);
    if (export_folder_stage(walk->folder, item->slot, &fd, &item->problem) != ERRC_OK) {
        return item->problem.code;
    }
    (void)close(fd);
    return file_publish(walk, item);
}

static enum errc item_publish(struct walk *walk, struct export_item *item, struct error *e)
{
    ASSERT(item->state != EXPORT_ITEM_WAITING); /* lanes take items in order, so those come after the one that stopped them */
    if (item->state == EXPORT_ITEM_STAGED) {
        (void)file_publish(walk, item);
    } else if (item->state == EXPORT_ITEM_FOLDER) {
        (void)folder_publish(walk, item);
    }
    if (item->state == EXPORT_ITEM_UNREADABLE || item->problem.code == ERRC_EXISTS) {
        return unreadable_list(walk, item->line, item->problem.text, e);
    }
    if (item->problem.code != ERRC_OK) {
        *e = item->problem;
        return e->code;
    }
    if (item->state != EXPORT_ITEM_MARKER) {
        (void)json_object_set_new(item->line, "path", terminal_json_string(slice_str(item->path)));
        walk->tally->exported_count++;
        walk->tally->exported_bytes += item->size;
        walk->tally->present_count += item->state == EXPORT_ITEM_PRESENT;
        walk->tally->renamed_count += export_path_is_renamed(item->path);
    }
    return export_folder_list(walk->folder, EXPORT_MANIFEST, item->line, e);
}

static void lanes_await(struct walk *walk)
{
    while (walk->busy_lanes > 0) {
        const struct timespec deadline = { .tv_sec = time(NULL) + 2 };
        const bool has_ended = TEMP_FAILURE_RETRY(sem_timedwait(&walk->reading->ended_lanes, &deadline)) == 0;
        walk->busy_lanes -= has_ended;
        if (!has_ended || walk->busy_lanes == 0) {
            progress_show(walk);
        }
    }
}

static void batch_clear(struct export_batch *batch)
{
    FOR_EACH_OF (item, batch->items, batch->count) {
        mem_free(item->path);
        json_decref(item->line);
    }
    arena_done(&batch->arena);
    arena_init(&batch->arena, BATCH_ARENA_BYTES);
    batch->count = 0;
    batch->bytes = 0;
    atomic_store(&batch->next, 0);
}

/* If the target is full, the files before the first that failed are still published, so that the next run continues there. */
static enum errc batch_publish(struct walk *walk, struct export_batch *batch, struct error *e)
{
    enum errc rc = batch->count > 0 ? export_folder_sync(walk->folder, e) : ERRC_OK;
    for (unsigned i = 0; i < batch->count && rc == ERRC_OK; i++) {
        rc = item_publish(walk, &batch->items[i], e);
    }
    batch_clear(batch);
    return rc;
}

/* Hands the filled batch to the lanes, and publishes the one that they have read. */
static enum errc batches_turn(struct walk *walk, struct error *e)
{
    struct export_batch *read = walk->reading;
    lanes_await(walk);
    walk->reading = walk->filling;
    walk->filling = read;
    if (walk->reading->count > 0 && !atomic_load(&read->is_stopped)) {
        walk->busy_lanes = STOPPED_STORE_LANES;
        FOR_EACH_OF (lane, walk->store->lanes, STOPPED_STORE_LANES) {
            export_lane_start(walk->reading, *lane);
        }
    }
    return batch_publish(walk, read, e);
}

/* ---- listing ---- */

static enum errc page_ask(struct walk *walk, struct meta_call *call, const struct meta_query *query, struct error *e)
{
    if (meta_call_query(&walk->store->context, call, query, e) == ERRC_OK && call->op.list.outcome != META_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "it cannot be listed");
    }
    return e->code;
}

/* Whether other objects need the key as their folder. If so, the next key begins with this one, which spares most keys the query. */
static bool is_needed_as_folder(struct walk *walk, const struct meta_list_reply *page, const struct meta_list_entry *entry)
{
    const struct meta_list_entry *next = entry, *end = page->entries + page->count;
    while (next < end && slice_equal(next->key, entry->key)) {
        next++;
    }
    if (next < end && (next->key.len < entry->key.len || memcmp(next->key.data, entry->key.data, entry->key.len) != 0)) {
        return false;
    }
    META_CALL(call);
    struct enc prefix = ENC_INIT;
    struct error ignored = ERROR_INIT; /* the keys below it then get other names */
    enc_raw(&prefix, entry->key.data, entry->key.len);
    enc_u8(&prefix, '/');
    const struct meta_query query = { .type = META_QRY_LIST, .bucket_id = page->bucket.id, .prefix = enc_slice(&prefix), .limit = 1 };
    const bool is_needed = page_ask(walk, &call, &query, &ignored) == ERRC_OK && call.op.list.count > 0;
    enc_free(&prefix);
    return is_needed;
}

static void path_choose(struct walk *walk, const struct meta_list_reply *page, const struct meta_list_entry *entry,
                        struct export_item *item)
{
    struct export_name name = item->name;
    const bool names_folder = name.is_current && item->size == 0 && name.key.len > 0 && name.key.data[name.key.len - 1] == '/';
    if (names_folder) {
        name.key.len--;
    }
    if (names_folder || !name.is_current || !is_needed_as_folder(walk, page, entry)) {
        item->path = export_path_plain(&name);
    }
    item->is_folder = names_folder && item->path != NULL;
    if (item->path == NULL) {
        item->path = export_path_renamed(&item->name);
    }
}

/* The digits below the millisecond tell apart two versions whose names a file system takes for the same. */
static struct timespec file_time_of(const struct meta_row *row)
{
    return (struct timespec){ (time_t)(row->mtime_ms / 1000), (long)(row->mtime_ms % 1000 * 1000000 + row->nonce % 1000000) };
}

static void item_add(struct walk *walk, const struct meta_list_reply *page, const struct meta_list_entry *entry)
{
    struct export_batch *batch = walk->filling;
    const unsigned slot = (unsigned)(batch - walk->batches) * EXPORT_BATCH_ITEMS_MAX + batch->count;
    struct export_item *item = &batch->items[batch->count++];
    const struct meta_row *row = &entry->row;
    char version_id[VERSION_ID_TEXT_BYTES];
    version_id_of_row(walk->version_cipher, row, version_id);
    *item = (struct export_item){ .name = { .bucket = arena_copy(&batch->arena, page->bucket.name),
                                            .key = arena_copy(&batch->arena, entry->key),
                                            .version_id = arena_strndup(&batch->arena, version_id, strlen(version_id)),
                                            .is_current = entry->latest || !walk->selection->has_versions },
                                  .bucket_id = page->bucket.id,
                                  .size = row->size,
                                  .version = { .seq = row->seq, .nonce = row->nonce },
                                  .mtime = file_time_of(row),
                                  .slot = slot,
                                  .state = row->delete_marker ? EXPORT_ITEM_MARKER : EXPORT_ITEM_WAITING };
    item->line = manifest_line_create(&item->name, &page->bucket, row);
    if (!row->delete_marker) {
        path_choose(walk, page, entry, item);
    }
    batch->bytes += row->size;
}

static enum errc page_add(struct walk *walk, const struct meta_list_reply *page, struct error *e)
{
    FOR_EACH_OF (entry, page->entries, page->count) {
        item_add(walk, page, entry);
        const bool is_full = walk->filling->count == EXPORT_BATCH_ITEMS_MAX || walk->filling->bytes >= BATCH_BYTES_MAX;
        if (is_full && batches_turn(walk, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

static enum errc bucket_list_unreadable(struct walk *walk, struct slice bucket, const char *reason, struct error *e)
{
    json_auto_t *line = json_pack("{s:o}", "bucket", terminal_json_string(bucket));
    return unreadable_list(walk, line, reason, e);
}

static enum errc objects_walk(struct walk *walk, const struct meta_bucket *bucket, struct error *e)
{
    META_CALL(call);
    const struct meta_list_reply *page = &call.op.list;
    struct meta_query query = { .type = walk->selection->has_versions ? META_QRY_LIST_VERSIONS : META_QRY_LIST,
                                .bucket_id = bucket->id,
                                .prefix = walk->selection->prefix,
                                .limit = PAGE_ROWS };
    for (;;) {
        struct error why = ERROR_INIT;
        if (page_ask(walk, &call, &query, &why) != ERRC_OK) {
            return bucket_list_unreadable(walk, bucket->name, why.text, e);
        }
        if (page_add(walk, page, e) != ERRC_OK || !page->truncated) {
            return e->code;
        }
        if (page->count == 0) {
            return bucket_list_unreadable(walk, bucket->name, "its listing ends early", e);
        }
        query.marker = page->entries[page->count - 1].key;
        query.marker_seq = walk->selection->has_versions ? page->entries[page->count - 1].row.seq : 0;
    }
}

/* An empty bucket gets a folder too. If it cannot have one, its objects get other names. */
static enum errc bucket_walk(struct walk *walk, const struct meta_bucket *bucket, struct error *e)
{
    static const char migrating[] = "its migration is not finished, so keys that have not arrived are only at the source";
    struct error ignored = ERROR_INIT;
    char *path = export_path_of_bucket(bucket->name);
    if (path != NULL && export_folder_make(walk->folder, path, &ignored) != ERRC_OK && ignored.code != ERRC_EXISTS) {
        *e = ignored;
    }
    mem_free(path);
    if (e->code != ERRC_OK || (meta_bucket_is_migrating(bucket) && bucket_list_unreadable(walk, bucket->name, migrating, e) != ERRC_OK)) {
        return e->code;
    }
    return objects_walk(walk, bucket, e);
}

static bool is_selected(const struct walk *walk, struct slice bucket)
{
    return walk->selection->bucket.len == 0 || slice_equal(bucket, walk->selection->bucket);
}

/* After a complete export the disks may be erased, and MinIO's files with them. */
static enum errc minio_remains_report(struct walk *walk, struct error *e)
{
    static const char reason[] = "MinIO's files of this bucket are on these disks, and the store has no verified import of them";
    struct error why = ERROR_INIT;
    json_auto_t *names = json_array();
    if (minio_remains_list(walk->store, names, &why) != ERRC_OK) {
        (void)error_wrap(&why, "MinIO's files on these disks may not all have been imported");
        return bucket_list_unreadable(walk, walk->selection->bucket, why.text, e);
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        const struct slice bucket = slice_str(json_string_value(json_array_get(names, i)));
        if (is_selected(walk, bucket) && bucket_list_unreadable(walk, bucket, reason, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

static enum errc buckets_walk(struct walk *walk, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE_ROWS);
    while (meta_pages_next(&walk->store->context, &pages, e)) {
        FOR_EACH_OF (bucket, pages.call.op.buckets.buckets, pages.call.op.buckets.count) {
            if (is_selected(walk, bucket->name) && bucket_walk(walk, bucket, e) != ERRC_OK) {
                return e->code;
            }
        }
    }
    if (pages.status != ERRC_OK || minio_remains_report(walk, e) != ERRC_OK || batches_turn(walk, e) != ERRC_OK) {
        return e->code;
    }
    return batches_turn(walk, e); /* publishes the last one */
}

enum errc export_walk_run(struct stopped_store *store, struct export_folder *folder, const struct export_selection *selection,
                          struct export_tally *ret_tally, struct error *e)
{
    struct walk *walk = mem_zalloc(sizeof(*walk));
    walk->store = store;
    walk->folder = folder;
    walk->selection = selection;
    walk->tally = ret_tally;
    walk->version_cipher = version_cipher_derive(store->context.credentials);
    walk->filling = &walk->batches[0];
    walk->reading = &walk->batches[1];
    FOR_EACH_OF (batch, walk->batches, 2) {
        batch->store = &store->data;
        batch->folder = folder;
        arena_init(&batch->arena, BATCH_ARENA_BYTES);
        (void)sem_init(&batch->ended_lanes, 0, 0);
    }
    const enum errc rc = buckets_walk(walk, e);
    atomic_store(&walk->reading->is_stopped, true);
    lanes_await(walk);
    FOR_EACH_OF (batch, walk->batches, 2) {
        batch_clear(batch);
        (void)sem_destroy(&batch->ended_lanes);
    }
    block_cipher_destroy(walk->version_cipher);
    mem_free(walk);
    return rc;
}
