/* kms_use - bytes sealed or opened under one key, whether it is built in or of a service. Rights are the caller's. Thread: any; no wait. */
#ifndef FEATURES_KMS_KMS_USE_H
#define FEATURES_KMS_KMS_USE_H

#include "features/kms/kms_find.h"

/* All that it points to is borrowed until it is answered. */
struct kms_use {
    struct kms *kms;
    struct kms_found found; /* taken */
    struct slice context;
    struct slice plain;     /* not empty: it is sealed */
    struct kms_blob blob;   /* else: it is opened */
    bool is_shared;
    void (*done)(struct kms_use *use); /* on any thread */
    struct kms_fault *fault;

    struct enc output;
    struct link_ask ask;
};

bool kms_key_usable(const json_t *key, struct kms_fault *fault); /* by its state */
bool kms_use_start(struct kms_use *use); /* true: answered already */
void kms_use_end(struct kms_use *use);   /* wipes; a zeroed one is fine */

#endif
