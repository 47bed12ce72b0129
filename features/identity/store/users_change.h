/*
 * users_change - what verbs of users, keys, roles, policies and groups share, at every door: read, decide, and write one record, unless
 * something has changed meanwhile; then it is decided anew.
 *
 * Thread: one that may wait. Memory: slices of the target may point to the set, to the request's body or to the change's texts.
 */
#ifndef FEATURES_IDENTITY_STORE_USERS_CHANGE_H
#define FEATURES_IDENTITY_STORE_USERS_CHANGE_H

#include "common/secrets/credentials.h"
#include "features/identity/store/users_view.h"
#include "features/service/admin_query.h"

#define IDENTITIES_UNINDEXED_MAX 5000 /* below level 9 every gateway holds all of them */
#define IDENTITIES_OF_ACCOUNT_MAX 5000 /* of one kind, that an account makes for itself */
#define IDENTITIES_PAGE_ROWS 5000      /* of one answer of the admin API */

struct users_change {
    struct service_context *process;
    const struct admin_query *query;  /* of an admin verb; else NULL, and ... */
    void *data;                       /* ... this is its door's */
    struct identity_set *set;         /* what there is */
    uint64_t now_ms;
    struct error *e;

    struct identity target;           /* the record as it shall be */
    bool remove;                      /* it shall be no more */
    bool same;                        /* there is nothing to write */
    bool only_adds;                   /* nobody can have gone by its absence: no gateway is waited for */
    struct slice former_name;         /* not empty: the record of this name and the target's kind goes in the same step */
    struct enc list;                  /* room for a list or text of the target's */
    struct enc pins;
    char name[IDENTITY_FULL_NAME_BYTES_MAX + 1];
    enum errc (*afterwards)(const struct users_change *change); /* what follows from it, once it is in force; may be NULL */
    char id[IDENTITY_LONG_ID_BYTES + 1];
    char account[ACCOUNT_NUMBER_BYTES + 1];
    char access_key[ACCESS_KEY_BYTES_MAX + 1], secret_key[SECRET_KEY_BYTES_MAX + 1]; /* wiped at the end */
};

/* Returns the HTTP status; 200: the target is to be written. */
typedef unsigned identity_decide(struct users_change *change);
/* From what is there after it; `change` as it was decided. */
typedef json_t *identity_answer(const struct users_change *change, struct identity_set *set);

/* With "exact_case" in the body, its "name" or "user" must be spelled as the target is. */
unsigned users_change_run(const struct admin_query *query, identity_decide *decide, identity_answer *answer, json_t **ret_json,
                             struct error *e);

/* For other doors. */
struct users_changer {
    struct service_context *process;
    const struct admin_query *query;
    void *data;
    enum errc (*decide)(struct users_change *change);   /* ERRC_DENIED: it refuses, and keeps the reason in `data` */
    void (*decided)(const struct users_change *change); /* it has been written, or was so already; may be NULL */
    uint64_t *ret_wait_ms;            /* not NULL: it is in force at every gateway only after so long, and the caller sees to that */
};
/* DENIED: by `decide`. EXISTS: a name or key is taken, or a name differs only in case from another. CONFLICT: the record is too large.
 * UNSUPPORTED: the format level is too low, or this is a standby site. UNAVAILABLE, INTERNAL. */
MUST_CHECK enum errc users_change_make(const struct users_changer *changer, struct error *e);

/* Runs `afterwards` of a change that was left in struct admin_wait, and frees it. Its target must not borrow from the request. */
MUST_CHECK enum errc users_change_finish(struct users_change *change, struct error *e);
/* Only reads them. */
unsigned identity_show_run(const struct admin_query *query, json_t *(*show)(const struct admin_query *query, struct identity_set *set,
                                                                           unsigned *ret_status, struct error *e),
                           json_t **ret_json, struct error *e);

/* A text of the request's body; empty where there is none. */
const char *identity_body_text(const struct admin_query *query, const char *name);
/* Formats into the error; returns the status. */
unsigned identity_fail(struct error *e, unsigned status, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* The one that the body names there, into the target. 404 with what to do, or 409 for one that cannot be read. */
unsigned identity_target(struct users_change *change, enum identity_kind kind, const char *name);
/* A new identity of that name, into the target. 400, or 409: there is one, or there are too many. */
unsigned identity_target_new(struct users_change *change, enum identity_kind kind, const char *name, const char *id_prefix);
/*
 * For "create or replace": the one of that name, also if only its text cannot be read, or else a new one. The target keeps the caller's
 * spelling, so that the write is refused if the two differ in case.
 */
unsigned identity_target_put(struct users_change *change, enum identity_kind kind, const char *name, const char *id_prefix);
/* As identity_target_new() for an account, whose own it is called then (identity_record.h). INVALID or CONFLICT. */
enum errc identity_target_new_in(struct users_change *change, struct slice account, enum identity_kind kind, const char *name,
                                 const char *id_prefix);
/*
 * For a role that has been given a new trust policy: pins the users and roles that it names. `edited_role` is the role as it was, if the
 * change is a conditional edit, and otherwise NULL. INVALID: the edit would revive a dead grant.
 */
MUST_CHECK enum errc identity_target_trust_pin(struct users_change *change, const struct identity *edited_role);
/* Whose policies the body means: "user", "group" or "role". */
unsigned identity_target_holder(struct users_change *change);

/* admin_key.c: another access key for the target, as the body says; and the one answer that has its secret. */
unsigned identity_key_add(struct users_change *change);
json_t *identity_key_answer(const struct users_change *change, json_t *json); /* adds to json, returns it */

json_t *identity_text_json(struct slice text);
json_t *identity_time_json(uint64_t wall_ms); /* ISO 8601; null for 0 */
/* A page of all of a kind, behind the name `after`: {`member`: [...], "next": NAME}, the latter where there are more. */
json_t *identity_page_json(const struct admin_query *query, struct identity_set *set, enum identity_kind kind, const char *member,
                           void (*add)(const struct admin_query *query, struct identity_set *set, const struct identity *identity,
                                       json_t *list));
/* users_json.c */
json_t *identity_user_json(struct identity_set *set, const struct identity *user);
json_t *identity_holder_json(const struct identity *holder, json_t *json); /* adds policies and inline_policies; returns json */
json_t *identity_keys_json(const struct identity *user, uint64_t now_ms);

/* The index in user->groups, or group_count. Case is ignored: an interrupted rename may have left another spelling. */
uint32_t identity_membership_find(const struct identity *user, struct slice group);
identity_answer identity_name_answer; /* only the target's name */

#endif
