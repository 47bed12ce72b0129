#include "server/datadir/authority_bundle.h"

#include "common/base/mem.h"
#include "common/io/certificate.h"

#include <string.h>

#define BACKDATE_S 86400 /* clocks differ */
#define RESTORE_LIFE_S (INT64_C(30) * 86400)

enum errc authority_bundle_parse(const char *pem, struct authority_bundle *ret, struct error *e)
{
    const char *second = certificate_next(pem);
    struct authority_bundle bundle = { .step = 0 };
    enum errc rc = certificate_ca_inspect(pem, &bundle.issuer, &bundle.not_after_s, e);
    uint32_t other = bundle.issuer;
    int64_t other_not_after_s = 0;
    if (rc == ERRC_OK && second != NULL) {
        rc = certificate_ca_inspect(second, &other, &other_not_after_s, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (second != NULL && (certificate_next(second) != NULL || (other != bundle.issuer + 1 && other + 1 != bundle.issuer))) {
        return error_set(e, ERRC_INVALID, "the certificates are not those of two consecutive certificate authorities");
    }
    bundle.step = 2 * bundle.issuer + other;
    bundle.newest = other > bundle.issuer ? other : bundle.issuer;
    *ret = bundle;
    return ERRC_OK;
}

enum errc authority_key(struct authority_secret secret, uint32_t generation, char **ret_key_pem, struct error *e)
{
    if (generation == 0) {
        *ret_key_pem = mem_strdup(secret.first_key_pem);
        return ERRC_OK;
    }
    uint8_t seed[SHA256_BYTES];
    char *purpose = mem_format("certificate authority %u\n%s", generation, secret.first_key_pem);
    credentials_derive(secret.credentials, purpose, seed, sizeof(seed));
    certificate_key_free(purpose);
    enum errc rc = certificate_key_derive(seed, ret_key_pem, e);
    mem_wipe(seed, sizeof(seed));
    return rc;
}

bool authority_bundle_is_genuine(const char *pem, struct authority_secret secret)
{
    bool is_genuine = true;
    for (; pem != NULL && is_genuine; pem = certificate_next(pem)) {
        uint32_t generation = 0;
        int64_t not_after_s = 0;
        char *key_pem = NULL;
        is_genuine = certificate_ca_inspect(pem, &generation, &not_after_s, NULL) == ERRC_OK &&
                     authority_key(secret, generation, &key_pem, NULL) == ERRC_OK && certificate_key_fits(pem, key_pem, NULL) == ERRC_OK;
        certificate_key_free(key_pem);
    }
    return is_genuine;
}

static enum errc successor_append(const char *pem, struct authority_secret secret, uint32_t generation, int64_t now_s, char **ret_pem,
                                  struct error *e)
{
    char *key = NULL;
    char *successor = NULL;
    enum errc rc = authority_key(secret, generation, &key, e);
    if (rc == ERRC_OK) {
        rc = certificate_ca_create_nth(key, secret.credentials->cluster, generation, now_s - BACKDATE_S, now_s + AUTHORITY_LIFE_S,
                                       &successor, e);
    }
    if (rc == ERRC_OK) {
        *ret_pem = mem_format("%s%s", pem, successor);
    }
    mem_free(successor);
    certificate_key_free(key);
    return rc;
}

enum errc authority_bundle_advance(const char *pem, struct authority_secret secret, int64_t now_s, char **ret_pem, struct error *e)
{
    struct authority_bundle bundle = { .step = 0 };
    enum errc rc = authority_bundle_parse(pem, &bundle, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const char *second = certificate_next(pem);
    if (second == NULL) {
        return successor_append(pem, secret, bundle.newest + 1, now_s, ret_pem, e);
    }
    bool swaps = bundle.step % AUTHORITY_PHASE_COUNT == AUTHORITY_TRUSTING;
    *ret_pem = mem_format("%s%.*s", swaps ? second : "", (int)(second - pem), pem);
    return ERRC_OK;
}

enum errc authority_issue(const char *pem, struct authority_secret secret, const char *key_pem, const struct certificate_identity *identity,
                          char **ret_pem, struct error *e)
{
    struct authority_bundle bundle = { .step = 0 };
    char *issuer_key = NULL, *request = NULL;
    const bool is_issued = authority_bundle_parse(pem, &bundle, e) == ERRC_OK &&
                           authority_key(secret, bundle.issuer, &issuer_key, e) == ERRC_OK &&
                           certificate_request_create(key_pem, identity->node, &request, e) == ERRC_OK &&
                           certificate_issue(pem, issuer_key, request, identity, ret_pem, e) == ERRC_OK;
    certificate_key_free(issuer_key);
    mem_free(request);
    return is_issued ? ERRC_OK : e->code;
}

struct certificate_identity authority_restore_identity(struct cluster_id cluster, struct node_id node, enum cluster_role role,
                                                       int64_t now_s)
{
    return (struct certificate_identity){ cluster, node, (uint8_t)role, now_s - BACKDATE_S, now_s + RESTORE_LIFE_S };
}
