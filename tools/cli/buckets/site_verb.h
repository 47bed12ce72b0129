/* site_verb - `cairn site`, and its line of `cairn status`. */
#ifndef TOOLS_CLI_BUCKETS_SITE_VERB_H
#define TOOLS_CLI_BUCKETS_SITE_VERB_H

#include <jansson.h>

void format_site_status(const json_t *status);
void format_site(const json_t *site);

#endif
