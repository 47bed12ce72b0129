/*
 * Makes a large metadata state for tests/bench/state.py, and times its audit. The voter must be stopped.
 *
 *   bench_state make STORE NEW_STORE BUCKET KEY COUNT   copies STORE, and adds COUNT objects like BUCKET/KEY, which has one extent
 *   bench_state audit STORE                             prints JSON; the status is 1 if anything is found
 *
 * The rows come from the shipped encoders, and go into sorted table files. Each object gets its own extent, whose shards do not exist,
 * except for every hundredth: those share the extent of KEY, and so can be read. Keys and extents are in unrelated orders.
 */
#include "common/base/bytes.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/kv_rocksdb_parts.h"
#include "metadata/machine/index_rows.h"
#include "metadata/machine/machine_audit.h"
#include "metadata/machine/machine_state.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#define READABLE_EVERY 100
#define SHUFFLE_PRIME  UINT64_C(2654435761) /* also the limit of COUNT */
#define FILE_BYTES     (64U << 20)
#define NAME_PREFIX    "datasets/measurements/"
#define NAME_BYTES     (sizeof(NAME_PREFIX) - 1 + 16 + 1 + 8)

struct generator {
    struct kv *kv;
    rocksdb_envoptions_t *file_options;
    rocksdb_sstfilewriter_t *writer; /* NULL between two files */
    char *file;
    struct enc value;
    struct arena arena;

    struct position_record position;
    struct machine_counters counters;
    struct meta_bucket bucket;
    struct bucket_counts counts;
    struct current_record current; /* this and the next three: of KEY */
    struct body_record body;
    struct extent_ref ref;
    struct extent extent;

    uint64_t object_count, extent_count, session;
    struct extent *shapes; /* by rotation, then by group; extent n is like shapes[n % shape_count] */
    uint32_t shape_count, group_count;
};

static struct error failure = ERROR_INIT;

static void require(bool holds, const char *what)
{
    if (!holds) {
        (void)fprintf(stderr, "bench_state: %s\n", what);
        exit(2);
    }
}

static void must(enum errc rc)
{
    require(rc == ERRC_OK, failure.code != ERRC_OK ? failure.text : errc_text(rc));
}

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 33) * UINT64_C(0xff51afd7ed558ccd);
    return x ^ x >> 33;
}

static struct kv *store_open(const char *path, bool create)
{
    struct kv *kv;
    const struct kv_options options = { .cache_bytes = 128U << 20, .blob_min_bytes = 1024, .create = create };
    must(kv_factory_rocksdb()->open(kv_factory_rocksdb(), path, &options, &kv, &failure));
    return kv;
}

/* ---- what the copies are like ---- */

static struct slice row_get(struct generator *g, struct kv *kv, const struct key *key)
{
    enc_reset(&g->value);
    must(kv->vt->get(kv, key_slice(key), false, &g->value, &failure));
    return arena_copy(&g->arena, enc_slice(&g->value));
}

static void original_read(struct generator *g, struct kv *kv, struct slice bucket, struct slice name)
{
    struct key key;
    key_begin(&key, TABLE_STATE);
    must(record_state_decode(row_get(g, kv, &key), &g->position, &g->counters));
    key_table_raw(&key, TABLE_BUCKET, bucket.data, bucket.len);
    must(record_bucket_decode(row_get(g, kv, &key), &g->bucket));
    key_table_u64(&key, TABLE_BUCKET_COUNTS, g->bucket.id);
    must(record_counts_decode(row_get(g, kv, &key), &g->counts));
    key_object(&key, TABLE_CURRENT, g->bucket.id, name);
    must(record_current_decode(row_get(g, kv, &key), &g->current));
    key_version(&key, TABLE_BODY, g->bucket.id, name, g->current.row.seq);
    must(record_body_decode(row_get(g, kv, &key), &g->body));
    require(g->counts.versions == 1 && g->body.ref_count == 1 && !g->current.row.has_attributes,
            "the bucket must hold only that object, in one extent and without tags");
    struct dec refs = dec_of(g->body.refs);
    extent_ref_decode(&refs, &g->ref);
    key_table_raw(&key, TABLE_EXTENT, g->ref.extent.bytes, ID_BYTES);
    must(record_extent_decode(row_get(g, kv, &key), &g->extent));
    require(!extent_in_repair(&g->extent), "the object is degraded");
}

