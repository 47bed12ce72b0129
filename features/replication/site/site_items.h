/*
 * site_items - all that is mirrored but objects, as lists of names and values which both sites read alike; and how a stand-by takes one.
 *
 * Two sites are equal where their lists are. Bytes: docs/formats/sites.md. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_ITEMS_H
#define FEATURES_REPLICATION_SITE_SITE_ITEMS_H

#include "features/replication/bucket/site_state.h"

/* Functions that return `unsigned` return a status of the site protocol. */
#define SITE_REPLACED      410 /* what a promoted standby answers to its former primary */
#define SITE_ITEM_REFUSED 422 /* the status of one item that is not taken: others may be */
#define SITE_ITEM_STAYS 423   /* a bucket is not removed, for it has objects */
#define SITE_TAKING_OVER   425   /* SITE_LEAD was accepted, and is to be repeated */
#define SITE_SCOPE_UNKNOWN 400   /* what a standby answers for a scope of a later level */
#define SITE_ASK_UNKNOWN   400   /* and for a message of a later release */

enum site_scope {
    SITE_IDENTITIES, /* the opened records, secret keys and all */
    SITE_BUCKETS,
    SITE_BLOCKS,    /* public access blocks of the accounts that have buckets */
    SITE_DOCUMENTS, /* of one bucket */
    SITE_LIMITS,    /* of accounts; from level 11 on */
    SITE_SCOPE_END,
};

struct site_item {
    struct slice name, value;
    uint64_t id, revision; /* of a bucket, at this site */
};
struct site_items { struct site_item *all; size_t count; }; /* by name; zeroed: none */

#define SITE_ITEMS(name) __attribute__((cleanup(site_items_end))) struct site_items name = { .count = 0 }

struct site_place {
    uint8_t scope;         /* enum site_scope */
    struct slice bucket;   /* of SITE_DOCUMENTS */
    uint64_t bucket_id;    /* not 0: SITE_ITEM_REFUSED unless it is this one */
};

/* *ret is to be ended in any case. */
unsigned site_items_read(struct service_context *process, const struct site_place *place, struct site_items *ret, struct error *e);
unsigned site_blocks_read(struct service_context *process, const struct site_items *buckets, struct site_items *ret, struct error *e);
void site_items_add(struct site_items *items, struct slice name, struct slice value); /* copies, to the end */
void site_items_sort(struct site_items *items);
struct site_item *site_items_find(const struct site_items *items, struct slice name); /* NULL: none */
void site_items_end(struct site_items *items);                                        /* wipes the values */

void site_bucket_encode(struct enc *out, const struct meta_bucket *in);
/* Whether a standby with this encoded bucket can follow `primary`. Versioning and Object Lock cannot be turned off. */
bool site_bucket_can_follow(struct slice standby, const struct meta_bucket *primary);

/* Translates the result of a change that was marked as the mirror's. */
unsigned site_status_of(enum errc rc);
/* At a stand-by. value NULL: it goes. */
unsigned site_item_take(struct service_context *process, const struct site_place *place, struct slice name, const struct slice *value,
                        struct error *e);

#endif
