/* `cairn machine`, and `cairn zone ok-to-stop` */
#include "common/base/duration.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/disk_format.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WAIT_S_MAX (365 * 86400)
#define NS_PER_S   UINT64_C(1000000000)
#define ROW_FORMAT "%-*s  %-11s  %-8s  %7s  %10s  %10s  %-8s  %s\n"

static const char *first_text(const json_t *machine, const char *name)
{
    const json_t *processes = json_object_get(machine, "processes");
    for (size_t i = 0; i < json_array_size(processes); i++) {
        const char *text = format_text(json_array_get(processes, i), name);
        if (text[0] != '\0') {
            return text;
        }
    }
    return "-";
}

static void machine_print(const json_t *machine, int name_width)
{
    const json_t *disks = json_object_get(machine, "disks");
    const bool is_witness = format_flag(machine, "witness");
    const bool has_space = json_object_get(machine, "size_bytes") != NULL && !is_witness; /* an older server does not say */
    unsigned online = 0;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        online += format_flag(json_array_get(disks, i), "online");
    }
    char counts[FORMAT_AMOUNT_BYTES], size[FORMAT_AMOUNT_BYTES], room[FORMAT_AMOUNT_BYTES];
    (void)snprintf(counts, sizeof(counts), "%u/%u", online, (unsigned)json_array_size(disks));
    (void)printf(ROW_FORMAT, name_width, format_text(machine, "name"), format_text(machine, "state"), format_text(machine, "metadata"),
                 is_witness ? "witness" : counts, has_space ? format_bytes(format_number(machine, "size_bytes"), size) : "-",
                 has_space && online > 0 ? format_bytes(format_number(machine, "free_bytes"), room) : "-", first_text(machine, "version"),
                 first_text(machine, "zone"));
}

static void format_machines(const json_t *json)
{
    const json_t *machines = json_object_get(json, "machines");
    int name_width = (int)strlen("NAME");
    for (size_t i = 0; i < json_array_size(machines); i++) {
        const int len = (int)strlen(format_text(json_array_get(machines, i), "name"));
        name_width = len > name_width ? len : name_width;
    }
    (void)printf(ROW_FORMAT, name_width, "NAME", "STATE", "METADATA", "DISKS", "SIZE", "FREE", "VERSION", "ZONE");
    for (size_t i = 0; i < json_array_size(machines); i++) {
        machine_print(json_array_get(machines, i), name_width);
    }
    char usable[FORMAT_AMOUNT_BYTES];
    (void)printf("\nNew buckets use %s, for a usable capacity of %s.\n", format_text(json, "erasure"),
                 format_bytes(format_number(json, "usable_bytes"), usable));
    if (format_flag(json, "shares_filesystem")) {
        (void)puts("Some disks share a file system, whose space counts once in that figure.");
    }
}

int machine_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/machines", NULL, format_machines);
}

static void format_verdict(const json_t *json)
{
    const json_t *reasons = json_object_get(json, "reasons");
    (void)printf(format_flag(json, "ok") ? "%s can be stopped.\n" : "Do not stop %s now:\n", format_text(json, "name"));
    for (size_t i = 0; i < json_array_size(reasons); i++) {
        (void)printf("  %s\n", json_string_value(json_array_get(reasons, i)));
    }
}

static int verdict_await(const struct command_call *call, const char *target, uint64_t seconds)
{
    const uint64_t until_ns = env_now_ns(env_real()) + seconds * NS_PER_S;
    for (;; (void)sleep(1)) {
        struct error e = ERROR_INIT;
        json_auto_t *verdict = NULL;
        const enum errc rc = admin_request(&call->connection, "GET", target, NULL, &verdict, &e);
        const bool may_change = (rc == ERRC_OK && !format_flag(verdict, "ok")) || rc == ERRC_IO || rc == ERRC_UNAVAILABLE;
        if (may_change && env_now_ns(env_real()) < until_ns) {
            continue;
        }
        if (rc != ERRC_OK) {
            return admin_fail(&e);
        }
        (void)admin_answer_print(call, json_incref(verdict), format_verdict);
        return format_flag(verdict, "ok") ? 0 : EXIT_FAILED;
    }
}

static int verdict_ask(const struct command_call *call, const char *route)
{
    const char *wait = command_value(call, "--wait");
    const uint64_t seconds = wait != NULL ? duration_seconds(wait, WAIT_S_MAX) : 0;
    if (wait != NULL && seconds == 0) {
        return admin_usage_fail("--wait must be a duration, such as 90s, 10m or 2h");
    }
    char *name = admin_escape(call->arguments[0]);
    char *target = mem_format("/admin/v1/%s/ok-to-stop?name=%s", route, name);
    const int status = verdict_await(call, target, seconds);
    mem_free(target);
    mem_free(name);
    return status;
}

int machine_ok_to_stop_command(const struct command_call *call)
{
    return verdict_ask(call, "machines");
}

int zone_ok_to_stop_command(const struct command_call *call)
{
    return verdict_ask(call, "zones");
}

static json_t *change_body(const struct command_call *call)
{
    return json_pack("{s:s,s:b,s:b}", "name", call->arguments[0], "dry_run", command_has(call, "--dry-run"), "force",
                     command_has(call, "--force"));
}

static void format_replacement(const json_t *json)
{
    const char *name = format_text(json, "name");
    if (format_flag(json, "dry_run")) {
        (void)printf("%s can be replaced. Nothing was changed.\n", name);
        return;
    }
    (void)printf("Start the usual command on a machine with the name %s and empty disks, unless it is waiting already.\n"
                 "Its data is then rebuilt from the other machines. Follow this with 'cairn status --wait 12h'.\n",
                 name);
}

int machine_replace_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/machines/replace", change_body(call), format_replacement);
}

static void format_removal(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const bool is_dry_run = format_flag(json, "dry_run");
    (void)printf("%s (%s) %s move from %s to the other machines.\n", COUNT_OF(format_number(json, "shards_to_move"), "shard"),
                 format_bytes(format_number(json, "bytes_to_move"), amount), is_dry_run ? "would" : "will", format_text(json, "name"));
    format_forecast(json);
    if (!is_dry_run) {
        (void)printf("If it is running, leave it on: it stops by itself. It is removed when 'cairn machine list' no longer shows it.\n");
    }
}

int machine_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/machines/remove", change_body(call), format_removal);
}
