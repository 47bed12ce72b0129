/*
 * metadata_quotas - how much may be stored, and how much was; part of metadata_messages.h. All from level 5 on.
 */
#ifndef COMMON_MESSAGES_METADATA_QUOTAS_H
#define COMMON_MESSAGES_METADATA_QUOTAS_H

#include "common/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define META_QUOTA_LEVEL 5
#define META_QUOTA_NAME_BYTES_MAX 128
#define META_QUOTA_NONE UINT64_MAX

enum meta_quota_scope {
    META_QUOTA_BUCKET = 1, /* by its name; ends with it */
    META_QUOTA_ACCOUNT,    /* the buckets of this owner (canonical id) */
    META_QUOTA_USER,       /* the buckets that BUCKET_USER gave this name */
};

struct meta_amount {
    uint64_t bytes;   /* of all versions, and of the parts of unfinished uploads */
    uint64_t objects; /* current versions that are no delete markers */
};

struct meta_quota {
    uint8_t scope; /* enum meta_quota_scope */
    struct slice name;
    struct meta_amount most; /* META_QUOTA_NONE: no limit */
    struct meta_amount soft; /* likewise; only kept */
    struct meta_amount used; /* counted by the service, with each command */
};
/* Insert, replace or remove; `used` is ignored. Result `detail`: 1 if there was one. NO_BUCKET. */
struct meta_quota_put {
    struct meta_quota quota;
    bool remove;
};
/* `detail` of a result META_QUOTA: the scope, and this bit where it is the objects that are too many. */
#define META_QUOTA_OF_OBJECTS 0x100u

/* What the bucket holds counts for this user from now on; empty: for none. Never refused for a quota. */
struct meta_bucket_user {
    uint64_t bucket_id;
    struct slice user;
};

struct meta_quotas_reply {
    uint8_t outcome;
    struct slice user; /* of the bucket that was asked for */
    uint32_t count;
    struct meta_quota *quotas;
    bool truncated;
};

/* ---- usage over time ---- */

#define META_USAGE_SERIES_BYTES_MAX 1024
#define META_USAGE_POINTS_MAX 1000
#define META_USAGE_HOURS_KEPT (397u * 24) /* 13 months */

struct meta_usage_point {
    struct slice series; /* whose it is: the writer's matter */
    uint32_t hour;       /* since 1970; the amount holds until the series' next point */
    struct meta_amount amount;
};
/* A point that says what the one before says is left out. Of each series, points go that nothing of the last META_USAGE_HOURS_KEPT
 * before its hour depends on. Series ascend strictly: else INVALID. */
struct meta_usage_put {
    uint32_t count;
    const struct meta_usage_point *points;
};

struct meta_usage_reply {
    uint32_t count;
    struct meta_usage_point *points;
    bool truncated;
};

#endif
