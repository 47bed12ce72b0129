/* accounts_option - --accounts of `cairn target`, `cairn remote` and `cairn transform`. */
#ifndef TOOLS_CLI_ACCOUNTS_OPTION_H
#define TOOLS_CLI_ACCOUNTS_OPTION_H

#include <jansson.h>

#define ACCOUNTS_OPTION_HELP                                                                                                               \
    "  --accounts A,B       only the buckets of these accounts, and root's, may use it. '*' stands for all accounts, which is the\n"       \
    "                       default. --replace without this option keeps the list\n"

/* Adds "accounts" to the body, unless `text` is NULL. Returns the body. */
json_t *accounts_option_add(json_t *body, const char *text);
/* Prints the label and the row's "accounts" as one line. */
void accounts_option_print(const char *label, const json_t *row);

#endif
