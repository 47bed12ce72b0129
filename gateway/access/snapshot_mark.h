/*
 * snapshot_mark - what makes a bucket a snapshot: it is read-only, and it denies what its source denied.
 *
 * The mark is the bucket's document META_DOC_SNAPSHOT. It lists the source, and the sources of that if it was a snapshot too, each as
 * `bytes` name, `bytes` its policy and `bytes` the tags that its conditions saw at that time (empty: none).
 * A clone has the same list after a zero byte: it inherits denials too, but is writable. Pure.
 */
#ifndef GATEWAY_ACCESS_SNAPSHOT_MARK_H
#define GATEWAY_ACCESS_SNAPSHOT_MARK_H

#include "common/base/codec.h"
#include "gateway/access/policy/policy.h"

#define SNAPSHOT_SOURCES_MAX 8

struct bucket_access;
struct bucket_documents;

struct snapshot_source {
    struct slice name;
    struct bucket_access *access; /* its policy and tags */
};

struct snapshot_mark {
    struct snapshot_source sources[SNAPSHOT_SOURCES_MAX];
    size_t source_count;
    uint8_t names[];
};

/* Appends the mark for a snapshot or clone of a bucket with these documents. False: too many sources. */
bool snapshot_mark_write(struct slice source, const struct bucket_documents *documents, bool is_read_only, struct enc *out);
bool snapshot_mark_is_read_only(struct slice document); /* false if it is empty */
/* NULL: it cannot be read. */
struct snapshot_mark *snapshot_mark_create(struct slice document);
void snapshot_mark_destroy(struct snapshot_mark *mark); /* NULL is fine */

/* Appends the policy that a snapshot begins with. It is all that an earlier release gave one, so it makes a bucket read-only too. */
void snapshot_policy_write(struct slice bucket, struct enc *out);
bool snapshot_policy_is(struct slice bucket, struct slice policy);

/* True for reads, and for the configurations that neither change objects nor say who owns them. A new action is refused. */
bool snapshot_permits(const char *action);
/* False for the writes that reveal nothing of the source: a clone is made to be changed. */
bool snapshot_clone_inherits(const char *action);

#endif
