/*
 * job_kind - what a kind of job does, and what it is given for that: a run, its rows, and acts.
 *
 * A run is one worker's turn at one range, or at a job's closing. The engine calls the kind's functions one after the other; each may
 * begin acts, and what comes next waits until all of them have ended.
 *
 *   range:    open -> page: row, row, ... -> page_end -> saved -> page ... -> end
 *   closing:  close -> end
 *
 * A page may be done twice, by this worker or another one: what a kind does with a row must be harmless then.
 * Thread: the worker's executor.  Memory: rows live until their page has ended; `arena` and `state` as long as the run.
 */
#ifndef FEATURES_JOBS_JOB_KIND_H
#define FEATURES_JOBS_JOB_KIND_H

#include "features/jobs/job_pace.h"
#include "features/jobs/job_record.h"
#include "features/service/job_call.h"
#include "gateway/access/principal.h"
#include "gateway/data/data_store.h"

#define JOB_ACT_WEIGHT_MAX 16 /* of an act that moves many bytes, in places of the window (job_pace.h) */

struct block_cipher;
struct job_act;
struct job_identities;
struct job_run;
struct key_wrap;
typedef void job_step(struct job_act *act);

struct job_row {
    const struct meta_list_entry *entry; /* of a list: `latest` says that no version was named */
    const struct meta_attributes *attributes; /* all zero unless the run wants_attributes */
    bool is_first;                       /* of its key: the memo is zero */
    bool is_last;                        /* of its key, as far as the job looks at versions */
    const struct key_wrap *wrap;         /* if the run wants_wraps, of an object: mode NONE where it is plain; NULL: damaged */
    struct slice digest;                 /* meta_version_digest(), if it wants_wraps and its rights are checked; else empty */
};

struct job_kind {
    const char *name;
    size_t state_bytes;                  /* of run->state, zeroed */
    bool consumes;                       /* a row that is done is not seen again: it stays counted where a page is broken off */
    void (*open)(struct job_run *run);   /* all but `row` may be NULL */
    void (*row)(struct job_run *run, const struct job_row *row);
    void (*upload)(struct job_run *run, const struct meta_upload *upload); /* with wants_uploads, behind the range's versions */
    void (*page)(struct job_run *run); /* in place of `row`, for a kind that finds its own rows (job_feed.h) */
    void (*page_end)(struct job_run *run, bool is_last);
    void (*close)(struct job_run *run);  /* also of a job that has failed or was canceled: head.state says it */
    void (*end)(struct job_run *run);    /* frees what `state` holds; begins nothing */
};

/* The kinds that are implemented above this folder. */
struct job_guests {
    const struct job_kind *migrate, *migrate_verify;
    void *data;
};
const struct job_kind *job_kind_of(const struct job_guests *guests, enum job_kind_number number);
const char *job_kind_name(enum job_kind_number number);

struct job_metrics { /* of one process, since its start */
    _Atomic uint64_t seen[JOB_KIND_END], bytes[JOB_KIND_END], results[JOB_KIND_END][ROW_RESULT_COUNT];
    _Atomic uint64_t lifecycle_removed;
    _Atomic uint64_t checks; /* of the list of jobs for work */
    _Atomic unsigned runs;
};

struct job_directory { /* job_identities.h */
    void (*look_up)(void *data, struct job_identities *identities);
    void *data;
};

/* What the runs of one worker share. */
struct job_shop {
    struct job_caller caller;
    struct data_store *store;
    struct account_source accounts;
    struct job_directory directory;
    struct job_guests guests;
    const struct block_cipher *cipher;   /* of version ids */
    const char *name;
    bool splits;                         /* there may be other workers */
    bool is_stopping;
    unsigned level;       /* that the cluster has at least; asked when a range is opened */
    unsigned mover_count; /* processes that share the bandwidth of remotes; 0: not counted */
    uint64_t movers_counted_ns;
    struct job_pace pace;
    struct job_metrics metrics;
};

struct job_run {
    struct job_shop *shop;
    struct arena arena;
    uint64_t number;                     /* of the job */
    unsigned index;                      /* of the range; 0: the closing */
    struct job_head head;                /* closing: with the counts of all ranges, and the state that it ends in */
    void *state;
    bool is_second_walk; /* job_defer() */

