/* `cairn ca` */
#include "common/base/duration.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"
#include "tools/cli/keys/key_verbs.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define WAIT_S_MAX 86400

static const char help[] =
    "Usage: cairn ca status|rotate [--wait TIME] [OPTION]...\n"
    "The certificate authority signs the certificates with which the processes of a cluster authenticate each other.\n"
    "status  show when it expires, and how far a rotation has come\n"
    "rotate  replace it while the cluster serves. The rotation waits for every process that has not been removed.\n"
    "        Unused join tokens become invalid; the recovery file stays valid\n"
    "  --wait TIME        return when the rotation is complete; fail after TIME, such as 90s or 10m\n";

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

int ca_command_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    int status = cluster_verb_begin(argc, argv, (const struct admin_own_option[]){ { NULL, NULL, NULL } }, help, &options);
    if (status >= 0) {
        return status;
    }
    const char *action = options.argument_count == 1 ? options.arguments[0] : "";
    bool rotates = strcmp(action, "rotate") == 0;
    uint64_t wait_s = options.wait != NULL ? (uint64_t)duration_seconds(options.wait, WAIT_S_MAX) : 0;
    if ((!rotates && strcmp(action, "status") != 0) || (options.wait != NULL && wait_s == 0) || options.dry_run) {
        return admin_usage_fail("usage: cairn ca status | rotate, optionally with --wait and a time such as 10m");
    }
    json_t *json = NULL;
    enum errc rc = rotates ? cluster_post(&options, "/admin/v1/ca/rotate", json_object(), &json, &e)
                           : admin_request(&options, "GET", "/admin/v1/ca", NULL, &json, &e);
    /* Once the cluster has answered, a failure only means waiting longer: the leader may change during a rotation. */
    const time_t deadline = rc == ERRC_OK ? time(NULL) + (time_t)wait_s : 0;
    while (time(NULL) < deadline && (rc != ERRC_OK || !is_complete(json))) {
        json_decref(json);
        json = NULL;
        error_clear(&e);
        (void)sleep(1);
        rc = admin_request(&options, "GET", "/admin/v1/ca", NULL, &json, &e);
    }
    if (rc != ERRC_OK) {
        return admin_fail(&e);
    }
    bool has_timed_out = wait_s > 0 && !is_complete(json);
    (void)admin_answer_print(&options, json, format_authority);
    if (has_timed_out) {
        (void)fprintf(stderr, "cairn: the rotation is not complete yet. Start or remove the processes that it is waiting for\n");
    }
    return has_timed_out ? EXIT_FAILED : 0;
}
