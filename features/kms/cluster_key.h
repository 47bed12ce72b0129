/*
 * cluster_key - the key that wraps those of SSE-S3 objects, one for each generation (docs/formats/keys.md).
 *
 * It is derived from the cluster secret, so that no record can be lost with it. Only the generation for new objects stands in the metadata.
 * What was read of it counts for CLUSTER_KEY_LEASE_MS and is read again, beside the requests, from half of that time on; an idle process
 * asks nothing. Thread: any, but for what says so.
 */
#ifndef FEATURES_KMS_CLUSTER_KEY_H
#define FEATURES_KMS_CLUSTER_KEY_H

#include "common/base/leased_cache.h"
#include "gateway/keys/key_service.h"

#define CLUSTER_KEY_LEASE_MS 3000

struct cluster_key;
struct service_context;

struct cluster_key *cluster_key_create(struct service_context *process);
/* Waits for a question that is under way; not on process->completions. Nobody asks any more. */
void cluster_key_destroy(struct cluster_key *keys);

/* As key_service.ask. */
bool cluster_key_make(struct cluster_key *keys, struct key_call *call);
void cluster_key_open(const struct cluster_key *keys, struct key_call *call);

/* Both wait. A new generation is in force everywhere CLUSTER_KEY_LEASE_MS later. */
MUST_CHECK enum errc cluster_key_generation(struct service_context *process, uint64_t *ret_generation, struct error *e);
MUST_CHECK enum errc cluster_key_generation_put(struct service_context *process, uint64_t generation, struct error *e);

#endif
