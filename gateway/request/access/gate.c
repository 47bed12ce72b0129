#include "gateway/request/access/gate.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "gateway/request/access/request_rate.h"

#include <stdatomic.h>

#define ROUNDS_MAX         8
#define WAITING_BODIES_MAX 256

static atomic_uint waiting_bodies;

static void verdict_give(struct gate *gate, enum gate_verdict verdict)
{
    gate->verdict = verdict;
    gate->steps->on_verdict(gate);
}

static void gate_wait(struct gate *gate, uint64_t wait_ms, void (*next)(struct task *task))
{
    gate->timer = (struct timer){ .task.run = next };
    if (wait_ms == 0) {
        next(&gate->timer.task);
    } else {
        timer_start(gate->http->executor, &gate->timer, wait_ms);
    }
}

static void on_rate_paid(struct task *task)
{
    verdict_give(container_of(task, struct gate, timer.task), GATE_PASSED);
}

/* The rate comes after the signature, so that nobody can use up another caller's. */
static void on_sign_in_judged(struct task *task)
{
    struct gate *gate = container_of(task, struct gate, timer.task);
    uint64_t wait_ms = 0;
    if (gate->auth_error != S3_ERROR_NONE) {
        verdict_give(gate, GATE_UNAUTHENTICATED);
        return;
    }
    ASSERT(gate->principal != NULL);
    if (gate->rated_by != NULL && !request_rate_admits(gate, &wait_ms)) {
        verdict_give(gate, GATE_THROTTLED);
        return;
    }
    gate_wait(gate, wait_ms, on_rate_paid);
}

static enum sign_in_result sign_in_result_of(const struct gate *gate)
{
    switch (gate->auth_error) {
    case S3_ERROR_SIGNATURE_DOES_NOT_MATCH:
        return SIGN_IN_WRONG_SECRET;
    case S3_ERROR_INVALID_ACCESS_KEY_ID:
        return SIGN_IN_UNKNOWN_KEY;
    case S3_ERROR_INVALID_TOKEN:
    case S3_ERROR_EXPIRED_TOKEN:
        return SIGN_IN_BAD_TOKEN;
    default: /* an error that follows a right signature gives the secret away, just as a success does */
        return gate->proves_secret ? SIGN_IN_PROVED : SIGN_IN_SIGNED;
    }
}

static struct sign_in_verdict sign_in_judge(struct gate *gate)
{
    if (gate->sign_ins == NULL || gate->tried_key.len == 0 || gate->has_long_secret) {
        return (struct sign_in_verdict){ .delay_ms = 0 };
    }
    const struct sign_in_attempt attempt = { gate->protocol, sign_in_result_of(gate), gate->tried_key, http_client_address(gate->http) };
    return sign_in_guard_judge(gate->sign_ins, &attempt, env_now_ns(gate->env));
}

static void admission_end(struct gate *gate, enum s3_error auth_error)
{
    gate->auth_error = auth_error;
    if (auth_error == S3_ERROR_SLOW_DOWN) {
        verdict_give(gate, GATE_UNAVAILABLE);
        return;
    }
    const struct sign_in_verdict verdict = sign_in_judge(gate);
    if (verdict.is_withheld) {
        gate->message = SIGN_IN_REFUSAL;
        gate->retry_after_s = SIGN_IN_DELAY_MS_MAX / 1000;
        verdict_give(gate, GATE_THROTTLED);
        return;
    }
    gate_wait(gate, verdict.delay_ms, on_sign_in_judged);
}

void gate_note_signature(struct gate *gate, struct slice tried_key, const struct auth_result *accepted)
{
    gate->tried_key = tried_key;
    gate->proves_secret = accepted != NULL && accepted->form == AUTH_FORM_HEADER;
    gate->has_long_secret = accepted != NULL && accepted->secret_bytes >= SIGN_IN_LONG_SECRET_BYTES;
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
