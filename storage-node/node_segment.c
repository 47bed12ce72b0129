#include "storage-node/node_segment.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "storage-node/node_disk.h"

#define SEGMENT_BYTES_FIRST (4ull << 20)
#define FIRST_SEGMENT_DISK_DIVISOR 65536 /* a large disk can afford to begin with more */
#define SEGMENT_WRITES_MIN 4 /* like the one that a new segment is made for: a file costs two syncs */
#define SEGMENT_FALLBACK_BYTES (1u << 20) /* a smaller preallocation is tried down to this */
#define DATA_SEGMENTS_OF_FULL_DISK 16384
#define LOG_SEGMENTS_OF_SMALL_DISK 1024 /* so that the few being written or compacted take little of the last free space */
#define LOG_SEGMENT_BYTES_MAX      (UINT64_C(64) << 20)

struct segment_directory {
    _Atomic(void *) chunks[SEGMENT_TABLE_CHUNK]; /* struct segment_chunk */
};

struct segments *segments_create(void)
{
    struct segments *segments = mem_zalloc(sizeof(*segments));
    atomic_store(&segments->next, 1);
    return segments;
}

static void chunk_destroy(struct env *env, struct segment_chunk *chunk)
{
    for (size_t i = 0; chunk != NULL && i < SEGMENT_TABLE_CHUNK; i++) {
        segment_free(env, atomic_load(&chunk->entries[i]));
    }
    mem_free(chunk);
}

void segments_destroy(struct env *env, struct segments *segments)
{
    for (size_t d = 0; d < SEGMENT_TABLE_CHUNK; d++) {
        struct segment_directory *directory = atomic_load(&segments->directories[d]);
        for (size_t c = 0; directory != NULL && c < SEGMENT_TABLE_CHUNK; c++) {
            chunk_destroy(env, atomic_load(&directory->chunks[c]));
        }
        mem_free(directory);
    }
    mem_free(segments);
}

struct segment_chunk *segments_chunk_find(struct segments *segments, uint64_t number)
{
    if (number >= SEGMENT_NUMBER_END) {
        return NULL;
    }
    const uint64_t chunk_number = number / SEGMENT_TABLE_CHUNK;
    struct segment_directory *directory = atomic_load(&segments->directories[chunk_number / SEGMENT_TABLE_CHUNK]);
    return directory == NULL ? NULL : atomic_load(&directory->chunks[chunk_number % SEGMENT_TABLE_CHUNK]);
}

struct segment *segments_find(struct segments *segments, uint64_t number)
{
    struct segment_chunk *chunk = segments_chunk_find(segments, number);
    return chunk == NULL ? NULL : atomic_load(&chunk->entries[number % SEGMENT_TABLE_CHUNK]);
}

struct segment *segments_next(struct segments *segments, uint64_t number)
{
    uint64_t end = atomic_load(&segments->next);
    while (number < end) {
        if (segments_chunk_find(segments, number) == NULL) {
            number = (number / SEGMENT_TABLE_CHUNK + 1) * SEGMENT_TABLE_CHUNK;
            continue;
        }
        struct segment *segment = segments_find(segments, number);
        if (segment != NULL) {
            atomic_fetch_add(&segments->visits, 1);
            return segment;
        }
        number++;
    }
    return NULL;
}

/* Several executors may be the first to need it. */
static void *table_part_ensure(_Atomic(void *) *place, size_t bytes)
{
    void *part = atomic_load(place);
    if (part == NULL) {
        void *fresh = mem_zalloc(bytes);
        if (atomic_compare_exchange_strong(place, &part, fresh)) {
            return fresh;
        }
        mem_free(fresh);
    }
    return part;
}

void segments_insert(struct segments *segments, struct segment *segment)
{
    ASSERT(segment->number < SEGMENT_NUMBER_END);
    const uint64_t chunk_number = segment->number / SEGMENT_TABLE_CHUNK;
    struct segment_directory *directory = table_part_ensure(&segments->directories[chunk_number / SEGMENT_TABLE_CHUNK], sizeof(*directory));
    struct segment_chunk *chunk = table_part_ensure(&directory->chunks[chunk_number % SEGMENT_TABLE_CHUNK], sizeof(*chunk));
    ASSERT(atomic_load(&chunk->entries[segment->number % SEGMENT_TABLE_CHUNK]) == NULL);
    atomic_store(&chunk->entries[segment->number % SEGMENT_TABLE_CHUNK], segment);
    atomic_fetch_add(&segments->count, 1);
}

