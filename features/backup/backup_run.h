/* backup_run - what one leader does to the backup on the disks. backup_keeper.c decides when; README.md has the crash states. Calls block.
 */
#ifndef FEATURES_BACKUP_BACKUP_RUN_H
#define FEATURES_BACKUP_BACKUP_RUN_H

#include "features/backup/checkpoint_upload.h"
#include "features/backup/disk_store.h"
#include "metadata/voter/voter_tail.h"

enum run_state {
    RUN_UNOPENED,  /* the disks have not been searched yet */
    RUN_EMPTY,     /* `catalog` is none, or its checkpoint cannot be read */
    RUN_BROKEN,    /* its log cannot be continued */
    RUN_APPENDING, /* its log ends at `end`, and this run continues it */
};

/* At this time, nothing after the index had been acknowledged. */
struct log_mark {
    uint64_t index, now_ns, wall_ms;
};

struct backup_run {
    enum run_state state;
    struct disk_store *disks;
    struct backup_writer writer;
    struct catalog catalog;
    struct backup_point end;
    uint64_t covered_ns; /* the same moment as end.wall_ms; 0: it was another leader's */

    struct voter_tail tail;
    struct log_mark mark; /* that the log is catching up with */
    struct enc pending;   /* a piece of the log that is not stored yet. It must not change, because an attempt may have succeeded */
    struct backup_point pending_end;
    uint32_t log_number;

    struct checkpoint_upload upload;
    uint32_t upload_log_number; /* the pieces before this one end within the upload's checkpoint */
};

/* Continues the newest backup of the latest listing if it can. */
MUST_CHECK enum errc backup_run_open(struct backup_run *run, struct error *e);
void backup_run_close(struct backup_run *run);
/* Stores the next piece of the log, if there is one. */
MUST_CHECK enum errc backup_run_append(struct backup_run *run, struct error *e);
MUST_CHECK enum errc backup_run_checkpoint_begin(struct backup_run *run, struct error *e);
/* The last step replaces the catalog. WOULD_BLOCK: the voter is not ready. */
MUST_CHECK enum errc backup_run_checkpoint_step(struct backup_run *run, struct error *e);
/* The oldest entry that the voter should retain for it. */
uint64_t backup_run_needed_index(const struct backup_run *run);

/* The rest is about a listing that was just taken. */

/* Notices pieces that are lost. */
void backup_run_check(struct backup_run *run);
/* Adds to `is_needed` what must stay besides the catalog's pieces. */
void backup_run_mark_others(const struct backup_run *run, bool *is_needed);

#endif