static struct extent shape_of(const struct generator *g, const struct meta_group *group, unsigned rotation)
{
    struct extent extent = g->extent;
    extent.group = group->id;
    for (unsigned shard = 0, at = rotation; shard < (unsigned)extent.code.k + extent.code.m; at++) {
        if (group->class_k == 0 || (group->primary >> at % group->disk_count & 1) != 0) {
            extent.position[shard++] = (uint8_t)(at % group->disk_count);
        }
    }
    return extent;
}

static void shapes_make(struct generator *g, struct kv *kv)
{
    struct machine *machine;
    struct enc shapes = ENC_INIT;
    must(machine_open(kv, &machine, &failure));
    require(index_fill_covers_table(&machine->indexed_until, TABLE_EXTENT), "the cluster has not reached level 11");
    const struct meta_group own = machine_group(machine, g->extent.group)->group;
    for (unsigned rotation = 0; rotation < own.disk_count; rotation++) {
        for (uint32_t i = 0; i < machine->group_count; i++) {
            const struct meta_group *group = &machine->groups[i].group;
            if (group->class_k == own.class_k && group->class_m == own.class_m && group->disk_count >= own.disk_count) {
                const struct extent shape = shape_of(g, group, rotation);
                enc_raw(&shapes, &shape, sizeof(shape));
                g->shape_count++;
            }
        }
    }
    g->shapes = (void *)shapes.data;
    ASSERT(own.disk_count > 0);
    g->group_count = g->shape_count / own.disk_count;
    machine_close(machine);
}

/* ---- sorted files ---- */

static void file_end(struct generator *g)
{
    char *problem = NULL;
    rocksdb_sstfilewriter_finish(g->writer, &problem);
    require(problem == NULL, problem);
    rocksdb_sstfilewriter_destroy(g->writer);
    g->writer = NULL;
    rocksdb_ingestexternalfileoptions_t *options = rocksdb_ingestexternalfileoptions_create();
    rocksdb_ingestexternalfileoptions_set_move_files(options, 1);
    rocksdb_ingest_external_file(rocks_of(g->kv)->db, (const char *const[]){ g->file }, 1, options, &problem);
    require(problem == NULL, problem);
    rocksdb_ingestexternalfileoptions_destroy(options);
}

/* Adds g->value. Keys must ascend. */
static void row_append(struct generator *g, const struct key *key)
{
    char *problem = NULL;
    uint64_t bytes = 0;
    if (g->writer != NULL) {
        rocksdb_sstfilewriter_file_size(g->writer, &bytes);
    }
    if (bytes >= FILE_BYTES) {
        file_end(g);
    }
    if (g->writer == NULL) {
        g->writer = rocksdb_sstfilewriter_create(g->file_options, rocks_of(g->kv)->options);
        rocksdb_sstfilewriter_open(g->writer, g->file, &problem);
        require(problem == NULL, problem);
    }
    rocksdb_sstfilewriter_put(g->writer, (const char *)key->bytes, key->len, (const char *)g->value.data, g->value.len, &problem);
    require(problem == NULL, problem);
}

/* The same as key_of() in tests/bench/state.py. */
static struct slice name_of(uint64_t object, char room[NAME_BYTES + 1])
{
    uint8_t number[8];
    char *digits = stpcpy(room, NAME_PREFIX);
    store_be64(number, object);
    hex_encode(number, 8, digits);
    digits[16] = '-';
    store_be32(number, (uint32_t)(object * SHUFFLE_PRIME));
    hex_encode(number, 4, digits + 17);
    return slice_of(room, NAME_BYTES);
}

static struct extent_id id_of(const struct generator *g, uint64_t extent)
{
    struct extent_id id;
    store_be64(id.bytes, g->session);
    store_be64(id.bytes + 8, extent);
    return id;
}

