/*
 * identity_term - what records of identities are looked for by, in the metadata and in memory (docs/formats/identities.md).
 *
 * A term is a hash: the time of a search says nothing about an access key. Names and addresses count in any case. Pure.
 */
#ifndef GATEWAY_ACCESS_IDENTITY_TERM_H
#define GATEWAY_ACCESS_IDENTITY_TERM_H

#include "gateway/access/identity_record.h"

#define IDENTITY_TERM_BYTES 16
#define IDENTITY_TERMS_MAX  (8 + IDENTITY_KEYS_MAX + IDENTITY_ATTACHED_MAX + IDENTITY_GROUPS_MAX + 1)

struct identity_term {
    uint8_t bytes[IDENTITY_TERM_BYTES];
};

/* ---- of one record at most ---- */

struct identity_term identity_term_name(enum identity_kind kind, struct slice name);
struct identity_term identity_term_in_account(struct slice account, enum identity_kind kind, struct slice short_name);
struct identity_term identity_term_subject(struct slice account, enum identity_kind kind, struct slice subject); /* in its own case */
struct identity_term identity_term_key(struct slice access_key);
struct identity_term identity_term_owner(struct slice canonical_id); /* the user whose account it is */
struct identity_term identity_term_email(struct slice email);

/* ---- of many ---- */

struct identity_term identity_term_all(enum identity_kind kind);
struct identity_term identity_term_all_in(struct slice account, enum identity_kind kind);
/* Who has this policy attached, who is in this group. */
struct identity_term identity_term_having(enum identity_kind kind, struct slice name);
struct identity_term identity_term_bounded_by(struct slice policy);

struct identity_terms {
    struct identity_term all[IDENTITY_TERMS_MAX]; /* the name's first */
    uint32_t count;
    uint32_t unique_count;                        /* so many, from the first on, are of one record at most */
};

/* Of one that is damaged: those that its name tells. */
void identity_terms_of(const struct identity *identity, struct identity_terms *ret);
bool identity_terms_have(const struct identity_terms *terms, struct identity_term term);

#endif
