/*
 * event_message - a change as the message that a target or a watch gets (S3-SURFACE 4.23, docs/reference/events.md). Pure.
 */
#ifndef GATEWAY_EVENTS_EVENT_MESSAGE_H
#define GATEWAY_EVENTS_EVENT_MESSAGE_H

#include "common/base/codec.h"
#include "common/base/crypto/block_cipher.h"
#include "common/messages/metadata_journal.h"

#define EVENT_SEQUENCER_BYTES 33 /* with the terminator, and room for any bucket id */

enum event_format { EVENT_FORMAT_AWS, EVENT_FORMAT_MINIO, EVENT_FORMAT_CLOUDEVENTS };

/* Where it happened, and how that is told. */
struct event_scene {
    enum event_format format;
    const struct block_cipher *cipher; /* of version ids */
    struct slice region, bucket, owner;
    uint64_t bucket_id;
    bool has_plain_keys;               /* not encoded: mc takes those of a watch as they are */
};

/* Grows with each change of a bucket, and from one bucket of a name to the next. */
void event_sequencer(uint64_t bucket_id, uint64_t sequence, char ret_text[EVENT_SEQUENCER_BYTES]);
/* Of a change that is an event (event_names.h). id: of the message, where the format has one. */
void event_message_write(struct enc *out, const struct event_scene *scene, const struct meta_change *change, struct slice rule_id,
                         const char *id);
/* s3:TestEvent. */
void event_test_write(struct enc *out, const struct event_scene *scene, uint64_t wall_ms, const char *id);

#endif
