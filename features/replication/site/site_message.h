/*
 * site_message - what a first site asks of its stand-by, beside objects (docs/formats/sites.md). Request and answer are sealed with a
 * key that comes of the stand-by's root secret: users' secret keys are among them, and the connection may be plain HTTP.
 *
 * Thread: any.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_MESSAGE_H
#define FEATURES_REPLICATION_SITE_SITE_MESSAGE_H

#include "common/base/crypto/sealed_box.h"
#include "features/replication/site/site_items.h"

#define SITE_PATH "_cairn/site" /* of the S3 port, by POST: no bucket has such a name, and no operation such a shape */
#define SITE_FROM "from"        /* its parameter: the sender's cluster id */

#define SITE_FORCED_PROMOTION "cairn site promote --force" /* in a refusal: nothing else will help */
#define SITE_REVOCATIONS_FEATURE "rejoins that apply revocations" /* for service_level_check() */
#define SITE_HOLD_TEXT           "this site was restored, and writes nothing to another site until 'cairn recovery finish' has run"
#define SITE_DIRECTION_UNKNOWN_TEXT                                                                                                        \
    "this site was restored or rebuilt, and each site may have changes that the other lacks: see docs/guides/sites.md"

enum site_ask {
    SITE_JOIN,  /* answer: the stand-by's cluster id */
    SITE_INDEX, /* of a place; answer: meta_pairs of each item's name and the SHA-256 of its value */
    SITE_PUT,
    SITE_REMOVE,
    SITE_TELL,  /* the value is a report */
    SITE_CHECK, /* nothing but what every message is checked for: objects may follow */
    /* From level 12 on. */
    SITE_PING,     /* answered without the metadata */
    SITE_PREPARE,  /* could the receiver lead? The value of this and the next one is the sender's struct site_state; answer: `uint` epoch */
    SITE_LEAD,     /* the sender has become a standby */
    SITE_SURVEY,   /* this and the next two come from a site that rejoins. Like INDEX */
    SITE_VERSIONS, /* site_difference.h */
    SITE_KEY_MERGE, /* the value is the sender's record of a KMS key */
    /* From level 13 on. */
    SITE_PROGRESS, /* site_resume.h */
    SITE_PARTS,    /* site_baseline.h. This and the next one come from a site that rejoins */
    SITE_REVOKE,   /* site_revocation.h */
    SITE_ASK_END,
};

struct site_message {
    uint8_t ask; /* enum site_ask */
    struct cluster_id from, to;
    uint64_t beat; /* the sender's: struct site_beat */
    uint64_t epoch; /* the sender's */
    struct site_place place;
    struct slice name, value;
};

void site_message_seal(struct env *env, const char *secret, const struct site_message *message, struct enc *ret_box);
/* The message borrows ret_text. */
bool site_message_open(const char *secret, struct slice box, struct enc *ret_text, struct site_message *ret);
/* An answer opens only with the box of its request. */
void site_answer_seal(struct env *env, const char *secret, struct slice request_box, struct slice answer, struct enc *ret_box);
bool site_answer_open(const char *secret, struct slice request_box, struct slice box, struct enc *ret_text, struct slice *ret_answer);
void site_text_end(struct enc *text); /* wipes and frees */

#endif
