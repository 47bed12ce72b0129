/*
 * terminal - prints the server's answers so that text which a user chose cannot control the terminal or forge a line.
 *
 * An answer is escaped as a whole before its formatter sees it, so a formatter may use printf("%s") for any member.
 */
#ifndef TOOLS_CLI_TERMINAL_H
#define TOOLS_CLI_TERMINAL_H

#include "common/base/slice.h"

#include <jansson.h>
#include <stdio.h>

/* The text as safe_text_terminal() writes it. The caller frees it with mem_free(). */
char *terminal_text(const char *text, size_t len);
/* A JSON string of any bytes, such as a file's name. It is escaped only if it is not UTF-8. */
json_t *terminal_json_string(struct slice bytes);
/*
 * A new value in which every string and every member's name is escaped. Policy documents are the exception: what is printed of
 * them must be fit to be put again, so they stay as they are and are printed with terminal_json_print().
 */
json_t *terminal_escaped(const json_t *json);
/* Calls `format` with the escaped value. */
void terminal_format(const json_t *json, void (*format)(const json_t *json));
/* Like json_dumpf(). The output decodes to the same value. */
void terminal_json_print(const json_t *json, FILE *out, size_t flags);

#endif
