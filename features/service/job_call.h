/*
 * job_call - the asynchronous form of meta_call.h, for code that must not block.
 *
 * Thread: its executor.  Memory: an answer lives until the next call begins, or meta_call_end(); a zeroed struct has none.
 */
#ifndef FEATURES_SERVICE_JOB_CALL_H
#define FEATURES_SERVICE_JOB_CALL_H

#include "features/service/meta_call.h"

/* Who calls: the same for all calls of a worker or planner. */
struct job_caller {
    struct metadata_client *meta;
    struct env *env;
    struct executor *executor; /* serial */
};

/* The message may borrow the answer before. done(&call->op) with op.data = data. */
void job_call_query(const struct job_caller *caller, struct meta_call *call, const struct meta_query *query,
                    void (*done)(struct meta_op *op), void *data);
void job_call_propose(const struct job_caller *caller, struct meta_call *call, const struct meta_command *command,
                      void (*done)(struct meta_op *op), void *data);
/* A JOB_STEP; `command` may be NULL. */
void job_call_step(const struct job_caller *caller, struct meta_call *call, const struct meta_job_change *changes, uint32_t count,
                   const struct meta_command *command, void (*done)(struct meta_op *op), void *data);

/* Decided, and done. */
static inline bool job_call_ok(const struct meta_op *op)
{
    return op->status == ERRC_OK && op->result.outcome == META_OK;
}
/* Nothing was wrong with it: it may do later. */
static inline bool job_call_passing(const struct meta_op *op)
{
    return op->status == ERRC_UNAVAILABLE || op->status == ERRC_TIMEOUT || op->status == ERRC_LIMIT || op->status == ERRC_CANCELED;
}

/* For one row of the table of jobs, and that row out of the answer; NULL: it is not there. */
static inline struct meta_query job_row_query(enum meta_job_kind kind, uint64_t id)
{
    return (struct meta_query){ .type = META_QRY_JOBS, .from = kind, .bucket_id = id - 1, .limit = 1 };
}
static inline const struct meta_job *job_row_found(const struct meta_op *op, uint64_t id)
{
    return op->status == ERRC_OK && op->jobs.count > 0 && op->jobs.jobs[0].id == id ? &op->jobs.jobs[0] : NULL;
}

/* Empty if the answer has none of that kind. */
static inline struct slice job_document_found(const struct meta_documents_reply *reply, enum meta_document_kind kind)
{
    for (uint32_t i = 0; i < reply->count; i++) {
        if (reply->documents[i].kind == kind) {
            return reply->documents[i].value;
        }
    }
    return SLICE_EMPTY;
}

#endif
