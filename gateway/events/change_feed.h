/*
 * change_feed - what the feed's two doors share, the S3 port and `cairn changes`: parameters, pages, refusals
 * (docs/reference/events.md). Pure.
 */
#ifndef GATEWAY_EVENTS_CHANGE_FEED_H
#define GATEWAY_EVENTS_CHANGE_FEED_H

#include "common/base/crypto/block_cipher.h"
#include "common/messages/metadata_messages.h"
#include "gateway/s3/s3_error.h"

#include <jansson.h>

/* Decimal digits that fit 63 bits. */
bool change_feed_number(struct slice text, uint64_t *ret_number);
/* A sequence, a date or time of ISO 8601, or "oldest": sets action and cursor. */
bool change_feed_since(struct slice text, struct meta_reader_put *put);
/* Below level 11 readers have no owners, and a command that names one is refused. False: this one names none. */
bool change_feed_asker_forget(struct meta_reader_put *put);

/* {"cursor", "more", "changes"}. Gives. */
json_t *change_feed_page(const struct meta_changes_reply *reply, const struct block_cipher *cipher);

#define CHANGE_FEED_NO_ROOM "A bucket can have at most 256 readers, of which other accounts may have 128, and 32 each"

struct change_refusal {
    enum s3_error code; /* NONE: it is none */
    char text[ERROR_TEXT_BYTES];
};
struct change_refusal change_feed_refusal(const struct meta_result *result);           /* of READER_PUT */
struct change_refusal change_feed_page_refusal(const struct meta_changes_reply *reply); /* no reader, or a gap */

#endif
