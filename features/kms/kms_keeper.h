/*
 * kms_keeper - what the KMS does by itself. Every process ends cached keys. The voter that leads looks at all records every ten minutes:
 * it destroys and rotates the keys that are due, removes aliases of keys that are gone, and watches the services.
 *
 * A key is destroyed only when the clock of lifecycle rules has come so far too, which a wrong wall clock does not push
 * (features/jobs/lifecycle/rule_clock.h).
 */
#ifndef FEATURES_KMS_KMS_KEEPER_H
#define FEATURES_KMS_KMS_KEEPER_H

#include "features/kms/kms_parts.h"

#define KMS_SERVICES_MAX 16

/* Both wait for server->completions. */
struct kms_keeper *kms_keeper_start(struct kms *kms);
void kms_keeper_stop(struct kms_keeper *keeper);

void kms_keeper_services_watch(struct kms *kms); /* they have changed. Waits */
/* The time that lifecycle rules have reached; 0: none is kept yet. Waits. */
bool kms_rule_clock(struct kms *kms, uint64_t *ret_ms, struct kms_fault *fault);

#endif
