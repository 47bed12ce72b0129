#include "tools/cli/cluster/status_screen.h"

#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/cluster/status_findings.h"
#include "tools/cli/disk_format.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define FACT_INDENT    12
#define FACT_LINES     2
#define CAUSE_LINES    3
#define STEP_LINES     5
#define COMMAND_LINES  5
#define PROBLEMS_SHOWN 4
#define MACHINES_SHOWN 5
#define TABLE_COLUMNS  29 /* without the names */
#define FOOTER_COLUMNS 72 /* a narrower screen may need a second line for it */

struct page {
    struct screen screen;
    const json_t *status, *problems, *notices;
    const char *connection;
    size_t problems_shown, notices_shown;
    struct service_levels service;
};

char *status_screen_command(const json_t *advice, const char *connection)
{
    const char *command = format_text(advice, "command");
    const bool connects = strncmp(command, "cairn ", strlen("cairn ")) == 0 && strstr(command, " --help") == NULL;
    return mem_format("%s%s", command, connects ? connection : "");
}

static bool is_healthy(const json_t *status)
{
    return strcmp(format_text(status, "state"), "ok") == 0;
}

static long long findings_count(const json_t *findings)
{
    long long count = 0;
    for (size_t i = 0; i < json_array_size(findings); i++) {
        count += format_number(json_array_get(findings, i), "count");
    }
    return count;
}

/* ---- the verdict ---- */

static void healthy_headline_add(struct page *page)
{
    const json_t *media = json_object_get(page->status, "media");
    long long disks = json_is_array(media) ? 0 : (long long)json_array_size(json_object_get(page->status, "disks"));
    for (size_t i = 0; i < json_array_size(media); i++) {
        disks += format_number(json_array_get(media, i), "disks");
    }
    const size_t machines = json_array_size(json_object_get(page->status, "machines"));
    const long long offline = (long long)json_array_size(json_object_get(page->status, "disks_away"));
    struct enc size = ENC_INIT;
    if (machines > 0) {
        enc_format(&size, "%s, ", COUNT_OF(machines, "machine"));
    } else if (format_number(page->status, "nodes_running") > 0) {
        enc_format(&size, "%s, ", COUNT_OF(format_number(page->status, "nodes_running"), "storage node"));
    }
    enc_format(&size, "%s", COUNT_OF(disks, "disk"));
    if (offline > 0) {
        enc_format(&size, " (%lld offline)", offline);
    }
    screen_paragraph(&page->screen, "Healthy: ", 2, FACT_LINES, "%.*s, Cairn %s", (int)size.len, (const char *)size.data,
                     format_text(page->status, "version"));
    enc_free(&size);
}

static void headline_add(struct page *page)
{
    const json_t *first = json_array_get(page->problems, 0);
    const char *cause = first != NULL ? format_text(first, "cause") : "some data lacks its full redundancy";
    const char *verdict = strcmp(format_text(page->status, "state"), "unreadable data") == 0 ? "Unreadable data" : "Degraded";
    char *clause = mem_strdup(cause);
    if (clause[0] != '\0' && !isupper((unsigned char)clause[1]) && !format_flag(first, "begins_with_name")) {
        clause[0] = (char)tolower((unsigned char)clause[0]);
    }
    screen_paragraph(&page->screen, "", 2, CAUSE_LINES, "%s: %s", verdict, clause);
    mem_free(clause);
    page->problems_shown = first != NULL;
}

static void service_add(struct page *page)
{
    static const char *const sentences[][SERVICE_FAILS + 1] = {
        [SERVICE_WORKS] = { "Reads and writes work.", "Reads work. Some writes fail.", "Reads work. Writes are refused." },
        [SERVICE_PARTLY_FAILS] = { "Some reads fail. Writes work.", "Some reads and writes fail.", "Some reads fail. Writes are refused." },
        [SERVICE_FAILS] = { "Reads fail. Writes work.", "Reads fail, and so do some writes.", "Reads and writes fail." },
    };
    const bool rules_out_loss = !is_healthy(page->status) && !page->service.may_have_lost_data;
    screen_paragraph(&page->screen, "  ", 2, FACT_LINES, "%s%s", sentences[page->service.reads][page->service.writes],
                     rules_out_loss ? " No data is lost." : "");
}

