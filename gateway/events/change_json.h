/*
 * change_json - pieces of a change as JSON, for events and for the feed. Each function gives a reference. Pure.
 */
#ifndef GATEWAY_EVENTS_CHANGE_JSON_H
#define GATEWAY_EVENTS_CHANGE_JSON_H

#include "common/base/codec.h"
#include "common/base/crypto/block_cipher.h"
#include "common/messages/metadata_journal.h"

#include <jansson.h>

json_t *change_json_text(struct slice text); /* bytes that are not UTF-8 are percent-encoded */
json_t *change_json_time(uint64_t wall_ms);
/* These are NULL where the change has no such thing: json_pack() leaves them out with "o*". */
json_t *change_json_version(const struct meta_change *change, const struct block_cipher *cipher);
json_t *change_json_size(const struct meta_change *change);
json_t *change_json_etag(const struct meta_change *change);
json_t *change_json_upload(const struct meta_change *change);
json_t *change_json_part(const struct meta_change *change);
json_t *change_json_class(const struct meta_change *change);

/* Appends it without white space, and takes the reference. */
void change_json_write(struct enc *out, json_t *json);

#endif
