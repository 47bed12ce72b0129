/*
 * job_run - one worker's turn at one range of a job, or at its closing; the inside of the engine, shared by its files only.
 *
 *   TAKING -> OPENING -> READING -> SPLITTING -> LOOKING_UP -> WORKING -> ENDING_PAGE -> REPORTING -> SAVING -> RESTING -> READING ...
 *   TAKING -> CLOSING -> SUMMING_UP -> ENDING_JOB
 *   any -> (FAILING: the job does) -> TELLING -> OVER     the job was paused or stopped, or the process ends: the range is given back
 *   any -> OVER                                           the range is lost, or something did not answer
 *
 * Each state begins something, and the next one comes when nothing is pending. A run that is over without having said so leaves its
 * range as a killed process would: somebody takes it when its lease has stood still for long enough.
 * Thread: the worker's executor.
 */
#ifndef FEATURES_JOBS_JOB_RUN_H
#define FEATURES_JOBS_JOB_RUN_H

#include "features/jobs/job_identities.h"
#include "features/jobs/job_kind.h"
#include "features/service/row_lease.h"

#define JOB_FENCES_MAX 3
#define RUNS_MAX       2 /* of one worker, and as many again that move data between classes */

struct object_seal;

enum run_state {
    RUN_TAKING, RUN_OPENING, RUN_READING, RUN_SPLITTING, RUN_LOOKING_UP, RUN_WORKING, RUN_ENDING_PAGE, RUN_REPORTING, RUN_SAVING,
    RUN_RESTING, RUN_CLOSING, RUN_SUMMING_UP, RUN_ENDING_JOB, RUN_FAILING, RUN_TELLING, RUN_OVER,
};

/* Written by job_page.c. */
struct job_page {
    struct meta_call call;
    struct arena arena;
    struct meta_list_entry *entries;
    struct meta_attributes *attributes;  /* one for each entry */
    const struct key_wrap **wraps;       /* likewise */
    struct slice *digests;               /* likewise */
    struct job_entry *listed;            /* likewise, of a list */
    bool *absent;                        /* likewise: it was looked up, and is not there */
    const struct meta_upload *uploads;   /* in the place of entries */
    uint32_t count;
    uint32_t known;                      /* entries: one more than count where that tells whether the last is its key's last */
    uint32_t piece_keys;                 /* of a list: all of the piece that the entries are of */
    bool more;                           /* of the range's versions, or uploads */
    uint32_t look_at, at;                /* the next one to be looked up; to be worked on */
};

/* Written by job_split.c. */
struct job_split {
    uint64_t tried_ns;
    unsigned index;                      /* of the new range */
    size_t low, high;                    /* bytes of the page's last key that the border may have */
    uint8_t border[KEY_BYTES_MAX];
};

struct run {
    struct job_run job;                  /* what kinds see */
    const struct job_kind *kind;
    enum run_state state;
    unsigned pending;                    /* acts and calls */
    unsigned weight;                     /* of the acts */
    struct task task;
    bool posted;
    bool is_open;                        /* `range` and the tally are read */
    bool is_busy;                        /* a feed has work under way, so the range is kept beyond its turn */
    bool lost;                           /* nothing more is begun */
    bool yields;                         /* the process ends, or the job's head has changed */
    bool is_suspended;                   /* it yields once its acts have ended */
    bool is_overdue;                     /* the day of its second walk has ended */
    const char *why;                     /* the job fails; in job.arena */
    bool has_news;                       /* job_waits() has changed what the next heartbeat says */
    bool has_told_key;                   /* the log says why one was refused */
    void (*over)(struct run *run, void *data);
    void *data;

    struct job_rows rows;                /* as they were when it was taken; in job.arena */
    struct job_range range;              /* as far as it has come; `key` is the next */
    uint8_t key[KEY_BYTES_MAX];
    struct enc saved, saving;            /* its row, as the metadata have it; as it is on its way there */
    uint64_t beat;
    struct row_lease lease; /* changes of its row, one at a time */
    struct timer beat_timer, rest_timer;
    uint64_t taken_ns, page_ns;
    uint64_t work_ns;                    /* when the lookups of the page had ended */
    uint64_t rewritten_ns;               /* when the last rewrite was stored, or the range was taken */
    uint64_t page_bytes;                 /* that the page's acts read or write */
    bool page_uses_tier;                 /* its time depends on a remote, and says nothing about the load on this store */
    bool page_awaits_repair;             /* likewise, since repair gives way to clients by itself */

    struct tier_traffic *traffic;   /* job_tier.c's; NULL until it is needed */
    struct job_rights *rights;      /* for the page; NULL: nothing is checked */
    struct job_identities key_user; /* job_key_user_load() */
    struct list readers;            /* of struct job_bytes */
    struct job_page page;
    struct job_split split;
    struct enc report, samples;
};

static inline struct run *run_of(const struct job_run *job)
{
    return container_of(job, struct run, job);
}

/* ---- job_run.c ---- */
/* Takes row `index` of the job. over() once, later; the run is freed after it. */
struct run *run_begin(struct job_shop *shop, const struct job_rows *rows, unsigned index, void (*over)(struct run *run, void *data),
                      void *data);
void run_yield(struct run *run);
void run_tick(struct run *run);   /* something has ended */
void run_lose(struct run *run);
bool run_turn_is_over(const struct run *run);
bool run_page_is_late(const struct run *run); /* it has lasted for a whole turn */
/* What must still be true for a command of this run: gives their number. */
uint32_t run_fences(const struct run *run, struct meta_job_change ret_changes[JOB_FENCES_MAX]);
/* False, and the run is lost or the job fails, unless the call was decided and met no fence. */
bool run_call_holds(struct run *run, const struct meta_op *op, bool is_command);
/* Gives its own row this value, with `action`, and makes the other change, which may be NULL. */
void run_row_write(struct run *run, enum meta_job_action action, struct slice value, const struct meta_job_change *other);

/* ---- job_act.c ---- */
void job_act_weigh(struct job_act *act, unsigned weight); /* changes its share of the window */

/* ---- job_page.c ---- */
void page_read(struct run *run);
bool page_look_up(struct run *run); /* these go on as far as the window allows; true: all is begun */
bool page_work(struct run *run);
void page_piece_pass(struct run *run); /* the range of a list goes behind the page, which is done */
void page_set_more(struct job_page *page, bool more);
void page_free(struct job_page *page);

/* ---- job_rights.c ---- */
void rights_read(struct run *run);
void rights_free(struct run *run);

/* ---- job_split.c ---- */
void split_try(struct run *run);

/* ---- job_report.c ---- */
void report_line(struct run *run, const struct job_row *row, enum job_result result);
void report_page(struct run *run);
void report_summary(struct run *run);

/* ---- job_bytes.c ---- */
void job_bytes_settle(struct job_act *act); /* its command is answered, or not */
void job_bytes_free(struct job_act *act);
void job_bytes_cancel(struct run *run); /* ends the acts that are reading, since a remote may keep them waiting for long */

/* ---- job_tier.c ---- */
void job_tier_release(struct job_act *act); /* its command is answered, or it ends */
void job_tier_advance(struct run *run);     /* after the page has begun as many rows as it can */

/* ---- job_key.c ---- */
const struct object_seal *job_key_seal(const struct job_act *act); /* NULL: nothing is unpacked */
void job_key_free(struct job_act *act);

#endif