/* ---- what may still fail ---- */

/* "1 machine or 2 disks". It is empty if nothing may fail. */
static struct wording losses_wording(const json_t *status, const char *of)
{
    const json_t *losses = json_object_get(json_object_get(status, "tolerance"), of);
    const long long zones = format_flag(json_object_get(status, "tolerance_basis"), "has_zones") ? format_number(losses, "zones") : 0;
    const struct {
        long long count;
        const char *noun;
    } domains[] = { { zones, "zone" }, { format_number(losses, "machines"), "machine" }, { format_number(losses, "disks"), "disk" } };
    struct wording wording = { "" };
    for (size_t i = 0; i < sizeof(domains) / sizeof(domains[0]); i++) {
        const size_t len = strlen(wording.text);
        if (domains[i].count > 0) {
            (void)snprintf(wording.text + len, sizeof(wording.text) - len, "%s%d %s%s", len > 0 ? " or " : "", (int)domains[i].count,
                           domains[i].noun, domains[i].count == 1 ? "" : "s");
        }
    }
    return wording;
}

static bool tolerance_is_known(const json_t *status)
{
    return json_is_object(json_object_get(json_object_get(status, "tolerance_basis"), "stripes"));
}

static void healthy_tolerance_add(struct page *page)
{
    static const char label[] = "  Survives  ";
    const struct wording service = losses_wording(page->status, "service"), data = losses_wording(page->status, "data");
    if (json_object_get(page->status, "tolerance") == NULL) {
        return; /* an older server */
    }
    if (!tolerance_is_known(page->status)) {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "not known until the stripes have been counted");
    } else if (data.text[0] == '\0') {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "no failure: a lost disk can lose data");
    } else if (service.text[0] == '\0') {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "the loss of %s, but may then stop", data.text);
    } else if (strcmp(service.text, data.text) != 0) {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "the loss of %s (the data: %s)", service.text, data.text);
    } else {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "the loss of %s", service.text);
    }
}

static void tolerance_add(struct page *page)
{
    const struct wording service = losses_wording(page->status, "service"), data = losses_wording(page->status, "data");
    if (!tolerance_is_known(page->status) || strcmp(format_text(page->status, "state"), "unreadable data") == 0) {
        return;
    }
    const bool serves = page->service.reads != SERVICE_FAILS && page->service.writes != SERVICE_FAILS;
    if (serves && service.text[0] != '\0') {
        screen_paragraph(&page->screen, "  ", 2, FACT_LINES, "The store still survives the loss of %s.", service.text);
    } else if (serves) {
        screen_paragraph(&page->screen, "  ", 2, FACT_LINES, "One more failure can stop the store%s.",
                         data.text[0] == '\0' ? " and lose data" : "");
    } else if (data.text[0] != '\0') {
        screen_paragraph(&page->screen, "  ", 2, FACT_LINES, "The data still survives the loss of %s.", data.text);
    } else {
        screen_paragraph(&page->screen, "  ", 2, FACT_LINES, "One more failure can lose data.");
    }
}

/* ---- what to do ---- */

/* A step may limit its command with a warning, so the command is shown only after the whole text. */
static void command_add(struct page *page, const json_t *finding, unsigned indent)
{
    const struct enc *text = &page->screen.text;
    const bool is_cut = text->len >= strlen("...\n") && memcmp(text->data + text->len - strlen("...\n"), "...\n", strlen("...\n")) == 0;
    char *command = status_screen_command(finding, page->connection);
    if (command[0] != '\0' && (is_cut || !screen_command(&page->screen, indent, COMMAND_LINES, command))) {
        (void)screen_command(&page->screen, indent, 1, "cairn status --verbose"); /* without room, the last line still names it */
    }
    mem_free(command);
}

static void step_add(struct page *page)
{
    const json_t *first = json_array_get(page->problems, 0);
    if (first != NULL) {
        screen_paragraph(&page->screen, "  ", 2, STEP_LINES, "%s", format_text(first, "step"));
        command_add(page, first, 4);
    }
}