/* The end of its compaction, noted in the same batch, may have touched it. */
static void segment_untouch(struct segments *segments, struct segment *segment)
{
    struct segment **place = &segments->touched;
    while (*place != NULL && *place != segment) {
        place = &(*place)->next_touched;
    }
    if (*place == segment) {
        *place = segment->next_touched;
        segment->touched = false;
    }
}

void segments_remove(struct segments *segments, struct segment *segment)
{
    ASSERT(segments_find(segments, segment->number) == segment);
    segment_untouch(segments, segment);
    struct segment_chunk *chunk = segments_chunk_find(segments, segment->number);
    atomic_store(&chunk->entries[segment->number % SEGMENT_TABLE_CHUNK], NULL);
    atomic_fetch_sub(&segments->count, 1);
    atomic_fetch_sub(&segments->live_bytes, segment->tallied_live_bytes);
    atomic_fetch_sub(&segments->dead_bytes, segment->tallied_dead_bytes);
}

unsigned grace_enter(struct segments *segments)
{
    while (true) {
        unsigned epoch = atomic_load(&segments->epoch);
        atomic_fetch_add(&segments->active[epoch & 1], 1);
        if (atomic_load(&segments->epoch) == epoch) {
            return epoch & 1;
        }
        atomic_fetch_sub(&segments->active[epoch & 1], 1);
    }
}

void grace_leave(struct segments *segments, unsigned slot)
{
    unsigned before = atomic_fetch_sub(&segments->active[slot], 1);
    ASSERT(before > 0);
}

unsigned grace_flip(struct segments *segments)
{
    return atomic_fetch_add(&segments->epoch, 1) & 1;
}

bool grace_over(struct segments *segments, unsigned slot)
{
    return atomic_load(&segments->active[slot]) == 0;
}

char *segment_path(const struct node_disk *disk, uint64_t number)
{
    return mem_format("%s/%016llx.seg", disk->segments_path, (unsigned long long)number);
}

static void segment_close_files(struct env *env, struct segment *segment)
{
    if (segment->direct != NULL) {
        env->vt->close(env, segment->direct);
        segment->direct = NULL;
    }
    struct env_file *file = atomic_exchange(&segment->file, NULL);
    if (file != NULL) {
        env->vt->close(env, file);
    }
}

void segment_free(struct env *env, struct segment *segment)
{
    if (segment != NULL) {
        segment_close_files(env, segment);
        mem_free(segment);
    }
}

void segments_close_files(struct env *env, struct segments *segments)
{
    for (struct segment *segment = segments_next(segments, 1); segment != NULL; segment = segments_next(segments, segment->number + 1)) {
        segment_close_files(env, segment);
    }
}

