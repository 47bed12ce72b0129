/*
 * identity_set - the records of identities that have been asked for, by their terms.
 *
 * What is asked for and not known is noted as wanted. A set that has a `source` then fetches it at once and keeps all that it has given
 * out: that of a verb, on a thread that may wait. One without answers "none" and counts a miss; its owner reads what is wanted
 * (features/identity/store/users_read.h) and asks again, and what it gave out is good until that reading. Who a key is: identity_login.h.
 * Thread: one at a time. Pure.
 */
#ifndef GATEWAY_ACCESS_IDENTITY_SET_H
#define GATEWAY_ACCESS_IDENTITY_SET_H

#include "gateway/access/identity_entry.h"
#include "gateway/access/identity_term.h"

struct identity_set;

/* False: enough. The identity is good for this call. */
typedef bool identity_visit(void *data, const struct identity *identity);

struct identity_source {
    void (*fetch)(void *data, struct identity_set *set); /* what is wanted */
    /* visit NULL: they are only counted. Returns how many there were. */
    size_t (*walk)(void *data, struct identity_term term, struct slice after, identity_visit *visit, void *visit_data);
    void *data;
};

struct identity_set_config {
    struct principal *root;                    /* a reference is taken */
    uint8_t token_key[SEALED_BOX_KEY_BYTES];   /* seals tokens of sessions */
    uint8_t root_mark[IDENTITY_TERM_BYTES];    /* changes with root's keys */
    struct identity_term root_key;             /* of root's access key */
    struct identity_source source;             /* fetch NULL: none */
};

struct identity_set *identity_set_create(const struct identity_set_config *config);
void identity_set_destroy(struct identity_set *set); /* NULL is fine */
const struct identity_set_config *identity_set_config(const struct identity_set *set);

/* ---- questions ---- */

/* NULL: there is none, or that is not known yet. */
const struct identity *identity_set_get(struct identity_set *set, struct identity_term term);
/* By its name in any case of letters; also the canned policies. */
const struct identity *identity_set_find(struct identity_set *set, enum identity_kind kind, struct slice name);
/* By the ARN of a user, group, role, policy or provider: exactly that. */
const struct identity *identity_set_by_arn(struct identity_set *set, struct slice arn);
/* Whose access key it is, in use or not. */
const struct identity *identity_set_key_owner(struct identity_set *set, struct slice access_key);
/* Grows with each question that could not be answered. */
uint64_t identity_set_misses(const struct identity_set *set);

/* With a source: the records that have the term, in order of "KIND/NAME", behind the one called so (empty: all). No canned policies. */
size_t identity_set_walk(struct identity_set *set, struct identity_term term, struct slice after, identity_visit *visit, void *data);

/* ---- for who reads the metadata ---- */

#define IDENTITY_RESTORE_JUMP_MIN 32768u /* by which a restore of the metadata raises the revision, at least */
uint64_t identity_set_revision(const struct identity_set *set);
bool identity_set_is_whole(const struct identity_set *set);    /* it has every record: what is not there is absent */
bool identity_set_wants(const struct identity_set *set);
void identity_set_wanted_take(struct identity_set *set, struct enc *terms); /* appends them */
void identity_set_unwant(struct identity_set *set);            /* they could not be read: whoever still wants one asks again */
/* Forgets the records whose name has one of the `changed` terms (NULL: all), and what it found absent. */
void identity_set_advance(struct identity_set *set, uint64_t revision, const struct slice *changed);
/* Takes a reference. The terms of what the record names and the set does not know are appended to `further`, which may be NULL. */
void identity_set_add(struct identity_set *set, struct identity_entry *entry, struct enc *further);
void identity_set_answered(struct identity_set *set, struct slice terms); /* those that were not added are absent */
void identity_set_make_whole(struct identity_set *set);        /* all records have been added */
size_t identity_set_bytes(const struct identity_set *set);
size_t identity_set_count(const struct identity_set *set);     /* of records and sessions */
void identity_set_shrink(struct identity_set *set);            /* forgets all that it can read again */

/* ---- for identity_login ---- */

/* What was made of the records for this term: kept until one of them changes. NULL: nothing. No reference. */
struct principal *identity_set_principal_kept(struct identity_set *set, struct identity_term term);
void identity_set_principal_keep(struct identity_set *set, struct identity_term term, struct principal *principal,
                                 size_t bytes); /* takes it */
/* NULL: the token does not open. No reference. */
struct identity_entry *identity_set_session(struct identity_set *set, struct identity_term term, struct slice access_key,
                                            struct slice token);

#endif
