/*
 * source_object - one version at a source, in the form in which Cairn stores it. remote_pool.h describes the results.
 *
 * Memory: everything that is returned is in the caller's arena. LIMIT means that it is full.
 */
#ifndef FEATURES_MIGRATION_SOURCE_SOURCE_OBJECT_H
#define FEATURES_MIGRATION_SOURCE_SOURCE_OBJECT_H

#include "common/base/checksum.h"
#include "common/messages/metadata_messages.h"
#include "features/remote/pool/remote_pool.h"
#include "gateway/s3/s3_encryption.h"

struct source_request {
    struct slice bucket, key;
    struct slice version_id; /* empty: the current version */
    struct slice etag;       /* unless empty, any other ETag is a CONFLICT */
    uint16_t part_number;    /* 0: none */
    uint64_t first, length;  /* a range within the object; length 0: none */
};

struct source_object {
    struct slice version_id; /* "null" if the source names none */
    bool is_marker;          /* with NOT_FOUND: a delete marker, of which version_id and perhaps mtime_ms are set */
    uint64_t mtime_ms;       /* whole seconds; only listings have milliseconds */
    uint64_t size;           /* of the whole object */
    uint64_t first, length;  /* of the range or part in this answer */
    uint16_t part_count;     /* 0: it is not a multipart object */
    struct slice etag;       /* without quotes */
    struct slice storage_class;          /* empty: STANDARD */
    struct slice headers, user_metadata; /* as in struct meta_body */
    struct checksum_value checksum;      /* of the object, or of the part that was asked for */
    bool may_be_composite;               /* the source does not tell the type of that checksum */
    struct meta_attributes attributes;   /* retention and holds, but no tags */
    uint32_t tag_count;                  /* some sources send it only with a GET */
    bool lacks_tagging;                  /* source_tags() has found that the source does not implement them */
    enum sse_mode encryption;            /* SSE_CUSTOMER comes with UNSUPPORTED */
    struct slice kms_key_id;
};

MUST_CHECK enum errc source_head(struct remote *source, const struct source_request *request, struct arena *arena,
                                 struct source_object *ret, struct error *e);
/* remote_read() then returns exactly ret->length bytes, or fails. */
MUST_CHECK enum errc source_get(struct remote *source, const struct source_request *request, struct arena *arena, struct source_object *ret,
                                struct error *e);
/* Sets object->attributes.tags. */
MUST_CHECK enum errc source_tags(struct remote *source, const struct source_request *request, struct arena *arena,
                                 struct source_object *object, struct error *e);
/* In a bucket with Object Lock: asks for the retention and the legal hold, unless the headers had them. */
MUST_CHECK enum errc source_lock(struct remote *source, const struct source_request *request, struct source_object *object,
                                 struct error *e);
/* DENIED: the remote's keys may read this version but not this subresource, which S3 then omits from the headers without an error. */
enum source_right { SOURCE_RIGHT_UNKNOWN, SOURCE_RIGHT_GRANTED, SOURCE_RIGHT_DENIED };
enum source_right source_right_try(struct remote *source, const struct source_request *request, const char *subresource);
/* The sizes of the object's part_count parts. UNSUPPORTED: the source does not tell them. */
MUST_CHECK enum errc source_parts(struct remote *source, const struct source_request *request, const struct source_object *object,
                                  uint64_t *ret_sizes, struct error *e);

#endif
