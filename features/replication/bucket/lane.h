/*
 * lane - one of the threads that work for a remote, each on one key at a time, and what it is given; the inside of this folder.
 *
 * Functions that return `enum reason` leave its words in lane->problem.
 * Thread: a lane's own, which may block; `partner` and `errand` are only read while lanes run, but for what is atomic.
 */
#ifndef FEATURES_REPLICATION_BUCKET_LANE_H
#define FEATURES_REPLICATION_BUCKET_LANE_H

#include "features/journal/journal_shop.h"
#include "features/remote/pool/remote_config.h"
#include "features/remote/pool/remote_pool.h"
#include "features/remote/remote_answer.h"
#include "features/remote/remote_listing.h"
#include "features/replication/bucket/progress.h"
#include "gateway/data/data_store.h"
#include "gateway/events/replication_rules.h"

/* What all lanes of one remote share. */
struct partner {
    struct journal_shop *shop;
    char *name;
    char *service;       /* remote_service() */
    struct enc accounts; /* that may use the remote */
    unsigned lane_count;
    atomic_bool stops;
    _Atomic uint32_t retry_after_ms;   /* the last that the remote has asked for in this turn */
    atomic_bool keeps_leading_slashes; /* it was seen to */
    uint64_t checked_ns;            /* the driver's: until then it counts as the stand-by */
};

/* One destination of one bucket, for one turn. */
struct errand {
    uint64_t bucket_id;
    struct slice bucket, far_bucket;
    struct slice rules;
    struct rule_rights *rights;
    struct replication_terms terms; /* zero for a Cairn, whose accounts are not those of AWS */
    uint64_t since;                 /* meta_destination.since */
    unsigned slot;
    bool is_cairn;
    bool is_smooth;                 /* nothing was broken off since the cursor: what is new here is not there */
    bool is_patient;                /* else a version that keeps failing is passed over, whatever the reason seems to be */
    bool gives_up_on_tiers;         /* a version whose tier does not answer fails, and the others go on */
};

/* One version that is to be looked at. */
struct item {
    struct meta_version_ref version;
    char foreign_id[META_FOREIGN_ID_BYTES_MAX + 1]; /* of a delete: the id as text, unless `version` gives that */
    uint64_t size;
    bool is_delete;                 /* it is gone here */
    bool was_null, was_marker;      /* of others than deletes the lane finds out the second one */
    bool is_new;                    /* the journal tells of its making */
    uint8_t walk;                   /* enum walk: that offers it */

    /* set by the lane */
    bool has_mark;
    struct meta_mark mark;
    bool was_sent;                  /* its bytes */
    uint8_t reason;                 /* enum reason: it was passed over */
};

/* The items of one key, oldest first. */
struct batch {
    struct slice key;
    struct item *items;
    size_t count;
    bool is_done;
};

struct far_versions;

struct lane {
    struct partner *partner;
    const struct errand *errand;
    struct remote *remote;
    struct slice key;
    struct meta_call version;       /* of lane_look() */
    bool had_sealed_tags;           /* that version; they are open now */
    struct far_versions *far;       /* plain_partner.c's, of this key */
    bool has_made;                  /* the last version that it worked on is a new one there */
    bool has_found_top;             /* or it was the current one there when the key was listed */
    bool awaits_keys;               /* it has failed for a key service that is away, which is no fault of that version */
    char problem[ERROR_TEXT_BYTES];
    char passed_problem[ERROR_TEXT_BYTES]; /* of the last item that was passed over */
};

static inline const struct meta_object_reply *lane_version(const struct lane *lane)
{
    return &lane->version.op.object;
}

/* ---- lane.c ---- */

/* NONE: it is done. Else the reason to wait: some of its items may have their marks. */
enum reason lane_work(struct lane *lane, struct batch *batch);
enum reason lane_fail(struct lane *lane, enum reason reason, const char *format, ...) __attribute__((format(printf, 3, 4)));
enum reason lane_ask(struct lane *lane, struct meta_call *call, const struct meta_query *query);
/* Asks for a version of the key, or its current one (NULL): lane_version(). */
enum reason lane_look(struct lane *lane, const struct meta_version_ref *version);
void lane_call_init(const struct lane *lane, struct s3_call *call, const char *method); /* for the key */
enum reason lane_call(struct lane *lane, struct s3_call *call);                         /* NONE: 2xx */
/* One page of the destination's versions. */
enum reason lane_list(struct lane *lane, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret);
/* Is the bucket there, with versioning, and is it a Cairn's? */
enum reason lane_probe(struct lane *lane, bool *ret_is_cairn);
enum reason lane_terms_read(struct lane *lane, struct replication_terms *ret);

/* ---- transfer.c ---- */

struct transfer {
    void (*head)(struct lane *lane, struct s3_call *call);   /* adds headers to PutObject or CreateMultipartUpload; may be NULL */
    void (*commit)(struct lane *lane, struct s3_call *call); /* likewise to PutObject or CompleteMultipartUpload */
    const struct meta_replication_rule *rule;                /* without a class: the version's, where the other side knows that */
    bool is_there;                                           /* set: the other side has answered that it has the version */
    bool is_gone;                                            /* set: the version was deleted or replaced before it was read */
};
/* The bytes of lane_version(), with its headers, in the parts that it has. A version that is deleted meanwhile is no failure. */
enum reason transfer_run(struct lane *lane, struct transfer *transfer);

/* ---- cairn_partner.c, plain_partner.c: each brings lane_version() there ---- */

struct sending {
    const struct meta_replication_rule *rule;
    bool may_make;                  /* else only the attributes of a copy that is there are changed */
    bool is_new;                    /* it cannot be there */
    bool is_owed;                   /* else it is only offered, and may never have been there */
    bool is_there;                  /* set: afterwards */
    bool is_gone;                   /* set, by a Cairn's: it was deleted or replaced here before it was read */
};
enum reason cairn_partner_send(struct lane *lane, struct sending *sending);
enum reason cairn_partner_delete(struct lane *lane, const struct item *item);
enum reason plain_partner_send(struct lane *lane, struct sending *sending);
enum reason plain_partner_delete(struct lane *lane, const struct item *item);
void plain_partner_forget(struct lane *lane);

#endif
