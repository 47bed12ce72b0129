#include "features/jobs/job_submit.h"

#define OWN_CHANGES 3

static void number_ask(struct job_submit *submit);

static void written(struct meta_op *op)
{
    struct job_submit *submit = op->data;
    if (op->status == ERRC_OK && op->result.outcome == META_FENCED && op->result.detail == 0) {
        number_ask(submit);
    } else {
        submit->done(submit);
    }
}

static void number_answered(struct meta_op *op)
{
    struct job_submit *submit = op->data;
    if (op->status != ERRC_OK) {
        submit->done(submit);
        return;
    }
    const struct meta_job *last = job_row_found(op, 1);
    struct dec dec = dec_of(last != NULL ? last->value : SLICE_EMPTY);
    struct enc number = ENC_INIT, head = ENC_INIT, range = ENC_INIT;
    submit->number = dec_uint(&dec) + 1;
    enc_uint(&number, submit->number);
    job_head_encode(&head, &submit->head);
    job_range_encode(&range, &(const struct job_range){ .done = false });
    struct meta_job_change changes[OWN_CHANGES + JOB_SUBMIT_CHANGES_MAX] = {
        { META_ROW_PUT, { META_JOB_NUMBER, 1, last != NULL ? last->generation : 0, enc_slice(&number) }, 0 },
        { META_ROW_PUT, { META_JOB_RANGE, job_range_id(submit->number, 0), 0, enc_slice(&head) }, 0 },
        { META_ROW_PUT, { META_JOB_RANGE, job_range_id(submit->number, 1), 0, enc_slice(&range) }, 0 },
    };
    uint32_t count = submit->head.from_list ? OWN_CHANGES - 1 : OWN_CHANGES;
    enc_reset(&submit->values);
    count += submit->with != NULL ? submit->with(submit, changes + count) : 0;
    job_call_step(submit->caller, &submit->call, changes, count, NULL, written, submit);
    enc_free(&number);
    enc_free(&head);
    enc_free(&range);
}

static void number_ask(struct job_submit *submit)
{
    const struct meta_query query = job_row_query(META_JOB_NUMBER, 1);
    job_call_query(submit->caller, &submit->call, &query, number_answered, submit);
}

static void bucket_ask(struct job_submit *submit, uint64_t bucket_id, void (*done)(struct meta_op *op))
{
    const struct meta_command ask = { .type = META_CMD_JOB_STEP, .job_step.bucket_id = bucket_id };
    job_call_propose(submit->caller, &submit->call, &ask, done, submit);
}

static void target_answered(struct meta_op *op)
{
    struct job_submit *submit = op->data;
    submit->head.target_below_seq = op->result.seq;
    (job_call_ok(op) ? number_ask : submit->done)(submit);
}

static void source_answered(struct meta_op *op)
{
    struct job_submit *submit = op->data;
    struct job_head *head = &submit->head;
    if (!job_call_ok(op)) {
        submit->done(submit);
        return;
    }
    head->below_seq = op->result.seq;
    head->total = head->versions && !head->from_list && head->source.prefix.len == 0 ? op->result.detail : head->total;
    if (head->target.bucket_id != 0 && head->target.bucket_id != head->source.bucket_id) {
        bucket_ask(submit, head->target.bucket_id, target_answered);
    } else {
        number_ask(submit);
    }
}

void job_submit_begin(struct job_submit *submit)
{
    struct job_head *head = &submit->head;
    if (head->state != JOB_PAUSED) {
        head->state = head->from_list ? JOB_PREPARING : JOB_RUNNING;
    }
    head->created_ms = env_wall_ms(submit->caller->env);
    env_random(submit->caller->env, &head->secret, sizeof(head->secret));
    bucket_ask(submit, head->source.bucket_id, source_answered);
}

void job_submit_end(struct job_submit *submit)
{
    meta_call_end(&submit->call);
    enc_free(&submit->values);
}
