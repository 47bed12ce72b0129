/* `cairn rebalance` */
#include "tools/cli/admin.h"

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/worker_format.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define PLAN_POLL_NS 500000000
#define PLAN_POLLS 60

static void format_rebalance(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    (void)printf("Rebalancing   %s%s\n", format_flag(json, "planning") ? "to be planned anew in seconds, " : "", format_flag(json, "stopped") ? "stopped: 'cairn rebalance start' lets it go on"
                                       : format_flag(json, "paused") ? "waits: repair is paused"
                                                                : "at work");
    (void)printf("To move       %lld shards of %lld extents, %s, ETA ", format_number(json, "shards_to_move"),
                 format_number(json, "extents_to_move"), format_bytes(format_number(json, "bytes_to_move"), amount));
    format_eta(json);
    (void)printf("\nMoved         %lld shards, %s since the leading voter's start; %lld attempts failed\n", format_number(json, "moved_shards"),
                 format_bytes(format_number(json, "moved_bytes"), amount), format_number(json, "failed_extents"));
    format_workers(json);
    format_forecast(json);
}

static void format_rebalance_change(const json_t *json)
{
    (void)printf("Rebalancing is %s.\n", format_flag(json, "stopped") ? "stopped" : "at work");
}

/* Right after a node or a disk came the answer would be that nothing is to move: the plan is waited for. */
static int plan_print(const struct admin_options *options)
{
    const struct timespec pause = { .tv_nsec = PLAN_POLL_NS };
    json_t *json = NULL;
    struct error e = ERROR_INIT;
    for (unsigned i = 0; i < PLAN_POLLS; i++) {
        if (admin_request(options, "GET", "/admin/v1/rebalance", NULL, &json, &e) != ERRC_OK) {
            return admin_fail(&e);
        }
        if (!format_flag(json, "planning")) {
            break;
        }
        (void)nanosleep(&pause, NULL); /* woken early: it is asked a little sooner */
        json_decref(json);
        json = NULL;
    }
    return json != NULL ? admin_answer_print(options, json, format_rebalance)
                        : admin_request_print(options, "GET", "/admin/v1/rebalance", NULL, format_rebalance);
}

int admin_rebalance_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("Usage: cairn rebalance status|plan|stop [OPTION]...\n"
                     "   or: cairn rebalance start [--dry-run] [OPTION]...\n"
                     "When disks join or leave, the shards that should stand elsewhere are moved, a copy first, then the old\n"
                     "one is freed; nothing becomes less safe meanwhile.\n"
                     "status, plan  how much is to be moved, how long it will take, what has been moved; after a change of disks\n"
                     "              `plan` answers when that is known, in seconds\n"
                     "stop          leave shards where they are, unless their disk is lost or drained; also after restarts\n"
                     "start         go on; with --dry-run only say what would be moved\n%s", admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count == 1 ? options.arguments[0] : "";
    if (strcmp(verb, "plan") == 0) {
        return plan_print(&options);
    }
    if (strcmp(verb, "status") == 0) {
        return admin_request_print(&options, "GET", "/admin/v1/rebalance", NULL, format_rebalance);
    }
    if (strcmp(verb, "start") == 0 || strcmp(verb, "stop") == 0) {
        return admin_post_print(&options, "/admin/v1/rebalance", admin_action_body(&options, verb),
                                options.dry_run ? format_rebalance : format_rebalance_change);
    }
    return admin_usage_fail("usage: cairn rebalance status | plan | start [--dry-run] | stop");
}
