/*
 * key_lister - the keys of a migrating bucket in order: those whose versions the source lists, and those of key streams.
 * It waits out failures. Thread: one that may block.
 */
#ifndef FEATURES_MIGRATION_COPY_KEY_LISTER_H
#define FEATURES_MIGRATION_COPY_KEY_LISTER_H

#include "features/migration/copy/key_stream.h"
#include "features/migration/copy/key_window.h"
#include "features/migration/copy/migration_proof.h"
#include "features/migration/source/source_cursor.h"

struct key_lister {
    struct copy_lane lane;
    unsigned parallel; /* the remote's setting, once a key was returned */
    bool checks_locks; /* the caller may set it: the right to read locks is tried on the first object */
    bool checks_tags;  /* likewise */
    bool checks_pages; /* as in struct source_cursor */

    struct source_cursor cursor;
    struct enc source_key;     /* the last that the cursor has returned */
    struct window_item *ahead; /* the source's next key, or an empty item at its end; NULL: not fetched yet */

    struct key_stream streams[KEY_STREAM_COUNT];
    struct enc position; /* the last key that was returned */
    uint64_t tally[TALLY_END];
};

void key_lister_init(struct key_lister *lister, const struct copy_lane *lane, struct slice after_key);
void key_lister_include(struct key_lister *lister, enum key_stream_kind kind);
/* Gives an item with its key and history, or NULL at the end. A failure is final, and is described in lister->lane.error. */
MUST_CHECK enum errc key_lister_next(struct key_lister *lister, struct window_item **ret);
/* After the last key of a comparison: sets the places of lister->tally that concern the whole bucket. */
MUST_CHECK enum errc key_lister_conclude(struct key_lister *lister);
void key_lister_end(struct key_lister *lister);

#endif
