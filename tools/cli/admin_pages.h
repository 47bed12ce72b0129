/*
 * admin_pages - prints a list that the admin port gives page by page, however long it is.
 */
#ifndef TOOLS_CLI_ADMIN_PAGES_H
#define TOOLS_CLI_ADMIN_PAGES_H

#include "tools/cli/admin_http.h"
#include "tools/cli/command/command_call.h"

struct admin_pages {
    const char *target;  /* with everything but after= */
    const char *member;  /* of an answer: the rows */
    const char *header;  /* of the table */
    const char *none;    /* the line that stands for a table without rows; NULL: its header */
    void (*row_print)(const json_t *row);
    void (*end_print)(const json_t *page); /* under a table, from its last page; may be NULL */
};

/* Returns the exit status. What fails on the way has no end, so that it is not taken for all. */
int admin_pages_print(const struct command_call *call, const struct admin_pages *pages);

/* For lists that fit into memory: all pages of a GET as one answer, whose arrays are joined. *ret_json: gives. */
MUST_CHECK enum errc admin_pages_join(const struct connection *connection, const char *target, json_t **ret_json, struct error *e);
/* The same, printed. Returns the exit status. */
int admin_joined_print(const struct command_call *call, const char *target, void (*format)(const json_t *json));

#endif
