/*
 * source_answer - parses what a source has answered. Any bytes are safe. Pure; results are in the arena, and errors are as in source.h.
 */
#ifndef MIGRATION_SOURCE_SOURCE_ANSWER_H
#define MIGRATION_SOURCE_SOURCE_ANSWER_H

#include "migration/source/source_list.h"
#include "migration/source/source_object.h"

/* ---- source_answer.c ---- */
bool source_answer_number(struct slice text, uint64_t *ret);
/* These two return false for a text that could not be stored or sent in a header. They borrow it. */
bool source_answer_etag(struct slice text, struct slice *ret);
bool source_answer_version(struct slice text, struct slice *ret);
struct slice source_answer_class(struct slice text); /* empty for STANDARD, and for what is not the name of a class */
/* Moves the text into the arena. False: that is full. */
bool source_answer_keep(struct arena *arena, struct slice *text);
bool source_answer_keep_version(struct arena *arena, struct source_entry *entry); /* all of its texts but the key */
/* The S3 error code; empty if there is none, as after a HEAD. */
struct slice source_answer_code(struct slice headers, struct slice body);
/* What a status other than 2xx means. Never ERRC_OK. */
enum errc source_answer_refusal(long status, struct slice headers, struct slice body, struct error *e);

/* ---- answer_headers.c ---- */
uint16_t source_answer_part_count(struct slice etag); /* 0: it is not the ETag of a multipart object */
MUST_CHECK enum errc source_answer_object(struct slice headers, bool keeps_encoded_words, struct arena *arena, struct source_object *ret,
                                          struct error *e);

/* ---- answer_documents.c ---- */
MUST_CHECK enum errc source_answer_page(struct slice xml, struct arena *arena, struct source_page *ret, struct error *e);
MUST_CHECK enum errc source_answer_buckets(struct slice xml, struct arena *arena, struct source_bucket **ret, size_t *ret_count,
                                           struct error *e);
MUST_CHECK enum errc source_answer_tags(struct slice xml, struct arena *arena, struct slice *ret, struct error *e);
/* Of GetObjectAttributes. Stores up to `most` sizes, and returns their count. *ret_last is the number of the last part. */
uint32_t source_answer_parts(struct slice xml, uint32_t most, uint64_t *ret_sizes, uint64_t *ret_last);

#endif
