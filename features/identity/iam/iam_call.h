/*
 * iam_call - what all actions of IAM share: whose account it is, which entity is meant, whether the caller may, and the one write.
 *
 * An action's function runs when its entity has been found and the caller may. One that changes something (QUERY_RECORDED) edits `target`,
 * and runs again if others have changed identities meanwhile; what it has written to `out` leaves only once the record is written.
 * Functions that return false or NULL have set the error. Thread: the lane's.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_CALL_H
#define FEATURES_IDENTITY_IAM_IAM_CALL_H

#include "features/identity/iam/query_call.h"
#include "features/identity/store/users_change.h"
#include "gateway/s3/documents/s3_xml_write.h"

#define IAM_NAME_OTHERS "_+=,.@-"
#define IAM_ARN_CHARACTERS_MAX 2048
#define IAM_DESCRIPTION_CHARACTERS_MAX 1000
#define IAM_TEXT(slice) (int)(slice).len, (slice).len > 0 ? (const char *)(slice).data : "" /* for %.*s */

struct iam_call;

enum iam_subject {
    IAM_ACCOUNT, /* no one entity */
    IAM_NAMED,   /* by UserName, PolicyArn and the like */
    IAM_OR_SELF, /* the same; without a name, the user who asks */
    IAM_ITS_OWN, /* the function finds out, and authorizes */
};

struct iam_action {
    struct query_action query;
    enum identity_kind kind;
    enum iam_subject subject;
    bool (*act)(struct iam_call *call);
};

struct iam_call {
    struct query_call *query;
    const struct iam_action *action;
    struct identity_set *set;
    struct slice account;          /* the caller's */
    struct enc *out;
    struct slice tags;             /* those that were sent */
    const struct identity *entity; /* as it is */
    struct users_change *change;   /* NULL: the action only reads */
    struct identity *target;       /* the change's; at first a copy of the entity */
    bool is_preparation;           /* this write changes nobody's rights, and the action runs again after it */
};

bool iam_call_run(struct query_call *query); /* of each struct iam_action */

const char *iam_noun(enum identity_kind kind); /* "User" */
struct slice iam_arn(struct iam_call *call, const struct identity *identity);
/* NOUN + "Name" and the like. */
const char *iam_word(struct iam_call *call, const char *before, enum identity_kind kind, const char *after);
/* Of the caller's account; or a canned policy. */
bool iam_is_visible(const struct iam_call *call, const struct identity *identity);
enum query_tags_of iam_tag_holder(const struct iam_call *call);
bool iam_is_roots(const struct iam_call *call);
/* A policy of root's account, not canned, in another account's eyes: only the operator gives it and takes it away. */
bool iam_is_operators(const struct iam_call *call, struct slice policy);
/* The boundary of that sort which the caller has; empty: none. */
struct slice iam_callers_bound(const struct iam_call *call);

/* The one of the caller's account that the parameter names: by its name, a policy or provider by its ARN. NoSuchEntity. */
const struct identity *iam_find(struct iam_call *call, enum identity_kind kind, const char *parameter);
/* Adds the entity's tags and boundary to the call's condition keys. */
void iam_entity_context_add(struct query_call *query, struct identity_set *set, const struct identity *identity);
/* This action on that entity, with its tags and boundary as condition keys. `said`: what a refusal calls it. */
bool iam_authorize(struct iam_call *call, const struct identity *identity, struct slice said);
/* Makes `target` a new one of the action's kind with the tags sent, if the caller may. `draft` has its name, and its path or subject. */
bool iam_create(struct iam_call *call, struct identity draft, const char *id_prefix);
bool iam_absent(struct iam_call *call, const char *what, const char *name); /* NoSuchEntity */
bool iam_full(struct iam_call *call, const char *what, unsigned most);      /* LimitExceeded */

/* Where the name stands among them; `count`: nowhere. */
uint32_t iam_index(const struct slice *names, uint32_t count, struct slice name);
void iam_remove(void *items, size_t item_bytes, uint32_t *count, uint32_t index);

#endif
