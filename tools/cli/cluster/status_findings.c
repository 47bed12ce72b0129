#include "tools/cli/cluster/status_findings.h"

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/command/command_table.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define OMISSION    "This list omits "   /* server/admin/cluster/status_advice.c; a number follows */
#define DISKS_FULL  "the disks are full" /* server_writes_refused() */
#define REPLACEMENT "cairn machine replace "

#define WORTH_TELLING_SECONDS 60

/* The problems that explain others, or whose step must come before any other. Those that are not named follow. */
static const char *const first_problems[] = { "history_forked",    "salvage_first", "zone_offline",   "machine_offline", "data_unreadable",
                                              "machine_replacing", "disks_full",    "writes_refused", "link_failing",    "disk_offline" };

static bool is_among(const json_t *row, const char *member, const char *words)
{
    return command_list_has(slice_str(words), ' ', format_text(row, member));
}

static size_t rows_among(const json_t *rows, const char *member, const char *words)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        count += is_among(json_array_get(rows, i), member, words);
    }
    return count;
}

static bool has_problem(const json_t *status, const char *ids)
{
    return rows_among(json_object_get(status, "problems"), "id", ids) > 0;
}

static const json_t *row_find(const json_t *rows, const char *member, const char *wanted)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (strcmp(format_text(json_array_get(rows, i), member), wanted) == 0) {
            return json_array_get(rows, i);
        }
    }
    return NULL;
}

static bool machine_is_down(const json_t *status, const char *name)
{
    return is_among(row_find(json_object_get(status, "machines"), "name", name), "state", "offline replacing removing");
}

/* ---- symptoms ---- */

/* `names` has strings, or objects with a "name". */
static bool all_lack_disks(const json_t *status, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const json_t *row = json_array_get(names, i);
        const char *name = json_is_string(row) ? json_string_value(row) : format_text(row, "name");
        if (!machine_is_down(status, name) && row_find(json_object_get(status, "disks_away"), "node", name) == NULL) {
            return false;
        }
    }
    return true;
}

/* The advice names the machine only in its command. */
static bool is_of_offline_zone(const json_t *status, const char *command)
{
    if (strncmp(command, REPLACEMENT, strlen(REPLACEMENT)) != 0 || !has_problem(status, "zone_offline")) {
        return false;
    }
    const json_t *machine = row_find(json_object_get(status, "machines"), "name", command + strlen(REPLACEMENT));
    return format_flag(row_find(json_object_get(status, "zones"), "name", format_text(machine, "zone")), "offline");
}

static bool is_symptom(const json_t *status, const json_t *problem)
{
    const bool has_outage = has_problem(status, "machine_offline machine_replacing disk_offline data_unreadable salvage_first");
    if (is_among(problem, "id", "machine_offline")) {
        return is_of_offline_zone(status, format_text(problem, "command"));
    }
    if (is_among(problem, "id", "metadata_behind")) {
        return has_outage && all_lack_disks(status, json_object_get(status, "voters_troubled"));
    }
    if (is_among(problem, "id", "voter_unmirrored")) {
        return has_outage && all_lack_disks(status, json_object_get(status, "voters_unmirrored"));
    }
    if (is_among(problem, "id", "writes_refused class_unwritable")) {
        const bool lacks_space = strstr(format_text(problem, "text"), DISKS_FULL) != NULL ||
                                 format_number(json_object_get(status, "machine_shortage"), "full") > 0;
        return has_problem(status, "disks_full scheme_too_wide") || (has_outage && !lacks_space);
    }
    if (is_among(problem, "id", "data_unreadable voters_missing")) {
        return has_problem(status, is_among(problem, "id", "data_unreadable") ? "machine_offline" : "machine_replacing");
    }
    if (is_among(problem, "id", "gateway_failing")) {
        return has_problem(status, "link_failing");
    }
    return has_outage && is_among(problem, "id", "medium_offline repair_running stripes_crowded");
}

/* ---- findings ---- */

/* Takes the cause and the step. */
static json_t *finding_make(json_t *cause, json_t *step, const char *command)
{
    return json_pack("{s:o,s:o,s:s,s:i}", "cause", cause, "step", step, "command", command, "count", 1);
}

/* The first sentence of every advice names the cause. */
static json_t *advice_finding(const json_t *advice)
{
    const char *text = format_text(advice, "text"), *end = strstr(text, ". ");
    if (strncmp(text, OMISSION, strlen(OMISSION)) == 0) {
        return json_pack("{s:I}", "count", (json_int_t)strtoll(text + strlen(OMISSION), NULL, 10));
    }
    size_t len = end != NULL ? (size_t)(end - text) : strlen(text);
    len -= end == NULL && len > 0 && text[len - 1] == '.';
    return finding_make(json_stringn(text, len), json_string(end != NULL ? end + 2 : ""), format_text(advice, "command"));
}

