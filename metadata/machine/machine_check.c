/*
 * What a command must leave behind, looked at when its batch is written. Counters are compared by what the command changed, not as they
 * are: what was read from a disk proves nothing about this program. That they say what the rows say the audit proves (machine_audit.h);
 * of the rows that the command touched, slow assertions do.
 */
#include "common/base/assert.h"
#include "metadata/machine/machine_state.h"

static void ids_check(const struct machine_counters *before, const struct machine_counters *now)
{
    ASSERT(now->next_bucket >= before->next_bucket); /* none is ever given twice */
    ASSERT(now->next_session >= before->next_session);
    ASSERT(now->next_gc >= before->next_gc);
    ASSERT(now->next_completed >= before->next_completed);
    ASSERT(now->revision >= before->revision);
}

/* Each extent is full, smaller, or lacks some number of shards. */
static uint64_t extents_by_state(const struct meta_status *status)
{
    uint64_t count = status->extents_full + status->extents_smaller;
    for (unsigned i = 0; i <= CODE_M_MAX; i++) {
        count += status->extents_missing[i];
    }
    return count;
}

/* What a command counts in its bucket it counts in the whole. */
static void bucket_check(const struct apply *a, const struct meta_status *before, const struct meta_status *now)
{
    const struct bucket_counts none = { .objects = 0 };
    const struct bucket_counts *was = a->bucket != NULL ? &a->counts_before : &none;
    const struct bucket_counts *is = a->bucket != NULL ? &a->bucket->counts : &none;
    ASSERT(now->objects - before->objects == is->objects - was->objects);
    ASSERT(now->versions - before->versions == is->versions - was->versions);
    ASSERT(now->bytes - before->bytes == is->bytes - was->bytes);
    ASSERT(IMPLIES(a->bucket != NULL, now->uploads - before->uploads == is->uploads - was->uploads)); /* else they went with it */
    ASSERT(is->next_seq >= was->next_seq);
}

/* In this command's bucket the row of the counters is the slot that it worked on. */
static void counts_row_check(struct apply *a)
{
    struct key key;
    struct bucket_counts counts;
    struct enc *value = machine_record(a->m);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, a->bucket->bucket.id);
    enum errc rc = a->m->kv->vt->get(a->m->kv, key_slice(&key), false, value, NULL);
    if (rc == ERRC_OK && record_counts_decode(enc_slice(value), &counts) == ERRC_OK) {
        ASSERT(memcmp(&counts, &a->bucket->counts, sizeof(counts)) == 0);
    }
}

void machine_check(struct apply *a)
{
    const struct machine *m = a->m;
    const struct meta_status *before = &a->counters_before.status;
    const struct meta_status *now = &m->counters.status;
    ASSERT(m->decided.index == a->index && (m->draft != NULL || atomic_load(&m->applied_index) == a->index));
    ids_check(&a->counters_before, &m->counters);
    ASSERT(now->extents - before->extents == extents_by_state(now) - extents_by_state(before));
    bucket_check(a, before, now);
    if (asserts_slow && apply_ok(a)) {
        extent_set_check(a);
        if (a->bucket != NULL && a->bucket->bucket.id != 0) {
            counts_row_check(a);
        }
    }
}
