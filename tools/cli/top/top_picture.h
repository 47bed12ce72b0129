/* top_picture - what happened between two samples, as `cairn top --json` prints it (docs/reference/admin-api.md, "top"). Pure. */
#ifndef TOOLS_CLI_TOP_TOP_PICTURE_H
#define TOOLS_CLI_TOP_TOP_PICTURE_H

#include <jansson.h>

/* before: NULL for the first. A gateway that is in one sample only, or has begun anew, adds to no rate. Gives. */
json_t *top_picture_make(const json_t *before, json_t *now);

#endif
