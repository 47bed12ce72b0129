/*
 *   positions   ... | gone | fading: the oldest quarter | fresh                      | head
 *                          |<------------------------ ring_bytes ------------------->|
 *
 * The index is a hint, from a key's hash to a position. Nothing is taken out of it when the head passes: a position says by itself that it
 * is gone. After a start it is filled from the file, a segment at a time between the writes, the newest first.
 */
#include "gateway/data/edge_cache.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/base/spin_lock.h"

#define READ_THREADS 8
#define WAYS 4
#define BYTES_PER_SLOT (16u << 10)

struct slot {
    uint64_t hash, position;
};

struct edge_cache {
    struct edge_file file;
    void (*writes_fail)(const struct error *why);
    struct executor *readers, *writer;
    struct spin_lock lock; /* of the slots */
    struct slot *slots;
    uint64_t set_count;
    _Atomic uint64_t head; /* moved by the writer, before it writes */
    _Atomic uint64_t reading_bytes, writing_bytes;
    atomic_uint late_count;
    atomic_bool is_loading;
    _Atomic uint64_t hit_bytes, miss_bytes, written_bytes, skipped_bytes, read_errors, write_errors, late_reads;

    /* the writer's */
    struct task load_task;
    uint64_t loaded_from;
    bool is_failing;
};

struct piece {
    struct edge_key key;
    struct buffer *buffer;
    uint8_t *bytes;
};

struct edge_batch {
    struct task task;
    struct edge_cache *cache;
    struct executor *executor;
    void (*done)(void *data, bool is_hit); /* the executor's, like the next; NULL: abandoned */
    bool is_late;
    void *data;
    bool is_hit;
    uint64_t bytes;
    unsigned count, count_max;
    struct piece pieces[];
};

/* ---- the index ---- */

