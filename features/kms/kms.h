/*
 * kms - the key service of a process that has the secret of the cluster.
 *
 * The data path uses it through gateway/keys/key_service.h. Thread: main, but for the metrics.
 */
#ifndef FEATURES_KMS_KMS_H
#define FEATURES_KMS_KMS_H

#include "features/service/service_context.h"

struct kms_options {
    bool encrypts_all, encrypts_by_default;
    uint32_t day_s; /* 0: a real day */
    uint32_t key_cache_s;
    bool is_offline; /* for a stopped store: keys are not maintained, and no external service is called */
};

/* Asks nobody: a process starts without its metadata and its key services. All others are fine without it. */
struct key_service *kms_start(struct service_context *process, const struct kms_options *options);
/* The process stops: a key service that hangs is not waited for. */
void kms_hurry(struct service_context *process);
/* Nobody asks any more, admin_jobs has ended, and the metadata are still there. */
void kms_stop(struct service_context *process);

void kms_metrics_write(const struct service_context *process, struct enc *out);

#endif
