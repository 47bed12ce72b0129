#include "features/backup/other_history.h"

#include "features/backup/backup_reader.h"

static void foreign_runs_mark(const struct piece_list *list, uint64_t own_run, bool *is_needed)
{
    for (size_t i = 0; i < list->count; i++) {
        is_needed[i] |= list->entries[i].name.run != own_run;
    }
}

struct other_backup other_history_mark(struct piece_store *store, uint64_t own_term, uint64_t own_run, const struct restore_record *record,
                                       bool *is_needed)
{
    const struct piece_list *list = &store->list;
    struct other_backup highest = { .end.index = 0 };
    for (size_t i = 0; i < list->count && list->entries[i].name.kind == PIECE_CATALOG; i++) {
        const struct piece_name name = list->entries[i].name;
        struct catalog catalog;
        if (name.run == own_run) {
            continue;
        }
        if (backup_catalog_read(store, name, &catalog, &(struct error)ERROR_INIT) != ERRC_OK) {
            foreign_runs_mark(list, own_run, is_needed);
        } else if (!terms_share_history(catalog.checkpoint.term, own_term)) {
            catalog_mark(&catalog, list, is_needed);
            const struct backup_point end = backup_catalog_end(store, &catalog);
            if (catalog_has_checkpoint(&catalog, list) && !restore_record_covers(record, end) &&
                backup_point_compare(end, highest.end) > 0) {
                highest = (struct other_backup){ name, end };
            }
        }
        catalog_free(&catalog);
    }
    return highest;
}
