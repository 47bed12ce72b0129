/* export_lane - reads the versions of a batch into staged files, one after another. Several lanes share a batch. */
#ifndef SERVER_EXPORT_EXPORT_LANE_H
#define SERVER_EXPORT_EXPORT_LANE_H

#include "gateway/data/data_store.h"
#include "server/export/export_folder.h"
#include "server/export/export_path.h"

#include <semaphore.h>

#define EXPORT_BATCH_ITEMS_MAX 4096

enum export_item_state {
    EXPORT_ITEM_WAITING,
    EXPORT_ITEM_STAGED,     /* in its slot */
    EXPORT_ITEM_PRESENT,    /* at `path`, from an earlier run */
    EXPORT_ITEM_FOLDER,     /* an empty object whose key ends in a slash */
    EXPORT_ITEM_MARKER,     /* a delete marker, which has no file */
    EXPORT_ITEM_UNREADABLE, /* `problem` says why, for the next one too */
    EXPORT_ITEM_UNWRITABLE,
};

struct export_item {
    struct export_name name; /* borrows from the batch's arena */
    uint64_t bucket_id, size;
    struct meta_version_ref version;
    struct timespec mtime;
    unsigned slot; /* of export_folder.h */
    char *path;
    bool is_folder;
    json_t *line;
    enum export_item_state state;
    struct error problem;
};

struct export_batch {
    struct data_store *store;
    const struct export_folder *folder;
    struct arena arena;
    unsigned count;
    uint64_t bytes;
    struct export_item items[EXPORT_BATCH_ITEMS_MAX];

    /* Shared by the lanes. */
    atomic_uint next;
    atomic_bool is_stopped;                     /* the target cannot be written */
    _Atomic uint64_t seen_count, written_bytes; /* over all its uses */
    sem_t ended_lanes;
};

/* Posts `ended_lanes` once no item is left. The executor is serial, and may block. */
void export_lane_start(struct export_batch *batch, struct executor *executor);

#endif
