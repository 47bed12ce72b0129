/*
 * transform_list - the functions that a GET may pass through, and the paths that are bound to them, as one setting of the metadata
 * (docs/formats/transforms.md). Pure.
 */
#ifndef GATEWAY_TRANSFORM_TRANSFORM_LIST_H
#define GATEWAY_TRANSFORM_TRANSFORM_LIST_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"

#define TRANSFORMS_SETTING "transforms"
#define TRANSFORMS_LEVEL 8u /* a gateway below it hands out what is stored */
#define TRANSFORMS_MAX 64
#define TRANSFORM_NAME_BYTES_MAX 64
#define TRANSFORM_PATHS_MAX 256 /* each read looks through them */

struct transform {
    struct slice name;
    struct slice place;        /* its URL as it may be shown */
    struct slice box;          /* URL and settings, sealed */
    uint32_t timeout_s;
    uint32_t parallel;         /* calls at a time, of each gateway */
    uint64_t object_bytes_max, answer_bytes_max;
    struct slice accounts; /* whose objects a request may pass through it by name (gateway/events/account_use.h) */
};

struct transform_path {
    struct slice bucket, prefix;
    struct slice name;         /* of a transform of the list */
    struct slice owner;        /* of the bucket when it was bound; empty: not known, so any bucket of that name is meant */
};

struct transform_list {
    uint32_t count, path_count;
    struct transform *transforms;
    struct transform_path *paths;
};

void transform_list_encode(struct enc *out, const struct transform_list *in);
/* Borrows the bytes; none are an empty list. CORRUPT, FORMAT, LIMIT. */
MUST_CHECK enum errc transform_list_decode(struct slice bytes, struct arena *arena, struct transform_list *ret);

/* These give NULL where there is none. */
struct transform *transform_list_find(const struct transform_list *list, struct slice name);
/* The longest one that the key lies below. With an empty `owner`, the paths of all owners count. */
struct transform_path *transform_list_path(const struct transform_list *list, struct slice bucket, struct slice owner, struct slice key);

/* NAME of arn:minio:s3-object-lambda:REGION:NAME:webhook, whatever the region; empty: it is no such text. */
struct slice transform_name_of_arn(struct slice arn);

#endif
