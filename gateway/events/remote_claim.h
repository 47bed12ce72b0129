/*
 * remote_claim - the places at remotes that this store uses, and the one rule for which of them may be shared. Pure.
 *
 * Claims are not stored. They are derived from the record of each feature, so they also exist in older stores, and end with that record.
 */
#ifndef GATEWAY_EVENTS_REMOTE_CLAIM_H
#define GATEWAY_EVENTS_REMOTE_CLAIM_H

#include "common/messages/metadata_messages.h"
#include "common/messages/metadata_targets.h"

enum remote_use {
    REMOTE_USE_TIER,
    REMOTE_USE_BACKUP,
    REMOTE_USE_MIGRATION,
    REMOTE_USE_SITE,
    REMOTE_USE_ROOT_RULES, /* a replication destination of a bucket in root's account */
    REMOTE_USE_TENANT_RULES,
    REMOTE_USE_COUNT,
};

struct remote_use_row {
    const char *noun;    /* the holder's name follows it */
    const char *release; /* how the operator ends the claim */
    const char *pause;   /* why a rule that leads there waits */
    bool writes;         /* what it writes there must survive this store */
    bool needs_contents; /* another store at the remote's address would lack its data */
};
extern const struct remote_use_row remote_uses[REMOTE_USE_COUNT];

struct remote_claim {
    enum remote_use use;
    struct slice holder; /* the name of the class or of the local bucket; otherwise empty */
    struct slice remote;
    struct slice bucket, prefix; /* a site has neither */
    struct slice service;        /* remote_service(); empty: the remote does not exist */
    struct remote_claim *next;
};

struct remote_claims {
    struct arena *arena; /* holds copies of everything */
    struct target_list remotes;
    struct remote_claim *reserved, *rules;
};

/* The settings that hold the remotes, and all claims but those of buckets. They are to be taken in this order. FORMAT, LIMIT. */
#define REMOTE_CLAIM_SETTINGS 4
const char *remote_claims_setting(unsigned index);
MUST_CHECK enum errc remote_claims_take_setting(struct remote_claims *claims, unsigned index, struct slice value);
/* Finds its service. LIMIT. */
MUST_CHECK enum errc remote_claims_add(struct remote_claims *claims, struct remote_claim claim);

struct remote_claim remote_claim_of_rules(struct slice bucket, struct slice owner, const struct meta_destination *destination);
struct slice remote_claims_service(const struct remote_claims *claims, struct slice remote, char room[REMOTE_SERVICE_BYTES]);

enum remote_clash {
    REMOTE_CLASH_NONE,
    REMOTE_CLASH_POSSIBLE, /* only if the two addresses lead to one store */
    REMOTE_CLASH_CERTAIN,
};
enum remote_clash remote_claim_clash(const struct remote_claim *wanted, const struct remote_claim *held);
/* A claim that certainly clashes with this one, or NULL. */
const struct remote_claim *remote_claims_obstacle(const struct remote_claims *claims, const struct remote_claim *wanted);

/* For "%s%.*s": "the storage class COLD". */
#define REMOTE_CLAIM_SHOWN(claim) remote_uses[(claim)->use].noun, (int)(claim)->holder.len, (const char *)(claim)->holder.data

#endif
