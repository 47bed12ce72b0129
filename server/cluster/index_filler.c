#include "server/cluster/index_filler.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/cluster_duty.h"
#include "server/server.h"

#define WAKE_MS     2000
#define FINISHED_MS 3600000
#define PAUSE_MS    10 /* between two steps, which leaves most of the metadata's time to requests */
#define CALL_NS     UINT64_C(5000000000)

struct index_filler {
    struct server *server;
    struct cluster_duty duty;
    struct meta_call call;
    bool is_needed;
};

static void on_answer(struct meta_op *op)
{
    struct index_filler *filler = op->data;
    const bool was_step = filler->is_needed;
    if (op->status != ERRC_OK || (was_step && op->result.outcome != META_OK)) {
        cluster_duty_sleep(&filler->duty, WAKE_MS);
        return;
    }
    filler->is_needed = was_step ? op->result.detail != 0 : !op->tallies.is_counted;
    if (was_step && !filler->is_needed) {
        LOG_INFO(log_event("indexes_built"));
    }
    cluster_duty_sleep(&filler->duty, filler->is_needed ? PAUSE_MS : FINISHED_MS);
}

/* A query comes first, so that a start adds nothing to the log once the indexes are complete. */
static void step(struct cluster_duty *duty)
{
    struct index_filler *filler = container_of(duty, struct index_filler, duty);
    struct server *server = filler->server;
    if (!voter_leads(server->voter) || voter_level(server->voter) < META_INDEX_LEVEL) {
        cluster_duty_sleep(duty, WAKE_MS);
        return;
    }
    struct meta_call previous = meta_call_begin(&filler->call, server->completions, on_answer, filler);
    meta_call_end(&previous);
    filler->call.op.deadline_ns = env_now_ns(server->env) + CALL_NS;
    if (filler->is_needed) {
        const struct meta_command command = { .type = META_CMD_INDEX_FILL, .index_fill = { META_INDEX_FILL_ROWS_MAX } };
        meta_propose(&server->meta, &filler->call.op, &command);
    } else {
        meta_query(&server->meta, &filler->call.op, &(struct meta_query){ .type = META_QRY_TALLIES });
    }
}

struct index_filler *index_filler_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct index_filler *filler = mem_zalloc(sizeof(*filler));
    filler->server = server;
    cluster_duty_init(&filler->duty, server->completions, step);
    cluster_duty_begin(&filler->duty);
    return filler;
}

void index_filler_stop(struct index_filler *filler)
{
    if (filler != NULL) {
        cluster_duty_stop(&filler->duty);
        meta_call_end(&filler->call);
        mem_free(filler);
    }
}
