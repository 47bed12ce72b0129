/* inventory_verb - `cairn inventory`. */
#ifndef TOOLS_CLI_BUCKETS_INVENTORY_VERB_H
#define TOOLS_CLI_BUCKETS_INVENTORY_VERB_H

#include <jansson.h>

/* The columns STATE, JOB and NEXT of what runs again and again. */
void schedule_print(const json_t *row);

#endif