static void versions_append(struct generator *g)
{
    struct key key;
    char name[NAME_BYTES + 1], etag[2 * 16 + 1];
    for (uint64_t i = 0; i < g->object_count; i++) {
        const uint64_t digest[] = { mix(mix(i + 1)), mix(~i) };
        struct current_record current = g->current;
        current.row.seq = g->counts.next_seq + i;
        current.row.nonce = mix(i + 1);
        current.row.mtime_ms -= current.row.nonce % (1U << 30);
        if (i % READABLE_EVERY != 0) {
            hex_encode((const uint8_t *)digest, sizeof(digest), etag);
            current.row.etag = slice_of(etag, 2 * sizeof(digest));
        }
        key_object(&key, TABLE_CURRENT, g->bucket.id, name_of(i, name));
        record_current_encode(&g->value, &current);
        row_append(g, &key);
    }
}

static void bodies_append(struct generator *g)
{
    struct key key;
    struct enc refs = ENC_INIT;
    struct body_record body = g->body;
    char name[NAME_BYTES + 1];
    for (uint64_t i = 0, extents_used = 0; i < g->object_count; i++) {
        struct extent_ref ref = g->ref;
        if (i % READABLE_EVERY != 0) {
            ref.extent = id_of(g, extents_used++ * SHUFFLE_PRIME % g->extent_count);
        }
        enc_reset(&refs);
        record_refs_encode(&refs, 1, &ref);
        body.refs = enc_slice(&refs);
        key_version(&key, TABLE_BODY, g->bucket.id, name_of(i, name), g->counts.next_seq + i);
        record_body_encode(&g->value, &body);
        row_append(g, &key);
    }
    enc_free(&refs);
}

static void extents_append(struct generator *g)
{
    struct key key;
    for (uint64_t i = 0; i < g->extent_count; i++) {
        struct extent *extent = &g->shapes[i % g->shape_count];
        extent->id = id_of(g, i);
        extent_count(&g->counters.status, extent, true);
        key_table_raw(&key, TABLE_EXTENT, extent->id.bytes, ID_BYTES);
        record_extent_encode(&g->value, extent);
        row_append(g, &key);
    }
    record_bytes_encode(&g->value, SLICE_EMPTY);
    for (uint32_t group = 0; group < g->group_count; group++) {
        for (uint64_t i = group; i < g->extent_count; i += g->group_count) {
            key_begin(&key, TABLE_EXTENT_GROUP);
            key_u32(&key, g->shapes[group].group);
            key_raw(&key, id_of(g, i).bytes, ID_BYTES);
            row_append(g, &key);
        }
    }
}

/* ---- the few other rows ---- */

static void row_put(struct generator *g, struct slice key, struct slice value)
{
    struct kv_batch *batch = g->kv->vt->batch_create(g->kv);
    g->kv->vt->batch_put(batch, key, value);
    must(g->kv->vt->write(g->kv, batch, &failure));
    g->kv->vt->batch_destroy(batch);
}

static void rows_copy(struct generator *g, struct kv *from)
{
    struct kv_iterator *it = from->vt->iterate(from, SLICE_EMPTY, SLICE_EMPTY);
    for (from->vt->iterator_seek(it, SLICE_EMPTY); from->vt->iterator_valid(it); from->vt->iterator_next(it)) {
        row_put(g, from->vt->iterator_key(it), from->vt->iterator_value(it));
    }
    must(from->vt->iterator_error(it, &failure));
    from->vt->iterator_destroy(it);
}

static void tallies_put(struct generator *g)
{
    for (uint32_t i = 0; i < g->shape_count && i < g->extent_count; i++) {
        struct key key;
        struct meta_tally tally = { .group = 0 };
        const uint64_t count = (g->extent_count - i + g->shape_count - 1) / g->shape_count;
        const struct meta_tally_amount each = tally_key(&key, &g->shapes[i]);
        enc_reset(&g->value);
        if (g->kv->vt->get(g->kv, key_slice(&key), false, &g->value, NULL) == ERRC_OK) {
            must(tally_decode(key_slice(&key), enc_slice(&g->value), &tally, &failure));
        }
        tally.amount.extents += count;
        tally.amount.stripes += count * each.stripes;
        tally.amount.shard_bytes += count * each.shard_bytes;
        tally_encode(&g->value, &tally.amount);
        row_put(g, key_slice(&key), enc_slice(&g->value));
    }
}

