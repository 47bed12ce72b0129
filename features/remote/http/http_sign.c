#include "features/remote/http/http_sign.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "gateway/auth/auth_signer.h"

#define ARENA_BYTES (16u << 20)
#define HEADERS_MAX 160

static void header_append(struct enc *headers, const char *name, struct slice value)
{
    enc_bytes(headers, slice_str(name));
    enc_bytes(headers, value);
}

/* A proxy may drop a default port from Host, so it is neither signed nor sent. */
static struct slice host_of(const char *url, struct slice authority)
{
    const char *port = strncmp(url, "https:", 6) == 0 ? ":443" : ":80";
    if (authority.len > strlen(port) && slice_equal_str(slice_skip(authority, authority.len - strlen(port)), port)) {
        authority.len -= strlen(port);
    }
    return authority;
}

static struct slice payload_of(const struct http_call *call, char room[2 * SHA256_BYTES + 1])
{
    uint8_t sum[SHA256_BYTES];
    if (call->read == NULL) {
        sha256_once(call->body.data, call->body.len, sum);
    } else if (call->read_sha256 != NULL) {
        memcpy(sum, call->read_sha256, sizeof(sum));
    } else {
        return slice_str("UNSIGNED-PAYLOAD");
    }
    hex_encode(sum, sizeof(sum), room);
    return slice_str(room);
}

bool http_sign(const struct http_call *call, uint64_t wall_ms, struct enc *headers)
{
    const struct aws_keys *keys = call->keys;
    const char *scheme_end = strstr(call->url, "://");
    const char *target = scheme_end != NULL ? strchr(scheme_end + 3, '/') : NULL;
    if (target == NULL) {
        return false;
    }
    if (keys->session_token != NULL && keys->session_token[0] != '\0') {
        header_append(headers, "x-amz-security-token", slice_str(keys->session_token));
    }
    struct s3_header list[HEADERS_MAX];
    size_t count = 0;
    for (struct dec dec = dec_of(enc_slice(headers)); dec_left(&dec) > 0;) {
        if (count == HEADERS_MAX) {
            return false;
        }
        list[count].name = dec_bytes(&dec);
        list[count].value = dec_bytes(&dec);
        count += !s3_name_equal(list[count].name, "accept-encoding"); /* the front ends of Google and R2 rewrite it */
    }
    const struct auth_signer signer = { slice_str(keys->access_key), slice_str(keys->secret_key), slice_str(keys->region) };
    const struct slice host = host_of(call->url, slice_of(scheme_end + 3, (size_t)(target - scheme_end - 3)));
    char payload[2 * SHA256_BYTES + 1];
    struct auth_signed values;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    const bool is_signed = auth_sign_for(call->service, &signer, &arena, call->method, slice_str(target), host, list, count,
                                         payload_of(call, payload), wall_ms, &values) == ERRC_OK;
    if (is_signed) {
        header_append(headers, "Host", host);
        header_append(headers, "Authorization", values.authorization);
        header_append(headers, "x-amz-date", values.date);
        header_append(headers, "x-amz-content-sha256", values.payload);
    }
    arena_done(&arena);
    return is_signed;
}

char *http_presign(const struct aws_keys *keys, const char *method, const char *url, uint32_t seconds, uint64_t wall_ms)
{
    const char *scheme_end = strstr(url, "://");
    const char *target = scheme_end != NULL ? strchr(scheme_end + 3, '/') : NULL;
    if (target == NULL) {
        return NULL;
    }
    const struct auth_signer signer = { slice_str(keys->access_key), slice_str(keys->secret_key), slice_str(keys->region) };
    const struct slice host = host_of(url, slice_of(scheme_end + 3, (size_t)(target - scheme_end - 3)));
    const int origin_len = (int)(scheme_end + 3 + host.len - url);
    struct slice signed_target;
    struct arena arena;
    char *signed_url = NULL;
    arena_init(&arena, ARENA_BYTES);
    if (auth_presign(&signer, &arena, method, slice_str(target), host, seconds, wall_ms, &signed_target) == ERRC_OK) {
        signed_url = mem_format("%.*s%.*s", origin_len, url, (int)signed_target.len, (const char *)signed_target.data);
    }
    arena_done(&arena);
    return signed_url;
}
