/* gateway_readiness_test - how long a gateway stays ready without a leader, on a mock clock, and when its own clock is wrong. */
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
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

static void only_the_leader_admits_a_gateway(void **state)
{
    (void)state;
    static struct cluster cluster;
    static struct server server = { .cluster = &cluster, .options.command = SERVER_GATEWAY, .context.ready = true };
    static const struct env_vt vt = { .now_ns = clock_read };
    static struct env env = { .vt = &vt };
    server.env = &env;
    gateway_readiness_require_admission(&server);
    gateway_readiness_begin(&server);
    assert_false(gateway_readiness_holds(&server));
    for (unsigned second = 0; second < 10; second++) { /* a follower has heard a copy first */
        gateway_readiness_leader_heard(&server);
        now_s++;
        gateway_readiness_id_refused(&server);
        assert_true(gateway_readiness_holds(&server));
    }
    now_s += 3;
    gateway_readiness_id_refused(&server);
    assert_true(atomic_load(gateway_readiness_unadmitted(&server)));
    assert_non_null(gateway_readiness_obstacle(&server));
    gateway_readiness_leader_heard(&server);
    assert_true(gateway_readiness_holds(&server));
}

static void the_majority_of_the_voters_says_whose_clock_is_wrong(void **state)
{
    (void)state;
    struct {
        unsigned count;
        int64_t leads[5], verdict;
    } cases[] = {
        { 1, { 60 }, 60 },           { 3, { 60, 0, 61 }, 60 }, /* its own voter agrees with it */
        { 3, { -60, 0, -61 }, -60 },                           /* likewise */
        { 3, { 0, -60, 0 }, 0 },                               /* another machine is wrong */
        { 3, { 60, -60, 0 }, 0 },                              /* two others are, in opposite directions */
        { 2, { 60, 0 }, 0 },                                   /* nobody can tell */
        { 2, { 0, -60 }, 0 },        { 4, { 60, 60, 0, 60 }, 60 }, { 5, { 0, 60, 0, 60, 0 }, 0 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(cluster_clock_majority_lead(cases[i].leads, cases[i].count), cases[i].verdict);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_outlasts_an_election_but_not_a_cut),
        cmocka_unit_test(only_the_leader_admits_a_gateway),
        cmocka_unit_test(the_majority_of_the_voters_says_whose_clock_is_wrong),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
