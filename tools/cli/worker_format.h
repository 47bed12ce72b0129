/* worker_format - who carries the bytes of repairs and moves, as text for a person. */
#ifndef TOOLS_CLI_WORKER_FORMAT_H
#define TOOLS_CLI_WORKER_FORMAT_H

#include <jansson.h>

/* Prints the answer's "workers"; nothing where it has none. */
void format_workers(const json_t *json);

#endif
