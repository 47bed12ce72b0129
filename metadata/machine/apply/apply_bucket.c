/*
 * Buckets: create, delete, versioning, and the applying thread's cache of them.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "metadata/machine/apply/apply_index.h"
#include "metadata/machine/apply/apply_names.h"
#include "metadata/machine/apply/apply_tier.h"
#include "metadata/machine/machine_state.h"

struct bucket_slot *machine_bucket_slot(struct machine *m, uint64_t id)
{
    return &m->buckets[id & (m->bucket_slot_count - 1)];
}

void machine_bucket_slots_free(struct machine *m)
{
    for (uint32_t i = 0; i < m->bucket_slot_count; i++) {
        enc_free(&m->buckets[i].text);
    }
    mem_free(m->buckets);
}

/* Queries cache a bucket by its name and by its id, and a slot holds one record. Four slots for each bucket keep collisions rare. */
void machine_bucket_caches_fit(struct machine *m)
{
    uint32_t count = m->bucket_slot_count > 0 ? m->bucket_slot_count : BUCKET_SLOTS_MIN;
    while (count < BUCKET_SLOTS_MAX && count / 4 < m->counters.status.buckets) {
        count *= 2;
    }
    if (count != m->bucket_slot_count) {
        machine_bucket_slots_free(m);
        m->buckets = mem_zalloc(count * sizeof(*m->buckets));
        m->bucket_slot_count = count;
        read_cache_resize(&m->cache, count);
    }
}

static enum errc slot_fill(struct apply *a, struct bucket_slot *slot, struct slice name)
{
    struct key key;
    key_table_raw(&key, TABLE_BUCKET, name.data, name.len);
    slot->bucket.id = 0;
    enum errc rc = apply_get(a, &key, &slot->text);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct meta_bucket bucket;
    rc = record_bucket_decode(enc_slice(&slot->text), &bucket);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a bucket");
    }
    struct enc *value = machine_scratch(a->m);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, bucket.id);
    rc = apply_get(a, &key, value);
    if (rc == ERRC_OK) {
        rc = record_counts_decode(enc_slice(value), &slot->counts);
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND || a->e == NULL || a->e->code == ERRC_OK
                   ? record_error(a->e, ERRC_CORRUPT, "bucket counters") : rc;
    }
    slot->bucket = bucket;
    return ERRC_OK;
}

static enum errc bucket_use(struct apply *a, struct bucket_slot *slot)
{
    a->bucket = slot;
    a->counts_before = slot->counts;
    return apply_migration_admit(a);
}

enum errc apply_bucket_load(struct apply *a, uint64_t id)
{
    struct bucket_slot *slot = machine_bucket_slot(a->m, id);
    if (id != 0 && slot->bucket.id == id) {
        return bucket_use(a, slot);
    }
    struct key key;
    struct enc *value = machine_scratch(a->m);
    struct slice name;
    key_table_u64(&key, TABLE_BUCKET_NAME, id);
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) {
        apply_outcome(a, META_NO_BUCKET);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_bytes_decode(enc_slice(value), &name);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a bucket's name");
    }
    rc = slot_fill(a, slot, name);
    if (rc == ERRC_NOT_FOUND) {
        return record_error(a->e, ERRC_CORRUPT, "a bucket");
    }
    return rc == ERRC_OK ? bucket_use(a, slot) : rc;
}

/* Sets a->bucket by name, or the outcome NO_BUCKET. */
static enum errc bucket_by_name(struct apply *a, struct slice name)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_table_raw(&key, TABLE_BUCKET, name.data, name.len);
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) {
        apply_outcome(a, META_NO_BUCKET);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    struct meta_bucket bucket;
    rc = record_bucket_decode(enc_slice(value), &bucket);
    return rc == ERRC_OK ? apply_bucket_load(a, bucket.id) : record_error(a->e, rc, "a bucket");
}

/* Only while it is this one; id 0: any. */
static enum errc bucket_meant(struct apply *a, struct slice name, uint64_t id)
{
    enum errc rc = bucket_by_name(a, name);
    if (rc == ERRC_OK && apply_ok(a) && id != 0 && a->bucket->bucket.id != id) {
        apply_outcome(a, META_NO_BUCKET);
    }
    return rc;
}

void apply_bucket_flush(struct apply *a)
{
    if (a->bucket == NULL || memcmp(&a->bucket->counts, &a->counts_before, sizeof(a->counts_before)) == 0) {
        return;
    }
    ASSERT(a->bucket->bucket.id != 0); /* apply_bucket_put() leaves the slot: one command changes the record or the counters */
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, a->bucket->bucket.id);
    record_counts_encode(value, &a->bucket->counts);
    apply_put(a, &key, value);
}

