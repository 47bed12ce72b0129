/*
 * metadata_replication - where a bucket's versions are copied to, and the copies that come from elsewhere; part of metadata_messages.h.
 *
 * A bucket has up to eight destinations, each in a slot. The state machine judges a new version by their rules, and sets the bits of
 * those that are to get it in its row, in the batch that makes it. Each destination has a reader of the journal, which says when to look.
 * How the parts work together: features/replication/bucket/README.md.
 */
#ifndef COMMON_MESSAGES_METADATA_REPLICATION_H
#define COMMON_MESSAGES_METADATA_REPLICATION_H

#include "common/base/codec.h"

#define META_REPLICATION_LEVEL 8
#define META_SLOTS 8
#define META_SLOT_MIRROR 7            /* of the other site: it gets everything, into a bucket of the same name */
#define META_REMOTE_NAME_BYTES_MAX 62 /* a reader's name is REMOTE/SLOT */
#define META_PROGRESS_BYTES_MAX 4096
#define META_MARKS_MAX 1000

/* Of a row. */
struct meta_row_replication {
    uint64_t alias;                   /* not 0: a replica; this stands for seq in its public id, which is that of the original */
    uint64_t origin;                  /* of a replica: the bucket that it was written to; orders versions of one millisecond */
    uint8_t pending, failed, copied;  /* bits of slots */
    bool by_rule;                     /* a delete marker of a lifecycle rule: for the mirror alone */
};

struct meta_replication_rule {
    struct slice prefix;
    struct slice tags;                /* meta_pairs: a version must have them all */
    struct slice storage_class;       /* of the copies; empty: that of the version */
    bool markers, deletes;            /* delete markers; deletes of versions */
    bool existing;                    /* also what is older than the rule */
    bool replicas;                    /* changes of tags and locks of versions that came from elsewhere */
    bool kms;                         /* also what is under a key of a KMS. From level 10 on, with the next two */
    struct slice replica_key;         /* the other side's key for those */
    struct slice author;              /* the access key that must be allowed to decrypt them; empty: root */
};
void meta_replication_rule_encode(struct enc *enc, const struct meta_replication_rule *in);
/* The first of these encoded rules that fits. tags NULL: whatever tags it asks for. */
bool meta_replication_rule_find(struct slice rules, struct slice key, const struct slice *tags, struct meta_replication_rule *ret);
bool meta_replication_rules_want_existing(struct slice rules);
/* What the keys of all these rules begin with. */
struct slice meta_replication_rules_prefix(struct slice rules);

struct meta_destination {
    struct slice remote, bucket;      /* no remote: the slot is free */
    struct slice rules;               /* the highest priority first */
    uint64_t edition;                 /* from here on the state machine's. Grows with each change */
    uint64_t resyncs;                 /* that were asked for */
    uint64_t since;                   /* the bits of rows with a lower seq may be those of the slot's last destination */
};
struct meta_plan { struct meta_destination slots[META_SLOTS]; }; /* META_DOC_REPLICATION_PLAN */
void meta_plan_encode(struct enc *enc, const struct meta_plan *in);
bool meta_plan_decode(struct slice bytes, struct meta_plan *ret); /* borrows them; none are a plan without destinations */
/* As `slots` of META_REPLICATION_MIRROR. Below level 12 there is only the first. */
enum meta_mirror_start {
    META_MIRROR_COPY,    /* every existing version is offered */
    META_MIRROR_FOLLOW,  /* the standby has them all */
    META_MIRROR_COMPARE, /* the standby may also have versions that were deleted here */
};
/* The mirror's, but for its remote. */
struct meta_destination meta_mirror_destination(enum meta_mirror_start start);

/* The name of a slot's reader, and back; false: it is not one. */
#define META_REPLICA_READER_BYTES (META_REMOTE_NAME_BYTES_MAX + 2)
struct slice meta_replica_reader_name(struct slice remote, unsigned slot, char ret_text[META_REPLICA_READER_BYTES]);
bool meta_replica_reader_parse(struct slice name, struct slice *ret_remote, unsigned *ret_slot);

struct meta_lag { uint64_t pending, pending_bytes, failed; }; /* versions with a slot's bit */

/*
 * REPLICATION_PUT. A destination with the same remote and bucket keeps its slot and reader. Each one that changes is owed a walk
 * (meta_reader.greets). BUCKET_STATE: rules, and versioning is not enabled; TOO_LARGE: META_READERS_MAX, or META_DOCUMENT_BYTES_MAX.
 */
enum meta_replication_what {
    META_REPLICATION_RULES,           /* the document and its destinations; empty: none from now on */
    META_REPLICATION_MIRROR,          /* the remote of one destination, or none */
    META_REPLICATION_RESYNC,          /* those of `slots` are offered every version again */
    META_REPLICATION_RETRY,           /* likewise, what is pending or has failed */
};
struct meta_replication_put {
    uint64_t bucket_id;
    uint8_t what, slots;
    struct slice document;
    uint32_t count;
    const struct meta_destination *destinations;
    struct slice author; /* of rules; empty: not known. From level 11 on, where FOREIGN says that a destination is another account's */
    struct slice if_revision; /* as in meta_document_put */
};

/* REPLICATION_ACK: what has come of some versions, and how far the reader is. NO_KEY: it is not there; NO_BUCKET: with marks. */
enum meta_mark_state { META_MARK_NONE, META_MARK_COPIED, META_MARK_FAILED };
struct meta_mark {                    /* passed over where the version is gone; pending where it has changed since */
    struct slice key;
    uint64_t seq, nonce;
    uint64_t stamp;                   /* meta_attributes_stamp() of what was sent */
    uint8_t state;                    /* enum meta_mark_state */
};
struct meta_replication_ack {
    uint64_t bucket_id;
    struct slice name;
    uint64_t id, cursor, dropped;     /* as in meta_reader_put */
    uint64_t edition;                 /* of the destination: with a newer one the walk stays owed */
    bool walks;                       /* one is under way, or due */
    struct slice progress;            /* opaque here: the reader's filter */
    uint32_t count;
    const struct meta_mark *marks;    /* each version once */
};

#endif
