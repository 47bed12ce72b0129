#include "gateway/request/access/gate.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "gateway/request/access/request_rate.h"

#include <stdatomic.h>

#define ROUNDS_MAX         8
#define WAITING_BODIES_MAX 256

static atomic_uint waiting_bodies;

/* The rate comes after the signature, so that nobody can use up another caller's. */
static enum gate_verdict verdict_of(struct gate *gate)
{
    if (gate->auth_error == S3_ERROR_SLOW_DOWN) {
        return GATE_UNAVAILABLE;
    }
    if (gate->auth_error != S3_ERROR_NONE) {
        return GATE_UNAUTHENTICATED;
    }
    ASSERT(gate->principal != NULL);
    return gate->rated_by == NULL || request_rate_admits(gate) ? GATE_PASSED : GATE_THROTTLED;
}

static void admission_end(struct gate *gate, enum s3_error auth_error)
{
    gate->auth_error = auth_error;
    gate->verdict = verdict_of(gate);
    gate->steps->on_verdict(gate);
}

/* On the directory's executor. */
static void on_refreshed(void *data, enum errc status)
{
    struct gate *gate = data;
    if (gate->holds_large_body) {
        (void)atomic_fetch_sub(&waiting_bodies, 1);
    }
    gate->refreshed = status;
    executor_post(gate->http->executor, &gate->task);
}

static bool refresh_may_help(const struct gate *gate, enum s3_error code)
{
    if (gate->directory.accounts.refresh == NULL) {
        return false;
    }
    if (code == S3_ERROR_SLOW_DOWN) {
        return gate->refreshed == ERRC_OK && gate->rounds < ROUNDS_MAX;
    }
    return code == S3_ERROR_INVALID_ACCESS_KEY_ID && gate->rounds == 0;
}

static bool identities_are_current(const struct gate *gate)
{
    if (gate->rounds > 0) {
        return gate->refreshed == ERRC_OK;
    }
    return gate->directory.is_current == NULL || gate->directory.is_current(gate->directory.data);
}

static void caller_find(struct task *task)
{
    struct gate *gate = container_of(task, struct gate, task);
    const enum s3_error code = identities_are_current(gate) ? gate->steps->authenticate(gate) : S3_ERROR_SLOW_DOWN;
    if (!refresh_may_help(gate, code)) {
        admission_end(gate, code);
        return;
    }
    if (gate->holds_large_body && atomic_fetch_add(&waiting_bodies, 1) >= WAITING_BODIES_MAX) {
        (void)atomic_fetch_sub(&waiting_bodies, 1);
        admission_end(gate, S3_ERROR_SLOW_DOWN);
        return;
    }
    gate->rounds++;
    gate->directory.accounts.refresh(gate->directory.accounts.data, on_refreshed, gate);
}

void gate_admit(struct gate *gate)
{
    if (gate->steps->authenticate_offline != NULL) {
        const enum s3_error code = gate->steps->authenticate_offline(gate);
        if (code != S3_ERROR_INVALID_ACCESS_KEY_ID) {
            admission_end(gate, code);
            return;
        }
    }
    gate->rounds = 0;
    gate->task.run = caller_find;
    caller_find(&gate->task);
}

void gate_leave(struct gate *gate, unsigned status)
{
    ASSERT(!gate->has_left);
    ASSERT(IMPLIES(status > 0 && status < 400, gate->is_authorized));
    gate->has_left = true;
    gate->steps->record(gate, status);
}
