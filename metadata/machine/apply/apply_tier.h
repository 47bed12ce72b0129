/*
 * apply_tier - what the commands that touch tiered data share.
 */
#ifndef METADATA_MACHINE_APPLY_APPLY_TIER_H
#define METADATA_MACHINE_APPLY_APPLY_TIER_H

#include "common/base/storage_class.h"
#include "metadata/machine/machine_state.h"
#include "metadata/machine/tier_rows.h"

/* ---- apply_rows.c ---- */
/* For small rows that one command may change several times: these see its own changes. The value lasts until the next call. */
MUST_CHECK enum errc staged_get(struct apply *a, const struct key *key, struct slice *ret_value);
void staged_put(struct apply *a, const struct key *key, const struct enc *value); /* NULL deletes the row */
/* Empty if there is none. Borrows machine_record(). */
MUST_CHECK enum errc apply_setting_get(struct apply *a, const char *name, struct slice *ret_value);

#define APPLY_WALK_STOP ERRC_EXISTS /* a callback ends its walk with this, and the walk returns OK */
typedef enum errc (*apply_row_fn)(struct apply *a, struct slice key, struct slice value, void *data);
/* The rows from `first` on that share its first prefix_bytes. */
MUST_CHECK enum errc apply_walk(struct apply *a, const struct key *first, size_t prefix_bytes, apply_row_fn visit, void *data);
MUST_CHECK enum errc apply_table_walk(struct apply *a, enum key_table table, apply_row_fn visit, void *data);

/* The references of a version of a->bucket that begin at `from` or later, as they were before the command. */
struct refs_walk {
    struct slice key;
    uint64_t seq, from;
    enum errc (*visit)(struct apply *a, const struct extent_ref *ref, uint64_t offset, void *data);
    void *data;
};
MUST_CHECK enum errc apply_refs_walk(struct apply *a, const struct refs_walk *walk);
/* Loads the bucket and the version. Sets NO_BUCKET, or NO_VERSION, also for a delete marker. */
MUST_CHECK enum errc apply_version_load(struct apply *a, uint64_t bucket, struct slice key, const struct meta_version_ref *ref,
                                        struct stack *ret_stack, struct meta_row *ret_row);

/* ---- apply_tier.c ---- */
MUST_CHECK enum errc apply_classes_get(struct apply *a, struct storage_classes *ret);
MUST_CHECK enum errc apply_tier_setting_check(struct apply *a, const struct meta_setting_put *cmd); /* sets the outcome */
/* As it was before the command; all zero unless the extent is a tiered one. */
MUST_CHECK enum errc apply_tiered_get(struct apply *a, struct extent_id id, struct extent *ret);
/* A row of a->bucket comes or goes. These two do nothing unless it is tiered; the second also ends its restore. */
MUST_CHECK enum errc apply_tier_count(struct apply *a, const struct meta_row *row, bool add);
MUST_CHECK enum errc apply_tier_leave(struct apply *a, struct slice object_key, const struct meta_row *row);
/* Gives the row the class of the command and the flags of its tier, or sets STALE. */
MUST_CHECK enum errc apply_tier_enter(struct apply *a, const struct meta_version_move *cmd, struct meta_row *row);

/* ---- apply_bundle.c, apply_backup.c ---- */
MUST_CHECK enum errc apply_bundle_admit(struct apply *a, const struct extent *extent, bool is_adopted); /* sets the outcome */
MUST_CHECK enum errc apply_bundle_count(struct apply *a, const struct extent *extent, bool add);
MUST_CHECK enum errc apply_bundles_rebuilt(struct apply *a);
MUST_CHECK enum errc apply_backups_oldest(struct apply *a, uint64_t *ret_index); /* UINT64_MAX: there is none */

/* ---- apply_restore.c, apply_twin.c ---- */
MUST_CHECK enum errc apply_restore_end(struct apply *a, struct slice object_key, const struct meta_row *row); /* the row stays as it is */
MUST_CHECK enum errc apply_restores_rebuilt(struct apply *a);
MUST_CHECK enum errc apply_twin_add(struct apply *a, uint64_t restore, const struct meta_version_restore *cmd);
MUST_CHECK enum errc apply_twin_hold(struct apply *a, uint64_t restore, struct extent_id tiered); /* NOT_FOUND: it has no twin */
/* One step of a GC_HOLDS item, which it advances. Fewer than EXPAND_REFS_MAX: none is left. */
MUST_CHECK enum errc apply_twins_release(struct apply *a, struct gc_record *item, uint32_t *ret_count);
MUST_CHECK enum errc apply_twins_rebuilt(struct apply *a);

#endif
