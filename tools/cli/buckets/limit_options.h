/* limit_options - the options of `cairn quota set` and `cairn rate set`: each a size, a count, or `none`. */
#ifndef TOOLS_CLI_BUCKETS_LIMIT_OPTIONS_H
#define TOOLS_CLI_BUCKETS_LIMIT_OPTIONS_H

#include "tools/cli/admin_options.h"

#include <jansson.h>
#include <stdint.h>

#define LIMIT_OPTIONS_MAX 8

struct limit_option {
    const char *name;   /* with its dashes; NULL: the end of the list */
    const char *member; /* of the request's body */
    bool is_size;
    uint64_t least;
};

/* Reads the command line; prints the help, or calls run() with a member for each of these options that was given. The exit status. */
int limit_verb_run(int argc, char **argv, const struct limit_option *rows, const char *help,
                   int (*run)(const struct admin_options *options, json_t *limits));
/* The limits with "scope" and "name", the verb's second and third argument. Gives; NULL as admin_body_text(). */
json_t *limit_options_body(const struct admin_options *options, json_t *limits);

#endif
