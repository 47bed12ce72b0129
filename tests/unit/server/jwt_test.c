/*
 * Tokens, filters and addresses of identity providers. The token is signed here with OpenSSL; those of PyJWT, Keycloak and Kubernetes,
 * with every algorithm, are in tests/iam.
 */
#include "common/base/base64.h"
#include "features/identity/federation/directory.h"
#include "features/identity/federation/jwt.h"
#include "features/remote/http/address_filter.h"

#include <arpa/inet.h>
#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define CLAIMS "{\"iss\":\"https://i\",\"sub\":\"s\",\"aud\":\"c\",\"nbf\":1000,\"exp\":2000,\"a.b\":{\"c\":{\"d.e\":7}}}"

static void part_add(struct enc *out, const void *bytes, size_t len)
{
    char text[512];
    enc_raw(out, text, base64url_encode(bytes, len, text));
}

static json_t *token_make(struct enc *token)
{
    static const uint8_t seed[32] = { 1 };
    static const char header[] = "{\"alg\":\"EdDSA\"}";
    uint8_t public[32], signature[64];
    size_t public_len = sizeof(public), signature_len = sizeof(signature);
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof(seed));
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    struct enc set = ENC_INIT;
    part_add(token, header, strlen(header));
    enc_u8(token, '.');
    part_add(token, CLAIMS, strlen(CLAIMS));
    assert_int_equal(EVP_DigestSignInit(context, NULL, NULL, NULL, key), 1);
    assert_int_equal(EVP_DigestSign(context, signature, &signature_len, token->data, token->len), 1);
    assert_int_equal(EVP_PKEY_get_raw_public_key(key, public, &public_len), 1);
    enc_u8(token, '.');
    part_add(token, signature, sizeof(signature));
    enc_format(&set, "{\"keys\":[7,{\"kty\":\"oct\",\"k\":\"AA\"},{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"");
    part_add(&set, public, sizeof(public));
    enc_format(&set, "\"}]}");
    json_t *keys = jwt_keys_read(enc_slice(&set));
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    enc_free(&set);
    return keys;
}

static enum errc judged(struct slice text, const json_t *keys, uint64_t wall_ms)
{
    struct error e = ERROR_INIT;
    struct jwt jwt;
    const char *audience;
    json_t *clients = json_pack("[s]", "c");
    enum errc rc = jwt_parse(text, &jwt, &e);
    rc = rc == ERRC_OK ? jwt_verify(&jwt, keys, &e) : rc;
    rc = rc == ERRC_OK ? jwt_claims_check(&jwt, clients, wall_ms, &audience, &e) : rc;
    jwt_done(&jwt);
    json_decref(clients);
    return rc;
}

static void a_token_counts_unchanged_and_in_its_time(void **state)
{
    struct enc token = ENC_INIT;
    json_t *keys = token_make(&token);
    (void)state;
    assert_int_equal(json_array_size(keys), 1);
    assert_int_equal(judged(enc_slice(&token), keys, 939999), ERRC_INVALID);
    assert_int_equal(judged(enc_slice(&token), keys, 940000), ERRC_OK);
    assert_int_equal(judged(enc_slice(&token), keys, 1999999), ERRC_OK);
    assert_int_equal(judged(enc_slice(&token), keys, 2000000), ERRC_TIMEOUT);
    for (size_t at = 0; at + 1 < token.len; at++) { /* the last letter has bits that say nothing */
        assert_int_equal(judged(slice_of(token.data, at + 1), keys, 1500000), ERRC_INVALID);
        for (unsigned bit = 0; bit < 8; bit++) {
            token.data[at] ^= (uint8_t)(1u << bit);
            assert_int_equal(judged(enc_slice(&token), keys, 1500000), ERRC_INVALID);
            token.data[at] ^= (uint8_t)(1u << bit);
        }
    }
    json_decref(keys);
    enc_free(&token);
}

static void claims_are_found_by_paths(void **state)
{
    static const char *const absent[] = { "", ".", "a", "a.b.", "a.b.c.d", "sub.x", "a.b..c" };
    struct error e = ERROR_INIT;
    struct enc token = ENC_INIT;
    struct jwt jwt;
    (void)state;
    json_decref(token_make(&token));
    assert_int_equal(jwt_parse(enc_slice(&token), &jwt, &e), ERRC_OK);
    assert_int_equal(json_integer_value(jwt_claim(&jwt, slice_str("a.b.c.d.e"))), 7);
    for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++) {
        assert_null(jwt_claim(&jwt, slice_str(absent[i])));
    }
    jwt_done(&jwt);
    enc_free(&token);
}

/* Whatever is typed stays one value, and is that value. */
static void names_do_not_change_a_filter(void **state)
{
    unsigned seed = 4515;
    (void)state;
    for (unsigned round = 0; round < 2000; round++) {
        char name[9] = "";
        struct enc filter = ENC_INIT;
        for (size_t i = 0; i < round % sizeof(name); i++) {
            name[i] = (char)(rand_r(&seed) % 2 == 0 ? "*()\\%sd"[rand_r(&seed) % 7] : 1 + rand_r(&seed) % 255);
        }
        directory_filter_fill("(uid=%s)", name, "other", &filter);
        const char *at = (const char *)filter.data + strlen("(uid=");
        for (const char *wanted = name; *wanted != '\0'; wanted++, at += *at == '\\' ? 3 : 1) {
            assert_null(strchr("*()", *at));
            assert_int_equal(*at == '\\' ? strtol((char[]){ at[1], at[2], '\0' }, NULL, 16) : *at, (unsigned char)*wanted);
        }
        assert_string_equal(at, ")");
        enc_free(&filter);
    }
}

static bool is_public(const char *text)
{
    uint8_t address[16];
    assert_int_equal(inet_pton(AF_INET6, text, address), 1);
    return address_is_public(address);
}

/* Only judged: nothing is connected to. */
static void tenants_reach_public_addresses_only(void **state)
{
    static const char *const inner[] = { "::ffff:127.0.0.1",
                                         "::ffff:0.0.0.0",
                                         "::ffff:10.1.2.3",
                                         "::ffff:172.31.255.255",
                                         "::ffff:192.168.0.1",
                                         "::ffff:169.254.1.1",
                                         "::ffff:100.64.0.1",
                                         "::ffff:255.255.255.255",
                                         "::",
                                         "::1",
                                         "fe80::1",
                                         "fd00::1",
                                         "64:ff9b::a00:1",
                                         "2002:a00:1::",
                                         "ff02::1" };
    (void)state;
    for (size_t i = 0; i < sizeof(inner) / sizeof(inner[0]); i++) {
        assert_false(is_public(inner[i]));
    }
    assert_true(is_public("::ffff:172.32.0.1") && is_public("::ffff:11.0.0.1") && is_public("2a00::1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_counts_unchanged_and_in_its_time),
        cmocka_unit_test(claims_are_found_by_paths),
        cmocka_unit_test(names_do_not_change_a_filter),
        cmocka_unit_test(tenants_reach_public_addresses_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
