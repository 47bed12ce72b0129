#include "journal/targets/target_post.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "journal/targets/target_address.h"

#include <inttypes.h>

#define SECRET_PREFIX "whsec_"

static curl_socket_t socket_open(void *data, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct target_post *post = data;
    (void)purpose;
    if (!target_address_allowed(post->forbidden, &address->addr)) {
        post->is_forbidden = true;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* Options fail only where libcurl was built without them, which the first POST then says. */
void target_post_init(struct target_post *post, const struct target_config *config, const char *url)
{
    const char *ca_file = target_config_text(config, "ca-file", NULL);
    CURL *curl = curl_easy_init();
    *post = (struct target_post){ .curl = curl, .forbidden = config->forbidden };
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "cairn/" CAIRN_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, post->problem);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, post);
    if (ca_file != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file);
    }
}

void target_post_header(struct target_post *post, const char *name, const char *value)
{
    if (value != NULL) {
        char *line = mem_format("%s:%s%s", name, value[0] != '\0' ? " " : "", value);
        post->headers = curl_slist_append(post->headers, line);
        mem_free(line);
    }
}

void target_post_sign(struct target_post *post, struct slice secret, const char *id, struct slice payload)
{
    uint8_t mac[SHA256_BYTES];
    char signature[64] = "v1,";
    char *seconds = mem_format("%" PRIu64, env_wall_ms(env_real()) / 1000);
    struct enc text = ENC_INIT;
    enc_format(&text, "%s.%s.", id, seconds);
    enc_raw(&text, payload.data, payload.len);
    hmac_sha256(secret, enc_slice(&text), mac);
    (void)base64_encode(mac, sizeof(mac), signature + strlen("v1,"));
    target_post_header(post, "webhook-timestamp", seconds);
    target_post_header(post, "webhook-signature", signature);
    enc_free(&text);
    mem_free(seconds);
}

const char *target_post_problem(const struct target_post *post, CURLcode code)
{
    return post->is_forbidden ? TARGET_FORBIDDEN_TEXT : post->problem[0] != '\0' ? post->problem : curl_easy_strerror(code);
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
        return error_set(e, ERRC_CORRUPT, "a secret that begins with " SECRET_PREFIX " goes on in base64");
    }
    return ERRC_OK;
}