/* One of its disks may have failed long before the machine did. */
static long long machine_away_seconds(const json_t *status, const char *name)
{
    const json_t *disks = json_object_get(status, "disks_away");
    long long seconds = LLONG_MAX;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        if (strcmp(format_text(json_array_get(disks, i), "node"), name) == 0) {
            seconds = MIN(seconds, format_number(json_array_get(disks, i), "away_seconds"));
        }
    }
    return seconds < LLONG_MAX ? seconds : 0;
}

/* Replacing a machine gives up its disks, so only the help of that command is offered for copying. */
static json_t *machine_finding(const json_t *status, const json_t *advice)
{
    json_t *finding = advice_finding(advice);
    const char *command = format_text(advice, "command"), *step = format_text(finding, "step");
    if (strncmp(command, REPLACEMENT, strlen(REPLACEMENT)) != 0) {
        return finding;
    }
    const char *name = command + strlen(REPLACEMENT);
    const long long away_seconds = machine_away_seconds(status, name);
    if (away_seconds >= WORTH_TELLING_SECONDS) {
        (void)json_object_set_new(finding, "cause", json_sprintf("%s has been offline for %s", name, DURATION_OF(away_seconds)));
        (void)json_object_set_new(finding, "begins_with_name", json_true());
    }
    (void)json_object_set_new(finding, "step", json_sprintf("%.*s. Only if they are lost, see:", (int)strcspn(step, "."), step));
    (void)json_object_set_new(finding, "command", json_string(REPLACEMENT "--help"));
    return finding;
}

/* NULL if there are none. The disks of a machine that is down do not count. */
static json_t *offline_disks_cause(const json_t *status)
{
    const json_t *disks = json_object_get(status, "disks_away"), *node = NULL;
    size_t count = 0;
    bool share_node = true;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        if (!machine_is_down(status, format_text(disk, "node"))) {
            share_node = share_node && (count == 0 || json_equal(node, json_object_get(disk, "node")));
            node = json_object_get(disk, "node");
            count++;
        }
    }
    if (count > 1 && share_node && json_is_string(node)) {
        return json_sprintf("%zu disks of %s are offline", count, json_string_value(node));
    }
    return count > 0 ? json_sprintf("%s offline", COUNT_WITH(count, "disk is", "disks are")) : NULL;
}

static json_t *problem_finding(const json_t *status, const json_t *problem)
{
    if (is_among(problem, "id", "machine_offline")) {
        return machine_finding(status, problem);
    }
    if (is_among(problem, "id", "writes_refused") && strstr(format_text(problem, "text"), DISKS_FULL) != NULL) {
        return finding_make(json_string("The disks are full"), json_string("Delete objects, or add disks. To see what uses the space:"),
                            "cairn space");
    }
    json_t *finding = advice_finding(problem);
    json_t *cause = is_among(problem, "id", "data_unreadable") ? offline_disks_cause(status) : NULL;
    if (cause != NULL) {
        (void)json_object_set_new(finding, "cause", cause);
    }
    return finding;
}

/* Disks that were stopped on purpose need no replacement. */
static const char *offline_disks_step(const json_t *status)
{
    const json_t *disks = json_object_get(status, "disks_away");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        if (format_flag(json_array_get(disks, i), "maintenance")) {
            return "Start what was stopped for maintenance. To see which disks are offline and why:";
        }
    }
    return "Bring them back, or replace them. To see which and why:";
}

/* Disks that are offline together usually have one cause, such as a stopped process or a controller. */
static bool disks_fold(const json_t *status, json_t *findings)
{
    json_t *cause = rows_among(json_object_get(status, "problems"), "id", "disk_offline") > 1 ? offline_disks_cause(status) : NULL;
    if (cause != NULL) {
        (void)json_array_append_new(findings, finding_make(cause, json_string(offline_disks_step(status)), "cairn disk list --problems"));
    }
    return cause != NULL;
}

static size_t problem_rank(const json_t *problem)
{
    size_t rank = 0;
    while (rank < sizeof(first_problems) / sizeof(first_problems[0]) && !is_among(problem, "id", first_problems[rank])) {
        rank++;
    }
    return rank;
}

json_t *status_findings_problems(const json_t *status)
{
    const json_t *problems = json_object_get(status, "problems");
    const size_t ranked_count = sizeof(first_problems) / sizeof(first_problems[0]);
    json_t *findings = json_array();
    for (size_t rank = 0; rank <= ranked_count; rank++) {
        if (rank < ranked_count && strcmp(first_problems[rank], "disk_offline") == 0 && disks_fold(status, findings)) {
            continue;
        }
        for (size_t i = 0; i < json_array_size(problems); i++) {
            const json_t *problem = json_array_get(problems, i);
            if (problem_rank(problem) == rank && !is_symptom(status, problem)) {
                (void)json_array_append_new(findings, problem_finding(status, problem));
            }
        }
    }
    return findings;
}

