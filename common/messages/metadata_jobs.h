/*
 * metadata_jobs - the rows in which long work keeps how far it is, and the commands that change them; part of metadata_messages.h.
 *
 * A row has a generation and bytes that only its writers understand (features/jobs/README.md). The generation is the fencing number:
 * whoever works by a row names it in each command, and is refused once the row has another one.
 */
#ifndef COMMON_MESSAGES_METADATA_JOBS_H
#define COMMON_MESSAGES_METADATA_JOBS_H

#include "common/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define META_JOB_BYTES_MAX (64u << 10)
#define META_JOB_LEVEL 4      /* of the cluster: lifecycle rules that are put from it on act; those of before sleep */
#define META_JOB_STEP_LEVEL 5 /* likewise their transitions; and there are rows of the other kinds */

enum meta_job_kind {
    /* Of a bucket (id) whose lifecycle rules act: begins anew with each DOCUMENT_PUT of some, and ends with them. From
     * META_JOB_STEP_LEVEL on its value begins with META_RULES_MOVE. */
    META_JOB_LIFECYCLE = 1,
    META_JOB_SCHEDULE, /* of a job that a bucket has again and again (meta_schedule_id()). Ends with the bucket */
    META_JOB_NUMBER,   /* that the newest job has */
    META_JOB_HEAD,     /* a job that has ended */
    META_JOB_RANGE,    /* the head of a job that lives, or a part of it that one worker has at a time */
    META_JOB_LIST,     /* a piece of the list of keys that a job is to work on */
    META_JOB_DUTY,     /* who delivers to a target, and how that goes (features/journal/duty.h). From level 7 on */
    META_JOB_KIND_COUNT,
};
#define META_RULES_MOVE 2

/* A value of kind SCHEDULE begins with `bytes`, a name. The first places of a bucket are those of its inventories, by their ids: from
 * META_JOB_STEP_LEVEL on each DOCUMENT_PUT of one makes its row anew, with the name alone, or removes it. The others are the writers'. */
#define META_SCHEDULE_INVENTORIES 1024
#define META_SCHEDULE_PLACES 2048
static inline uint64_t meta_schedule_id(uint64_t bucket_id, unsigned place)
{
    return bucket_id * META_SCHEDULE_PLACES + place;
}

struct meta_job {
    uint8_t kind;        /* enum meta_job_kind */
    uint64_t id;         /* from 1 on */
    uint64_t generation; /* 0: there is no such row */
    struct slice value;  /* META_JOB_BYTES_MAX at most */
};

/* JOB_PUT, of LIFECYCLE rows. Result `value`: the generation. */
enum meta_job_put_step {
    META_JOB_SAVE,  /* STALE unless it has this generation */
    META_JOB_BEGIN, /* wakes rules, or their transitions; those that act stay as they are. NO_BUCKET, NO_KEY: no rules */
};
struct meta_job_put {
    uint8_t step;
    struct meta_job job;
};

/* Each but CLEAR wants the row to have job.generation. */
enum meta_job_action {
    META_ROW_CHECK,
    META_ROW_SAVE,   /* another value under the same generation; the row is there */
    META_ROW_PUT,    /* a value under a new generation */
    META_ROW_REMOVE,
    META_ROW_CLEAR,  /* removes the rows from job.id to before `until`, whatever they are */
};
struct meta_job_change {
    uint8_t action; /* enum meta_job_action */
    struct meta_job job;
    uint64_t until;
};
#define META_JOB_CHANGES_MAX 32

/*
 * JOB_STEP: changes of rows, and one other command, all or nothing. FENCED: change number `detail` met another generation. Else the
 * result is that of `command`. Without one: `value` is the generation that the last PUT gave; and of a bucket that is named
 * (else NO_BUCKET) `seq` the sequence that its next version will have and `detail` how many it has, 2^32 - 1 at most.
 */
struct meta_job_step {
    uint32_t count;
    const struct meta_job_change *changes; /* each sees the rows as they were before the command */
    uint64_t bucket_id;                    /* 0: none. Not beside a command */
    struct slice command;                  /* encoded, without a name; empty: none. One that works on versions or uploads */
};

struct meta_jobs_reply {
    uint32_t count;
    struct meta_job *jobs;
    bool truncated;
};

#endif
