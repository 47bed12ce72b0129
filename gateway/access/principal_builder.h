/*
 * principal_builder - a principal, put together from records of a set. Only identity_login.c includes this.
 */
#ifndef GATEWAY_ACCESS_PRINCIPAL_BUILDER_H
#define GATEWAY_ACCESS_PRINCIPAL_BUILDER_H

#include "gateway/access/identity_set.h"

struct built_principal {
    struct principal principal;
    struct slice secret_key;
    uint64_t expires_ms;  /* 0: never */
    uint64_t note_ms;     /* the set's owner's: struct identity_login */
    bool is_refused;      /* something that it is made of cannot be read */
    struct enc held;      /* of struct identity_entry *: references */
    struct enc policies;  /* of const struct policy *, like the next */
    struct enc limits[PRINCIPAL_LIMITS];
    struct enc keys;      /* of struct principal_key */
    struct enc blocks;    /* of void *: its own memory */
    size_t block_bytes;
};

struct built_principal *principal_begin(enum principal_kind kind); /* gives a reference */
void principal_hold(struct built_principal *built, struct identity_entry *entry);
__attribute__((format(printf, 2, 3))) struct slice principal_text(struct built_principal *built, const char *format, ...);
struct slice principal_arn(struct built_principal *built, const struct identity *identity);

/* Names of an account are those of the user whose it is, for everybody in it. `number` is held already. */
void principal_account(struct built_principal *built, struct identity_set *set, struct slice number);
/* What a policy says; all policies of a group or a mapping; those of a user or role with groups, boundary and tags. */
void principal_grant(struct built_principal *built, struct identity_set *set, const struct identity *identity);
/* NULL: it applies, with the policies that it has so far. */
void principal_limit(struct built_principal *built, enum principal_limit_kind kind, const struct policy *policy);
void principal_limit_named(struct built_principal *built, struct identity_set *set, enum principal_limit_kind kind, struct slice name);
/* Pairs of text_list.h that are held already, each name behind `prefix`. */
void principal_keys(struct built_principal *built, const char *prefix, struct slice pairs);
void principal_key(struct built_principal *built, const char *name, struct slice value);
size_t principal_finish(struct built_principal *built); /* returns its bytes */

#endif
