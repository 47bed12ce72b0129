/*
 * survey_pull - a gateway fetches the leader's questions and delivers its answers (survey_desk.h).
 *
 * It starts when the reply to a heartbeat announces a question, and ends half a second after the last one, so that the next page of a
 * search need not wait for a heartbeat. Thread: server->completions.
 */
#ifndef SERVER_CLUSTER_SURVEY_PULL_H
#define SERVER_CLUSTER_SURVEY_PULL_H

#include "common/base/env.h"
#include "common/rpc/rpc.h"

struct server;

/* Zero at first. Written by survey_pull.c. */
struct survey_pull {
    struct server *server;
    struct rpc_channel *leader; /* NULL: idle */
    void (*done)(void *data);
    void *data;
    struct rpc_call call;
    struct enc head;
    struct timer pause;
    uint64_t ticket;
    unsigned empty_count;
    bool is_stopping;
};

/* True: it has started, and will call `done` once. False: it is running already, or was stopped. */
bool survey_pull_start(struct survey_pull *pull, struct server *server, struct rpc_channel *leader, void (*done)(void *data), void *data);
void survey_pull_stop(struct survey_pull *pull); /* `done` follows after the call that is under way */

#endif