static void other_problems_add(struct page *page)
{
    if (json_array_size(page->problems) < 2 || !screen_section(&page->screen, 1)) {
        return;
    }
    for (size_t i = 1; i < json_array_size(page->problems) && page->problems_shown < PROBLEMS_SHOWN && page->screen.lines_left > 0; i++) {
        const char *cause = json_string_value(json_object_get(json_array_get(page->problems, i), "cause"));
        if (cause != NULL) {
            screen_paragraph(&page->screen, "  Also: ", 8, FACT_LINES, "%s.", cause);
            page->problems_shown++;
        }
    }
}

static void notice_add(struct page *page)
{
    const json_t *first = json_array_get(page->notices, 0);
    if (first == NULL || !screen_section(&page->screen, 2)) {
        return;
    }
    const char *step = format_text(first, "step");
    screen_paragraph(&page->screen, "Notice: ", 2, page->screen.lines_left - 1, "%s.%s%s", format_text(first, "cause"),
                     step[0] != '\0' ? " " : "", step);
    command_add(page, first, 4);
    page->notices_shown = 1;
}

/* ---- the facts ---- */

static void machine_add(struct page *page, const json_t *machine, int name_columns)
{
    const json_t *disks = json_object_get(page->status, "disks");
    const char *name = format_text(machine, "name");
    long long total_bytes = 0, available_bytes = 0;
    unsigned count = 0, online = 0;
    for (size_t i = 0; i < json_array_size(disks) && !format_flag(page->status, "disks_abridged"); i++) {
        const json_t *disk = json_array_get(disks, i);
        if (strcmp(format_text(disk, "node"), name) == 0) {
            count++;
            online += strcmp(format_text(disk, "state"), "online") == 0 || strcmp(format_text(disk, "state"), "full") == 0;
            total_bytes += format_number(disk, "total_bytes");
            available_bytes += format_available_bytes(disk);
        }
    }
    char counts[FORMAT_AMOUNT_BYTES] = "-", used[FORMAT_AMOUNT_BYTES] = "-";
    if (count > 0) {
        (void)snprintf(counts, sizeof(counts), "%u/%u", online, count);
    }
    if (format_flag(machine, "witness")) {
        (void)snprintf(used, sizeof(used), "(witness)");
    } else if (total_bytes > 0) {
        (void)snprintf(used, sizeof(used), "%.0f%%", 100 - 100 * (double)available_bytes / (double)total_bytes);
    }
    screen_paragraph(&page->screen, "  ", 2, 1, "%-*s  %-11s  %-5s  %s", name_columns, name, format_text(machine, "state"), counts, used);
}

static int troubled_first(const void *left, const void *right)
{
    const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
    const int order = (strcmp(format_text(a, "state"), "online") == 0) - (strcmp(format_text(b, "state"), "online") == 0);
    return order != 0 ? order : strverscmp(format_text(a, "name"), format_text(b, "name"));
}

/* It is left out if all machines are online, or if their names do not fit. */
static void machines_add(struct page *page)
{
    json_auto_t *machines = format_sorted(json_object_get(page->status, "machines"), troubled_first);
    const size_t count = json_array_size(machines), shown = count > MACHINES_SHOWN ? MACHINES_SHOWN - 1 : count;
    size_t name_columns = strlen("MACHINE");
    for (size_t i = 0; i < shown; i++) {
        name_columns = MAX(name_columns, strlen(format_text(json_array_get(machines, i), "name")));
    }
    if (count == 0 || strcmp(format_text(json_array_get(machines, 0), "state"), "online") == 0 ||
        name_columns + TABLE_COLUMNS > page->screen.columns || !screen_section(&page->screen, 1 + (unsigned)MIN(count, MACHINES_SHOWN))) {
        return;
    }
    screen_paragraph(&page->screen, "  ", 2, 1, "%-*s  %-11s  %-5s  %s", (int)name_columns, "MACHINE", "STATE", "DISKS", "USED");
    for (size_t i = 0; i < shown; i++) {
        machine_add(page, json_array_get(machines, i), (int)name_columns);
    }
    if (shown < count) {
        screen_paragraph(&page->screen, "  ", 2, 1, "and %zu more: cairn machine list", count - shown);
    }
}

