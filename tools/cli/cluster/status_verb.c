/* `cairn status`: once, or until all is whole. */
#include "common/base/duration.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"
#include "tools/cli/terminal.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define POLL_S 1
#define SPREAD_POLL_S 3 /* each look reads all groups */
#define WAIT_S_MAX (365 * 86400)

static unsigned disks_out(const json_t *json)
{
    unsigned out = 0;
    size_t index;
    json_t *disk;
    json_array_foreach(json_object_get(json, "disks"), index, disk) {
        const char *state = json_string_value(json_object_get(disk, "state"));
        out += state == NULL || (strcmp(state, "online") != 0 && strcmp(state, "full") != 0) ? 1 : 0;
    }
    return out;
}

/* Two problems end only with a script's next step: starting the gateways, or restarting the next machine with the new root keys. */
static const char *awaited_problem(const json_t *json)
{
    size_t index;
    json_t *problem;
    json_array_foreach(json_object_get(json, "problems"), index, problem)
    {
        if (strcmp(format_text(problem, "id"), "no_gateway") != 0 && strcmp(format_text(problem, "id"), "root_keys_differ") != 0) {
            return format_text(problem, "text");
        }
    }
    return "";
}

static void shell_word_print(const char *word)
{
    static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-:,=";
    const char *quote = word[strspn(word, safe)] != '\0' ? "'" : "";
    (void)printf(" %s", quote);
    for (const char *at = word; *at != '\0'; at++) {
        (void)printf("%c%s", *at, *at == '\'' ? "\\''" : "");
    }
    (void)printf("%s", quote);
}

static void connection_print(const struct command_call *call)
{
    for (unsigned i = 0; i < call->given_count; i++) {
        const struct command_given *given = &call->given[i];
        if (command_option_find(command_table, slice_str(given->option->name)) == given->option) {
            shell_word_print(given->option->name);
            shell_word_print(given->value);
        }
    }
}

/* A command can be pasted: it names the server and the credentials as this one did. */
static void advice_print(const struct command_call *call, const char *label, const json_t *list)
{
    size_t index;
    json_t *advice;
    json_array_foreach(list, index, advice)
    {
        const char *command = format_text(advice, "command");
        (void)printf("\n%s: %s\n  %s", label, format_text(advice, "text"), command);
        if (strncmp(command, "cairn ", strlen("cairn ")) == 0 && strstr(command, " --help") == NULL) {
            connection_print(call);
        }
        (void)printf("\n");
    }
}

static int status_print(const struct command_call *call, json_t *json)
{
    const int status = admin_answer_print(call, json_incref(json), format_status);
    if (!call->json) {
        json_t *shown = terminal_escaped(json);
        advice_print(call, "Notice", json_object_get(shown, "notices"));
        advice_print(call, "Problem", json_object_get(shown, "problems"));
        json_decref(shown);
    }
    json_decref(json);
    return status;
}

static const char *status_target(const struct command_call *call)
{
    return call->json ? "/admin/v1/status" : "/admin/v1/status?disks=brief";
}

static int status_show(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    if (admin_request(&call->connection, "GET", status_target(call), NULL, &json, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn: %s\n", e.text);
        return EXIT_FAILED;
    }
    return status_print(call, json);
}

/* What is waited for, in words; empty: nothing. */
static void lack_text(const json_t *json, char *text, size_t size)
{
    long long degraded = format_degraded_stripes(json);
    unsigned out = disks_out(json);
    if (format_number(json, "placement_groups") == 0) {
        (void)snprintf(text, size, "there are too few disks to write to");
    } else if (json_is_string(json_object_get(json, "writes_refused"))) {
        (void)snprintf(text, size, "writes are refused: %s", format_text(json, "writes_refused"));
    } else if (format_number(json, "disks_in_doubt") > 0) {
        (void)snprintf(text, size, "%lld disks may be missing shards: 'cairn fsck' checks this", format_number(json, "disks_in_doubt"));
    } else if (degraded > 0 || out > 0) {
        (void)snprintf(text, size, "%lld stripes are degraded, %u disks are out of service", degraded, out);
    } else if (format_number(json, "metadata_replicas_behind") > 0) {
        (void)snprintf(text, size, "%lld copies of the metadata are offline or behind", format_number(json, "metadata_replicas_behind"));
    } else {
        (void)snprintf(text, size, "%s", awaited_problem(json));
    }
}

static int status_await(const struct command_call *call, time_t seconds, bool wants_spread)
{
    struct timespec now;
    bool terminal = isatty(STDERR_FILENO) == 1;
    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* there is that clock */
    time_t until = now.tv_sec + seconds;
    for (;;) {
        char lack[2 * CONNECTION_TEXT_BYTES];
        struct timespec poll = { .tv_sec = POLL_S };
        struct error e = ERROR_INIT;
        json_t *json = NULL;
        enum errc rc = admin_request(&call->connection, "GET", status_target(call), NULL, &json, &e);
        if (rc == ERRC_DENIED || rc == ERRC_INVALID) {
            return admin_fail(&e);
        }
        if (rc == ERRC_OK) {
            json_t *shown = terminal_escaped(json);
            lack_text(shown, lack, sizeof(lack));
            json_decref(shown);
        } else { /* voters that start anew answer in a while */
            (void)snprintf(lack, sizeof(lack), "%s", e.text);
        }
        if (lack[0] == '\0' && wants_spread && cluster_spread_check(&call->connection, &e) != ERRC_OK) {
            (void)snprintf(lack, sizeof(lack), "%s", e.text);
            poll.tv_sec = SPREAD_POLL_S;
        }
        if (terminal) {
            (void)fprintf(stderr, "\r\033[K%s", lack);
        }
        if (lack[0] == '\0') {
            return status_print(call, json);
        }
        json_decref(json);
        (void)clock_gettime(CLOCK_MONOTONIC, &now);
        if (now.tv_sec >= until) {
            (void)fprintf(stderr, "%scairn: timed out waiting for a healthy store: %s\n", terminal ? "\r\033[K" : "", lack);
            return EXIT_FAILED;
        }
        (void)nanosleep(&poll, NULL); /* woken early: it is asked a little sooner */
    }
}

int status_command(const struct command_call *call)
{
    if (!command_has(call, "--wait") && command_has(call, "--spread")) {
        return admin_usage_fail("--spread requires --wait; 'cairn durability' counts crowded stripes");
    }
    if (!command_has(call, "--wait")) {
        return status_show(call);
    }
    time_t seconds = (time_t)duration_seconds(command_value(call, "--wait"), WAIT_S_MAX);
    if (seconds == 0) {
        return admin_usage_fail("--wait must be a duration, such as 90s, 10m or 2h");
    }
    return status_await(call, seconds, command_has(call, "--spread"));
}
