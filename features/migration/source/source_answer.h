/*
 * source_answer - parses what a source has answered. Any bytes are safe. Pure; results are in the arena, and errors are as in
 * remote_pool.h.
 */
#ifndef FEATURES_MIGRATION_SOURCE_SOURCE_ANSWER_H
#define FEATURES_MIGRATION_SOURCE_SOURCE_ANSWER_H

#include "features/migration/source/source_list.h"
#include "features/migration/source/source_object.h"
#include "features/remote/remote_answer.h"

/* ---- answer_headers.c ---- */
uint16_t source_answer_part_count(struct slice etag); /* 0: it is not the ETag of a multipart object */
MUST_CHECK enum errc source_answer_object(struct slice headers, bool keeps_encoded_words, struct arena *arena, struct source_object *ret,
                                          struct error *e);

/* ---- answer_documents.c ---- */
/* Appends a struct slice with the name of each. *ret_token is empty after the last page. */
MUST_CHECK enum errc source_answer_buckets(struct slice xml, struct arena *arena, struct enc *buckets, struct slice *ret_token,
                                           struct error *e);
MUST_CHECK enum errc source_answer_tags(struct slice xml, struct arena *arena, struct slice *ret, struct error *e);
/* Sets the retention or the legal hold. */
MUST_CHECK enum errc source_answer_lock(struct slice xml, enum meta_version_part part, struct meta_attributes *attributes, struct error *e);
/* Of GetObjectAttributes. Stores up to `most` sizes, and returns their count. *ret_last is the number of the last part. */
uint32_t source_answer_parts(struct slice xml, uint32_t most, uint64_t *ret_sizes, uint64_t *ret_last);

#endif
