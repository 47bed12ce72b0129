/*
 * migration_rows - traces and arrivals of a migrating bucket, as commands and queries both read them (docs/formats/migration.md).
 */
#ifndef METADATA_MACHINE_MIGRATION_ROWS_H
#define METADATA_MACHINE_MIGRATION_ROWS_H

#include "metadata/machine/machine_state.h"

#define MIGRATION_VIEW_COUNT 4

struct migration_rows {
    const struct meta_bucket *bucket;
    struct kv *kv;
    struct kv_iterator *views[MIGRATION_VIEW_COUNT]; /* all NULL without a view */
    bool cached_only;
    struct enc *value; /* overwritten by every call */
    struct error *e;
};

/* Rows are then read as they are now. The caller holds the view lock. */
void migration_view_open(struct migration_rows *rows);
void migration_view_close(struct migration_rows *rows);

/* The name of a version in its trace. */
struct meta_version_ref migration_ref_of(const struct meta_row *row);
void migration_trace_key(struct key *key, uint64_t bucket, struct slice object_key, const struct meta_version_ref *version);
/* These rows lie together, under the empty key that no object has. */
void migration_expected_key(struct key *key, uint64_t bucket, struct slice object_key);
void migration_trace_encode(struct enc *enc, uint8_t trace);
bool migration_trace_decode(struct slice value, uint8_t *ret_trace);

/* CONFLICT: the migration has finished since the bucket was read. The record borrows rows->value. */
MUST_CHECK enum errc migration_record_get(const struct migration_rows *rows, struct meta_migration *ret);
/* META_PROBE_CHANGED and META_PROBE_REMOVED; 0 if there is no trace. */
MUST_CHECK enum errc migration_trace_get(const struct migration_rows *rows, struct slice key, const struct meta_version_ref *version,
                                         uint8_t *ret_trace);
/* `current` is the key's current row, or NULL if it has none. */
MUST_CHECK enum errc migration_has_arrived(const struct migration_rows *rows, struct slice key, const struct meta_row *current,
                                           bool *ret_arrived);
MUST_CHECK enum errc migration_is_final(const struct migration_rows *rows, struct slice key, const struct meta_row *current,
                                        bool *ret_final);
/* Whether it is final that a version which is not here does not exist. */
MUST_CHECK enum errc migration_is_absent(const struct migration_rows *rows, struct slice key, const struct meta_version_ref *version,
                                         bool *ret_absent);
/* Gives an enum meta_probe_state. The probe of a prefix needs a view. */
MUST_CHECK enum errc migration_probe(const struct migration_rows *rows, const struct meta_probe *probe, uint8_t *ret_state);

static inline struct migration_rows migration_rows_of(struct apply *a)
{
    return (struct migration_rows){ .bucket = &a->bucket->bucket, .kv = a->m->kv, .value = machine_record(a->m), .e = a->e };
}

#endif
