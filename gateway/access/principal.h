/*
 * principal - who a request comes from, as authentication has proved it.
 *
 * Accounts own buckets and objects and are what ACLs grant to: a canonical id, an account number. A user made by
 * `cairn user create` is an account of its own; one made with `--account` shares that account's ids, as IAM users do. The
 * operator's keys are the account root, which may do everything that no Deny forbids. Source: S3-SURFACE 1.9, 4.17.
 *
 * Immutable once made; shared between threads by reference.
 */
#ifndef GATEWAY_ACCESS_PRINCIPAL_H
#define GATEWAY_ACCESS_PRINCIPAL_H

#include "common/base/error.h"
#include "common/base/slice.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ACCOUNT_NUMBER_BYTES 12 /* decimal digits */
#define CANONICAL_ID_BYTES 64   /* lower-case hex digits */
#define ACCOUNT_ROOT "000000000000"
#define ACCOUNT_ROOT_NAME "root"
#define ACCESS_ANONYMOUS_ID "65a011a29cdf8ec533ec3d1ccaae921c" /* canonical id of what nobody in particular has written */

struct policy; /* policy.h */
struct session_token; /* session_token.h */

struct account {
    struct slice number;       /* ACCOUNT_NUMBER_BYTES */
    struct slice canonical_id; /* CANONICAL_ID_BYTES */
    struct slice display_name;
    struct slice email;        /* empty: none */
    bool is_suspended;
};

enum principal_kind {
    PRINCIPAL_ANONYMOUS,
    PRINCIPAL_USER,
    PRINCIPAL_ROOT,
    PRINCIPAL_ROLE,      /* a session of a role */
    PRINCIPAL_FEDERATED, /* a session of somebody who has no record here, or of root */
};

enum principal_limit_kind { PRINCIPAL_BOUNDARY, PRINCIPAL_KEY_POLICY, PRINCIPAL_SESSION_POLICY, PRINCIPAL_LIMITS };

/* Gives nothing: what none of its policies allows is refused, whoever else allows it. */
struct principal_limit {
    bool applies;
    const struct policy *const *policies;
    size_t count;
};

/* A condition key that follows from who asks: aws:PrincipalTag/team, aws:TokenIssueTime, a claim of his issuer. */
struct principal_key {
    struct slice name;
    const struct slice *values;
    size_t count;
};

struct principal {
    _Atomic uint32_t references;
    enum principal_kind kind;
    bool owns_account;         /* a user who is an account of his own, and so its root where a policy would shut that out */
    bool is_minio_user;        /* as `mc admin user add` makes them: in root's account, with the name as an access key */
    bool has_disabled_group;   /* MinIO refuses all requests of such a user */
    struct account account;    /* anonymous: all empty */
    struct slice name;         /* aws:username; empty for root and anonymous */
    struct slice full_name;    /* of a user that his account has made: NUMBER/NAME; else empty */
    struct slice user_id;      /* aws:userid, "AIDA..."; of root the account's number */
    struct slice arn;          /* arn:aws:iam::NUMBER:user/NAME or ...:root, of a session arn:aws:sts::...; empty for anonymous */
    const struct policy *const *policies; /* attached, inline and of its groups */
    size_t policy_count;
    struct principal_limit limits[PRINCIPAL_LIMITS];
    struct slice role_arn;     /* of a role's session: aws:PrincipalArn */
    const struct principal_key *keys; /* the first of a name counts */
    size_t key_count;
    const struct session_token *session; /* NULL: the keys are not temporary */
    void (*destroy)(struct principal *principal); /* frees it and what it points to */
};

static inline struct principal *principal_ref(struct principal *principal)
{
    (void)atomic_fetch_add_explicit(&principal->references, 1, memory_order_relaxed);
    return principal;
}

static inline void principal_unref(struct principal *principal) /* NULL is fine */
{
    if (principal != NULL && atomic_fetch_sub_explicit(&principal->references, 1, memory_order_acq_rel) == 1) {
        principal->destroy(principal);
    }
}

struct principal *principal_anonymous(void); /* a reference of the caller's */
/* The account root, whose texts are copied. Gives a reference. */
struct principal *principal_root(struct slice account_number, struct slice display_name);

/* Of a user, as the operator calls him. */
static inline struct slice principal_full_name(const struct principal *principal)
{
    return principal->full_name.len > 0 ? principal->full_name : principal->name;
}

/* For events and logs: a user's name, root, anonymous; of another session the end of its ARN, as assumed-role/ROLE/SESSION. */
struct slice principal_short_text(const struct principal *principal);

/* As the owner of what he writes, and as a grantee. */
static inline struct slice principal_owner_id(const struct principal *principal)
{
    return principal->kind == PRINCIPAL_ANONYMOUS ? slice_str(ACCESS_ANONYMOUS_ID) : principal->account.canonical_id;
}

/* The canonical id is a fixed function of the account's number: not secret, and the same in every process. */
void account_canonical_id(struct slice account_number, char ret_text[CANONICAL_ID_BYTES + 1]);

/* Looks accounts up for grants and owners. A found principal is a reference of the caller's. */
struct account_directory {
    struct principal *(*by_canonical_id)(void *data, struct slice canonical_id); /* NULL: unknown */
    struct principal *(*by_email)(void *data, struct slice email);               /* NULL: unknown */
    void *data;
};

enum account_question {
    ACCOUNT_BY_CANONICAL_ID,
    ACCOUNT_BY_EMAIL,
    ACCOUNT_BY_ACCESS_KEY,
    ACCOUNT_BY_PRINCIPAL /* as a policy names one */
};

/* The same for who cannot wait: safe from any thread. */
struct account_source {
    /* False: that has to be read first, and will be. *ret_found: a reference; NULL: there is none. */
    bool (*find)(void *data, enum account_question question, struct slice text, struct principal **ret_found);
    /* Calls `done` once, on any thread, when what was asked for so far has been read, and all that is known is as new as this call. */
    void (*refresh)(void *data, void (*done)(void *data, enum errc status), void *done_data);
    void *data;
    bool (*admits_only_root)(void *data); /* after a restore, until access has been reviewed. May be NULL */
};

#define ROOT_ONLY_TEXT "The store was restored, and serves only root until an operator has reviewed access."

#endif
