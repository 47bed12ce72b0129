/*
 * delivery - may the store itself write what it has to say of one bucket into another one?
 *
 * Within an account it may, unless the target's policy has a Deny. Another account's bucket must allow s3:PutObject to the service
 * s3.amazonaws.com, as at AWS; its conditions have aws:SourceArn, aws:SourceAccount and s3:x-amz-acl. Who asks for a delivery within
 * his account has to be allowed that write himself: that is the handler's to check.
 * Pure; thread: any. Source: S3-SURFACE 4.26.
 */
#ifndef GATEWAY_ACCESS_DELIVERY_H
#define GATEWAY_ACCESS_DELIVERY_H

#include "common/base/slice.h"

#include <stdint.h>

#define DELIVERY_INVENTORY "s3.amazonaws.com"
#define DELIVERY_LOGGING "logging.s3.amazonaws.com" /* within an account only */

struct delivery {
    const char *service;               /* as policies name it: one of the above */
    struct slice source, source_owner; /* name; canonical id */
    struct slice target, target_owner;
    struct slice target_policy;        /* as it is stored; empty: none */
    struct slice target_account;       /* the number that its owner must have; empty: any */
    struct slice key;
    uint64_t wall_ms;
};

/* NULL: it may. Else why not, as the rest of a sentence (static). */
const char *delivery_refusal(const struct delivery *delivery);

#endif
