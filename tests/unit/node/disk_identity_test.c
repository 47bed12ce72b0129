/* A directory that holds another disk than the one that is expected there, or one of another cluster, is left alone. */
#include "tests/lib/node_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void left_alone(struct node_fixture *f, const char *reason)
{
    assert_int_equal(node_fixture_start(f), DISK_FENCED);
    assert_non_null(strstr(f->client.reason, reason));
    node_fixture_stop(f);
}

static void what_belongs_elsewhere_is_left_alone(void **state)
{
    (void)state;
    struct node_fixture f;
    node_fixture_init(&f, "/tmp", NULL);
    f.client.disk.bytes[0] ^= 1;
    left_alone(&f, "not the expected disk");
    f.client.disk.bytes[0] ^= 1;
    f.client.cluster.bytes[0] ^= 1;
    left_alone(&f, "another cluster");
    f.client.cluster.bytes[0] ^= 1;
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    node_fixture_done(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(what_belongs_elsewhere_is_left_alone) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
