/*
 * authority_bundle - the file ca.pem: which certificate authorities a process trusts, and how far a rotation has come.
 *
 * The first certificate is the one that issues. Processes whose bundles are at most one step apart trust each other.
 *
 *     step 3n      [n]           no rotation is under way
 *     step 3n + 1  [n, n + 1]    the new authority is trusted
 *     step 3n + 2  [n + 1, n]    it issues, and every process gets a new certificate
 *
 * The key of authority n > 0 is derived from the first authority's key and the cluster secret, so one recovery file serves for all of
 * them. A gateway lacks the former; a voter's disk with encrypted credentials lacks the latter. Thread: any.
 */
#ifndef SERVER_DATADIR_AUTHORITY_BUNDLE_H
#define SERVER_DATADIR_AUTHORITY_BUNDLE_H

#include "common/io/certificate.h"
#include "common/secrets/credentials.h"

#define AUTHORITY_LIFE_S (INT64_C(3650) * 86400)

enum authority_phase { AUTHORITY_SETTLED, AUTHORITY_TRUSTING, AUTHORITY_REISSUING, AUTHORITY_PHASE_COUNT };

struct authority_bundle {
    uint32_t step;
    uint32_t issuer, newest; /* generations */
    int64_t not_after_s;     /* of the issuer */
};

struct authority_secret {
    const char *first_key_pem; /* ca.key */
    const struct credentials *credentials;
};

/* INVALID: the text has none of the three forms. */
MUST_CHECK enum errc authority_bundle_parse(const char *pem, struct authority_bundle *ret, struct error *e);
/* Gives; free it with certificate_key_free(). */
MUST_CHECK enum errc authority_key(struct authority_secret secret, uint32_t generation, char **ret_key_pem, struct error *e);
/* Whether a holder of the secret has made every certificate of the text. */
bool authority_bundle_is_genuine(const char *pem, struct authority_secret secret);
/* Gives the bundle of the next step. */
MUST_CHECK enum errc authority_bundle_advance(const char *pem, struct authority_secret secret, int64_t now_s, char **ret_pem,
                                              struct error *e);
/* Gives a certificate for the key, from the bundle's issuer. */
MUST_CHECK enum errc authority_issue(const char *pem, struct authority_secret secret, const char *key_pem,
                                     const struct certificate_identity *identity, char **ret_pem, struct error *e);
/* For a process that lives only during a restore. */
struct certificate_identity authority_restore_identity(struct cluster_id cluster, struct node_id node, enum cluster_role role,
                                                       int64_t now_s);

#endif
