/* `cairn top` */
#include "common/base/duration.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/top/top_lines.h"
#include "tools/cli/top/top_picture.h"
#include "tools/cli/top/top_sample.h"

#include <curses.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define INTERVAL_S 2
#define INTERVAL_S_MAX 3600

struct top {
    const struct command_call *call;
    unsigned interval_s;
    json_t *sample, *picture;
    char time[32];
    struct top_lines lines;
};

static enum errc picture_renew(struct top *top, struct error *e)
{
    json_t *sample = NULL;
    struct tm parts;
    enum errc rc = top_sample_take(&top->call->connection, &sample, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    time_t now = time(NULL);
    (void)strftime(top->time, sizeof(top->time), "%H:%M:%S UTC", gmtime_r(&now, &parts));
    json_decref(top->picture);
    top->picture = top_picture_make(top->sample, sample);
    json_decref(top->sample);
    top->sample = sample;
    return ERRC_OK;
}

static int once_print(struct top *top)
{
    struct error e = ERROR_INIT;
    (void)sleep(top->interval_s); /* woken early: the rates are of a shorter time */
    if (picture_renew(top, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (top->call->json) {
        return admin_answer_print(top->call, json_incref(top->picture), NULL);
    }
    top_lines_make(top->picture, top->time, TOP_LINES_MAX, &top->lines);
    for (size_t i = 0; i < top->lines.count; i++) {
        (void)puts(top->lines.lines[i].text);
    }
    return 0;
}

/* What fails here is a character beyond the edge. */
static void screen_draw(struct top *top)
{
    static const attr_t looks[] = { [TOP_PLAIN] = A_NORMAL, [TOP_HEADING] = A_REVERSE, [TOP_TROUBLE] = A_BOLD };
    top_lines_make(top->picture, top->time, (size_t)LINES, &top->lines);
    (void)erase();
    for (size_t i = 0; i < top->lines.count; i++) {
        (void)wattr_set(stdscr, looks[top->lines.lines[i].look], (short)(top->lines.lines[i].look == TOP_TROUBLE), NULL);
        (void)mvaddnstr((int)i, 0, top->lines.lines[i].text, COLS);
    }
    (void)refresh();
}

/* False: the user ends it, or the terminal is gone. */
static bool interval_pass(struct top *top)
{
    uint64_t until_ns = env_now_ns(env_real()) + top->interval_s * UINT64_C(1000000000);
    for (uint64_t now_ns; (now_ns = env_now_ns(env_real())) < until_ns;) {
        screen_draw(top); /* again after each key: one of them says that the window has another size */
        timeout((int)((until_ns - now_ns) / 1000000) + 1);
        int key = getch();
        if (key == 'q' || key == 'Q' || isatty(STDIN_FILENO) != 1) {
            return false;
        }
        if (key == '\f') { /* as in other such programs: all of it anew */
            (void)clearok(curscr, TRUE);
        }
    }
    return true;
}

static int screen_run(struct top *top)
{
    struct error e = ERROR_INIT;
    SCREEN *screen = newterm(NULL, stdout, stdin);
    if (screen == NULL) {
        (void)fputs("cairn: unknown terminal type: try TERM=xterm, or --once\n", stderr);
        return EXIT_FAILED;
    }
    (void)cbreak(); /* each of these: a terminal without it does without */
    (void)noecho();
    (void)curs_set(0);
    if (getenv("NO_COLOR") == NULL && start_color() == OK && use_default_colors() == OK) {
        (void)init_pair(1, COLOR_RED, -1);
    }
    while (interval_pass(top) && picture_renew(top, &e) == ERRC_OK) {
    }
    (void)endwin();
    delscreen(screen);
    return e.code != ERRC_OK ? admin_fail(&e) : 0;
}

/* Addresses of which none answers at the start are most likely wrong; later they are news. */
static int top_run(struct top *top, bool once)
{
    struct error e = ERROR_INIT;
    if (picture_renew(top, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *silent = json_object_get(top->sample, "silent");
    if (!json_is_object(json_object_get(top->sample, "status")) && json_object_size(json_object_get(top->sample, "gateways")) == 0 &&
        json_object_size(silent) > 0) {
        (void)fprintf(stderr, "cairn: %s\n", json_string_value(json_object_iter_value(json_object_iter(silent))));
        return EXIT_FAILED;
    }
    return once ? once_print(top) : screen_run(top);
}

int top_command(const struct command_call *call)
{
    const char *interval = command_value(call, "--interval");
    unsigned interval_s = interval != NULL ? (unsigned)duration_seconds(interval, INTERVAL_S_MAX) : INTERVAL_S;
    if (interval_s == 0) {
        return admin_usage_fail("--interval must be a duration from 1s to 1h");
    }
    struct top *top = mem_zalloc(sizeof(*top));
    top->call = call;
    top->interval_s = interval_s;
    const int status = top_run(top, command_has(call, "--once") || call->json || isatty(STDOUT_FILENO) != 1 || isatty(STDIN_FILENO) != 1);
    json_decref(top->sample);
    json_decref(top->picture);
    mem_free(top);
    return status;
}
