#include "features/jobs/lifecycle/restore_expiry.h"

#define PAGE_ROWS 64                    /* whose commands are in flight together */
#define ROUND_NS  UINT64_C(10000000000) /* the rest then waits for the next round, so that other plans are not held up */

struct expiry {
    struct meta_call page, commands[PAGE_ROWS];
    unsigned pending_count;
    bool has_expired; /* a row of this page */
    uint64_t until_ns;
};

static void page_ask(struct job_round *round);

static void on_expired(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct expiry *expiry = round->state;
    expiry->has_expired = expiry->has_expired || job_call_ok(op);
    if (--expiry->pending_count == 0) {
        (expiry->has_expired ? page_ask : job_round_next)(round);
    }
}

/* The state machine compares the time again, because a client may have extended the restore meanwhile. */
static void expire(struct job_round *round, const struct meta_restore *row)
{
    struct expiry *expiry = round->state;
    struct meta_command command = { .type = META_CMD_VERSION_RESTORE };
    command.version_restore = (struct meta_version_restore){
        .step = META_RESTORE_EXPIRE,
        .bucket_id = row->bucket_id,
        .key = row->key,
        .seq = row->seq,
        .nonce = row->nonce,
        .until_ms = round->now_ms,
    };
    job_call_propose(round->caller, &expiry->commands[expiry->pending_count++], &command, on_expired, round);
}

static void on_page(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct expiry *expiry = round->state;
    const uint32_t count = op->status == ERRC_OK ? op->restores.count : 0;
    expiry->has_expired = false;
    for (uint32_t i = 0; i < count && i < PAGE_ROWS && op->restores.restores[i].until_ms <= round->now_ms; i++) {
        expire(round, &op->restores.restores[i]);
    }
    if (expiry->pending_count == 0) {
        job_round_next(round);
    }
}

static void page_ask(struct job_round *round)
{
    struct expiry *expiry = round->state;
    const struct meta_query first_to_expire = { .type = META_QRY_RESTORES, .from = 1, .limit = PAGE_ROWS };
    if (job_round_level(round) < META_TIER_LEVEL || env_now_ns(round->caller->env) >= expiry->until_ns) {
        job_round_next(round);
        return;
    }
    job_call_query(round->caller, &expiry->page, &first_to_expire, on_page, round);
}

static void expiry_look(struct job_round *round)
{
    struct expiry *expiry = round->state;
    expiry->until_ns = env_now_ns(round->caller->env) + ROUND_NS;
    page_ask(round);
}

static void expiry_end(struct job_round *round)
{
    struct expiry *expiry = round->state;
    meta_call_end(&expiry->page);
    for (unsigned i = 0; i < PAGE_ROWS; i++) {
        meta_call_end(&expiry->commands[i]);
    }
}

const struct job_plan restore_expiry_plan = { .state_bytes = sizeof(struct expiry), .look = expiry_look, .end = expiry_end };
