/* site_verb - `cairn site`, as admin.h has the others; and its line of `cairn status`. */
#ifndef TOOLS_CLI_BUCKETS_SITE_VERB_H
#define TOOLS_CLI_BUCKETS_SITE_VERB_H

#include <jansson.h>

int admin_site_run(int argc, char **argv);
void format_site_status(const json_t *status);

#endif
