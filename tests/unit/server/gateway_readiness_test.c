/* gateway_readiness_test - how long a gateway stays ready without a leader, on a mock clock. */
#include "server/cluster/cluster.h"
#include "server/cluster/gateway_readiness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint64_t now_s;

static uint64_t clock_read(struct env *env)
{
    (void)env;
    return now_s * UINT64_C(1000000000);
}

static void it_outlasts_an_election_but_not_a_cut(void **state)
{
    (void)state;
    static struct cluster cluster;
    static struct server server = { .cluster = &cluster, .options.command = SERVER_GATEWAY, .context.ready = true };
    static const struct env_vt vt = { .now_ns = clock_read };
    static struct env env = { .vt = &vt };
    server.env = &env;
    for (unsigned round = 0; round < 2; round++) {
        gateway_readiness_leader_heard(&server);
        now_s += 7;
        assert_null(gateway_readiness_obstacle(&server));
        now_s += 2;
        assert_non_null(gateway_readiness_obstacle(&server));
    }
    server.options.command = SERVER_METADATA;
    assert_null(gateway_readiness_obstacle(&server));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(it_outlasts_an_election_but_not_a_cut) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
