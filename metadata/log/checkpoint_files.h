/* checkpoint_files - what checkpoint.c and checkpoint_fetch.c share: manifests and names; the admin port reads manifests. */
#ifndef METADATA_LOG_CHECKPOINT_FILES_H
#define METADATA_LOG_CHECKPOINT_FILES_H

#include "common/base/codec.h"
#include "metadata/log/checkpoint.h"

#include <stdbool.h>

#define MANIFEST_NAME "MANIFEST.cairn"
#define MANIFEST_BYTES_MAX (16u << 20)
#define FILE_NAME_BYTES 128

struct manifest_file {
    char name[FILE_NAME_BYTES];
    uint64_t size;
    uint64_t inode; /* in memory only: an equal inode of an older checkpoint of this DIR has an equal CRC */
    uint32_t crc;
};

struct manifest {
    struct checkpoint_info info;
    struct manifest_file *files; /* sorted by name */
    size_t count, capacity;
    enum errc rc; /* of collecting names */
};

char *checkpoint_path(const char *dir, uint64_t index, const char *suffix); /* gives */
/* Appends to a manifest that is empty. False: damaged, or names what is no name. */
bool manifest_parse(struct slice bytes, struct manifest *manifest);
void manifest_free(struct manifest *manifest);
const struct manifest_file *manifest_find(const struct manifest *manifest, const char *name); /* NULL: it has none */
MUST_CHECK enum errc manifest_read(struct env *env, const char *folder, uint64_t index, struct manifest *ret, struct error *e);
MUST_CHECK enum errc manifest_write(struct env *env, const char *folder, const struct manifest *manifest, struct error *e);
/* Reads a file of `folder`, and writes it durably to `copy` unless that is NULL. CORRUPT: it cannot be read, or does not match. Any
 * other error is the copy's. */
MUST_CHECK enum errc checkpoint_file_check(struct env *env, const char *folder, const struct manifest_file *file, const char *copy,
                                           struct error *e);
/* Links into `folder` what the newest older checkpoint in `metadata_dir` has too, by its manifest: the files are not read. */
void checkpoint_files_reuse(struct env *env, const char *metadata_dir, const char *folder, const struct manifest *manifest,
                            const bool *is_there);
/* The folder `temporary` becomes `folder`, durably; both are in `dir`. */
MUST_CHECK enum errc checkpoint_publish(struct env *env, const char *temporary, const char *folder, const char *dir,
                                        struct error *e);

#endif
