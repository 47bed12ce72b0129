/* `cairn migrate users`: shows what the server would do with MinIO's archive, asks, and then has it done. */
#include "common/base/base64.h"
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <stdlib.h>

#define ARCHIVE_BYTES_MAX (750u << 10) /* in base64, it fits the body of an admin request */

static enum errc file_read(const char *path, uint8_t bytes[ARCHIVE_BYTES_MAX + 1], size_t *ret_len, struct error *e)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (file == NULL) {
        return error_set_sys(e, errno, "cannot read '%s'", path);
    }
    *ret_len = fread(bytes, 1, ARCHIVE_BYTES_MAX + 1, file);
    const enum errc rc = ferror(file) != 0 ? error_set_sys(e, errno, "cannot read '%s'", path) : ERRC_OK;
    if (file != stdin) {
        (void)fclose(file); /* it was only read */
    }
    if (rc == ERRC_OK && *ret_len > ARCHIVE_BYTES_MAX) {
        return error_set(e, ERRC_LIMIT, "an archive can have at most %u KiB: divide its users among several", ARCHIVE_BYTES_MAX >> 10);
    }
    return rc;
}

static enum errc archive_add(json_t *body, const char *path, struct error *e)
{
    uint8_t *bytes = mem_alloc(ARCHIVE_BYTES_MAX + 1);
    size_t len = 0;
    const enum errc rc = file_read(path, bytes, &len, e);
    if (rc == ERRC_OK) {
        char *text = mem_alloc(base64_len(len) + 1);
        (void)json_object_set_new(body, "archive", json_stringn(text, base64_encode(bytes, len, text)));
        mem_free(text);
    }
    mem_free(bytes);
    return rc;
}

/* Gives the items of all pages as one report, or NULL after an error. */
static json_t *report_fetch(const struct command_call *call, json_t *body, bool is_dry_run, struct error *e)
{
    json_t *items = json_array();
    json_int_t start = 0;
    (void)json_object_set_new(body, "dry_run", json_boolean(is_dry_run));
    do {
        json_t *page = NULL;
        (void)json_object_set_new(body, "start", json_integer(start));
        char *text = json_dumps(body, JSON_COMPACT);
        const enum errc rc = admin_request(&call->connection, "POST", "/admin/v1/migration-users", text, &page, e);
        free(text);
        if (rc != ERRC_OK) {
            json_decref(items);
            return NULL;
        }
        (void)json_array_extend(items, json_object_get(page, "items"));
        start = format_number(page, "next");
        json_decref(page);
    } while (start > 0);
    return json_pack("{s:b,s:o}", "dry_run", is_dry_run, "items", items);
}

static size_t action_count(const json_t *report, const char *action)
{
    const json_t *items = json_object_get(report, "items");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(items); i++) {
        count += strcmp(format_text(json_array_get(items, i), "action"), action) == 0;
    }
    return count;
}

static void item_format(const json_t *item)
{
    const json_t *details = json_object_get(item, "details");
    (void)printf("%-7s %-8s %-*s", format_text(item, "action"), format_text(item, "kind"), json_array_size(details) > 0 ? 22 : 0,
                 format_text(item, "name"));
    for (size_t i = 0; i < json_array_size(details); i++) {
        (void)printf("%s %s", i > 0 ? ";" : "", json_string_value(json_array_get(details, i)));
    }
    (void)putchar('\n');
}

static void summary_format(const json_t *report)
{
    if (format_flag(report, "dry_run")) {
        (void)puts("Users create their own access keys only with --compat minio-exact, or with the permission cairn:OwnKeyWrite.");
    }
    (void)printf("%zu %s, %zu already here, %zu skipped, %zu not needed.\n", action_count(report, "create"),
                 format_flag(report, "dry_run") ? "to create" : "created", action_count(report, "exists"), action_count(report, "skip"),
                 action_count(report, "ignore"));
    (void)fflush(stdout); /* the question follows on standard error */
}

static void report_format(const json_t *report)
{
    const json_t *items = json_object_get(report, "items");
    (void)printf("%-7s %-8s %-22s %s\n", "ACTION", "KIND", "NAME", "DETAILS");
    for (size_t i = 0; i < json_array_size(items); i++) {
        item_format(json_array_get(items, i));
    }
    summary_format(report);
}

/* Takes the report, and returns the exit status. */
static int report_print(const struct command_call *call, json_t *report, void (*format)(const json_t *report))
{
    const bool has_skipped = action_count(report, "skip") > 0;
    const int status = admin_answer_print(call, report, format);
    return has_skipped ? EXIT_FAILED : status;
}

static int plan_apply(const struct command_call *call, json_t *body, const json_t *plan)
{
    struct error e = ERROR_INIT;
    if (!call->json) {
        terminal_format(plan, report_format);
    }
    if (dialog_ask(call, "nothing was imported", &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *report = report_fetch(call, body, false, &e);
    if (report == NULL) {
        (void)error_wrap(&e, "the import stopped, and can safely be repeated");
        return admin_fail(&e);
    }
    const bool is_as_planned = json_equal(json_object_get(plan, "items"), json_object_get(report, "items")) != 0;
    return report_print(call, report, is_as_planned ? summary_format : report_format);
}

static int archive_import(const struct command_call *call, json_t *body)
{
    struct error e = ERROR_INIT;
    if (archive_add(body, call->arguments[0], &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *plan = report_fetch(call, body, true, &e);
    if (plan == NULL) {
        return admin_fail(&e);
    }
    if (command_has(call, "--dry-run") || action_count(plan, "create") == 0) {
        return report_print(call, plan, report_format);
    }
    const int status = plan_apply(call, body, plan);
    json_decref(plan);
    return status;
}

int migrate_users_command(const struct command_call *call)
{
    if (call->json && !command_has(call, "--yes") && !command_has(call, "--dry-run")) {
        return admin_syntax_fail(call, "--json needs --dry-run or --yes");
    }
    json_t *body = admin_body_text(json_object(), "account", command_value(call, "--account"));
    body = admin_body_text(body, "root_user", command_value(call, "--root-user"));
    if (body == NULL) {
        return admin_usage_fail("--account and --root-user must be valid UTF-8");
    }
    const int status = archive_import(call, body);
    json_decref(body);
    return status;
}
