/* accounts_option - --accounts of `cairn target`, `cairn remote` and `cairn transform`. */
#ifndef TOOLS_CLI_ACCOUNTS_OPTION_H
#define TOOLS_CLI_ACCOUNTS_OPTION_H

#include <jansson.h>

/* Adds "accounts" to the body, unless `text` is NULL. Returns the body. */
json_t *accounts_option_add(json_t *body, const char *text);
/* Prints the label and the row's "accounts" as one line. */
void accounts_option_print(const char *label, const json_t *row);

#endif
