/* json_set - members of the admin API's answers. */
#ifndef FEATURES_SERVICE_JSON_SET_H
#define FEATURES_SERVICE_JSON_SET_H

#include "common/base/id.h"
#include "common/base/slice.h"

#include <jansson.h>

void json_number_set(json_t *json, const char *name, uint64_t value);
/* How long `amount` takes at that rate, in seconds; null: nobody knows. Gives. */
json_t *json_eta(uint64_t amount, double per_second);
/* The member "medium": the name of an enum medium, or null for MEDIUM_ANY. */
void json_medium_set(json_t *json, uint8_t medium);
/* As 32 hexadecimal digits. */
void json_id_set(json_t *json, const char *name, const uint8_t bytes[ID_BYTES]);
/* A string for people, from bytes that need not be UTF-8 (common/base/safe_text.h). The caller owns it. */
json_t *json_safe_text(struct slice text);

#endif
