/* remote_answer - parses the values and refusals that an S3 service has answered. Any bytes are safe. Pure. */
#ifndef FEATURES_REMOTE_REMOTE_ANSWER_H
#define FEATURES_REMOTE_REMOTE_ANSWER_H

#include "common/base/error.h"
#include "gateway/s3/documents/s3_xml_tree.h"

#define REMOTE_VERSION_ID_BYTES_MAX 1024
/* Declares an arena for one document's tree, which ends with its scope. */
#define REMOTE_SCRATCH(name) __attribute__((cleanup(arena_done))) struct arena name = { .limit_bytes = 48u << 20 }

struct s3_xml_node *remote_answer_tree(struct slice xml, struct arena *scratch); /* NULL: it is malformed */
bool remote_answer_is_named(const struct s3_xml_node *node, const char *name);   /* NULL has no name */
#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })
bool remote_answer_is_among(struct slice text, const char *const *words);
bool remote_answer_number(struct slice text, uint64_t *ret);
/* These two return false for a text that could not be stored or sent in a header. They borrow it. */
bool remote_answer_etag(struct slice text, struct slice *ret);
bool remote_answer_version(struct slice text, struct slice *ret);
struct slice remote_answer_class(struct slice text); /* empty for STANDARD, and for what is not the name of a class */
/* Moves the text into the arena. False: that is full. */
bool remote_answer_keep(struct arena *arena, struct slice *text);
/* The S3 error code; empty if there is none, as after a HEAD. */
struct slice remote_answer_code(struct slice headers, struct slice body);
bool remote_answer_rejects_keys(struct slice code); /* whatever the request is */
/* What a status other than 2xx means, as in pool/remote_pool.h. Never ERRC_OK. */
enum errc remote_answer_refusal(long status, struct slice headers, struct slice body, struct error *e);
bool remote_answer_is_throttle(long status, struct slice headers, struct slice body);

#endif
