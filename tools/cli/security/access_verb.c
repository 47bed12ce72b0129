/* `cairn access` */
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

#define DAY_S 86400

/* Tenants choose some of these texts. */
static void cell_print(const char *first, const char *second, int width)
{
    char *text = mem_format("%s%s%s", first, *first != '\0' && *second != '\0' ? " " : "", second);
    format_key(text, strlen(text));
    (void)printf("%*s", width > 0 ? (width > (int)strlen(text) ? width - (int)strlen(text) : 0) + 2 : 0, "");
    mem_free(text);
}

static void statement_print(const json_t *row, int width)
{
    char number[FORMAT_AMOUNT_BYTES] = "-";
    if (format_number(row, "statement") > 0) {
        (void)snprintf(number, sizeof(number), "%lld", format_number(row, "statement"));
    }
    cell_print(number, format_text(row, "sid"), width);
}

static void access_print(const json_t *rows)
{
    size_t index;
    json_t *row;
    (void)printf("%-28s  %-30s  %-28s  %-28s  %s\n", "WHO", "MAY", "ON", "BY", "STATEMENT");
    json_array_foreach(rows, index, row) {
        const json_t *may = json_object_get(row, "may");
        int len = 0;
        cell_print(format_text(row, "kind"), format_text(row, "name"), 28);
        for (size_t i = 0; i < json_array_size(may); i++) {
            len += printf("%s%s", i > 0 ? "," : "", json_string_value(json_array_get(may, i)));
        }
        (void)printf("%*s", 32 - len, "");
        cell_print(format_text(row, "on"), "", 28);
        cell_print(format_text(row, "by"), format_text(row, "policy"), 28);
        statement_print(row, 0);
        (void)printf("%s\n", format_flag(row, "conditional") ? "  (under conditions)" : "");
    }
}

static void unused_print(const json_t *json)
{
    const json_t *rows = json_object_get(json, "unused");
    size_t index;
    json_t *row;
    (void)printf("Keys and roles that were not used for %s:", COUNT_OF(format_number(json, "unused_seconds") / DAY_S, "day"));
    if (!format_flag(json, "noted_long_enough")) {
        const char *since = json_string_value(json_object_get(json, "noted_since"));
        (void)printf(" not known yet, as %s%s.\n", since != NULL ? "use has been recorded only since " : "no use has been recorded",
                     since != NULL ? since : "");
        return;
    }
    if (json_array_size(rows) == 0) {
        (void)printf(" none.\n");
        return;
    }
    (void)printf("\n%-30s  %-20s  %-8s  %-24s  %s\n", "WHAT", "USER", "STATE", "CREATED", "LAST USED");
    json_array_foreach(rows, index, row) {
        cell_print(format_text(row, "kind"), format_text(row, "name"), 30);
        (void)printf("%-20s  %-8s  %-24s  %s\n", format_text(row, "user"), format_text(row, "state"), format_text(row, "created"),
                     format_text(row, "last_used"));
    }
}

static void broad_print(const json_t *rows)
{
    size_t index;
    json_t *row;
    if (json_array_size(rows) == 0) {
        (void)printf("Broad policies: none.\n");
        return;
    }
    (void)printf("Broad policies:\n%-32s  %-20s  %-16s  %s\n", "OF", "OWN POLICY", "STATEMENT", "FINDING");
    json_array_foreach(rows, index, row) {
        cell_print(format_text(row, "kind"), format_text(row, "name"), 32);
        cell_print(*format_text(row, "policy") != '\0' ? format_text(row, "policy") : "-", "", 20);
        statement_print(row, 16);
        cell_print(format_text(row, "finding"), format_flag(row, "conditional") ? "(under conditions)" : "", 0);
        if (json_is_string(json_object_get(row, "action"))) {
            (void)printf(": %s", format_text(row, "action"));
        }
        if (json_object_get(row, "attached") != NULL) {
            (void)printf("; attached to %lld", format_number(row, "attached"));
        }
        (void)putchar('\n');
    }
}

static void format_report(const json_t *json)
{
    const json_t *access = json_object_get(json, "access"), *broad = json_object_get(json, "broad");
    const bool has_unused = json_object_get(json, "unused") != NULL;
    if (access != NULL) {
        access_print(access);
    }
    if (format_flag(json, "acls_can_publish")) {
        (void)puts("Object ACLs can also make single objects public. This report does not read them.");
    }
    if (has_unused) {
        (void)printf("%s", access != NULL ? "\n" : "");
        unused_print(json);
    }
    if (broad != NULL) {
        (void)printf("%s", access != NULL || has_unused ? "\n" : "");
        broad_print(broad);
    }
}

static enum errc part_add(const struct command_call *call, const char *path, const char *value, json_t *report, struct error *e)
{
    json_t *part = NULL;
    char *escaped = admin_escape(value);
    char *target = mem_format("/admin/v1/access/%s%s", path, escaped);
    const enum errc rc = admin_pages_join(&call->connection, target, &part, e);
    (void)json_object_update_new(report, part);
    mem_free(target);
    mem_free(escaped);
    return rc;
}

int access_report_command(const struct command_call *call)
{
    const char *unused_for = command_value(call, "--unused-for");
    const bool broad = command_has(call, "--broad");
    struct error e = ERROR_INIT;
    const bool is_usual = !command_has(call, "--bucket") && unused_for == NULL && !broad;
    json_t *json = json_object();
    enum errc rc = command_has(call, "--bucket") ? part_add(call, "bucket?name=", command_value(call, "--bucket"), json, &e) : ERRC_OK;
    if (rc == ERRC_OK && (is_usual || unused_for != NULL)) {
        rc = part_add(call, "unused?since=", is_usual ? "90d" : unused_for, json, &e);
    }
    rc = rc == ERRC_OK && (is_usual || broad) ? part_add(call, "broad", "", json, &e) : rc;
    if (rc != ERRC_OK) {
        json_decref(json);
        return admin_fail(&e);
    }
    return admin_answer_print(call, json, format_report);
}
