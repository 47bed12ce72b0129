/*
 * Batches of the map over RocksDB.
 *
 * The map holds no range deletions: walks do not see them (kv_rocksdb.c, rocks_iterate). So a range is deleted key by key. But what
 * batch_bytes() gives still has it as one: the metadata's voters compare hashes of it, also with voters of 0.1.0, which write it so.
 * From its first range on a batch is therefore kept twice.
 */
#include "common/io/kv_rocksdb_parts.h"

#include "common/base/mem.h"

struct kv_batch {
    struct rocks *rocks;
    rocksdb_writebatch_t *told;    /* batch_bytes() */
    rocksdb_writebatch_t *written; /* the same with a deletion for each key; NULL while there is no range in it */
    enum errc rc;                  /* of looking for the keys of a range: write() says it */
    struct error error;
};

struct kv_batch *rocks_batch_create(struct kv *kv)
{
    struct kv_batch *batch = mem_zalloc(sizeof(*batch));
    batch->rocks = rocks_of(kv);
    batch->told = rocksdb_writebatch_create();
    return batch;
}

void rocks_batch_destroy(struct kv_batch *batch)
{
    if (batch != NULL) {
        rocks_batch_clear(batch);
        rocksdb_writebatch_destroy(batch->told);
        mem_free(batch);
    }
}

void rocks_batch_clear(struct kv_batch *batch)
{
    rocksdb_writebatch_clear(batch->told);
    if (batch->written != NULL) {
        rocksdb_writebatch_destroy(batch->written);
        batch->written = NULL;
    }
    batch->rc = ERRC_OK;
    error_clear(&batch->error);
}

static void put(rocksdb_writebatch_t *impl, struct slice key, struct slice value)
{
    rocksdb_writebatch_put(impl, (const char *)key.data, key.len, value.len > 0 ? (const char *)value.data : "", value.len);
}

void rocks_batch_put(struct kv_batch *batch, struct slice key, struct slice value)
{
    put(batch->told, key, value);
    if (batch->written != NULL) {
        put(batch->written, key, value);
    }
}

void rocks_batch_delete(struct kv_batch *batch, struct slice key)
{
    rocksdb_writebatch_delete(batch->told, (const char *)key.data, key.len);
    if (batch->written != NULL) {
        rocksdb_writebatch_delete(batch->written, (const char *)key.data, key.len);
    }
}

void rocks_batch_delete_range(struct kv_batch *batch, struct slice first, struct slice end)
{
    struct kv *kv = &batch->rocks->kv;
    if (batch->written == NULL) {
        struct slice so_far = rocks_batch_bytes(batch);
        batch->written = rocksdb_writebatch_create_from((const char *)so_far.data, so_far.len);
    }
    struct kv_iterator *it = kv->vt->iterate(kv, first, end);
    for (kv->vt->iterator_seek(it, first); kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct slice key = kv->vt->iterator_key(it);
        rocksdb_writebatch_delete(batch->written, (const char *)key.data, key.len);
    }
    if (batch->rc == ERRC_OK) {
        batch->rc = kv->vt->iterator_error(it, &batch->error);
    }
    kv->vt->iterator_destroy(it);
    rocksdb_writebatch_delete_range(batch->told, (const char *)first.data, first.len, (const char *)end.data, end.len);
}

struct slice rocks_batch_bytes(struct kv_batch *batch)
{
    size_t len = 0;
    const char *bytes = rocksdb_writebatch_data(batch->told, &len);
    return slice_of(bytes, len);
}

enum errc rocks_batch_write(struct kv *kv, struct kv_batch *batch, struct error *e)
{
    if (batch->rc != ERRC_OK) {
        return error_set(e, batch->rc, "%s", batch->error.text);
    }
    return rocks_write(rocks_of(kv), batch->written != NULL ? batch->written : batch->told, e, "write batch");
}