    /* the kind's to set */
    bool wants_attributes, wants_uploads; /* in `open` */
    bool wants_wraps;                    /* likewise */
    struct meta_job rules;               /* in `open`: the job fails once this row has another generation; id 0: none */
    bool holds;                          /* in `page_end`: nothing is saved, for it has not written what it made of this page */
    struct meta_job_change closing;      /* in `close`: done together with the job's end; job.id 0: nothing */

    /* likewise, and saved with each page */
    uint64_t memo[JOB_MEMO_COUNT];
    uint64_t *tally;                     /* job_tally(). Closing: the sums of all ranges */
    size_t tally_count;
};

/* That place of the tally, which grows as need be; 6,000 places at most. Valid until the next call. */
uint64_t *job_tally(struct job_run *run, size_t place);
/* The row's tags as pairs, in the arena where they are sealed. Those that do not open are none: no rule for tags takes the row. */
struct slice job_row_tags(const struct job_run *run, const struct job_row *row, struct arena *arena);
#define JOB_TAGS_BYTES_MAX (64u << 10)
/* Memory that lives as long as the page, for a row: 4 KiB at most. */
void *job_page_alloc(struct job_run *run, size_t bytes);
/* The whole job ends as FAILED, for this reason (copied). A closing goes on, and the job ends so. */
void job_fail(struct job_run *run, const char *why);
/* Tells operators why the range makes no progress, until it is called with NULL. `why` is a constant. */
void job_waits(struct job_run *run, const char *why);
/* The run has lost its range, or the process ends: long work stops. */
bool job_is_over(const struct job_run *run);
/*
 * For a row of a scheduled job that depends on a remote: the range's versions are walked a second time when all else is done. That walk
 * ends with its day, so that the next job can start. From level 11 on.
 */
void job_defer(struct job_run *run);
/* Counts and reports a row for which no act is needed. */
void job_row_count(struct job_run *run, const struct job_row *row, enum job_result result);
/* The same for each time that this job makes a version of this row. */
uint64_t job_nonce(const struct job_run *run, const struct job_row *row);

/* ---- acts: chains of steps, of which each asks, proposes, reads or writes (job_bytes.h, job_key.h), or ends the act ---- */

struct job_act {
    struct job_run *run;
    struct job_row row;                  /* entry NULL: of no row; it is not counted */
    struct meta_call call;               /* the last answer */
    void *state;                         /* zeroed, as large as was asked for */
    void (*ended)(struct job_act *act, enum job_result result); /* may be set: the last thing, however it ends */
    job_step *gone;                      /* may be set: runs where job_bytes_ask() would end it */
    job_step *incompressible;            /* for WRITE_COMPRESSED_ONLY: runs if the bytes do not shrink, and nothing was written */
    bool fails_job_when_full;            /* may be set: if the disks have no room for its rewrite, the whole job fails */
    bool skips_twins;                    /* may be set: for the queries of job_bytes_ask() */

    /* the engine's */
    job_step *next;
    unsigned weight;
    uint64_t asked_ns;
    struct job_bytes *bytes;
    struct job_key *key;
    struct tier_piece *piece;
};

/* row may be NULL. bytes: that it will read or write. NULL: a dry run, in which the row was counted as done. */
struct job_act *job_act_begin(struct job_run *run, const struct job_row *row, size_t state_bytes, uint64_t bytes);
/* `next` runs with act->call.op, if that was decided and the run still has its range; else the act ends by itself. */
void job_act_query(struct job_act *act, const struct meta_query *query, job_step *next);
void job_act_propose(struct job_act *act, const struct meta_command *command, job_step *next);
/* For a command that a JOB_STEP cannot carry, and that does no harm if the run has lost its range. */
void job_act_propose_unfenced(struct job_act *act, const struct meta_command *command, job_step *next);
void job_act_end(struct job_act *act, enum job_result result);
/* Between two parts of long work. True: the page has had its time, so the act has ended uncounted, and a later run repeats the page. */
bool job_act_suspend_if_due(struct job_act *act);
/* A step that ends the act by its command's outcome. The job fails where a bucket is gone. */
void job_act_conclude(struct job_act *act);

#endif
