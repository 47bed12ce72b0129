/* `cairn status`: once, or until all is whole. */
#include "common/base/duration.h"
#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"
#include "tools/cli/cluster/status_screen.h"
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

/* A suggested command can be pasted: it names the server and the credentials as this one did. The caller frees the result. */
static char *connection_words(const struct command_call *call)
{
    struct enc words = ENC_INIT;
    for (unsigned i = 0; i < call->given_count; i++) {
        const struct command_given *given = &call->given[i];
        if (command_option_find(command_table, slice_str(given->option->name)) == given->option) {
            enc_format(&words, " %s ", given->option->name);
            typed_text_shell_word(&words, given->value);
        }
    }
    enc_u8(&words, 0);
    return (char *)words.data;
}

static void advice_print(const char *label, const json_t *list, const char *connection)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        char *command = status_screen_command(json_array_get(list, i), connection);
        (void)printf("\n%s: %s\n  %s\n", label, format_text(json_array_get(list, i), "text"), command);
        mem_free(command);
    }
}

static int status_print(const struct command_call *call, json_t *json)
{
    if (call->json) {
        return admin_answer_print(call, json, format_status);
    }
    json_auto_t *shown = terminal_escaped(json);
    char *connection = connection_words(call);
    if (command_has(call, "--verbose")) {
        format_status(shown);
        advice_print("Notice", json_object_get(shown, "notices"), connection);
        advice_print("Problem", json_object_get(shown, "problems"), connection);
    } else {
        struct enc text = status_screen_make(shown, screen_columns(), connection);
        (void)printf("%.*s", (int)text.len, (const char *)text.data);
        enc_free(&text);
    }
    mem_free(connection);
    json_decref(json);
    return 0;
}

/* Without a leader there is no status, but that is a verdict too. */
static int status_fail(const struct command_call *call, const struct error *e)
{
    if (call->json || command_has(call, "--verbose") || strstr(e->text, "the metadata has no leader") == NULL) {
        (void)fprintf(stderr, "cairn: %s\n", e->text);
        return EXIT_FAILED;
    }
    struct screen screen = { ENC_INIT, screen_columns(), STATUS_LINES_MAX };
    screen_paragraph(&screen, "cairn: ", 2, STATUS_LINES_MAX, "%s", e->text);
    screen_paragraph(&screen, "  ", 2, STATUS_LINES_MAX, "Reads and writes fail wherever no leader is reached.");
    (void)fprintf(stderr, "%.*s", (int)screen.text.len, (const char *)screen.text.data);
    enc_free(&screen.text);
    return EXIT_FAILED;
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
        return status_fail(call, &e);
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
        (void)snprintf(text, size, "%s may be missing shards: 'cairn fsck' checks this",
                       COUNT_OF(format_number(json, "disks_in_doubt"), "disk"));
    } else if (degraded > 0 || out > 0) {
        (void)snprintf(text, size, "%s degraded, %s out of service", COUNT_WITH(degraded, "stripe is", "stripes are"),
                       COUNT_WITH(out, "disk is", "disks are"));
    } else if (format_number(json, "metadata_replicas_behind") > 0) {
        (void)snprintf(
            text, size, "%s offline or behind",
            COUNT_WITH(format_number(json, "metadata_replicas_behind"), "copy of the metadata is", "copies of the metadata are"));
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