static void repair_add(struct page *page)
{
    static const char label[] = "  Repair    ";
    const json_t *status = page->status, *eta = json_object_get(json_object_get(status, "repair"), "eta_seconds");
    const long long degraded = format_degraded_stripes(status);
    if (degraded <= 0) {
        return;
    }
    const struct wording backlog = wording_count(degraded, "degraded stripe", "degraded stripes");
    if (format_flag(status, "repair_paused")) {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "paused, %s", backlog.text);
    } else if (json_integer_value(eta) > 0) {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "%s, about %s left", backlog.text,
                         DURATION_OF(json_integer_value(eta)));
    } else {
        screen_paragraph(&page->screen, label, FACT_INDENT, FACT_LINES, "%s", backlog.text);
    }
}

static void contents_add(struct page *page)
{
    const json_t *status = page->status, *capacity = json_object_get(status, "capacity");
    char amount[FORMAT_AMOUNT_BYTES], scheme[FORMAT_AMOUNT_BYTES];
    screen_paragraph(&page->screen, "  Stored    ", FACT_INDENT, FACT_LINES, "%s, %s in %s (%s)",
                     format_bytes(format_number(status, "bytes"), amount), COUNT_OF(format_number(status, "objects"), "object"),
                     COUNT_OF(format_number(status, "buckets"), "bucket"), format_scheme(status, scheme));
    if (json_is_object(capacity)) {
        screen_paragraph(&page->screen, "  Room      ", FACT_INDENT, FACT_LINES, "%s for new data%s",
                         format_bytes(format_number(capacity, "room_bytes"), amount),
                         format_flag(capacity, "shares_filesystem") ? " (disks share a file system)" : "");
    }
}

static void footer_add(struct page *page)
{
    const long long problems = findings_count(page->problems) - (long long)page->problems_shown;
    const long long notices = findings_count(page->notices) - (long long)page->notices_shown;
    struct enc counts = ENC_INIT;
    if (problems > 0) {
        enc_format(&counts, "%s%s", COUNT_OF(problems, "more problem"), notices > 0 ? ", " : ". ");
    }
    if (notices > 0) {
        enc_format(&counts, "%s. ", page->notices_shown > 0 ? COUNT_OF(notices, "more notice") : COUNT_OF(notices, "notice"));
    }
    enc_format(&counts, "Details: cairn status --verbose");
    (void)screen_section(&page->screen, 1); /* its lines were kept free */
    screen_paragraph(&page->screen, "", 0, page->screen.lines_left, "%.*s", (int)counts.len, (const char *)counts.data);
    enc_free(&counts);
}

/* ---- the page ---- */

static void healthy_add(struct page *page)
{
    healthy_headline_add(page);
    if (page->service.reads != SERVICE_WORKS || page->service.writes != SERVICE_WORKS) {
        service_add(page); /* a standby, for example */
    }
    healthy_tolerance_add(page);
    contents_add(page);
    notice_add(page);
}

static void troubled_add(struct page *page)
{
    headline_add(page);
    service_add(page);
    tolerance_add(page);
    step_add(page);
    other_problems_add(page);
    machines_add(page);
    if (screen_section(&page->screen, 1)) {
        repair_add(page);
        contents_add(page);
    }
}

struct enc status_screen_make(const json_t *status, unsigned columns, const char *connection)
{
    json_auto_t *problems = status_findings_problems(status), *notices = status_findings_notices(status);
    const unsigned footer_lines = 1 + (FOOTER_COLUMNS + columns - 1) / columns;
    const unsigned lines = is_healthy(status) && columns == SCREEN_COLUMNS_MAX ? STATUS_HEALTHY_LINES_MAX : STATUS_LINES_MAX;
    struct page page = {
        .screen = { ENC_INIT, columns, lines - footer_lines },
        .status = status,
        .problems = problems,
        .notices = notices,
        .connection = connection,
        .service = status_findings_service(status),
    };
    if (is_healthy(status)) {
        healthy_add(&page);
    } else {
        troubled_add(&page);
    }
    page.screen.lines_left += footer_lines;
    footer_add(&page);
    return page.screen.text;
}
