/*
 * Fuzz target: web identity tokens and the key sets of their issuers, both of which a tenant controls.
 * The input is tried as a token, and then as four lines: key set, header, claims, raw signature. The target does the base64 itself, so
 * that mutations reach the JSON.
 */
#include "common/base/base64.h"
#include "features/identity/federation/jwt.h"

#include <stdlib.h>

#define NOW_MS UINT64_C(1800000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct slice line_take(struct slice *rest)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, '\n', rest->len) : NULL;
    const struct slice line = slice_of(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->len);
    *rest = slice_skip(*rest, line.len + 1);
    return line;
}

static void part_append(struct enc *token, struct slice part)
{
    const size_t before = token->len;
    char *room = (char *)enc_reserve(token, base64_len(part.len) + 1);
    token->len = before + base64url_encode(part.data, part.len, room);
}

static void claims_check(const struct jwt *jwt)
{
    json_t *client_ids = json_pack("[s]", "app");
    const char *audience = NULL;
    struct error e = ERROR_INIT;
    const bool has_expired = json_number_value(json_object_get(jwt->claims, "exp")) <= (double)NOW_MS / 1000;
    if (jwt_claims_check(jwt, client_ids, NOW_MS, &audience, &e) == ERRC_OK && (has_expired || strcmp(audience, "app") != 0)) {
        abort();
    }
    (void)jwt_claim(jwt, slice_str(jwt->subject)); /* the subject serves as an arbitrary path */
    json_decref(client_ids);
}

static void token_check(struct slice text, const json_t *keys)
{
    struct jwt jwt;
    struct error e = ERROR_INIT;
    if (jwt_parse(text, &jwt, &e) == ERRC_OK) {
        claims_check(&jwt);
        if (jwt_verify(&jwt, keys, &e) == ERRC_OK && (keys == NULL || jwt.signature.len == 0)) {
            abort();
        }
    }
    jwt_done(&jwt);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    struct enc token = ENC_INIT;
    token_check(rest, NULL);
    json_t *keys = jwt_keys_read(line_take(&rest));
    for (unsigned i = 0; i < 2; i++) {
        part_append(&token, line_take(&rest));
        enc_u8(&token, '.');
    }
    part_append(&token, rest);
    token_check(enc_slice(&token), keys);
    enc_free(&token);
    json_decref(keys);
    return 0;
}
