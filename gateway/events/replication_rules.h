/*
 * replication_rules - a bucket's ReplicationConfiguration: its table, and the destinations that it comes to. Pure.
 *
 * Source: S3-SURFACE 4.24; DeleteReplication is MinIO's.
 */
#ifndef GATEWAY_EVENTS_REPLICATION_RULES_H
#define GATEWAY_EVENTS_REPLICATION_RULES_H

#include "common/messages/metadata_messages.h"
#include "gateway/events/target_list.h"
#include "gateway/s3/documents/s3_documents.h"

extern const struct s3_document replication_document;
bool replication_takes_kms(const struct s3_xml_node *root); /* some rule has SseKmsEncryptedObjects */

/*
 * Of a checked document; fills count and destinations, in the arena. A rule names its remote by Destination/Bucket, as
 * arn:cairn:replication:REGION:REMOTE:BUCKET or MinIO's like; with arn:aws:s3:::BUCKET it is the last word of Role, or
 * else the default remote. Remotes that the bucket's owner may not use count as missing.
 * author: as in struct meta_replication_rule. InvalidRequest, InvalidArgument.
 */
MUST_CHECK enum s3_error replication_destinations(struct arena *arena, const struct s3_xml_node *root, const struct target_list *remotes,
                                                  struct slice owner, struct slice author, struct meta_replication_put *ret,
                                                  struct s3_error_info *err);

#define REPLICATION_ACCOUNT_DIGITS 12

/* What the enabled rules say about one destination as a whole. */
struct replication_terms {
    char account[REPLICATION_ACCOUNT_DIGITS + 1]; /* that must own the bucket there; empty: any */
    bool gives_ownership;                         /* AccessControlTranslation, with an account */
    uint64_t threshold_s;                         /* the shortest of ReplicationTime and Metrics; 0: none */
};
/* Of a stored document. */
struct replication_terms replication_terms_read(struct slice document, struct slice remote, struct slice far_bucket);

#endif
