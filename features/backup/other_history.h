/* other_history - the backups of lost histories that lie beside a restored cluster's own. Calls block. */
#ifndef FEATURES_BACKUP_OTHER_HISTORY_H
#define FEATURES_BACKUP_OTHER_HISTORY_H

#include "features/backup/restore_record.h"

struct other_backup {
    struct piece_name name;
    struct backup_point end; /* its index is 0 if there is no such backup */
};

/*
 * Sets is_needed[i] for their pieces in the store's listing, and gives the highest complete one that has changes which the
 * metadata with `record` lacks. If a catalog cannot be read, its history is unknown,
 * and every piece that `own_run` has not written is needed.
 */
struct other_backup other_history_mark(struct piece_store *store, uint64_t own_term, uint64_t own_run, const struct restore_record *record,
                                       bool *is_needed);

#endif
