/* `cairn ca` */
#include "common/base/duration.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define WAIT_S_MAX 86400

static bool is_complete(const json_t *json)
{
    return cluster_is(json, "phase", "settled") && json_array_size(json_object_get(json, "waiting_for")) == 0;
}

static void format_authority(const json_t *json)
{
    const json_t *names = json_object_get(json, "waiting_for");
    (void)printf("Generation   %lld\nDays left    %lld\nPhase        %s\n", format_number(json, "generation"),
                 format_number(json, "days_left"), format_text(json, "phase"));
    for (size_t i = 0; i < json_array_size(names); i++) {
        (void)printf("%-12s %s\n", i == 0 ? "Waiting for" : "", json_string_value(json_array_get(names, i)));
    }
}

int ca_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    uint64_t wait_s = command_has(call, "--wait") ? (uint64_t)duration_seconds(command_value(call, "--wait"), WAIT_S_MAX) : 0;
    if (command_has(call, "--wait") && wait_s == 0) {
        return admin_usage_fail("--wait must be a duration of at most a day, such as 10m");
    }
    json_t *json = NULL;
    enum errc rc = command_is(call, "rotate") ? cluster_post(&call->connection, "/admin/v1/ca/rotate", json_object(), &json, &e)
                                              : admin_request(&call->connection, "GET", "/admin/v1/ca", NULL, &json, &e);
    /* Once the cluster has answered, a failure only means waiting longer: the leader may change during a rotation. */
    const time_t deadline = rc == ERRC_OK ? time(NULL) + (time_t)wait_s : 0;
    while (time(NULL) < deadline && (rc != ERRC_OK || !is_complete(json))) {
        json_decref(json);
        json = NULL;
        error_clear(&e);
        (void)sleep(1);
        rc = admin_request(&call->connection, "GET", "/admin/v1/ca", NULL, &json, &e);
    }
    if (rc != ERRC_OK) {
        return admin_fail(&e);
    }
    bool has_timed_out = wait_s > 0 && !is_complete(json);
    (void)admin_answer_print(call, json, format_authority);
    if (has_timed_out) {
        (void)fprintf(stderr, "cairn: the rotation is not complete yet. Start or remove the processes that it is waiting for\n");
    }
    return has_timed_out ? EXIT_FAILED : 0;
}
