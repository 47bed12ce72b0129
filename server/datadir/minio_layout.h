/* minio_layout - where a single server keeps its data on drives that hold, or once held, MinIO's: in a folder beside it. Blocks. */
#ifndef SERVER_DATADIR_MINIO_LAYOUT_H
#define SERVER_DATADIR_MINIO_LAYOUT_H

#include <stdbool.h>

#define MINIO_LAYOUT_FOLDER ".cairn"

/* Whether a store is, or is to be, below these directories. It is not if one of them holds a store of its own and none has the folder. */
bool minio_layout_applies(const char *const *dirs, unsigned count);
/* The data directory for one of them. A disk that was formatted directly keeps its path. The caller frees it. */
char *minio_layout_data_dir(const char *dir);
/* The reverse: the directory that the operator names and mounts. The caller frees it. */
char *minio_layout_drive(const char *data_dir);
bool minio_layout_has_minio(const char *dir);

#endif
