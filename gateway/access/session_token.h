/*
 * session_token - temporary keys: all that is known of a session stands in its token, sealed (docs/formats/sessions.md).
 *
 * Nothing is stored. Each token is sealed under a key of its own, made of the cluster's and of its access key. Pure.
 */
#ifndef GATEWAY_ACCESS_SESSION_TOKEN_H
#define GATEWAY_ACCESS_SESSION_TOKEN_H

#include "common/base/crypto/sealed_box.h"
#include "common/base/digest.h"

#define SESSION_KEY_PREFIX "ASIA"
#define SESSION_TOKEN_BYTES_MAX 12288 /* as text: with a signature and a long key it fits the head of a request */
#define SESSION_SECONDS_MIN 900u
#define SESSION_SECONDS_MAX 604800u
/* Among the claims: its values name the condition keys of which the session has only some values, or none. */
#define SESSION_PARTIAL_KEYS "(partial)"

enum session_kind {
    SESSION_USER = 1,  /* a user himself: GetSessionToken, MinIO's AssumeRole without a role */
    SESSION_ROLE,
    SESSION_FEDERATED, /* a guest of a user: GetFederationToken */
    SESSION_EXTERNAL,  /* somebody whom a provider vouches for, with what is `granted` */
    SESSION_KIND_END
};

enum session_use {
    SESSION_FOR_STS,
    SESSION_FOR_CONSOLE,  /* has all rights of the key that signed in, even root's */
    SESSION_FOR_LINK,     /* likewise, but has signed one URL, and nobody knows its secret */
    SESSION_FOR_OWN_KEYS, /* is not a token: it describes a federated user in the record that holds that user's keys */
    SESSION_USE_END
};

/* Lists and pairs are those of text_list.h. */
struct session_token {
    enum session_kind kind;
    struct slice access_key, secret_key;
    uint64_t issued_ms, expires_ms;
    uint64_t revision;             /* of the identities, when it was issued: what was revoked since is void */
    struct slice account;
    struct slice source, source_id; /* name and id of the role or user; of root: no name, and the mark of his keys */
    struct slice parent_key;       /* the permanent access key that asked for it; empty: none did */
    struct slice provider, provider_id; /* name and id; empty: none vouched */
    struct slice name;             /* of a role's session; of a guest; what somebody external is called */
    struct slice subject;          /* who he is to his provider */
    struct slice granted;          /* list: names of records of policies, groups and mappings */
    struct slice policy;           /* JSON; with the next, what the session is limited to */
    struct slice policy_names;     /* list */
    struct slice tags;             /* pairs */
    struct slice transitive;       /* list: names of the tags that go on into the next role's session */
    struct slice source_identity;
    struct slice claims;           /* pairs: condition keys; those of one name follow one another */
    enum session_use use;
    struct slice sign_in;     /* a random id that all renewals of a console session share; a link's id in share_links.h, or empty */
    uint64_t ends_ms;         /* no renewal lasts beyond this */
    struct slice parent_hash; /* SHA-256 of parent_key's secret, so that a new secret ends the session; may be empty */
    uint64_t bucket_id;       /* the only bucket that a link opens; 0 in links from before format level 12 */
};

/* Does the session (NULL: none) stand in for its parent_key, with exactly the same rights? */
static inline bool session_acts_as_key(const struct session_token *session)
{
    return session != NULL && session->use != SESSION_FOR_STS && session->kind == SESSION_USER;
}

/* The same for all sessions of one user, of one person at a provider, or of root. */
void session_owner_hash(const struct session_token *session, uint8_t ret_hash[SHA256_BYTES]);

/* The plaintext of a token. `text` must be empty, and the decoded session borrows it. */
void session_token_encode(const struct session_token *in, struct enc *text);
MUST_CHECK enum errc session_token_decode(struct slice text, struct session_token *ret);

/* Appends the token's text. LIMIT: it is longer than SESSION_TOKEN_BYTES_MAX, and is appended all the same. */
MUST_CHECK enum errc session_token_seal(const struct session_token *session, const uint8_t key[SEALED_BOX_KEY_BYTES],
                                        const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct enc *out);
/* ret_text: the session borrows it; its owner wipes it. CORRUPT: not sealed under this key for this access key; FORMAT: too new */
MUST_CHECK enum errc session_token_open(struct slice access_key, struct slice token, const uint8_t key[SEALED_BOX_KEY_BYTES],
                                        struct enc *ret_text, struct session_token *ret);

#endif
