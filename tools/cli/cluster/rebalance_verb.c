/* `cairn rebalance` */

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/worker_format.h"

#include <stdio.h>
#include <time.h>

#define PLAN_POLL_NS 500000000
#define PLAN_POLLS 60

static void format_rebalance(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    (void)printf("Rebalancing   %s%s\n", format_flag(json, "planning") ? "a new plan is due in a few seconds, " : "",
                 format_flag(json, "stopped")  ? "stopped: run 'cairn rebalance start' to continue"
                 : format_flag(json, "paused") ? "waiting, because repair is paused"
                                               : "running");
    (void)printf("To move       %s of %s, %s", COUNT_OF(format_number(json, "shards_to_move"), "shard"),
                 COUNT_OF(format_number(json, "extents_to_move"), "extent"), format_bytes(format_number(json, "bytes_to_move"), amount));
    format_eta(json);
    (void)printf("\nMoved         %s, %s since the leader started; %s failed\n", COUNT_OF(format_number(json, "moved_shards"), "shard"),
                 format_bytes(format_number(json, "moved_bytes"), amount), COUNT_OF(format_number(json, "failed_extents"), "attempt"));
    format_workers(json);
    format_forecast(json);
}

static void format_rebalance_change(const json_t *json)
{
    (void)printf("Rebalancing is %s.\n", format_flag(json, "stopped") ? "stopped" : "running");
}

/* Right after a node or a disk came the answer would be that nothing is to move: the plan is waited for. */
int rebalance_plan_command(const struct command_call *call)
{
    const struct timespec pause = { .tv_nsec = PLAN_POLL_NS };
    json_t *json = NULL;
    struct error e = ERROR_INIT;
    for (unsigned i = 0; i < PLAN_POLLS; i++) {
        if (admin_request(&call->connection, "GET", "/admin/v1/rebalance", NULL, &json, &e) != ERRC_OK) {
            return admin_fail(&e);
        }
        if (!format_flag(json, "planning")) {
            break;
        }
        (void)nanosleep(&pause, NULL); /* woken early: it is asked a little sooner */
        json_decref(json);
        json = NULL;
    }
    return json != NULL ? admin_answer_print(call, json, format_rebalance) : rebalance_status_command(call);
}

int rebalance_status_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/rebalance", NULL, format_rebalance);
}

int rebalance_change_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/rebalance", admin_action_body(call),
                            command_has(call, "--dry-run") ? format_rebalance : format_rebalance_change);
}
