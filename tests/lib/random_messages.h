/*
 * random_messages - every message of common/messages with random values, all of them valid: also the bounds, and the edges at which an
 * encoded integer gets longer.
 *
 * Targets are all zero before. Thread: one.
 */
#ifndef TESTS_LIB_RANDOM_MESSAGES_H
#define TESTS_LIB_RANDOM_MESSAGES_H

#include "common/messages/cluster_messages.h"
#include "common/messages/metadata_messages.h"
#include "common/messages/node_messages.h"

/* From here on arrays are in this arena, and values come from this seed. */
void random_begin(struct arena *memory, uint64_t seed);
/* Until the next seed: versions and uploads have envelopes, and references may have wrapped keys. */
void random_sealed(void);

void random_command(struct meta_command *to, uint16_t type);
void random_origin(struct meta_origin *to);
void random_replica(struct meta_replica *to);
#define X(message) void random_##message(struct message *to);
META_TABLES(X) NODE_MESSAGES(X) CLUSTER_MESSAGES(X)
#undef X

#endif
