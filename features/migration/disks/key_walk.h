/* key_walk - visits the names that may be keys of a bucket on MinIO's drives, in byte order. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_KEY_WALK_H
#define FEATURES_MIGRATION_DISKS_KEY_WALK_H

#include "features/migration/disks/minio_drives.h"

struct key_walk {
    const struct drive_view *view;
    struct slice bucket, prefix;
    struct slice first; /* no name below it is visited */
    /* Only disk_key_read() tells whether it is a key. An error ends the walk. */
    enum errc (*visit)(struct key_walk *walk, struct slice name, struct error *e);
    void *data;
    bool passes_closed_folders; /* one that cannot be opened is no error: the name FOLDER/?, which cannot be read either, stands for it */
    /* The visitor may set these. */
    struct slice skipped; /* unless it is empty, names that begin so are left out */
    bool has_enough;
};

MUST_CHECK enum errc key_walk_run(struct key_walk *walk, struct error *e);

#endif