/* ---- notices ---- */

static void notice_add(json_t *findings, size_t count, const char *one, const char *many, const char *command)
{
    if (count > 0) {
        (void)json_array_append_new(findings, finding_make(json_string(COUNT_WITH(count, one, many)), json_string(""), command));
    }
}

/* The status reports these without advice. */
static void features_add(const json_t *status, json_t *findings)
{
    static const char *const lists[][4] = {
        { "targets_failing", "event target is failing", "event targets are failing", "cairn target list" },
        { "replication_troubled", "replication is behind or failing", "replications are behind or failing", "cairn replication status" },
        { "services_failing", "outside service is failing", "outside services are failing", "cairn status --verbose" },
        { "lifecycle_asleep", "bucket has inactive lifecycle rules", "buckets have inactive lifecycle rules", "cairn lifecycle --help" },
    };
    notice_add(findings, (size_t)format_number(json_object_get(status, "journal"), "dropped"), "change was dropped from the journal unread",
               "changes were dropped from the journal unread", "cairn journal");
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        notice_add(findings, json_array_size(json_object_get(status, lists[i][0])), lists[i][1], lists[i][2], lists[i][3]);
    }
    notice_add(findings, (size_t)format_number(status, "quota_warning_count"), "quota needs attention", "quotas need attention",
               "cairn quota list");
    notice_add(findings, (size_t)format_number(status, "limit_warning_count"), "account limit is reached", "account limits are reached",
               "cairn status --verbose");
    const long long jump_seconds = format_number(status, "lifecycle_day_waits_seconds");
    if (jump_seconds > 0) {
        (void)json_array_append_new(findings, finding_make(json_sprintf("The clock has jumped by %s", DURATION_OF(jump_seconds)),
                                                           json_string("If it is correct, confirm it."), "cairn lifecycle confirm-day"));
    }
}

/* The screen has a line for the tolerance, so those notices come last. */
json_t *status_findings_notices(const json_t *status)
{
    const json_t *notices = json_object_get(status, "notices");
    json_t *findings = json_array();
    json_auto_t *last = json_array();
    features_add(status, findings);
    for (size_t i = 0; i < json_array_size(notices); i++) {
        const json_t *notice = json_array_get(notices, i);
        (void)json_array_append_new(is_among(notice, "id", "no_machine_tolerance no_zone_tolerance") ? last : findings,
                                    advice_finding(notice));
    }
    const char *key_advice = json_string_value(json_object_get(json_object_get(status, "master_key"), "advice"));
    if (key_advice != NULL) {
        (void)json_array_append_new(last,
                                    finding_make(json_string("The master key could be safer"), json_string(""), "cairn master-key status"));
    }
    (void)json_array_extend(findings, last);
    return findings;
}

/* ---- what clients see ---- */

/* `ability` is "reads" or "writes". */
static enum service_level gateways_level(const json_t *status, const char *ability)
{
    const json_t *failing = json_object_get(status, "failing_gateways"), *running = json_object_get(status, "gateways_running");
    json_int_t unable_count = 0;
    for (size_t i = 0; i < json_array_size(failing); i++) {
        unable_count += !format_flag(json_array_get(failing, i), ability);
    }
    if (json_is_integer(running) && unable_count >= json_integer_value(running)) {
        return SERVICE_FAILS;
    }
    return unable_count > 0 ? SERVICE_PARTLY_FAILS : SERVICE_WORKS;
}

static bool refuses_all_writes(const json_t *status)
{
    return json_is_string(json_object_get(status, "writes_refused")) || has_problem(status, "scheme_too_wide") ||
           json_is_false(json_object_get(json_object_get(status, "site"), "writable"));
}

struct service_levels status_findings_service(const json_t *status)
{
    const bool is_unreadable = strcmp(format_text(status, "state"), "unreadable data") == 0;
    const bool fails_some = has_problem(status, "key_service_failing access_review root_keys_differ clock_off");
    struct service_levels levels = { gateways_level(status, "reads"), gateways_level(status, "writes"), is_unreadable };
    if (fails_some || is_unreadable || has_problem(status, "tier_unreadable tier_unmarked")) {
        levels.reads = MAX(levels.reads, SERVICE_PARTLY_FAILS);
    }
    if (fails_some || has_problem(status, "class_unwritable medium_full medium_offline bucket_too_wide")) {
        levels.writes = MAX(levels.writes, SERVICE_PARTLY_FAILS);
    }
    if (refuses_all_writes(status)) {
        levels.writes = SERVICE_FAILS;
    }
    levels.may_have_lost_data |= format_flag(status, "needs_salvage") || format_flag(status, "shards_kept") ||
                                 format_number(status, "disks_in_doubt") > 0 ||
                                 has_problem(status, "history_forked voter_forked access_review tier_unreadable tier_unmarked");
    return levels;
}
