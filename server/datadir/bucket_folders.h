/*
 * bucket_folders - the empty folders with which start scripts for MinIO create buckets: `mkdir -p /data/photos`.
 *
 * They stay where they are, and stay empty. Thread: any that may block.
 */
#ifndef SERVER_DATADIR_BUCKET_FOLDERS_H
#define SERVER_DATADIR_BUCKET_FOLDERS_H

#include <stdbool.h>

/* Without this call no folder counts. Call it before threads start. */
void bucket_folders_enable(void);
/* `dir` is the descriptor of a data directory. */
bool bucket_folders_include(int dir, const char *name);
/* A directory that cannot be read has none. */
void bucket_folders_walk(const char *dir, void (*on_folder)(void *data, const char *name), void *data);

#endif
