#include "features/migration/live/live_lane.h"

#include "common/base/digest.h"
#include "gateway/access/principal.h"

#define THREADS           160
#define QUEUE_THREADS     32
#define QUEUE_STEPS_MAX   4096
#define QUEUE_WAIT_NS_MAX UINT64_C(20000000000)

void live_lane_init(struct live_lane *lane, struct service_context *process)
{
    const struct fair_lane_config config = { .name = "source",
                                             .threads = THREADS,
                                             .account_threads = QUEUE_THREADS,
                                             .places = 8 * QUEUE_STEPS_MAX,
                                             .account_places = QUEUE_STEPS_MAX };
    *lane = (struct live_lane){ .process = process, .workers = fair_lane_create(process->env, &config) };
}

void live_lane_end(struct live_lane *lane)
{
    fair_lane_destroy(lane->workers);
    lane->workers = NULL;
}

static void on_back(struct task *task)
{
    struct live_step *step = container_of(task, struct live_step, back);
    step->done(step);
}

static void step_return(struct live_step *step, enum errc rc)
{
    if (rc != ERRC_OK && step->error.code == ERRC_OK) {
        (void)error_set(&step->error, rc, "reading the source of a migration: %s", errc_text(rc));
    }
    step->error.code = rc;
    if (atomic_load(&step->lane->stops)) { /* the pool may be gone before the executor runs again */
        remote_close(step->source);
        step->source = NULL;
    }
    step->back.run = on_back;
    executor_post(step->executor, &step->back);
}

static void on_turn(struct fair_call *turn)
{
    struct live_step *step = container_of(turn, struct live_step, turn);
    const bool has_begun = step->source != NULL; /* a client would lose a download that is cut off halfway */
    if (atomic_load(&step->lane->stops)) {
        step_return(step, ERRC_CANCELED);
    } else if (!has_begun && env_now_ns(step->lane->process->env) - step->queued_ns > QUEUE_WAIT_NS_MAX) {
        step_return(step, error_set(&step->error, ERRC_UNAVAILABLE, "the source of the migration has not answered earlier requests"));
    } else {
        step_return(step, step->work(step, &step->error));
    }
}

static void step_queue(struct live_step *step)
{
    uint8_t queue[SHA256_BYTES];
    sha256_once(step->migration.remote.data, step->migration.remote.len, queue);
    queue[0] = (uint8_t)step->queue;
    step->turn = (struct fair_call){ .run = on_turn, .places = 1 };
    step->queued_ns = env_now_ns(step->lane->process->env);
    if (atomic_load(&step->lane->stops)) {
        step_return(step, ERRC_CANCELED);
    } else if (!fair_lane_submit(step->lane->workers, slice_of(queue, ACCOUNT_NUMBER_BYTES), &step->turn)) {
        step_return(step, error_set(&step->error, ERRC_LIMIT, "too many requests are waiting for the source of the migration"));
    }
}

static void on_record(struct meta_op *op)
{
    struct live_step *step = op->data;
    const struct meta_documents_reply *reply = &op->documents;
    if (op->status != ERRC_OK || reply->outcome != META_OK || reply->count == 0 ||
        meta_migration_decode(reply->documents[0].value, &step->migration) != ERRC_OK) {
        step_return(step, error_set(&step->error, ERRC_UNAVAILABLE, "the record of the migration cannot be read"));
        return;
    }
    step->bucket = reply->bucket;
    step_queue(step);
}

void live_step_run(struct live_step *step)
{
    if (step->bucket.id != 0) {
        step_queue(step);
        return;
    }
    /* The migration may have finished since the request found that it needs the source. */
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = step->bucket_id,
                                      .from = META_DOC_BIT(META_DOC_MIGRATION) | META_DOC_BIT(META_DOC_MIGRATED) };
    (void)meta_call_begin(&step->record, step->executor, on_record, step); /* there was no call before */
    meta_read(step->lane->process->meta, &step->record.op, &query);
}

void live_step_end(struct live_step *step)
{
    remote_close(step->source);
    meta_call_end(&step->record);
}

enum errc live_step_connect(struct live_step *step, struct error *e)
{
    if (step->source != NULL) {
        return ERRC_OK;
    }
    return remote_open(step->lane->process->sources, step->migration.remote, &step->lane->stops, &step->source, e);
}
