/*
 * export_folder - the target of an export. It follows no link in there, and overwrites only its own lists. Blocks.
 *
 * A file is written under a number in `unfinished`, synced, and only then renamed. So a file under its name is whole, and a later run
 * recognizes it by its size and time. Thread: main, but any for export_folder_has() and export_folder_stage().
 */
#ifndef SERVER_EXPORT_EXPORT_FOLDER_H
#define SERVER_EXPORT_EXPORT_FOLDER_H

#include "common/base/error.h"

#include <jansson.h>
#include <stdio.h>
#include <time.h>

enum export_list { EXPORT_MANIFEST, EXPORT_UNREADABLE, EXPORT_LIST_COUNT };

struct export_folder {
    const char *path;
    int fd, stage_fd;
    json_t *summary; /* of export.json; NULL in a new folder */
    bool is_resumed;
    FILE *lists[EXPORT_LIST_COUNT];
    char *parent; /* the folder of the last published file, and its descriptor */
    int parent_fd;
};

/* Creates or takes the folder, makes it private and locks it. Call export_folder_close() also after an error. */
MUST_CHECK enum errc export_folder_open(struct export_folder *folder, const char *path, struct error *e);
/* `source` says what is exported. CONFLICT: the folder holds an export of something else. */
MUST_CHECK enum errc export_folder_begin(struct export_folder *folder, json_t *source, struct error *e);

bool export_folder_has(const struct export_folder *folder, const char *path, uint64_t size, struct timespec mtime);
MUST_CHECK enum errc export_folder_stage(const struct export_folder *folder, unsigned slot, int *ret_fd, struct error *e);
void export_folder_unstage(const struct export_folder *folder, unsigned slot);
MUST_CHECK enum errc export_folder_sync(const struct export_folder *folder, struct error *e);
/* For both, EXISTS: something else has that name, or the file system does not accept it. */
MUST_CHECK enum errc export_folder_publish(struct export_folder *folder, unsigned slot, const char *path, struct error *e);
MUST_CHECK enum errc export_folder_make(struct export_folder *folder, const char *path, struct error *e);

MUST_CHECK enum errc export_folder_list(struct export_folder *folder, enum export_list list, const json_t *line, struct error *e);
/* Publishes the lists, and then adds `outcome` to export.json. */
MUST_CHECK enum errc export_folder_finish(struct export_folder *folder, json_t *outcome, struct error *e);
void export_folder_close(struct export_folder *folder);

#endif
