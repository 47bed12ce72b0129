#include "features/identity/federation/jwt.h"

#include "common/base/base64.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#define RSA_BITS_MIN 2048
#define RSA_BYTES_MAX 1024
#define RSA_EXPONENT_BYTES_MAX 8

struct jwt_algorithm {
    const char *name, *key_type, *curve, *digest; /* curve NULL: any of the type */
    size_t half_bytes;                            /* of ECDSA: a coordinate, and either number of a signature */
    bool is_pss;
};

static const struct jwt_algorithm algorithms[] = {
    { "RS256", "RSA", NULL, "SHA256", 0, false },    { "RS384", "RSA", NULL, "SHA384", 0, false },
    { "RS512", "RSA", NULL, "SHA512", 0, false },    { "PS256", "RSA", NULL, "SHA256", 0, true },
    { "PS384", "RSA", NULL, "SHA384", 0, true },     { "PS512", "RSA", NULL, "SHA512", 0, true },
    { "ES256", "EC", "P-256", "SHA256", 32, false }, { "ES384", "EC", "P-384", "SHA384", 48, false },
    { "ES512", "EC", "P-521", "SHA512", 66, false }, { "EdDSA", "OKP", NULL, NULL, 0, false },
};
#define ALGORITHM_COUNT (sizeof(algorithms) / sizeof(algorithms[0]))

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

static bool bytes_append(struct slice text, struct enc *out)
{
    const size_t before = out->len;
    size_t len = 0;
    const bool ok =
        text.len > 0 && base64url_decode((const char *)text.data, text.len, enc_reserve(out, base64_decoded_max(text.len) + 3), &len);
    out->len = before + (ok ? len : 0);
    return ok;
}

/* ---- parts ---- */

static json_t *object_decode(struct slice text)
{
    struct enc bytes = ENC_INIT;
    json_t *json = bytes_append(text, &bytes) ? json_loadb((const char *)bytes.data, bytes.len, JSON_REJECT_DUPLICATES, NULL) : NULL;
    enc_free(&bytes);
    return json;
}

static bool subject_valid(const char *subject)
{
    size_t len = 0;
    while ((unsigned char)subject[len] >= ' ') {
        len++;
    }
    return subject[len] == '\0' && len > 0 && len <= JWT_SUBJECT_BYTES_MAX;
}

enum errc jwt_parse(struct slice text, struct jwt *ret, struct error *e)
{
    *ret = (struct jwt){ .signature = ENC_INIT };
    const uint8_t *first = text.len > 0 && text.len <= JWT_BYTES_MAX ? memchr(text.data, '.', text.len) : NULL;
    const uint8_t *last = first != NULL ? memrchr(text.data, '.', text.len) : NULL;
    if (first != last) {
        ret->signed_part = slice_of(text.data, (size_t)(last - text.data));
        ret->header = object_decode(slice_of(text.data, (size_t)(first - text.data)));
        ret->claims = object_decode(slice_of(first + 1, (size_t)(last - first) - 1));
    }
    if (!json_is_object(ret->header) || !json_is_object(ret->claims)) {
        return error_set(e, ERRC_INVALID, "The token is not a JSON Web Token of at most %d bytes", JWT_BYTES_MAX);
    }
    for (size_t i = 0; i < ALGORITHM_COUNT; i++) {
        ret->algorithm = strcmp(text_of(ret->header, "alg"), algorithms[i].name) == 0 ? &algorithms[i] : ret->algorithm;
    }
    if (ret->algorithm == NULL || !bytes_append(slice_skip(text, ret->signed_part.len + 1), &ret->signature)) {
        return error_set(e, ERRC_INVALID, "The token is not signed with RS256, PS256, ES256, their 384-bit and 512-bit variants, or EdDSA");
    }
    if (json_object_get(ret->header, "crit") != NULL) {
        return error_set(e, ERRC_INVALID, "The token's header has unsupported critical extensions");
    }
    ret->issuer = text_of(ret->claims, "iss");
    ret->subject = text_of(ret->claims, "sub");
    return *ret->issuer != '\0' && subject_valid(ret->subject)
               ? ERRC_OK
               : error_set(e, ERRC_INVALID, "The token needs an iss, and a sub of 1 to %d bytes", JWT_SUBJECT_BYTES_MAX);
}

