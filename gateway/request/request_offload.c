#include "gateway/request/request_offload.h"

#include "gateway/request/handler_request.h"

#define CHEAP_DOCUMENT_BYTES (8u << 10)
#define CLIENT_CHECK_MS      200

static void on_back(struct task *task)
{
    struct request *r = container_of(task, struct request, offload.back);
    request_resume(r);
    r->offload.work = NULL;
    r->offload.done(r);
}

static void on_turn(struct fair_call *turn)
{
    struct request *r = container_of(turn, struct request, offload.turn);
    if (!request_gone(r) && !atomic_load(&r->offload.client_has_ended)) {
        r->offload.work(r);
        r->offload.has_run = true;
    }
    executor_post(r->executor, &r->offload.back);
}

/* A client that closes its connection looks like one that has only finished sending. So that counts as leaving only after a wait. */
static void on_client_check(struct task *task)
{
    struct request *r = container_of(task, struct request, offload.client_check.task);
    r->offload.is_checking = r->offload.work != NULL;
    if (r->offload.is_checking) {
        atomic_store(&r->offload.client_has_ended, http_client_has_ended(r->http));
        timer_start(r->executor, &r->offload.client_check, CLIENT_CHECK_MS);
    }
}

void request_offload_done(struct request *r)
{
    if (r->offload.is_checking) {
        timer_stop(r->executor, &r->offload.client_check);
    }
}

/* The start of a canonical id tells accounts apart as well as their numbers do. */
static struct slice queue_name(const struct request *r)
{
    const struct slice account = request_share_account(r);
    return account.len >= ACCOUNT_NUMBER_BYTES ? slice_of(account.data, ACCOUNT_NUMBER_BYTES) : SLICE_EMPTY;
}

uint64_t request_account_tag(const struct request *r)
{
    const struct slice name = queue_name(r);
    uint64_t tag = 0;
    for (size_t i = 0; i < name.len; i++) {
        tag = tag * 131 + name.data[i];
    }
    return tag;
}

void request_offload(struct request *r, request_step *work, request_step *done, void *data)
{
    struct fair_lane *lane = request_config(r)->costly_lane;
    ASSERT(r->offload.work == NULL);
    r->offload.turn = (struct fair_call){ .run = on_turn, .places = 1 };
    r->offload.back.run = on_back;
    r->offload.work = work;
    r->offload.done = done;
    r->offload.data = data;
    r->offload.has_run = false;
    if (!r->offload.is_checking) {
        r->offload.is_checking = true;
        r->offload.client_check.task.run = on_client_check;
        timer_start(r->executor, &r->offload.client_check, CLIENT_CHECK_MS);
    }
    request_hold(r);
    if (lane == NULL) {
        on_turn(&r->offload.turn);
    } else if (!fair_lane_submit(lane, queue_name(r), &r->offload.turn)) {
        executor_post(r->executor, &r->offload.back);
    }
}

static void computing_end(struct request *r, request_step *next)
{
    if (r->err.code != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        next(r);
    }
}

static void on_computed(struct request *r)
{
    if (r->offload.has_run) {
        computing_end(r, r->offload.next);
    } else {
        request_fail_with(r, S3_ERROR_SLOW_DOWN, OFFLOAD_REFUSAL);
    }
}

void request_compute(struct request *r, bool is_costly, request_step *work, request_step *next)
{
    ASSERT(r->pending == 0);
    if (!is_costly) {
        work(r);
        computing_end(r, next);
        return;
    }
    request_offload(r, work, on_computed, NULL);
    r->offload.next = next;
}

void request_parse(struct request *r, request_step *parse, request_step *next)
{
    if (r->err.code != S3_ERROR_NONE) { /* of reading the body */
        request_fail(r);
        return;
    }
    request_compute(r, r->body.document.len > CHEAP_DOCUMENT_BYTES, parse, next);
}
