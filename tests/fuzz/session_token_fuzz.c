/*
 * Fuzz target: tokens of sessions. The input as a token's text opens nothing. Sealed as a gateway would, it is a session or is refused;
 * a session is made a principal, and read as revocations and as a list of share links too.
 */
#include "common/base/base64.h"
#include "common/base/digest.h"
#include "gateway/access/identity_login.h"
#include "gateway/access/session_revocation.h"
#include "gateway/access/share_links.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define ACCESS_KEY "ASIA"

static void token_make(const uint8_t *token_key, struct slice text, struct enc *ret_token)
{
    static const uint8_t nonce[SEALED_BOX_NONCE_BYTES] = { 2 };
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct enc box = ENC_INIT;
    hmac_sha256(slice_of(token_key, sizeof(key)), slice_str(ACCESS_KEY), key);
    sealed_box_close(key, nonce, slice_str("session"), text, &box);
    const size_t len = base64url_encode(box.data, box.len, (char *)enc_reserve(ret_token, base64_len(box.len) + 1));
    ret_token->len = len;
    enc_free(&box);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct identity_set_config config = { .root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME)),
                                                .token_key = { 1 } };
    struct identity_set *set = identity_set_create(&config);
    struct identity_login login;
    struct enc token = ENC_INIT;
    identity_set_make_whole(set);
    if (identity_login_session(set, slice_str(ACCESS_KEY), slice_of(data, size), 0, &login) != LOGIN_BAD_TOKEN) {
        abort();
    }
    share_links_copy(slice_of(data, size), slice_str("id"), 0, &token);
    if (token.len > size) {
        abort();
    }
    enc_reset(&token);
    token_make(config.token_key, slice_of(data, size), &token);
    if (identity_login_session(set, slice_str(ACCESS_KEY), enc_slice(&token), 0, &login) == LOGIN_OK) {
        (void)session_is_revoked(login.principal->session, slice_of(data, size));
        (void)session_has_signed_out(login.principal->session, slice_of(data, size));
        if ((login.principal->kind == PRINCIPAL_ROOT && !session_acts_as_key(login.principal->session)) || login.principal->arn.len == 0) {
            abort();
        }
    }
    enc_free(&token);
    identity_set_destroy(set);
    principal_unref(config.root);
    return 0;
}
