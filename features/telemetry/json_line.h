/* json_line - a JSON value as one line. */
#ifndef FEATURES_TELEMETRY_JSON_LINE_H
#define FEATURES_TELEMETRY_JSON_LINE_H

#include "common/base/codec.h"

#include <jansson.h>

/* Appends it with its line end; takes the reference. */
void json_line_end(struct enc *out, json_t *json);

#endif
