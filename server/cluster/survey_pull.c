#include "server/cluster/survey_pull.h"

#include "common/rpc/rpc_schema.h"
#include "server/cluster/survey_desk.h"
#include "server/server.h"

#define PAUSE_MS        100
#define EMPTY_PULLS_MAX 5

static void on_pulled(struct rpc_call *call);

static void call_send(struct survey_pull *pull, struct rpc_channel *channel, uint16_t method, void (*done)(struct rpc_call *call))
{
    pull->call = (struct rpc_call){ .method = method,
                                    .head = enc_slice(&pull->head),
                                    .deadline_ns = env_now_ns(pull->server->env) + SURVEY_TIMEOUT_NS,
                                    .reply_to = pull->server->completions,
                                    .done = done,
                                    .data = pull };
    rpc_call_start(channel, &pull->call);
}

static void answer_encode(struct survey_pull *pull, uint64_t ticket, struct slice answer)
{
    enc_reset(&pull->head);
    enc_u64(&pull->head, ticket);
    enc_bytes(&pull->head, answer);
}

static void on_answered(struct rpc_call *call)
{
    struct survey_pull *pull = call->data;
    answer_encode(pull, pull->ticket, enc_slice(&call->reply));
    rpc_call_release(call);
    call_send(pull, pull->leader, RPC_SURVEY_PULL, on_pulled);
}

static void question_fetch(struct task *task)
{
    struct survey_pull *pull = container_of(task, struct survey_pull, pause.task);
    answer_encode(pull, 0, SLICE_EMPTY);
    call_send(pull, pull->leader, RPC_SURVEY_PULL, on_pulled);
}

/* Copies the question to pull->head. False: there is none. */
static bool question_take(struct survey_pull *pull, struct slice reply)
{
    struct dec dec = dec_of(reply);
    pull->ticket = dec_u64(&dec);
    const struct slice question = dec_bytes(&dec);
    enc_reset(&pull->head);
    enc_raw(&pull->head, question.data, question.len);
    return dec_done(&dec);
}

static void on_pulled(struct rpc_call *call)
{
    struct survey_pull *pull = call->data;
    const bool continues = call->status == ERRC_OK && !pull->is_stopping;
    const bool has_question = continues && question_take(pull, enc_slice(&call->reply));
    rpc_call_release(call);
    if (has_question) {
        pull->empty_count = 0;
        call_send(pull, survey_desk_channel(pull->server->surveys), RPC_SURVEY_ASK, on_answered);
    } else if (continues && pull->empty_count++ < EMPTY_PULLS_MAX) {
        timer_start(pull->server->completions, &pull->pause, PAUSE_MS);
    } else {
        enc_free(&pull->head);
        pull->leader = NULL;
        pull->done(pull->data);
    }
}

bool survey_pull_start(struct survey_pull *pull, struct server *server, struct rpc_channel *leader, void (*done)(void *data), void *data)
{
    if (pull->leader != NULL || pull->is_stopping) {
        return false;
    }
    *pull = (struct survey_pull){ .server = server, .leader = leader, .done = done, .data = data, .pause.task.run = question_fetch };
    question_fetch(&pull->pause.task);
    return true;
}

void survey_pull_stop(struct survey_pull *pull)
{
    pull->is_stopping = true;
}
