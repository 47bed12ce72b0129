/* kms_parts - what the KMS of a process consists of, for its own files and its doors. Set at the start, and the same until the stop. */
#ifndef FEATURES_KMS_KMS_PARTS_H
#define FEATURES_KMS_KMS_PARTS_H

#include "features/kms/external/service_links.h"
#include "features/kms/kms_store.h"

struct kms {
    struct key_service service;
    struct service_context *process;
    const char *region;
    uint64_t day_ms;
    struct cluster_key *cluster_key;
    struct kms_store *store;
    struct kms_index *index;
    struct service_links *links;
    struct kms_keeper *keeper; /* NULL if it is offline */
    bool is_offline;
    struct key_copies *copies;
    struct fair_lane *costly_lane; /* for S3's calls whose policies are too costly for an event loop */
    atomic_uint waiting; /* calls of S3 that wait for a record */
};

struct kms *kms_of(const struct service_context *process); /* NULL in a storage node */

#endif
