/*
 * checkpoint_stage - collects the files of a checkpoint in DIR/metadata/fetching, over as many attempts as that takes.
 *
 * A file that is verified and synced has its CRC in its name. A later attempt, also at a newer checkpoint or after a restart, therefore
 * knows it without reading it. A file under its plain name is synced but not verified. Calls block.
 */
#ifndef METADATA_LOG_CHECKPOINT_STAGE_H
#define METADATA_LOG_CHECKPOINT_STAGE_H

#include "metadata/log/checkpoint_files.h"

#define CHECKPOINT_STAGE_NAME  "fetching"
#define CHECKPOINT_PART_SUFFIX ".part" /* of a file that is being written */

struct checkpoint_stage {
    struct manifest manifest; /* the caller fills it in, and zeroes the rest */
    struct env *env;
    const char *dir;
    char *folder;
    bool *is_verified; /* for each file of the manifest */
    uint64_t missing_bytes;
};

/* Removes what the manifest has no use for. Borrows `dir`. The stage must be closed even after an error. */
MUST_CHECK enum errc checkpoint_stage_open(struct checkpoint_stage *stage, struct env *env, const char *dir, struct error *e);
void checkpoint_stage_close(struct checkpoint_stage *stage);
char *checkpoint_stage_path(const struct checkpoint_stage *stage, size_t file, const char *suffix); /* gives */
/* The file at `path` matches the manifest and is synced. */
MUST_CHECK enum errc checkpoint_stage_accept(struct checkpoint_stage *stage, size_t file, const char *path, struct error *e);
/* All files are verified: the folder becomes the checkpoint. */
MUST_CHECK enum errc checkpoint_stage_publish(struct checkpoint_stage *stage, struct error *e);

struct checkpoint_round {
    uint64_t step_bytes;
    uint64_t missing_bytes; /* UINT64_MAX before the first round; 0: the checkpoint is published */
};

/* One round of a copy between directories. It leaves at least a step less missing than the last round did, even if that was about an
 * older checkpoint, so the rounds come to an end. CORRUPT: the source is at fault; any other error: the target. */
MUST_CHECK enum errc checkpoint_stage_copy(struct env *env, const char *source_dir, const char *target_dir, uint64_t index,
                                           struct checkpoint_round *round, struct error *e);

#endif
