#include "tools/cli/top/top_verb.h"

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

static const char help[] =
    "Usage: cairn top [--interval TIME] [--once] [OPTION]...\n"
    "Show health, requests, disks and jobs in 80 columns, anew every two seconds; q ends it. Of a cluster give --admin the admin\n"
    "ports of voters and of all gateways: requests are the sum of those that it names.\n"
    "  --interval TIME    between two pictures, as 5s or 1m\n"
    "  --once             print one picture after one interval, and end; so does --json, and output that goes to no terminal\n";

struct top {
    const struct admin_options *options;
    unsigned interval_s;
    json_t *sample, *picture;
    char time[32];
    struct top_lines lines;
};

static enum errc picture_renew(struct top *top, struct error *e)
{
    json_t *sample = NULL;
    struct tm parts;
    enum errc rc = top_sample_take(top->options, &sample, e);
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
    if (top->options->json) {
        return admin_answer_print(top->options, json_incref(top->picture), NULL);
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
        (void)fputs("cairn: this kind of terminal is not known here: try TERM=xterm, or --once\n", stderr);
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

int admin_top_run(int argc, char **argv)
{
    const char *interval = NULL;
    bool once = false;
    const struct admin_own_option own[] = { { "--interval", &interval, NULL }, { "--once", NULL, &once }, { NULL, NULL, NULL } };
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    unsigned interval_s = interval != NULL ? (unsigned)duration_seconds(interval, INTERVAL_S_MAX) : INTERVAL_S;
    if (options.argument_count != 0 || interval_s == 0) {
        return admin_usage_fail(interval_s == 0 ? "--interval wants a time from 1s to 1h" : "top takes no argument");
    }
    int status = admin_keys_check(&options);
    if (status != 0) {
        return status;
    }
    struct top *top = mem_zalloc(sizeof(*top));
    top->options = &options;
    top->interval_s = interval_s;
    status = top_run(top, once || options.json || isatty(STDOUT_FILENO) != 1 || isatty(STDIN_FILENO) != 1);
    json_decref(top->sample);
    json_decref(top->picture);
    mem_free(top);
    return status;
}