static void counters_put(struct generator *g)
{
    struct key key;
    g->extent.references += (uint32_t)(g->object_count - g->extent_count);
    key_table_raw(&key, TABLE_EXTENT, g->extent.id.bytes, ID_BYTES);
    record_extent_encode(&g->value, &g->extent);
    row_put(g, key_slice(&key), enc_slice(&g->value));

    key_table_u64(&key, TABLE_SESSION, g->session);
    record_session_encode(&g->value, &(struct session_record){ .next_counter = g->extent_count });
    row_put(g, key_slice(&key), enc_slice(&g->value));

    g->counts.next_seq += g->object_count;
    g->counts.objects += g->object_count;
    g->counts.versions += g->object_count;
    g->counts.bytes += g->object_count * g->current.row.size;
    key_table_u64(&key, TABLE_BUCKET_COUNTS, g->bucket.id);
    record_counts_encode(&g->value, &g->counts);
    row_put(g, key_slice(&key), enc_slice(&g->value));

    g->counters.status.objects += g->object_count;
    g->counters.status.versions += g->object_count;
    g->counters.status.bytes += g->object_count * g->current.row.size;
    key_begin(&key, TABLE_STATE);
    record_state_encode(&g->value, META_INDEX_LEVEL, &g->position, &g->counters);
    row_put(g, key_slice(&key), enc_slice(&g->value));
}

/* The files go into an empty store, where they land on the last level and need no compaction. */
static int state_make(char **words)
{
    struct generator g = { .object_count = strtoull(words[4], NULL, 10) };
    require(g.object_count > 0 && g.object_count < SHUFFLE_PRIME, "COUNT must be between 1 and 2.6 billion");
    struct kv *original = store_open(words[0], false);
    arena_init(&g.arena, MACHINE_ARENA_BYTES);
    original_read(&g, original, slice_str(words[2]), slice_str(words[3]));
    shapes_make(&g, original);
    g.extent_count = g.object_count - (g.object_count + READABLE_EVERY - 1) / READABLE_EVERY;
    g.session = g.counters.next_session++;
    g.kv = store_open(words[1], true);
    g.file = mem_format("%s/generated", words[1]);
    g.file_options = rocksdb_envoptions_create();

    versions_append(&g);
    bodies_append(&g);
    extents_append(&g);
    file_end(&g);
    rows_copy(&g, original);
    tallies_put(&g);
    counters_put(&g);
    must(g.kv->vt->flush(g.kv, &failure));

    g.kv->vt->close(g.kv);
    original->vt->close(original);
    rocksdb_envoptions_destroy(g.file_options);
    mem_free(g.file);
    mem_free(g.shapes);
    enc_free(&g.value);
    arena_done(&g.arena);
    return 0;
}

/* ---- the audit ---- */

static void on_found(void *has_findings, const char *kind, const char *text)
{
    (void)fprintf(stderr, "%s: %s\n", kind, text);
    *(bool *)has_findings = true;
}

static int state_audit(const char *path)
{
    bool has_findings = false;
    struct audit_counts counts;
    struct rusage usage;
    struct kv *kv = store_open(path, false);
    const clock_t began = clock();
    must(machine_audit(kv, &(struct machine_audit){ .found = on_found, .data = &has_findings }, &counts, &failure));
    (void)getrusage(RUSAGE_SELF, &usage);
    (void)printf("{\"versions\": %llu, \"rows\": %llu, \"cpu_seconds\": %f, \"peak_kib\": %ld}\n", (unsigned long long)counts.versions,
                 (unsigned long long)counts.rows, (double)(clock() - began) / CLOCKS_PER_SEC, usage.ru_maxrss);
    kv->vt->close(kv);
    return has_findings ? 1 : 0;
}

int main(int count, char **words)
{
    if (count == 7 && strcmp(words[1], "make") == 0) {
        return state_make(words + 2);
    }
    require(count == 3 && strcmp(words[1], "audit") == 0, "usage: make STORE NEW_STORE BUCKET KEY COUNT | audit STORE");
    return state_audit(words[2]);
}
