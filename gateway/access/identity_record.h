/*
 * identity_record - users, groups, roles, policies and providers as they are kept: one sealed record for each (docs/formats/identities.md).
 *
 * A record's name in the table of identities is "KIND/NAME"; it is authenticated with the record, so that no record can stand in for
 * another. What the operator makes has a plain name; what an account makes for itself is called NUMBER/NAME, so that accounts do not
 * meet. Records name one another so. Decoded identities borrow the opened text, which holds secret keys: its owner wipes it.
 * Pure. Source of names, ids and limits: S3-SURFACE 6; AWS "IAM identifiers", "IAM and AWS STS quotas".
 */
#ifndef GATEWAY_ACCESS_IDENTITY_RECORD_H
#define GATEWAY_ACCESS_IDENTITY_RECORD_H

#include "common/base/arena.h"
#include "common/base/crypto/sealed_box.h"
#include "gateway/access/principal.h"

#define IDENTITY_NAME_BYTES_MAX 128   /* without the account; of a user or role: USER_NAME_BYTES_MAX */
#define USER_NAME_BYTES_MAX 64
#define IDENTITY_FULL_NAME_BYTES_MAX (ACCOUNT_NUMBER_BYTES + 1 + IDENTITY_NAME_BYTES_MAX)
#define IDENTITY_ID_BYTES 20          /* AIDA..., AGPA..., ANPA..., AROA... */
#define IDENTITY_LONG_ID_BYTES        21          /* of users, groups, policies and roles that are made from IDENTITY_FORMS_LEVEL on */
#define IDENTITY_FORMS_LEVEL          11u         /* long ids, mappings under folded names, sessions with partial lists of groups */
#define IDENTITY_RECORD_NAME_BYTES 160
#define IDENTITY_RECORD_BYTES_MAX (256u << 10)
#define IDENTITY_KEYS_MAX 16          /* of one user */
#define IDENTITY_ATTACHED_MAX 20      /* policies of one holder */
#define IDENTITY_INLINE_MAX 10
#define IDENTITY_GROUPS_MAX 10        /* of one user */
#define IDENTITY_VERSIONS_MAX 5       /* of one policy */
#define IDENTITY_TAGS_MAX 50
#define IDENTITY_PATH_BYTES_MAX 512
#define IDENTITY_ACCESS_KEY_BYTES_MAX 128
#define IDENTITY_SECRET_KEY_BYTES_MAX 128

enum identity_kind {
    IDENTITY_USER = 1,
    IDENTITY_GROUP,
    IDENTITY_POLICY,
    IDENTITY_ROLE,
    IDENTITY_PROVIDER,    /* who vouches for people that have no record here */
    IDENTITY_MAPPING,     /* the policies of one of them, or of a group of theirs */
    IDENTITY_REVOCATIONS, /* session_revocation.h */
    IDENTITY_KIND_END
};

struct identity_key {
    struct slice access_key, secret_key;
    bool disabled;
    uint64_t created_ms;
    uint64_t expires_ms;              /* 0: never */
    struct slice policy;              /* not empty: the key may do only what this allows too */
    bool is_strict;                   /* of `policy` */
    struct slice label, description;
};

struct identity_document {            /* a policy of its holder's own */
    struct slice name, text;
    bool star_is_iam, is_strict; /* as in struct policy_scope */
};

struct identity_version {
    uint32_t number;
    uint64_t created_ms;
    struct slice text;
    bool is_strict;
};

struct identity {
    enum identity_kind kind;
    struct slice name;                /* NAME or NUMBER/NAME */
    struct slice id;                  /* IDENTITY_ID_BYTES or IDENTITY_LONG_ID_BYTES */
    uint64_t created_ms;
    struct slice account;             /* ACCOUNT_NUMBER_BYTES; to be sealed, empty means root's */
    struct slice path;                /* "/a/b/"; empty: "/" */
    struct slice description;
    struct slice tags;                /* pairs of text_list.h */
    bool disabled;                    /* users, providers; groups from level 11 on */

    /* JSON as it was given. A policy's version in force; a role's trust policy; a provider's settings. Of revocations: no JSON.
     * Of a user who holds the keys of a federated user: that user, as session_token_encode() writes it */
    struct slice text;

    /* policies */
    bool canned;                      /* one that every data set has: no record */
    bool star_is_iam;
    bool is_strict;                   /* of `text` */
    struct slice pins;                /* of a role's `text`: name_pin.h */
    uint32_t version;                 /* of `text`; 0 means 1 */
    uint64_t version_ms;              /* when that was made; 0: with the policy */
    uint32_t versions_made;           /* the highest number so far; 0 means 1 */
    uint32_t other_count;
    struct identity_version others[IDENTITY_VERSIONS_MAX - 1];

    /* holders of policies: users, groups, roles, mappings */
    uint32_t attached_count;
    struct slice attached[IDENTITY_ATTACHED_MAX]; /* names of policies */
    uint32_t inline_count;
    struct identity_document inlines[IDENTITY_INLINE_MAX];
    struct slice boundary;            /* users, roles: the name of a policy beyond which nothing is allowed; empty: none */

    uint32_t session_seconds_max;     /* roles */
    struct slice subject;             /* a provider's issuer, without its scheme; whom a mapping is for */

    /* users */
    bool owns_account;                /* else it is another user's, or root's, as are the next two */
    struct slice display_name, email;
    bool suspends_account; /* of its owner: nobody in the account may sign in. From level 11 on */
    bool pauses_lifecycle; /* of the account that it suspends. From level 12 on */
    uint32_t group_count;
    struct slice groups[IDENTITY_GROUPS_MAX];
    uint32_t key_count;
    struct identity_key keys[IDENTITY_KEYS_MAX];

    /* not in the record. Not OK: the policy's text cannot be read, or the record, of which only kind and name are known */
    enum errc damage;
};

const char *identity_kind_text(enum identity_kind kind); /* "user" */
/* [A-Za-z0-9_+=,.@-], as IAM has it: a name without its account. */
bool identity_name_valid(enum identity_kind kind, struct slice name);
/* Without the account. */
struct slice identity_short_name(struct slice name);
void identity_record_name(enum identity_kind kind, struct slice name, char ret_name[IDENTITY_RECORD_NAME_BYTES]);
/* Its parts, which borrow it. False: of a kind that this program does not know. */
bool identity_record_name_split(struct slice record_name, enum identity_kind *ret_kind, struct slice *ret_name);
/* Appends arn:aws:iam::NUMBER:user/PATH/NAME and the like. */
void identity_arn(const struct identity *identity, struct enc *out);
/* Does it say what programs before level 9 cannot read? */
bool identity_is_newer(const struct identity *identity);

/* Appends the sealed record. LIMIT: it is longer than IDENTITY_RECORD_BYTES_MAX. */
MUST_CHECK enum errc identity_record_seal(const struct identity *identity, const uint8_t key[SEALED_BOX_KEY_BYTES],
                                          const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct enc *out);
/*
 * ret_text   empty, and again after an error; the identity borrows it
 * Errors     CORRUPT: not sealed under this key and name, or it makes no sense; FORMAT: a newer program's
 */
MUST_CHECK enum errc identity_record_open(struct slice record_name, struct slice record, const uint8_t key[SEALED_BOX_KEY_BYTES],
                                          struct enc *ret_text, struct identity *ret_identity);
/* Of a record that is already open. The identity borrows `text`, and has its id as it is stored. Errors as above. */
MUST_CHECK enum errc identity_record_decode(struct slice text, struct identity *ret);

#endif
