/*
 * recovery_messages - how processes find each other again, and how KMS keys are copied to the storage nodes (method in [ ]).
 *
 * The slices of a decoded message borrow the encoded bytes.
 */
#ifndef COMMON_MESSAGES_RECOVERY_MESSAGES_H
#define COMMON_MESSAGES_RECOVERY_MESSAGES_H

#include "common/messages/cluster_messages.h"

#define KEY_COPY_NAME_BYTES_MAX   95
#define KEY_COPY_RECORD_BYTES_MAX (512u << 10)
#define KEY_COPY_PAGE_MAX         256

#define REMOVED_GATEWAYS_BYTES_MAX (1u << 20) /* more ids than a map can hold */

/* [CLUSTER_GREET] from any process to a voter, which needs no leader to answer. */
struct cluster_greeting {
    struct slice address;        /* of a voter that greets; otherwise empty */
    uint32_t authority_progress; /* server/cluster/keys/cluster_authority.h */
    uint32_t removed_sum;        /* CRC32C of the last `removed_gateways` that the caller got */
    struct slice link_reports;   /* encoded (link_report.h); empty, and then without any bytes, for a voter below level 12 */
};

struct cluster_greeting_reply {
    bool leads;
    struct slice authority; /* the CA certificates as PEM; empty if the caller has no use for them */
    uint32_t voter_count;   /* the voter that answers, then those whose addresses it has just confirmed */
    struct cluster_voter voters[CLUSTER_VOTERS_MAX];
    struct slice removed_gateways; /* node ids, for a storage node; empty if it has them */
};

struct key_copy {
    struct slice name;   /* of the record in the metadata */
    uint64_t revision;   /* of the identities, at which the record was so. The copy with the highest is kept */
    struct slice record; /* encrypted, as in the metadata; empty: it was destroyed */
};

/* [KEY_COPY_PUT] durable when answered. */
struct key_copy_put {
    struct disk_id disk;
    struct key_copy copy;
};

/* [KEY_COPY_LIST] in the order of names. An empty page is the end. */
struct key_copy_list {
    struct disk_id disk;
    struct slice after;
};

struct key_copy_page {
    uint32_t count;
    struct key_copy copies[KEY_COPY_PAGE_MAX];
};

#define RECOVERY_MESSAGES(X) X(cluster_greeting) X(cluster_greeting_reply) X(key_copy) X(key_copy_put) X(key_copy_list) X(key_copy_page)

#define X(message)                                                                                                                         \
    void message##_encode(struct enc *enc, const struct message *in);                                                                      \
    MUST_CHECK enum errc message##_decode(struct slice bytes, struct message *ret);
RECOVERY_MESSAGES(X)
#undef X

#endif
