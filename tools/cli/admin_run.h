/*
 * admin_run - what admin verbs share: how they fail, a request whose answer is printed.
 */
#ifndef TOOLS_CLI_ADMIN_RUN_H
#define TOOLS_CLI_ADMIN_RUN_H

#include "tools/cli/admin_http.h"
#include "tools/cli/command/command_functions.h"

#define EXIT_FAILED 1
#define EXIT_USAGE 2

/* Each prints to standard error and returns the exit status. */
int admin_fail(const struct error *e);
int admin_usage_fail(const char *text);
int admin_syntax_fail(const struct command_call *call, const char *text); /* adds the command's usage */
int admin_keys_check(const struct command_call *call);                    /* 0: the keys and the address are known */
/* Prints the answer by `format`, or as JSON; takes the reference. Returns 0. `format` gets it escaped (tools/cli/terminal.h). */
int admin_answer_print(const struct command_call *call, json_t *json, void (*format)(const json_t *json));
/* Asks, prints, returns the exit status. */
int admin_request_print(const struct command_call *call, const char *method, const char *target, const char *body,
                        void (*format)(const json_t *json));

/* The same with a GET of PATH?name=, the command's first argument. */
int admin_show_print(const struct command_call *call, const char *path, void (*format)(const json_t *json));

/* Adds a text to a body, unless it is NULL. Returns the body; NULL, which it may be already, when the text is not UTF-8. */
json_t *admin_body_text(json_t *body, const char *name, const char *text);
/* {"action": ..., "dry_run": ...} */
json_t *admin_action_body(const struct command_call *call);
/* The state that the command puts a disk or a node into. */
const char *admin_action_state(const struct command_call *call);
/* As admin_request_print(), with a POST of this body, whose reference is taken; NULL: a text in it was not UTF-8. */
int admin_post_print(const struct command_call *call, const char *target, json_t *body, void (*format)(const json_t *json));

#define ADMIN_TIME_BYTES 32
/* Like command_value(), but an age such as 1h becomes the UTC time that long ago. */
const char *admin_time_value(const struct command_call *call, const char *name, char buffer[ADMIN_TIME_BYTES]);

#endif