static uint64_t mix(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static uint64_t key_hash(const struct edge_key *key)
{
    uint64_t hash = mix(mix(mix(0, key->nonce), load_be64(key->extent.bytes)), load_be64(key->extent.bytes + 8));
    return mix(mix(hash, key->offset), key->length);
}

static bool is_gone(const struct edge_cache *cache, uint64_t position)
{
    return position == 0 || position + cache->file.ring_bytes < atomic_load(&cache->head);
}

static bool is_fresh(const struct edge_cache *cache, uint64_t position)
{
    return position != 0 && position + cache->file.ring_bytes / 4 * 3 >= atomic_load(&cache->head);
}

/* The slot of this hash, else the oldest of its set. Under the lock. */
static struct slot *slot_of(const struct edge_cache *cache, uint64_t hash)
{
    struct slot *set = &cache->slots[hash % cache->set_count * WAYS], *oldest = set;
    for (struct slot *slot = set; slot < set + WAYS; slot++) {
        if (slot->hash == hash) {
            return slot;
        }
        oldest = slot->position < oldest->position ? slot : oldest;
    }
    return oldest;
}

/* 0: none. */
static uint64_t index_find(struct edge_cache *cache, const struct edge_key *key)
{
    uint64_t hash = key_hash(key);
    spin_lock_take(&cache->lock);
    struct slot found = *slot_of(cache, hash);
    spin_lock_give(&cache->lock);
    return found.hash == hash && !is_gone(cache, found.position) ? found.position : 0;
}

static void index_put(struct edge_cache *cache, const struct edge_key *key, uint64_t position)
{
    uint64_t hash = key_hash(key);
    spin_lock_take(&cache->lock);
    struct slot *slot = slot_of(cache, hash);
    if (slot->position < position) {
        *slot = (struct slot){ hash, position };
    }
    spin_lock_give(&cache->lock);
}

static void index_drop(struct edge_cache *cache, const struct edge_key *key, uint64_t position)
{
    spin_lock_take(&cache->lock);
    struct slot *slot = slot_of(cache, key_hash(key));
    if (slot->position == position) {
        slot->position = 0;
    }
    spin_lock_give(&cache->lock);
}

/* ---- batches ---- */

struct edge_batch *edge_batch_new(struct edge_cache *cache, unsigned count_max)
{
    struct edge_batch *batch = mem_alloc(sizeof(*batch) + count_max * sizeof(batch->pieces[0]));
    *batch = (struct edge_batch){ .cache = cache, .count_max = count_max };
    return batch;
}

void edge_batch_add(struct edge_batch *batch, const struct edge_key *key, struct buffer *buffer, uint8_t *bytes)
{
    ASSERT(batch->count < batch->count_max);
    ASSERT(bytes >= buffer->data && bytes + key->length <= buffer->data + buffer->capacity);
    batch->pieces[batch->count++] = (struct piece){ *key, buffer_ref(buffer), bytes };
    batch->bytes += key->length;
}

static void batch_free(struct edge_batch *batch)
{
    for (unsigned i = 0; i < batch->count; i++) {
        buffer_unref(batch->pieces[i].buffer);
    }
    mem_free(batch);
}

static bool queue_enter(_Atomic uint64_t *queued_bytes, uint64_t bytes)
{
    bool has_room = atomic_fetch_add(queued_bytes, bytes) + bytes <= memory_share(EDGE_QUEUE_BYTES_MAX, 32);
    if (!has_room) {
        *queued_bytes -= bytes;
    }
    return has_room;
}

/* ---- writing ---- */

static void piece_write(struct edge_cache *cache, const struct piece *piece)
{
    struct error why = ERROR_INIT;
    uint64_t position = atomic_load(&cache->head), bytes = EDGE_RECORD_HEAD_BYTES + piece->key.length;
    uint64_t left = cache->file.segment_bytes - position % cache->file.segment_bytes;
    position += bytes > left ? left : 0;
    atomic_store(&cache->head, position + bytes); /* also where the write fails: on a full disk the ring comes round to what it has */
    bool was_failing = cache->is_failing;
    cache->is_failing = edge_file_write(&cache->file, position, &piece->key, piece->bytes, &why) != ERRC_OK;
    if (!cache->is_failing) {
        index_put(cache, &piece->key, position);
        cache->written_bytes += piece->key.length;
        return;
    }
    cache->write_errors++;
    if (!was_failing && cache->writes_fail != NULL) {
        cache->writes_fail(&why);
    }
}

static void write_run(struct task *task)
{
    struct edge_batch *batch = container_of(task, struct edge_batch, task);
    struct edge_cache *cache = batch->cache;
    for (unsigned i = 0; i < batch->count; i++) {
        if (!is_fresh(cache, index_find(cache, &batch->pieces[i].key))) {
            piece_write(cache, &batch->pieces[i]);
        }
    }
    cache->writing_bytes -= batch->bytes;
    batch_free(batch);
}

void edge_batch_write(struct edge_batch *batch)
{
    struct edge_cache *cache = batch->cache;
    if (queue_enter(&cache->writing_bytes, batch->bytes)) {
        batch->task.run = write_run;
        executor_post(cache->writer, &batch->task);
    } else {
        cache->skipped_bytes += batch->bytes;
        batch_free(batch);
    }
}

/* ---- reading ---- */

/* Returns where it was; 0: nowhere. */
static uint64_t piece_read(struct edge_cache *cache, const struct piece *piece)
{
    uint64_t position = index_find(cache, &piece->key);
    if (position == 0 || edge_file_read(&cache->file, position, &piece->key, piece->bytes)) {
        return position;
    }
    cache->read_errors += is_gone(cache, position) ? 0 : 1; /* overwritten meanwhile: no fault of the disk */
    index_drop(cache, &piece->key, position);
    return 0;
}

static void batch_renew(const struct edge_batch *batch)
{
    struct edge_batch *again = edge_batch_new(batch->cache, batch->count);
    for (unsigned i = 0; i < batch->count; i++) {
        edge_batch_add(again, &batch->pieces[i].key, batch->pieces[i].buffer, batch->pieces[i].bytes);
    }
    edge_batch_write(again);
}

static void read_over(struct task *task)
{
    struct edge_batch *batch = container_of(task, struct edge_batch, task);
    struct edge_cache *cache = batch->cache;
    cache->reading_bytes -= batch->bytes;
    cache->late_count -= batch->is_late ? 1 : 0;
    if (batch->done != NULL) {
        *(batch->is_hit ? &cache->hit_bytes : &cache->miss_bytes) += batch->bytes;
        batch->done(batch->data, batch->is_hit);
    }
    batch_free(batch);
}

/* Goes on behind a bad piece, so that one miss has all of them replaced. */
static void read_run(struct task *task)
{
    struct edge_batch *batch = container_of(task, struct edge_batch, task);
    bool fades = false;
    batch->is_hit = true;
    for (unsigned i = 0; i < batch->count; i++) {
        uint64_t position = piece_read(batch->cache, &batch->pieces[i]);
        batch->is_hit = batch->is_hit && position != 0;
        fades = fades || !is_fresh(batch->cache, position);
    }
    if (batch->is_hit && fades) {
        batch_renew(batch);
    }
    task->run = read_over;
    executor_post(batch->executor, task);
}

bool edge_batch_read(struct edge_batch *batch, struct executor *executor, void (*done)(void *data, bool is_hit), void *data)
{
    struct edge_cache *cache = batch->cache;
    bool is_there = atomic_load(&cache->late_count) == 0;
    for (unsigned i = 0; i < batch->count && is_there; i++) {
        is_there = index_find(cache, &batch->pieces[i].key) != 0;
    }
    if (!is_there || !queue_enter(&cache->reading_bytes, batch->bytes)) {
        cache->miss_bytes += batch->bytes;
        batch_free(batch);
        return false;
    }
    batch->executor = executor;
    batch->done = done;
    batch->data = data;
    batch->task.run = read_run;
    executor_post(cache->readers, &batch->task);
    return true;
}

void edge_batch_abandon(struct edge_batch *batch, bool is_late)
{
    batch->done = NULL;
    batch->is_late = is_late;
    if (is_late) {
        batch->cache->late_count++;
        batch->cache->late_reads++;
        batch->cache->miss_bytes += batch->bytes;
    }
}

/* ---- what an earlier run has left ---- */

/* Behind the newest segment: how far that one was written is not worth knowing. */
static uint64_t head_find(const struct edge_file *file)
{
    uint64_t head = file->ring_bytes, position;
    struct edge_key key;
    for (uint64_t place = 0; place < file->ring_bytes; place += file->segment_bytes) {
        if (edge_file_peek(file, place, &position, &key) && position >= head) {
            head = position + file->segment_bytes;
        }
    }
    return head;
}

static void segment_load(struct edge_cache *cache, uint64_t first)
{
    const struct edge_file *file = &cache->file;
    uint64_t position;
    struct edge_key key;
    uint64_t at = first;
    while (at < first + file->segment_bytes && edge_file_peek(file, at % file->ring_bytes, &position, &key) && position == at) {
        index_put(cache, &key, at);
        at += EDGE_RECORD_HEAD_BYTES + key.length;
    }
}

static void load_run(struct task *task)
{
    struct edge_cache *cache = container_of(task, struct edge_cache, load_task);
    cache->loaded_from -= cache->file.segment_bytes;
    if (!atomic_load(&cache->is_loading) || cache->loaded_from < cache->file.ring_bytes || is_gone(cache, cache->loaded_from)) {
        atomic_store(&cache->is_loading, false);
        return;
    }
    segment_load(cache, cache->loaded_from);
    executor_post(cache->writer, task);
}

/* ---- life ---- */

enum errc edge_cache_open(const struct edge_cache_config *config, struct edge_cache **ret_cache, struct error *e)
{
    struct env *env = config->env;
    struct edge_file file;
    enum errc rc = edge_file_open(env, config->folder, config->cluster, config->bytes, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct edge_cache *cache = mem_zalloc(sizeof(*cache));
    cache->file = file;
    cache->writes_fail = config->writes_fail;
    spin_lock_init(&cache->lock);
    cache->set_count = file.ring_bytes / BYTES_PER_SLOT / WAYS;
    cache->slots = mem_zalloc(cache->set_count * WAYS * sizeof(cache->slots[0]));
    cache->head = cache->loaded_from = head_find(&file);
    cache->is_loading = true;
    cache->readers = env->vt->executor_create(env, "cache-read", READ_THREADS);
    cache->writer = env->vt->executor_create(env, "cache-write", 1);
    cache->load_task.run = load_run;
    executor_post(cache->writer, &cache->load_task);
    *ret_cache = cache;
    return ERRC_OK;
}

void edge_cache_stop(struct edge_cache *cache)
{
    atomic_store(&cache->is_loading, false);
    executor_destroy(cache->readers); /* first: they post to the writer */
    executor_destroy(cache->writer);
}

void edge_cache_destroy(struct edge_cache *cache)
{
    ASSERT(atomic_load(&cache->reading_bytes) == 0);
    edge_file_close(&cache->file);
    mem_free(cache->slots);
    mem_free(cache);
}

void edge_cache_stats(struct edge_cache *cache, struct edge_cache_stats *ret_stats)
{
    uint64_t ring_bytes = cache->file.ring_bytes, passed_bytes = atomic_load(&cache->head) - ring_bytes;
    *ret_stats = (struct edge_cache_stats){
        .hit_bytes = cache->hit_bytes, .miss_bytes = cache->miss_bytes,
        .written_bytes = cache->written_bytes, .skipped_bytes = cache->skipped_bytes,
        .read_errors = cache->read_errors, .write_errors = cache->write_errors, .late_reads = cache->late_reads,
        .used_bytes = passed_bytes < ring_bytes ? passed_bytes : ring_bytes, .size_bytes = ring_bytes,
        .queued_bytes = cache->writing_bytes, .is_loading = cache->is_loading,
    };
}
