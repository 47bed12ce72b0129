#include "features/remote/targets/target_post.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/mem.h"

#include <inttypes.h>

#define SECRET_PREFIX "whsec_"

struct http_route target_post_route(const struct target_config *config)
{
    return (struct http_route){ .proxy = target_config_text(config, "proxy", NULL),
                                .filter.forbidden = config->forbidden,
                                .ca_file = target_config_text(config, "ca-file", NULL) };
}

struct aws_keys target_post_keys(const struct target_config *config)
{
    return (struct aws_keys){ .region = target_config_text(config, "region", "us-east-1"),
                              .access_key = target_config_text(config, "access-key", NULL),
                              .secret_key = target_config_text(config, "secret-key", ""),
                              .session_token = target_config_text(config, "session-token", NULL) };
}

void target_post_sign(struct http_call *post, struct slice secret, const char *id, struct slice payload)
{
    uint8_t mac[SHA256_BYTES];
    char signature[64] = "v1,";
    char *seconds = mem_format("%" PRIu64, env_wall_ms(env_real()) / 1000);
    struct enc text = ENC_INIT;
    enc_format(&text, "%s.%s.", id, seconds);
    enc_raw(&text, payload.data, payload.len);
    hmac_sha256(secret, enc_slice(&text), mac);
    (void)base64_encode(mac, sizeof(mac), signature + strlen("v1,"));
    http_call_header(post, "webhook-timestamp", seconds);
    http_call_header(post, "webhook-signature", signature);
    enc_free(&text);
    mem_free(seconds);
}

enum errc target_post_secret(const struct target_config *config, struct enc *out, struct error *e)
{
    struct slice secret = slice_str(target_config_text(config, "secret", ""));
    if (!slice_starts(secret, slice_str(SECRET_PREFIX))) {
        enc_raw(out, secret.data, secret.len);
        return ERRC_OK;
    }
    secret = slice_skip(secret, strlen(SECRET_PREFIX));
    uint8_t *bytes = enc_reserve(out, base64_decoded_max(secret.len));
    if (secret.len == 0 || !base64_decode((const char *)secret.data, secret.len, bytes, &out->len)) {
        return error_set(e, ERRC_CORRUPT, "a secret that begins with " SECRET_PREFIX " must continue in base64");
    }
    return ERRC_OK;
}