static enum errc header_read(struct node_disk *disk, struct env_file *file, const char *path, struct segment_header *ret, struct error *e)
{
    uint8_t block[SEGMENT_HEADER_BYTES] = { 0 };
    size_t len = 0;
    enum errc rc = disk->env->vt->pread(disk->env, file, block, sizeof(block), 0, &len, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = segment_header_decode(block, ret);
    if (rc != ERRC_OK) {
        return error_set(e, rc, "%s: %s segment header", path, rc == ERRC_FORMAT ? "a newer program wrote the" : "damaged");
    }
    return ERRC_OK;
}

/* Several readers may be the first at once: they all store the same. */
static enum errc file_adopt(struct node_disk *disk, struct segment *segment, struct env_file *file, const struct env_stat *stat,
                            const char *path, struct error *e)
{
    struct segment_header header = { .kind = 0 };
    enum errc rc = header_read(disk, file, path, &header, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (segment->kind == 0) {
        segment->kind = header.kind; /* only at the start */
    }
    const bool is_of_disk = cluster_id_equal(header.cluster, disk->cluster) && disk_id_equal(header.disk, disk->id);
    if (!is_of_disk || header.number != segment->number || header.kind != segment->kind) {
        return error_set(e, ERRC_IO, "%s is not a segment of this disk", path);
    }
    atomic_store(&segment->salt, header.salt);
    atomic_store(&segment->device, stat->device);
    atomic_store(&segment->inode, stat->inode);
    atomic_store(&segment->size, stat->size);
    atomic_store(&segment->checked, true);
    return ERRC_OK;
}

/* FUSE and exFAT may renumber a file that nobody has open. The salt in its header is random. */
static bool is_renumbered(struct node_disk *disk, struct segment *segment, struct env_file *file, const char *path)
{
    struct segment_header header = { .kind = 0 };
    struct error ignored = ERROR_INIT;
    return disk->lock_inode != 0 && atomic_load(&segment->file) == NULL && disk_check_identity(disk, &ignored) == ERRC_OK &&
           header_read(disk, file, path, &header, &ignored) == ERRC_OK && header.number == segment->number &&
           header.salt == atomic_load(&segment->salt);
}

/* The header identifies a file at its first use, and the inode from then on. */
static enum errc file_check(struct node_disk *disk, struct segment *segment, struct env_file *file, const char *path, struct error *e)
{
    struct env_stat stat;
    enum errc rc = disk->env->vt->stat_file(disk->env, file, &stat, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!atomic_load(&segment->checked)) {
        rc = disk_check_identity(disk, e); /* a copy of the disk that was mounted over it has the same headers */
        return rc == ERRC_OK ? file_adopt(disk, segment, file, &stat, path, e) : rc;
    }
    if (stat.device == segment->device && stat.inode != segment->inode && is_renumbered(disk, segment, file, path)) {
        atomic_store(&segment->inode, stat.inode);
    }
    if (stat.device != segment->device || stat.inode != segment->inode) {
        return error_set(e, ERRC_IO, "%s was replaced by another file", path); /* of a disk that was mounted over this one */
    }
    return ERRC_OK;
}

enum errc segment_open_own(struct node_disk *disk, struct segment *segment, unsigned flags, struct env_file **ret_file, struct error *e)
{
    struct error why = ERROR_INIT;
    struct env_file *file = NULL;
    char *path = segment_path(disk, segment->number);
    enum errc rc = disk->env->vt->open(disk->env, path, disk->is_read_only ? flags | ENV_OPEN_READ : flags, &file, &why);
    if (rc == ERRC_OK) {
        rc = file_check(disk, segment, file, path, &why);
    }
    mem_free(path);
    if (rc == ERRC_OK) {
        *ret_file = file;
        return ERRC_OK;
    }
    if (file != NULL) {
        disk->env->vt->close(disk->env, file);
    }
    if (rc == ERRC_LIMIT || rc == ERRC_CORRUPT) {
        return error_set(e, rc, "%s", why.text);
    }
    /* A segment that is missing is the disk's fault. If its folder went, that is noted here: the disk may return. */
    struct error other = ERROR_INIT;
    return error_set(e, ERRC_IO, "%s", disk_check_identity(disk, &other) == ERRC_OK ? why.text : other.text);
}

enum errc segment_open(struct node_disk *disk, struct segment *segment, struct env_file **ret_file, struct error *e)
{
    struct env_file *file = atomic_load(&segment->file);
    if (file == NULL) {
        enum errc rc = segment_open_own(disk, segment, 0, &file, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        struct env_file *others = NULL;
        if (!atomic_compare_exchange_strong(&segment->file, &others, file)) {
            disk->env->vt->close(disk->env, file);
            file = others;
        }
        segment_changed(disk->segments, segment->number);
    }
    *ret_file = file;
    return ERRC_OK;
}

static struct segment *segment_new(uint64_t number, enum segment_kind kind)
{
    struct segment *segment = mem_zalloc(sizeof(*segment));
    segment->number = number;
    segment->kind = (uint8_t)kind;
    segment->end = SEGMENT_HEADER_BYTES;
    return segment;
}

static enum errc segment_format(struct node_disk *disk, struct segment *segment, struct error *e)
{
    uint64_t salt = 0;
    env_random(disk->env, &salt, sizeof(salt));
    atomic_store(&segment->salt, salt);
    struct segment_header header = {
        .kind = segment->kind,
        .number = segment->number,
        .salt = segment->salt,
        .cluster = disk->cluster,
        .disk = disk->id,
    };
    uint8_t *block = mem_alloc(SEGMENT_HEADER_BYTES);
    segment_header_encode(&header, block);
    struct iovec part = { .iov_base = block, .iov_len = SEGMENT_HEADER_BYTES };
    enum errc rc = disk->env->vt->pwritev(disk->env, segment->file, &part, 1, 0, e);
    mem_free(block);
    if (rc == ERRC_OK) {
        rc = disk->env->vt->fdatasync(disk->env, segment->file, e);
    }
    return rc == ERRC_OK ? disk->env->vt->fsync_dir(disk->env, disk->segments_path, e) : rc;
}

/* The largest length that takes little of the reserve, `bytes` at most; 0 when even bytes_min does not fit. */
static uint64_t segment_fit(const struct node_disk *disk, uint64_t bytes, uint64_t bytes_min, bool use_reserve)
{
    /* New shards were admitted outside the reserve. The rest of their segment, and a compaction, may reach into it. */
    uint64_t free_bytes = bytes_above(disk_free_bytes(disk, true), use_reserve ? 0 : disk_reserve_bytes(disk) / 2);
    uint64_t share = disk_free_bytes(disk, false);
    share += free_bytes > share ? (free_bytes - share) / 4 : 0; /* the metadata needs the reserve too */
    while (bytes > share && bytes / 2 >= bytes_min && bytes / 2 >= SEGMENT_FALLBACK_BYTES) {
        bytes /= 2;
    }
    if (bytes > free_bytes) {
        bytes = align_up(bytes_min, SEGMENT_BYTES_MIN);
    }
    return bytes <= free_bytes ? bytes : 0;
}

static enum errc segment_make_file(struct node_disk *disk, struct segment *segment, const char *path,
                                   struct error *e)
{
    struct env_file *file = NULL;
    enum errc rc = disk->env->vt->open(disk->env, path, ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    atomic_store(&segment->file, file);
    struct env_stat stat;
    rc = disk->env->vt->stat_file(disk->env, file, &stat, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    segment->device = stat.device;
    segment->inode = stat.inode;
    struct error ignored = ERROR_INIT;
    rc = disk->preallocates ? disk->env->vt->fallocate(disk->env, file, 0, segment->size, &ignored) : ERRC_OK;
    if (rc != ERRC_OK && rc != ERRC_UNSUPPORTED) {
        return error_set(e, rc, "%s", ignored.text);
    }
    rc = segment_format(disk, segment, e);
    if (rc == ERRC_OK && disk->direct) {
        rc = disk->env->vt->open(disk->env, path, ENV_OPEN_DIRECT, &segment->direct, e);
    }
    return rc;
}

/* Log segments stay small: compaction copies them whole, and a start after a crash rewrites the last one. */
static uint64_t log_segment_bytes_max(const struct node_disk *disk)
{
    if (disk->options.segment_bytes > 0) {
        return disk->options.segment_bytes;
    }
    const uint64_t share = align_up(atomic_load(&disk->total_bytes) / LOG_SEGMENTS_OF_SMALL_DISK + 1, SEGMENT_FALLBACK_BYTES);
    return share < LOG_SEGMENT_BYTES_MAX ? share : LOG_SEGMENT_BYTES_MAX;
}

static uint64_t segment_bytes_max(const struct node_disk *disk, enum segment_kind kind)
{
    const struct node_disk_options *options = &disk->options;
    const uint64_t log_bytes = log_segment_bytes_max(disk);
    const uint64_t share = align_up(atomic_load(&disk->total_bytes) / DATA_SEGMENTS_OF_FULL_DISK, SEGMENT_BYTES_MIN);
    if (kind == SEGMENT_LOG || share < log_bytes) {
        return log_bytes;
    }
    return share < options->data_segment_bytes ? share : options->data_segment_bytes;
}

uint64_t segment_bytes_next(const struct node_disk *disk, enum segment_kind kind, uint64_t last_bytes, uint64_t bytes_min)
{
    const uint64_t share = align_up(atomic_load(&disk->total_bytes) / FIRST_SEGMENT_DISK_DIVISOR, SEGMENT_BYTES_MIN);
    const uint64_t first_bytes = share > SEGMENT_BYTES_FIRST ? share : SEGMENT_BYTES_FIRST;
    uint64_t bytes = last_bytes > 0 ? align_up(last_bytes + last_bytes / 4, SEGMENT_BYTES_MIN) : first_bytes;
    uint64_t some = align_up(SEGMENT_WRITES_MIN * bytes_min, SEGMENT_BYTES_MIN);
    bytes = bytes > some ? bytes : some;
    uint64_t most = segment_bytes_max(disk, kind);
    most = most > bytes_min ? most : align_up(bytes_min, SEGMENT_BYTES_MIN);
    return bytes < most ? bytes : most;
}

enum errc segment_make(struct node_disk *disk, enum segment_kind kind, uint64_t bytes, uint64_t bytes_min,
                       bool use_reserve, struct segment **ret, struct error *e)
{
    ASSERT(bytes_min <= bytes);
    enum errc rc = disk_check_identity(disk, e);
    if (rc == ERRC_OK) {
        rc = disk_check_space(disk, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    bytes = segment_fit(disk, bytes, bytes_min, use_reserve);
    if (bytes == 0) {
        return error_set(e, ERRC_NO_SPACE, "%s has only its reserved space left", disk->path);
    }
    struct segment *segment = segment_new(atomic_fetch_add(&disk->segments->next, 1), kind);
    segment->size = bytes;
    atomic_store(&segment->counted, true);
    atomic_store(&segment->checked, true);
    atomic_store(&segment->swept, true);
    char *path = segment_path(disk, segment->number);
    rc = segment_make_file(disk, segment, path, e);
    if (rc != ERRC_OK) {
        (void)disk->env->vt->unlink(disk->env, path, NULL); /* the next start deletes it otherwise */
        segment_free(disk->env, segment);
    } else {
        segments_insert(disk->segments, segment);
        disk_space_taken(disk, disk->preallocates ? bytes : 0);
        *ret = segment;
    }
    mem_free(path);
    return rc;
}

struct segment *segment_listed(uint64_t number)
{
    struct segment *segment = segment_new(number, 0);
    segment->may_have_tail = true;
    atomic_store(&segment->sealed, true);
    return segment;
}

enum errc segment_check(struct node_disk *disk, struct segment *segment, struct error *e)
{
    if (atomic_load(&segment->checked)) {
        return ERRC_OK;
    }
    struct env_file *file = NULL;
    enum errc rc = segment_open_own(disk, segment, 0, &file, e);
    if (rc == ERRC_OK) {
        disk->env->vt->close(disk->env, file);
    }
    return rc;
}

enum errc segment_unlink(struct node_disk *disk, uint64_t number, struct error *e)
{
    char *path = segment_path(disk, number);
    enum errc rc = disk->env->vt->unlink(disk->env, path, e);
    mem_free(path);
    return rc == ERRC_OK ? disk->env->vt->fsync_dir(disk->env, disk->segments_path, e) : rc;
}

bool segment_keeps_dead_bytes(const struct segments *segments, const struct segment *segment)
{
    return segment->kind == SEGMENT_LOG || (!segments->can_punch && segment_written(segment));
}

void segment_tally(struct segments *segments, struct segment *segment)
{
    const uint64_t live = atomic_load(&segment->live_bytes);
    const uint64_t end = atomic_load(&segment->sealed_end);
    const uint64_t dead = segment_keeps_dead_bytes(segments, segment) ? bytes_above(end, live) : 0;
    atomic_fetch_add(&segments->live_bytes, live - segment->tallied_live_bytes); /* a decrease wraps around */
    atomic_fetch_add(&segments->dead_bytes, dead - segment->tallied_dead_bytes);
    segment->tallied_live_bytes = live;
    segment->tallied_dead_bytes = dead;
    segment_changed(segments, segment->number);
}

void segment_mark_compacting(struct segments *segments, struct segment *segment)
{
    atomic_store(&segment->compacting, true);
    segment_set_put(segments, SEGMENTS_COMPACTING, segment->number, true);
}

void segment_touch(struct segments *segments, struct segment *segment)
{
    segment_tally(segments, segment);
    if (!segment->touched) {
        segment->touched = true;
        segment->next_touched = segments->touched;
        segments->touched = segment;
    }
}

/* After damage to the log a counter may not fit what is left: it stops at zero. */
static void counter_add(atomic_uint_fast64_t *counter, int64_t delta)
{
    uint64_t before = atomic_load_explicit(counter, memory_order_relaxed);
    uint64_t lost = delta < 0 ? (uint64_t)-delta : 0;
    uint64_t after = delta >= 0 ? before + (uint64_t)delta : (lost > before ? 0 : before - lost);
    atomic_store_explicit(counter, after, memory_order_relaxed);
}

void segment_account(struct segments *segments, uint64_t number, int64_t bytes, int64_t count)
{
    struct segment *segment = segments_find(segments, number);
    if (segment == NULL) {
        return;
    }
    counter_add(&segment->live_bytes, bytes);
    counter_add(&segment->live_count, count);
    segment_touch(segments, segment);
}
