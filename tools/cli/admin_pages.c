#include "tools/cli/admin_pages.h"

#include "common/base/mem.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/terminal.h"

#include <stdio.h>
#include <string.h>

/* Returns how many rows there have been now. */
static size_t page_print(const struct admin_pages *pages, const json_t *page, bool as_json, size_t before)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(page, pages->member), index, row) {
        if (as_json) {
            (void)printf("%s\n  ", before + index == 0 ? "" : ",");
            terminal_json_print(row, stdout, JSON_PRESERVE_ORDER);
            continue;
        }
        if (before + index == 0) { /* not before: pages without rows may come first */
            (void)printf("%s\n", pages->header);
        }
        terminal_format(row, pages->row_print);
    }
    return before + index;
}

static void end_print(const struct admin_pages *pages, const json_t *last, bool as_json, size_t rows)
{
    if (as_json) {
        (void)printf("\n]}\n");
        return;
    }
    if (rows == 0) {
        (void)printf("%s\n", pages->none != NULL ? pages->none : pages->header);
    }
    if (pages->end_print != NULL) {
        terminal_format(last, pages->end_print);
    }
}

int admin_pages_print(const struct command_call *call, const struct admin_pages *pages)
{
    struct error e = ERROR_INIT;
    int status = 0;
    char *after = mem_strdup("");
    size_t rows = 0;
    for (bool is_first = true; after != NULL && status == 0; is_first = false) {
        json_t *page = NULL;
        char *target = mem_format("%safter=%s", pages->target, after);
        status = admin_request(&call->connection, "GET", target, NULL, &page, &e) == ERRC_OK ? 0 : admin_fail(&e);
        if (status == 0 && is_first && call->json) {
            (void)printf("{\"%s\": [", pages->member);
        }
        rows = page_print(pages, page, call->json, rows);
        const char *next = json_string_value(json_object_get(page, "next"));
        mem_free(target);
        mem_free(after);
        after = next != NULL ? admin_escape(next) : NULL;
        if (status == 0 && after == NULL) {
            end_print(pages, page, call->json, rows);
        }
        json_decref(page);
    }
    mem_free(after);
    return status;
}

enum errc admin_pages_join(const struct connection *connection, const char *target, json_t **ret_json, struct error *e)
{
    json_t *all = NULL;
    enum errc rc = admin_request(connection, "GET", target, NULL, &all, e);
    while (rc == ERRC_OK && json_is_string(json_object_get(all, "next"))) {
        json_t *page = NULL, *value;
        const char *member;
        char *after = admin_escape(json_string_value(json_object_get(all, "next")));
        char *further = mem_format("%s%cafter=%s", target, strchr(target, '?') != NULL ? '&' : '?', after);
        rc = admin_request(connection, "GET", further, NULL, &page, e);
        (void)json_object_del(all, "next");
        json_object_foreach(page, member, value) {
            (void)(json_is_array(value) ? json_array_extend(json_object_get(all, member), value) : json_object_set(all, member, value));
        }
        json_decref(page);
        mem_free(further);
        mem_free(after);
    }
    *ret_json = rc == ERRC_OK ? json_incref(all) : NULL;
    json_decref(all);
    return rc;
}

int admin_joined_print(const struct command_call *call, const char *target, void (*format)(const json_t *json))
{
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    return admin_pages_join(&call->connection, target, &json, &e) == ERRC_OK ? admin_answer_print(call, json, format) : admin_fail(&e);
}
