/*
 * feature_world - a service_context without a server: the real state machine behind a mock channel, which has no log and no network.
 *
 * Answers arrive inside the call, on the caller's thread. Time and other executors are those of turn_env.h.
 */
#ifndef TESTS_LIB_FEATURE_WORLD_H
#define TESTS_LIB_FEATURE_WORLD_H

#include "features/service/service_context.h"
#include "tests/lib/machine_fixture.h"
#include "tests/lib/turn_env.h"

struct feature_world {
    struct service_context process;
    struct turn_env env;
    struct fixture machine;
    struct rpc_channel channel;
    struct executor at_once;
    struct metadata_client meta;
    enum errc failure; /* if set, the answer to every call */
};

/* For cmocka: *state is the world. */
int feature_world_open(void **state);
int feature_world_close(void **state);

#endif
