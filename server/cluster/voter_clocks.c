#include "server/cluster/voter_clocks.h"

#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/voter_links.h"
#include "server/server.h"

#include <stdlib.h>

#define TIMEOUT_NS UINT64_C(3000000000)
#define AGREES_MS 600000

struct poll {
    uint64_t wall_ms;
    unsigned voters, waiting, agreeing; /* this voter is one of the first and of the last */
    struct enc head;
    struct rpc_call calls[CLUSTER_VOTERS_MAX];
    void (*done)(void *data, bool agreed);
    void *data;
};

static void answer_count(struct poll *poll, bool agrees)
{
    poll->agreeing += agrees;
    if (--poll->waiting == 0) {
        poll->done(poll->data, poll->agreeing > 1 && 2 * poll->agreeing > poll->voters);
        enc_free(&poll->head);
        mem_free(poll);
    }
}

static void on_answer(struct rpc_call *call)
{
    struct poll *poll = call->data;
    struct dec dec = dec_of(enc_slice(&call->reply));
    uint64_t theirs_ms = dec_u64(&dec);
    bool agrees = call->status == ERRC_OK && dec_done(&dec) && llabs((int64_t)(theirs_ms - poll->wall_ms)) <= AGREES_MS;
    rpc_call_release(call);
    answer_count(poll, agrees);
}

void voter_clocks_ask(struct server *server, uint64_t wall_ms, void (*done)(void *data, bool agreed), void *data)
{
    struct metadata_voter others[CLUSTER_VOTERS_MAX];
    struct poll *poll = mem_zalloc(sizeof(*poll));
    unsigned count = voter_links_list(server, others);
    *poll = (struct poll){ .wall_ms = wall_ms, .voters = count + 1, .waiting = count + 1, .done = done, .data = data };
    enc_u64(&poll->head, wall_ms);
    for (unsigned i = 0; i < count; i++) {
        poll->calls[i] = (struct rpc_call){ .method = RPC_CLUSTER_CLOCK, .head = enc_slice(&poll->head),
                                            .deadline_ns = env_now_ns(server->env) + TIMEOUT_NS,
                                            .reply_to = server->completions, .done = on_answer, .data = poll };
        rpc_call_start(others[i].channel, &poll->calls[i]);
    }
    answer_count(poll, true);
}
