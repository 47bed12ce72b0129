/*
 * s3_tags - tag sets of buckets and objects: the document, and the rules for keys and values.
 *
 * Source: S3-SURFACE 4.9; AWS "API_PutBucketTagging", "API_PutObjectTagging", "Categorizing your storage using tags".
 * Memory: views of what was read.
 */
#ifndef GATEWAY_S3_TAGS_H
#define GATEWAY_S3_TAGS_H

#include "gateway/s3/documents/s3_xml_schema.h"

#define S3_OBJECT_TAGS_MAX 10
#define S3_BUCKET_TAGS_MAX 50
#define S3_TAG_KEY_MAX 128 /* characters */
#define S3_TAG_VALUE_MAX 256
#define S3_STALE_TAG         "cairn:max-stale-seconds" /* of a bucket: docs/reference/serve.md */
#define S3_STALE_SECONDS_MAX 300

struct s3_tag {
    struct slice key, value;
};

extern const struct s3_xml_rule s3_tagging_rule; /* Tagging{TagSet[Tag]{Key,Value}} */
extern const struct s3_xml_rule s3_tag_fields[]; /* of one Tag, in whatever document */

/* The Tag children of a checked element (NULL: none). MaxMessageLengthExceeded: the arena is full. */
MUST_CHECK enum s3_error s3_tags_read(struct arena *arena, const struct s3_xml_node *parent, struct s3_tag **ret,
                                      size_t *ret_count, struct s3_error_info *err);
/* Body of TagResource, of S3 Control: TagResourceRequest{Tags[Tag]}. Codes of s3_xml_document(), and as s3_tags_read(). */
MUST_CHECK enum s3_error s3_tags_read_request(struct arena *arena, struct slice body, struct s3_tag **ret, size_t *ret_count,
                                              struct s3_error_info *err);
/* InvalidTag: a key twice, characters that no tag has, too long, reserved. More than `max`: `too_many`. */
MUST_CHECK enum s3_error s3_tags_check(const struct s3_tag *tags, size_t count, size_t max, enum s3_error too_many,
                                       struct s3_error_info *err);
/* Of a bucket's new tags, besides. InvalidTag: S3_STALE_TAG says nothing that could act. */
MUST_CHECK enum s3_error s3_tags_check_stale(const struct s3_tag *tags, size_t count, struct s3_error_info *err);
/* 0 where there is no such tag, or a stored one that is no such number. */
unsigned s3_tags_stale_seconds(const struct s3_tag *tags, size_t count);

#endif
