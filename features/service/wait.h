/*
 * wait - asynchronous calls for a thread that may block: start-up, shutdown, admin requests.
 *
 * The completion runs on another executor and wakes the waiting thread. Never call these on a loop, nor on the
 * executor that completes.
 */
#ifndef FEATURES_SERVICE_WAIT_H
#define FEATURES_SERVICE_WAIT_H

#include "gateway/data/metadata_client.h"

#include <pthread.h>

struct rpc_client;

struct waiter {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool done;
    enum errc status; /* as told by waiter_wake */
};

/* waiter.c */
void waiter_init(struct waiter *waiter);
void waiter_wake(struct waiter *waiter, enum errc status);
/* Returns the status; the waiter is gone afterwards. */
enum errc waiter_wait(struct waiter *waiter);

/* Runs fn(data) on the executor and returns when it has returned: for objects that live there. */
void wait_run(struct executor *executor, void (*fn)(void *data), void *data);

/* The client is gone when it returns; no call is under way. */
void wait_client_end(struct rpc_client *client);

/* Any rpc call with method and head set; release it afterwards. Returns its status. */
MUST_CHECK enum errc wait_call(struct rpc_channel *channel, struct executor *completions, struct rpc_call *call);
/* Callbacks whose data is a waiter. */
void waiter_on_done(void *waiter);
void waiter_on_status(void *waiter, enum errc status);

#endif