void jwt_done(struct jwt *jwt)
{
    json_decref(jwt->header);
    json_decref(jwt->claims);
    enc_free(&jwt->signature);
}

/* ---- keys ---- */

/* Takes the builder. */
static EVP_PKEY *key_of_params(const char *type, OSSL_PARAM_BLD *builder, bool is_whole)
{
    OSSL_PARAM *params = is_whole ? OSSL_PARAM_BLD_to_param(builder) : NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;
    if (params != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1) {
        (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params); /* the key tells */
    }
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(builder);
    return key;
}

static BIGNUM *number_of(const json_t *jwk, const char *name, size_t bytes_max)
{
    struct enc bytes = ENC_INIT;
    const bool fits = bytes_append(slice_str(text_of(jwk, name)), &bytes) && bytes.len <= bytes_max;
    BIGNUM *number = fits ? BN_bin2bn(bytes.data, (int)bytes.len, NULL) : NULL;
    enc_free(&bytes);
    return number;
}

static EVP_PKEY *rsa_key(const json_t *jwk)
{
    BIGNUM *modulus = number_of(jwk, "n", RSA_BYTES_MAX + 1), *exponent = number_of(jwk, "e", RSA_EXPONENT_BYTES_MAX);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    const bool is_sound = modulus != NULL && exponent != NULL && BN_num_bits(modulus) >= RSA_BITS_MIN && BN_num_bits(exponent) > 1;
    EVP_PKEY *key = key_of_params("RSA", builder,
                                  is_sound && builder != NULL && OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) == 1 &&
                                      OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent) == 1);
    BN_free(modulus);
    BN_free(exponent);
    return key;
}

static EVP_PKEY *ec_key(const json_t *jwk, const struct jwt_algorithm *algorithm)
{
    struct enc point = ENC_INIT;
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    enc_u8(&point, POINT_CONVERSION_UNCOMPRESSED);
    const bool is_sound = bytes_append(slice_str(text_of(jwk, "x")), &point) && point.len == 1 + algorithm->half_bytes &&
                          bytes_append(slice_str(text_of(jwk, "y")), &point);
    EVP_PKEY *key = key_of_params("EC", builder,
                                  is_sound && builder != NULL &&
                                      OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, algorithm->curve, 0) == 1 &&
                                      OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data, point.len) == 1);
    enc_free(&point);
    return key;
}

static EVP_PKEY *edwards_key(const json_t *jwk)
{
    struct enc bytes = ENC_INIT;
    const char *curve = text_of(jwk, "crv");
    const int type = strcmp(curve, "Ed25519") == 0 ? EVP_PKEY_ED25519 : strcmp(curve, "Ed448") == 0 ? EVP_PKEY_ED448 : 0;
    EVP_PKEY *key = type != 0 && bytes_append(slice_str(text_of(jwk, "x")), &bytes)
                        ? EVP_PKEY_new_raw_public_key(type, NULL, bytes.data, bytes.len)
                        : NULL;
    enc_free(&bytes);
    return key;
}

static bool absent_or(const json_t *object, const char *name, const char *wanted)
{
    return json_object_get(object, name) == NULL || strcmp(text_of(object, name), wanted) == 0;
}

/* NULL: it is no key for this algorithm. */
static EVP_PKEY *key_for(const json_t *jwk, const struct jwt_algorithm *algorithm)
{
    if (strcmp(text_of(jwk, "kty"), algorithm->key_type) != 0 || !absent_or(jwk, "alg", algorithm->name) || !absent_or(jwk, "use", "sig") ||
        (algorithm->curve != NULL && strcmp(text_of(jwk, "crv"), algorithm->curve) != 0)) {
        return NULL;
    }
    return algorithm->curve != NULL ? ec_key(jwk, algorithm) : algorithm->digest != NULL ? rsa_key(jwk) : edwards_key(jwk);
}

