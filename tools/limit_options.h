/* limit_options - the options of `cairn quota set` and `cairn rate set`: each a size, a count, or `none`. */
#ifndef TOOLS_LIMIT_OPTIONS_H
#define TOOLS_LIMIT_OPTIONS_H

#include "tools/admin_options.h"

#include <jansson.h>
#include <stdint.h>

#define LIMIT_OPTIONS_MAX 4

struct limit_option {
    const char *name;   /* with its dashes; NULL: the end of the list */
    const char *member; /* of the request's body */
    bool is_size;
    uint64_t least;
};

/* admin_options_parse(), and *ret_limits (gives): a member for each of these that was given. */
MUST_CHECK enum errc limit_options_parse(int argc, char **argv, const struct limit_option *limits, struct admin_options *ret_options,
                                         json_t **ret_limits, struct error *e);
/* The limits with "scope" and "name", the verb's second and third argument. Gives; NULL as admin_body_text(). */
json_t *limit_options_body(const struct admin_options *options, json_t *limits);

#endif
