/* `cairn changes`: a page is printed, and acknowledged once it has left this process: after a crash it comes again. */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/journal_verb.h"
#include "tools/cli/terminal.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define POLL_MS 200
#define AWAY_MS 1000

struct feed {
    const struct command_call *call;
    const char *reader, *since;
    bool follows;
};

static atomic_bool stopped;

static void on_signal(int number)
{
    (void)number;
    atomic_store(&stopped, true);
}

static json_t *reader_body(const struct feed *feed)
{
    return admin_body_text(admin_body_text(json_object(), "bucket", feed->call->arguments[0]), "reader", feed->reader);
}

/* Takes the body. */
static enum errc post(const struct feed *feed, const char *target, json_t *body, struct error *e)
{
    json_t *answer = NULL;
    char *text = json_dumps(body, JSON_COMPACT);
    enum errc rc = text != NULL ? admin_request(&feed->call->connection, "POST", target, text, &answer, e)
                                : error_set(e, ERRC_INVALID, "a name is not UTF-8");
    json_decref(answer);
    json_decref(body);
    free(text);
    return rc;
}

static void line_print(const json_t *line)
{
    char size[FORMAT_AMOUNT_BYTES];
    const json_t *key = json_object_get(line, "key");
    bool has_principal = json_object_get(line, "principal") != NULL;
    (void)printf("%8lld  %s  %-9s %10s  %-12s ", format_number(line, "sequence"), format_text(line, "time"), format_text(line, "what"),
                 json_object_get(line, "size") != NULL ? format_bytes(format_number(line, "size"), size) : "-",
                 format_text(line, has_principal ? "principal" : "cause"));
    format_key(json_string_value(key), json_string_length(key));
    (void)printf("%s%s\n", json_object_get(line, "version_id") != NULL ? "  version " : "",
                 json_object_get(line, "version_id") != NULL ? format_text(line, "version_id") : "");
}

/* Into a file it has left when it is on the disk. */
static enum errc lines_print(const struct feed *feed, const json_t *lines, struct error *e)
{
    struct stat info;
    size_t index;
    json_t *line;
    json_array_foreach(lines, index, line) {
        if (feed->call->json) {
            terminal_json_print(line, stdout, JSON_COMPACT);
            (void)putchar('\n');
        } else {
            terminal_format(line, line_print);
        }
    }
    bool has_left = fflush(stdout) == 0 && ferror(stdout) == 0 &&
                    (fstat(STDOUT_FILENO, &info) != 0 || !S_ISREG(info.st_mode) || fdatasync(STDOUT_FILENO) == 0);
    return has_left ? ERRC_OK : error_set(e, ERRC_CANCELED, "cannot write to standard output: the next run will print these changes again");
}

static enum errc page_take(const struct feed *feed, const char *target, bool *ret_more, struct error *e)
{
    json_t *page = NULL;
    enum errc rc = admin_request(&feed->call->connection, "GET", target, NULL, &page, e);
    const json_t *lines = json_object_get(page, "changes");
    *ret_more = format_flag(page, "more");
    if (rc == ERRC_OK && json_array_size(lines) > 0 && (rc = lines_print(feed, lines, e)) == ERRC_OK) {
        json_t *body = reader_body(feed);
        (void)json_object_set(body, "cursor", json_object_get(page, "cursor"));
        rc = post(feed, "/admin/v1/changes/ack", body, e);
    }
    json_decref(page);
    return rc;
}

static enum errc pages_take(const struct feed *feed, const char *target, struct error *e)
{
    bool was_away = false;
    while (!atomic_load(&stopped)) {
        bool more = false;
        enum errc rc = page_take(feed, target, &more, e);
        bool is_away = feed->follows && (rc == ERRC_UNAVAILABLE || rc == ERRC_IO || rc == ERRC_UNSUPPORTED);
        if ((rc != ERRC_OK && !is_away) || (!more && !feed->follows)) {
            return rc;
        }
        if (is_away && !was_away) {
            (void)fprintf(stderr, "cairn: %s; retrying\n", e->text);
        }
        was_away = is_away;
        error_clear(e);
        if (is_away || !more) {
            (void)nanosleep(&(struct timespec){ .tv_sec = is_away ? AWAY_MS / 1000 : 0, .tv_nsec = is_away ? 0 : POLL_MS * 1000000 }, NULL);
        }
    }
    return ERRC_OK;
}

static int feed_run(const struct feed *feed)
{
    const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART | (int)SA_RESETHAND };
    struct error e = ERROR_INIT;
    char *bucket = admin_escape(feed->call->arguments[0]), *reader = admin_escape(feed->reader);
    char *target = mem_format("/admin/v1/changes?bucket=%s&name=%s", bucket, reader);
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    enum errc rc = post(feed, "/admin/v1/changes", admin_body_text(reader_body(feed), "since", feed->since), &e);
    rc = rc == ERRC_OK ? pages_take(feed, target, &e) : rc;
    mem_free(target);
    mem_free(reader);
    mem_free(bucket);
    return rc == ERRC_OK ? 0 : admin_fail(&e);
}

static void format_removed(const json_t *json)
{
    (void)printf("The reader %s of %s was removed.\n", format_text(json, "reader"), format_text(json, "bucket"));
}

int changes_command(const struct command_call *call)
{
    char since[ADMIN_TIME_BYTES];
    const struct feed feed = { call, command_value(call, "--reader"), admin_time_value(call, "--since", since),
                               command_has(call, "--follow") };
    if (!command_has(call, "--remove")) {
        return feed_run(&feed);
    }
    if (feed.follows || feed.since != NULL) {
        return admin_syntax_fail(call, "--remove cannot be combined with --follow or --since");
    }
    return admin_post_print(call, "/admin/v1/changes/remove", reader_body(&feed), format_removed);
}