/* Without certificates and whatever else it has: sets are kept in memory. */
static json_t *key_essence(const json_t *jwk)
{
    static const char *const names[] = { "kty", "kid", "alg", "crv", "n", "e", "x", "y" };
    json_t *essence = json_object();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (*text_of(jwk, names[i]) != '\0') {
            (void)json_object_set_new(essence, names[i], json_string(text_of(jwk, names[i])));
        }
    }
    return essence;
}

json_t *jwt_keys_read(struct slice key_set)
{
    json_t *set = json_loadb((const char *)key_set.data, key_set.len, 0, NULL), *usable = json_array();
    const json_t *keys = json_object_get(set, "keys");
    for (size_t i = 0; i < json_array_size(keys) && json_array_size(keys) <= JWT_KEYS_MAX; i++) {
        EVP_PKEY *key = NULL;
        for (size_t k = 0; k < ALGORITHM_COUNT && key == NULL; k++) {
            key = key_for(json_array_get(keys, i), &algorithms[k]);
        }
        if (key != NULL) {
            (void)json_array_append_new(usable, key_essence(json_array_get(keys, i)));
        }
        EVP_PKEY_free(key);
    }
    ERR_clear_error();
    json_decref(set);
    if (json_array_size(usable) == 0) {
        json_decref(usable);
        return NULL;
    }
    return usable;
}

/* ---- the signature ---- */

/* A token has the two numbers side by side; OpenSSL wants DER. */
static void ecdsa_encode(struct slice pair, struct enc *out)
{
    const int half = (int)(pair.len / 2);
    BIGNUM *r = BN_bin2bn(pair.data, half, NULL), *s = BN_bin2bn(pair.data + half, half, NULL);
    ECDSA_SIG *signature = ECDSA_SIG_new();
    uint8_t *der = NULL;
    if (signature == NULL || ECDSA_SIG_set0(signature, r, s) != 1) {
        BN_free(r);
        BN_free(s);
    } else {
        const int len = i2d_ECDSA_SIG(signature, &der);
        enc_raw(out, der, len > 0 ? (size_t)len : 0);
    }
    OPENSSL_free(der);
    ECDSA_SIG_free(signature);
}

static bool has_signed(const struct jwt *jwt, EVP_PKEY *key)
{
    const struct jwt_algorithm *algorithm = jwt->algorithm;
    struct enc der = ENC_INIT;
    if (jwt->signature.len == 2 * algorithm->half_bytes) {
        ecdsa_encode(enc_slice(&jwt->signature), &der);
    }
    const struct slice signature = enc_slice(algorithm->half_bytes > 0 ? &der : &jwt->signature);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *of_key = NULL;
    const bool ok = context != NULL && signature.len > 0 &&
                    EVP_DigestVerifyInit_ex(context, &of_key, algorithm->digest, NULL, NULL, key, NULL) == 1 &&
                    (!algorithm->is_pss || (EVP_PKEY_CTX_set_rsa_padding(of_key, RSA_PKCS1_PSS_PADDING) == 1 &&
                                            EVP_PKEY_CTX_set_rsa_pss_saltlen(of_key, RSA_PSS_SALTLEN_DIGEST) == 1)) &&
                    EVP_DigestVerify(context, signature.data, signature.len, jwt->signed_part.data, jwt->signed_part.len) == 1;
    EVP_MD_CTX_free(context);
    enc_free(&der);
    return ok;
}

enum errc jwt_verify(const struct jwt *jwt, const json_t *keys, struct error *e)
{
    bool has_key = false, is_signed = false;
    for (size_t i = 0; i < json_array_size(keys) && !is_signed; i++) {
        const json_t *jwk = json_array_get(keys, i);
        EVP_PKEY *key = absent_or(jwt->header, "kid", text_of(jwk, "kid")) ? key_for(jwk, jwt->algorithm) : NULL;
        has_key = has_key || key != NULL;
        is_signed = key != NULL && has_signed(jwt, key);
        EVP_PKEY_free(key);
    }
    ERR_clear_error();
    return is_signed ? ERRC_OK
           : has_key ? error_set(e, ERRC_INVALID, "The token's signature does not match its issuer's key")
                     : error_set(e, ERRC_INVALID, "The issuer has no key with the token's kid for %s", jwt->algorithm->name);
}

