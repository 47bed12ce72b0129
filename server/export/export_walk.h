/* export_walk - lists the selected versions, has them read in batches, and publishes their files and lines. Thread: main; blocks. */
#ifndef SERVER_EXPORT_EXPORT_WALK_H
#define SERVER_EXPORT_EXPORT_WALK_H

#include "server/export/export_folder.h"
#include "server/export/stopped_store.h"

struct export_selection {
    struct slice bucket, prefix; /* empty: all */
    bool has_versions;
    uint64_t expected_count; /* for the progress; 0: unknown */
};

struct export_tally {
    uint64_t exported_count, exported_bytes;
    uint64_t present_count, renamed_count; /* among the exported */
    uint64_t unreadable_count;
};

/* What cannot be read is listed and counted, and is no error. */
MUST_CHECK enum errc export_walk_run(struct stopped_store *store, struct export_folder *folder, const struct export_selection *selection,
                                     struct export_tally *ret_tally, struct error *e);

#endif
