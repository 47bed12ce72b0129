/* limit_options - the options of `cairn quota set` and `cairn rate set`: each a size, a count, or `none`. */
#ifndef TOOLS_CLI_BUCKETS_LIMIT_OPTIONS_H
#define TOOLS_CLI_BUCKETS_LIMIT_OPTIONS_H

#include "tools/cli/command/command_call.h"

#include <jansson.h>
#include <stdint.h>

struct limit_option {
    const char *name;   /* with its dashes; NULL: the end of the list */
    const char *member; /* of the request's body */
    bool is_size;
    uint64_t least;
};

bool limit_options_given(const struct command_call *call, const struct limit_option *rows);
/* Like admin_post_print(), after adding a member to the body for each of these options that was given. */
int limit_options_post(const struct command_call *call, const struct limit_option *rows, const char *target, json_t *body,
                       void (*format)(const json_t *json));
/* "scope" and "name", from the two arguments. Gives; NULL as admin_body_text(). */
json_t *limit_options_body(const struct command_call *call);

#endif