/* ---- claims ---- */

static const char *client_find(const json_t *client_ids, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(client_ids) && json_is_string(wanted); i++) {
        if (json_equal(json_array_get(client_ids, i), wanted)) {
            return json_string_value(wanted);
        }
    }
    return NULL;
}

/* Each audience could replay it here: so it says that it was given to one of ours. Kubernetes has no azp: the pod lists them. */
static enum errc audience_check(const struct jwt *jwt, const json_t *client_ids, const char **ret_audience, struct error *e)
{
    const json_t *claims = jwt->claims;
    const json_t *audiences = json_object_get(claims, "aud");
    const char *found = client_find(client_ids, audiences);
    for (size_t i = 0; i < json_array_size(audiences) && found == NULL; i++) {
        found = client_find(client_ids, json_array_get(audiences, i));
    }
    if (found == NULL && jwt->azp_is_audience) {
        found = client_find(client_ids, json_object_get(claims, "azp"));
    }
    if (found == NULL) {
        return error_set(e, ERRC_INVALID, "Incorrect token audience: its aud is not one of the provider's client ids");
    }
    if (json_array_size(audiences) > 1 && client_find(client_ids, json_object_get(claims, "azp")) == NULL &&
        !json_is_object(json_object_get(claims, "kubernetes.io"))) {
        return error_set(e, ERRC_INVALID, "The token has several audiences, and no azp that is one of the provider's client ids");
    }
    *ret_audience = found;
    return ERRC_OK;
}

/* Issuers sign these with the same keys and for the same audience (RFC 8725 3.11, RFC 8417). */
static bool is_event_token(const struct jwt *jwt)
{
    const char *type = json_string_value(json_object_get(jwt->header, "typ"));
    return json_is_object(json_object_get(jwt->claims, "events")) ||
           (type != NULL && (strcasestr(type, "logout+jwt") != NULL || strcasestr(type, "secevent+jwt") != NULL));
}

static bool has_come(const json_t *time, double now_s)
{
    return time == NULL || (json_is_number(time) && json_number_value(time) <= now_s + JWT_AHEAD_SECONDS);
}

enum errc jwt_claims_check(const struct jwt *jwt, const json_t *client_ids, uint64_t wall_ms, const char **ret_audience, struct error *e)
{
    const json_t *expires = json_object_get(jwt->claims, "exp");
    const double now_s = (double)wall_ms / 1000;
    if (is_event_token(jwt)) {
        return error_set(e, ERRC_INVALID, "The token reports a logout or another event, and cannot be used to log in");
    }
    if (!json_is_number(expires)) {
        return error_set(e, ERRC_INVALID, "The token has no exp");
    }
    /* Before the expiry: an old token for another application must not show that its issuer is trusted here. */
    const enum errc rc = audience_check(jwt, client_ids, ret_audience, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (json_number_value(expires) <= now_s) {
        return error_set(e, ERRC_TIMEOUT, "The token has expired: get a new one from its issuer");
    }
    if (!has_come(json_object_get(jwt->claims, "nbf"), now_s) || !has_come(json_object_get(jwt->claims, "iat"), now_s)) {
        return error_set(e, ERRC_INVALID, "The token is not valid yet: compare the clocks of its issuer and of this server");
    }
    return ERRC_OK;
}

/* Names may have dots themselves (kubernetes.io.namespace): at each step the longest that is there counts. */
const json_t *jwt_claim(const struct jwt *jwt, struct slice name)
{
    const json_t *at = jwt->claims;
    size_t len = name.len;
    while (len > 0) {
        const json_t *found = json_object_getn(at, (const char *)name.data, len);
        if (found != NULL && len == name.len) {
            return found;
        }
        if (found != NULL) {
            at = found;
            name = slice_skip(name, len + 1);
            len = name.len;
        } else {
            const uint8_t *dot = memrchr(name.data, '.', len);
            len = dot != NULL ? (size_t)(dot - name.data) : 0;
        }
    }
    return NULL;
}