void apply_bucket_put(struct apply *a, const struct meta_bucket *bucket)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    ASSERT(a->bucket == NULL || bucket->revision > a->bucket->bucket.revision); /* gateways remember what they read by it */
    key_table_raw(&key, TABLE_BUCKET, bucket->name.data, bucket->name.len);
    record_bucket_encode(value, bucket);
    apply_put(a, &key, value);
    a->m->buckets_changed = true;
    if (machine_bucket_slot(a->m, bucket->id)->bucket.id == bucket->id) {
        machine_bucket_slot(a->m, bucket->id)->bucket.id = 0;
    }
}

static enum errc existing_result(struct apply *a)
{
    apply_outcome(a, META_BUCKET_EXISTS);
    a->result.bucket = a->bucket->bucket;
    a->result.bucket.objects = a->bucket->counts.objects;
    a->result.bucket.bytes = a->bucket->counts.bytes;
    a->result.value = a->bucket->bucket.id;
    return ERRC_OK;
}

static bool create_valid(const struct meta_bucket_create *cmd)
{
    for (uint32_t i = 0; i < cmd->document_count; i++) {
        if (!apply_document_valid(&cmd->documents[i]) && !apply_migration_document_valid(&cmd->documents[i])) {
            return false;
        }
    }
    return cmd->bucket.name.len > 0 && cmd->bucket.class_k > 0 && apply_bucket_lock_valid(&cmd->bucket.lock);
}

/* Decided here, so that it holds for every process that creates buckets. */
static enum errc medium_inherit(struct apply *a, struct meta_bucket *bucket)
{
    if (bucket->has_own_medium || machine_level(a->m) < LEVEL_MEDIA) {
        return ERRC_OK;
    }
    struct storage_classes classes;
    const enum errc rc = apply_classes_get(a, &classes);
    if (rc == ERRC_OK) {
        bucket->class_medium = classes.standard_medium;
    }
    return rc;
}

/* NULL if there is none. Of several, the last one is stored. */
static const struct meta_document *compression_document(const struct meta_bucket_create *cmd)
{
    for (uint32_t i = cmd->document_count; i > 0; i--) {
        if (cmd->documents[i - 1].kind == META_DOC_COMPRESSION) {
            return &cmd->documents[i - 1];
        }
    }
    return NULL;
}

enum errc apply_bucket_create(struct apply *a, const struct meta_bucket_create *cmd)
{
    struct meta_bucket bucket = cmd->bucket;
    if (!create_valid(cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = bucket_by_name(a, bucket.name);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (apply_ok(a)) {
        return existing_result(a);
    }
    apply_outcome(a, META_OK);
    rc = medium_inherit(a, &bucket);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = apply_compression_resolve(a, &bucket, compression_document(cmd));
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = apply_names_bucket_begin(a, &bucket);
    if (rc != ERRC_OK) {
        return rc;
    }
    bucket.id = a->m->counters.next_bucket++;
    bucket.objects = 0;
    bucket.bytes = 0;
    bucket.revision = 1;
    bucket.documents = 0;
    if (bucket.lock.enabled) {
        bucket.versioning = META_VERSIONING_ENABLED;
    }
    for (uint32_t i = 0; i < cmd->document_count; i++) {
        apply_document_insert(a, bucket.id, &cmd->documents[i]);
        bucket.documents |= META_DOC_BIT(cmd->documents[i].kind);
    }
    apply_bucket_put(a, &bucket);
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_table_u64(&key, TABLE_BUCKET_NAME, bucket.id);
    record_bytes_encode(value, bucket.name);
    apply_put(a, &key, value);
    struct bucket_counts counts = { .next_seq = meta_bucket_is_migrating(&bucket) ? SEQ_ABOVE_IMPORTS : 1 };
    key_table_u64(&key, TABLE_BUCKET_COUNTS, bucket.id);
    record_counts_encode(value, &counts);
    apply_put(a, &key, value);
    if (machine_level(a->m) >= LEVEL_TENANTS) {
        apply_owned_bucket_put(a, &bucket);
        a->bucket_owner = bucket.owner;
        a->limit_changes[META_LIMIT_BUCKETS]++;
    }
    apply_class_index(a, &bucket, true);
    a->m->counters.status.buckets++;
    a->result.value = bucket.id;
    a->result.bucket = bucket;
    a->result.versioned = bucket.versioning != META_VERSIONING_UNSET;
    return ERRC_OK;
}

enum errc apply_bucket_delete(struct apply *a, const struct meta_bucket_delete *cmd)
{
    enum errc rc = bucket_meant(a, cmd->name, cmd->bucket_id);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    uint64_t id = a->bucket->bucket.id;
    uint64_t uploads = a->bucket->counts.uploads;
    bool documents = a->bucket->bucket.documents != 0;
    if (a->bucket->counts.versions > 0) {
        apply_outcome(a, META_BUCKET_NOT_EMPTY);
        return ERRC_OK;
    }
    rc = apply_names_bucket_end(a, &a->bucket->bucket);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct key key;
    key_table_raw(&key, TABLE_BUCKET, cmd->name.data, cmd->name.len);
    apply_delete(a, &key);
    key_table_u64(&key, TABLE_BUCKET_NAME, id);
    apply_delete(a, &key);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, id);
    apply_delete(a, &key);
    if (documents) {
        apply_documents_delete(a, id);
        apply_job_delete(a, META_JOB_LIFECYCLE, id);
    }
    if (machine_level(a->m) >= META_QUOTA_LEVEL) {
        rc = apply_schedules_end(a, id);
        rc = rc == ERRC_OK ? apply_quotas_bucket_end(a) : rc;
    }
    if (rc == ERRC_OK && (a->bucket->bucket.documents & META_DOC_BIT(META_DOC_JOURNAL)) != 0) {
        rc = apply_readers_bucket_end(a, id);
    }
    if (rc == ERRC_OK && machine_level(a->m) >= LEVEL_TENANTS) {
        key_owned_bucket(&key, a->bucket->bucket.owner, cmd->name);
        apply_delete(a, &key);
        rc = apply_limits_bucket_end(a);
    }
    if (uploads > 0) { /* they do not block the delete; their parts go step by step */
        struct gc_record item = { .kind = GC_BUCKET, .bucket = id };
        gc_add(a, &item);
        a->m->counters.status.uploads -= uploads;
    }
    apply_class_index(a, &a->bucket->bucket, false);
    a->m->counters.status.buckets--;
    a->m->buckets_changed = true;
    a->result.value = id;
    a->bucket->bucket.id = 0;
    a->bucket = NULL;
    return rc;
}

/* Gateways remember what buckets are configured with by id and revision: neither may come again with another content. */
#define REBUILT_BUCKETS (UINT64_C(1) << 32)
/* Versions of the lost history come back below those that are written from now on: room for 100 in each millisecond since 1970. */
#define REBUILT_SEQS (UINT64_C(1) << 48)

static enum errc seqs_leave_room(struct apply *a, uint64_t bucket)
{
    struct key key;
    struct bucket_counts counts;
    struct enc *value = machine_scratch(a->m);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, bucket);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "bucket counters") : rc;
    }
    rc = record_counts_decode(enc_slice(value), &counts);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "bucket counters");
    }
    counts.next_seq += REBUILT_SEQS;
    enc_reset(value);
    record_counts_encode(value, &counts);
    apply_put(a, &key, value);
    return ERRC_OK;
}

