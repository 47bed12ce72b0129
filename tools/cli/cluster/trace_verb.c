/* `cairn trace`: asks every gateway that --admin names, again and again, for the access lines behind the last one seen. */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/terminal.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define POLL_MS 200

static atomic_bool stopped;

struct source {
    const struct command_call *call;
    struct connection connection; /* with one address */
    bool begun, silent, more;
    json_int_t instance, last;
};

static void on_signal(int number)
{
    (void)number;
    atomic_store(&stopped, true);
}

static const char *text_of(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL && text[0] != '\0' ? text : "-";
}

static void time_print(long long ms)
{
    char text[32];
    struct tm parts;
    time_t seconds = (time_t)(ms / 1000);
    (void)gmtime_r(&seconds, &parts);
    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
    (void)printf("%s.%03lldZ", text, ms % 1000);
}

static void text_print(const char *text)
{
    format_key(text, strlen(text));
}

/* What may be of any length comes last: columns stay columns. */
static void line_print(const json_t *line)
{
    char received[FORMAT_AMOUNT_BYTES];
    char sent[FORMAT_AMOUNT_BYTES];
    time_print(format_number(line, "time_ms"));
    (void)printf("  %3lld  %-24s  %10.3f ms  in %10s  out %10s  ", format_number(line, "status"), text_of(line, "op"),
                 (double)format_number(line, "us") / 1000, format_bytes(format_number(line, "received"), received),
                 format_bytes(format_number(line, "sent"), sent));
    text_print(text_of(line, "bucket"));
    (void)putchar('/');
    text_print(text_of(line, "key"));
    (void)printf("  %s  %s  %s%s\n", text_of(line, "principal"), text_of(line, "peer"), text_of(line, "code"),
                 json_is_true(json_object_get(line, "cut")) ? "  (cut)" : "");
}

static void dropped_print(const struct source *source, long long dropped)
{
    if (source->call->json) {
        (void)printf("{\"gateway\":\"%s\",\"dropped\":%lld}\n", source->connection.admins[0], dropped);
    } else {
        (void)printf("# %s: %lld lines were dropped: they came faster than they were read\n", source->connection.admins[0], dropped);
    }
}

static void lines_print(const struct source *source, const json_t *answer)
{
    size_t index;
    json_t *line;
    if (format_number(answer, "dropped") > 0) {
        dropped_print(source, format_number(answer, "dropped"));
    }
    json_array_foreach(json_object_get(answer, "lines"), index, line) {
        if (source->call->json) {
            (void)json_object_set_new(line, "gateway", json_string(source->connection.admins[0]));
            terminal_json_print(line, stdout, JSON_COMPACT | JSON_PRESERVE_ORDER);
            (void)putchar('\n');
        } else {
            terminal_format(line, line_print);
        }
    }
}

/* `begin`: no line of before. */
static char *target_of(const struct source *source, bool begin)
{
    char *bucket = command_has(source->call, "--bucket") ? admin_escape(command_value(source->call, "--bucket")) : NULL;
    char *status = command_has(source->call, "--status") ? admin_escape(command_value(source->call, "--status")) : NULL;
    char *after = begin ? mem_strdup("") : mem_format("after=%lld&", (long long)source->last);
    char *target = mem_format("/admin/v1/trace?%s%s%s%s%s%s", after, bucket != NULL ? "bucket=" : "", bucket != NULL ? bucket : "",
                              bucket != NULL && status != NULL ? "&" : "", status != NULL ? "status=" : "",
                              status != NULL ? status : "");
    mem_free(after);
    mem_free(bucket);
    mem_free(status);
    return target;
}

static enum errc source_ask(struct source *source, struct error *e)
{
    json_t *answer = NULL;
    char *target = target_of(source, !source->begun);
    enum errc rc = admin_request(&source->connection, "GET", target, NULL, &answer, e);
    mem_free(target);
    if (rc != ERRC_OK) {
        return rc;
    }
    json_int_t instance = json_integer_value(json_object_get(answer, "instance"));
    if (source->begun && instance != source->instance) { /* started anew: its lines begin with 1 */
        source->last = 0;
    } else {
        lines_print(source, answer);
        source->last = json_integer_value(json_object_get(answer, "last"));
        source->more = json_is_true(json_object_get(answer, "more"));
    }
    source->begun = true;
    source->instance = instance;
    json_decref(answer);
    return ERRC_OK;
}

/* One round; false: no gateway answers. *ret_more: one of them has more to show at once. */
static bool sources_ask(struct source *sources, unsigned count, bool *ret_more)
{
    unsigned answered = 0;
    *ret_more = false;
    for (unsigned i = 0; i < count && !atomic_load(&stopped); i++) {
        struct error e = ERROR_INIT;
        sources[i].more = false;
        enum errc rc = source_ask(&sources[i], &e);
        *ret_more = *ret_more || sources[i].more;
        answered += rc == ERRC_OK ? 1 : 0;
        if (rc != ERRC_OK && !sources[i].silent) {
            (void)fprintf(stderr, "cairn: %s\n", e.text);
        }
        sources[i].silent = rc != ERRC_OK;
    }
    (void)fflush(stdout);
    return answered > 0 || atomic_load(&stopped);
}

int trace_command(const struct command_call *call)
{
    const struct timespec span = { .tv_nsec = POLL_MS * 1000000 };
    struct source *sources = mem_zalloc(call->connection.admin_count * sizeof(*sources));
    for (unsigned i = 0; i < call->connection.admin_count; i++) {
        sources[i].call = call;
        sources[i].connection = connection_only(&call->connection, i);
    }
    const struct sigaction action = { .sa_handler = on_signal };
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    bool ok = true;
    while (ok && !atomic_load(&stopped)) {
        bool more;
        ok = sources_ask(sources, call->connection.admin_count, &more);
        if (ok && !more) {
            (void)nanosleep(&span, NULL); /* woken early: it is asked a little sooner */
        }
    }
    mem_wipe(sources, call->connection.admin_count * sizeof(*sources));
    mem_free(sources);
    return ok && ferror(stdout) == 0 ? 0 : EXIT_FAILED;
}
