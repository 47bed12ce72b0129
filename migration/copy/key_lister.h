/*
 * key_lister - the keys of a migrating bucket in order: those of the source and, if asked, those that exist only here.
 * It waits out failures. Thread: one that may block.
 */
#ifndef MIGRATION_COPY_KEY_LISTER_H
#define MIGRATION_COPY_KEY_LISTER_H

#include "migration/copy/copy_lane.h"
#include "migration/copy/key_window.h"
#include "migration/source/source_cursor.h"

struct key_lister {
    struct copy_lane lane;
    unsigned parallel; /* the remote's setting, once a key was returned */
    bool checks_locks; /* the caller may set it: the right to read locks is tried on the first object */
    bool checks_tags;  /* likewise */

    struct source_cursor cursor;
    struct enc source_key;     /* the last that the cursor has returned */
    struct window_item *ahead; /* the source's next key, or an empty item at its end; NULL: not fetched yet */

    struct meta_call local; /* a page of the versions here */
    struct enc local_key;   /* the last that was passed */
    uint32_t local_at, local_count;
    bool has_more_local;
};

void key_lister_init(struct key_lister *lister, const struct copy_lane *lane, struct slice after_key, bool includes_local);
/* Gives an item with its key and history, or NULL at the end. A failure is final, and is described in lister->lane.error. */
MUST_CHECK enum errc key_lister_next(struct key_lister *lister, struct window_item **ret);
void key_lister_end(struct key_lister *lister);

#endif