enum errc apply_buckets_rebuilt(struct apply *a)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    enum errc rc = ERRC_OK;
    key_begin(&first, TABLE_BUCKET);
    key_begin(&end, TABLE_BUCKET + 1);
    a->m->counters.next_bucket = apply_rebuilt_counter(a, a->m->counters.next_bucket);
    apply_names_history_lost(a);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct meta_bucket bucket;
        rc = record_bucket_decode(kv->vt->iterator_value(it), &bucket);
        if (rc != ERRC_OK) {
            rc = record_error(a->e, rc, "a bucket");
            break;
        }
        bucket.revision += REBUILT_BUCKETS;
        a->m->scratch_used = 0; /* there may be any number of them */
        apply_bucket_put(a, &bucket);
        rc = seqs_leave_room(a, bucket.id);
        rc = rc == ERRC_OK ? apply_journal_rebuilt(a, &bucket, REBUILT_SEQS) : rc;
    }
    rc = rc == ERRC_OK ? kv->vt->iterator_error(it, a->e) : rc;
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc apply_bucket_versioning(struct apply *a, const struct meta_bucket_versioning *cmd)
{
    enum errc rc = bucket_meant(a, cmd->name, cmd->bucket_id);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (cmd->versioning == META_VERSIONING_UNSET) { /* never back */
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    struct meta_bucket bucket = a->bucket->bucket;
    if ((bucket.lock.enabled || (bucket.documents & META_DOC_BIT(META_DOC_REPLICATION)) != 0) &&
        cmd->versioning != META_VERSIONING_ENABLED) {
        apply_outcome(a, META_BUCKET_STATE);
        return ERRC_OK;
    }
    bucket.versioning = cmd->versioning;
    bucket.revision++;
    a->result.value = bucket.id;
    a->result.versioned = true;
    apply_bucket_put(a, &bucket);
    return ERRC_OK;
}

enum errc apply_bucket_class(struct apply *a, const struct meta_bucket_class *cmd)
{
    if (cmd->class_k == 0) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = bucket_by_name(a, cmd->name);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    struct meta_bucket bucket = a->bucket->bucket;
    apply_class_index(a, &bucket, false);
    bucket.class_k = cmd->class_k;
    bucket.class_m = cmd->class_m;
    bucket.class_medium = cmd->class_medium;
    apply_class_index(a, &bucket, true);
    bucket.has_own_medium = cmd->has_own_medium;
    bucket.revision++;
    a->result.value = bucket.id;
    apply_bucket_put(a, &bucket);
    return ERRC_OK;
}
