#include "features/remote/s3_client.h"

#include "common/base/mem.h"
#include "features/remote/remote_answer.h"
#include "features/remote/remote_listing.h"
#include "features/remote/s3_link.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CONNECT_MS 15000
#define STALL_MS   60000
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./"

enum errc s3_client_place_set(struct s3_client *client, const char *place, struct error *e)
{
    const char *bucket = strncmp(place, "s3://", 5) == 0 ? place + 5 : "";
    size_t bucket_len = strcspn(bucket, "/");
    const char *prefix = bucket[bucket_len] == '/' ? bucket + bucket_len + 1 : "";
    size_t len = strlen(prefix);
    if (bucket_len == 0 || bucket_len >= sizeof(client->bucket) || len + 2 > sizeof(client->prefix) ||
        strspn(place + 5, PLAIN) != strlen(place + 5) || strstr(bucket, "//") != NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is not s3://BUCKET/PREFIX of letters, digits and -_./", place);
    }
    memcpy(client->bucket, bucket, bucket_len);
    (void)snprintf(client->prefix, sizeof(client->prefix), "%s%s", prefix, len > 0 && prefix[len - 1] != '/' ? "/" : "");
    return ERRC_OK;
}

enum errc s3_client_init(struct s3_client *client, const char *place, const char *endpoint, struct error *e)
{
    *client = (struct s3_client){ .region = getenv("AWS_REGION"), .access_key = getenv("AWS_ACCESS_KEY_ID"),
                                  .secret_key = getenv("AWS_SECRET_ACCESS_KEY"), .ca_file = getenv("AWS_CA_BUNDLE") };
    const char *style = getenv("AWS_S3_ADDRESSING_STYLE");
    client->session_token = getenv("AWS_SESSION_TOKEN");
    client->uses_virtual_hosts = style != NULL && strcmp(style, "virtual") == 0;
    if (style != NULL && style[0] != '\0' && !client->uses_virtual_hosts && strcmp(style, "path") != 0 && strcmp(style, "auto") != 0) {
        return error_set(e, ERRC_INVALID, "AWS_S3_ADDRESSING_STYLE must be path or virtual, not '%.32s'", style);
    }
    endpoint = endpoint != NULL ? endpoint : getenv("AWS_ENDPOINT_URL");
    client->region = client->region != NULL ? client->region : "us-east-1";
    enum errc rc = s3_client_place_set(client, place, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (client->access_key == NULL || client->secret_key == NULL) {
        return error_set(e, ERRC_INVALID, "no keys for the backup's bucket: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    }
    return s3_client_endpoint_set(client, endpoint, e);
}

enum errc s3_client_endpoint_set(struct s3_client *client, const char *endpoint, struct error *e)
{
    size_t len = endpoint != NULL ? strlen(endpoint) : 0;
    while (len > 0 && endpoint[len - 1] == '/') {
        len--;
    }
    const char *host = len > 0 ? strstr(endpoint, "://") : NULL;
    if (host == NULL || len >= sizeof(client->endpoint) || memchr(host + 3, '/', len - (size_t)(host + 3 - endpoint)) != NULL) {
        return error_set(e, ERRC_INVALID, "--endpoint must be http://HOST:PORT or https://HOST");
    }
    memcpy(client->endpoint, endpoint, len);
    client->endpoint[len] = '\0';
    return ERRC_OK;
}

/* ---- one request ---- */

static enum errc refusal(const struct s3_call *call, struct error *e)
{
    (void)remote_answer_refusal(call->status, enc_slice(&call->answer_headers), enc_slice(&call->answer), e); /* for the text */
    if (call->status == 404) {
        return ERRC_NOT_FOUND;
    }
    return call->status == 403 ? ERRC_DENIED : ERRC_IO;
}

enum errc s3_client_run(const struct s3_client *client, struct s3_call *call, struct error *e)
{
    const struct s3_link_config config = {
        .endpoint = client->endpoint,
        .keys = { client->region, client->access_key, client->secret_key, client->session_token },
        .route = { .uses_proxy_variables = true, .ca_file = client->ca_file },
        .uses_virtual_hosts = client->uses_virtual_hosts,
        .retry = HTTP_RETRY_TRANSIENT,
        .connect_ms = CONNECT_MS,
        .timeout_ms = STALL_MS,
    };
    struct error why = ERROR_INIT;
    struct s3_link *link = s3_link_create(client->link != NULL ? client->link : &config);
    enum errc rc = s3_call_run(link, call, &why);
    s3_link_destroy(link);
    if (rc == ERRC_CANCELED) {
        return error_set(e, ERRC_IO, "a local file cannot be read or written");
    }
    if (rc == ERRC_CORRUPT) { /* to callers that would mean a damaged backup */
        rc = ERRC_UNAVAILABLE;
    } else if (rc == ERRC_OK && !s3_call_succeeded(call)) {
        rc = refusal(call, &why);
    }
    if (rc == ERRC_OK) {
        return ERRC_OK;
    }
    /* The long name of a backup's file matters only if it is missing. Otherwise the service's message needs the room. */
    const size_t shown = rc == ERRC_NOT_FOUND || call->bucket_len == 0 ? call->target.len : 1 + call->bucket_len;
    return error_set(e, rc, "%s%.*s: %s", client->endpoint, (int)shown, (const char *)call->target.data, why.text);
}

static void object_call_init(const struct s3_client *client, struct s3_call *call, const char *method, const char *key)
{
    char *whole = mem_format("%s%s", client->prefix, key);
    s3_call_init(call, method, slice_str(client->bucket), slice_str(whole));
    mem_free(whole);
}

/* ---- files ---- */

static size_t file_read(void *file, uint8_t *bytes, size_t most)
{
    return fread(bytes, 1, most, file);
}

static bool file_write(void *file, struct slice bytes)
{
    return fwrite(bytes.data, 1, bytes.len, file) == bytes.len;
}

static bool file_rewind(void *file)
{
    return fseeko(file, 0, SEEK_SET) == 0;
}

static bool file_empty(void *file)
{
    return file_rewind(file) && ftruncate(fileno(file), 0) == 0;
}

static bool file_md5(FILE *file, uint8_t ret_md5[MD5_BYTES])
{
    uint8_t bytes[16384];
    struct digest digest;
    if (!file_rewind(file)) {
        return false;
    }
    digest_init(&digest, DIGEST_MD5);
    for (size_t len; (len = file_read(file, bytes, sizeof(bytes))) > 0;) {
        digest_update(&digest, bytes, len);
    }
    digest_final(&digest, ret_md5);
    digest_done(&digest);
    return ferror(file) == 0 && file_rewind(file);
}

/* ---- the door ---- */

enum errc s3_client_put(const struct s3_client *client, const char *key, FILE *file, uint64_t size,
                        const uint8_t sha256[SHA256_BYTES], struct error *e)
{
    uint8_t md5[MD5_BYTES];
    struct s3_call call;
    if (!file_md5(file, md5)) {
        return error_set(e, ERRC_IO, "a local file cannot be read");
    }
    object_call_init(client, &call, "PUT", key);
    s3_call_md5(&call, md5);
    call.read = file_read;
    call.rewind = file_rewind;
    call.data = file;
    call.length = size;
    call.read_sha256 = sha256;
    call.result_header = "ETag";
    enum errc rc = s3_client_run(client, &call, e);
    s3_call_end(&call);
    return rc;
}

enum errc s3_client_get(const struct s3_client *client, const char *key, FILE *file, struct error *e)
{
    struct s3_call call;
    if (!file_empty(file)) {
        return error_set(e, ERRC_IO, "a local file cannot be written");
    }
    object_call_init(client, &call, "GET", key);
    call.on_body = file_write;
    call.rewind = file_empty;
    call.data = file;
    enum errc rc = s3_client_run(client, &call, e);
    s3_call_end(&call);
    return rc == ERRC_OK && fflush(file) != 0 ? error_set(e, ERRC_IO, "a local file cannot be written") : rc;
}

enum errc s3_client_size(const struct s3_client *client, const char *key, uint64_t *ret_size, struct error *e)
{
    struct s3_call call;
    object_call_init(client, &call, "HEAD", key);
    enum errc rc = s3_client_run(client, &call, e);
    const struct slice length = s3_call_answer_header(&call, "Content-Length");
    *ret_size = length.len > 0 ? strtoull(arena_strndup(&call.arena, length.data, length.len), NULL, 10) : UINT64_MAX;
    s3_call_end(&call);
    return rc;
}

enum errc s3_client_delete(const struct s3_client *client, const char *key, struct error *e)
{
    struct s3_call call;
    object_call_init(client, &call, "DELETE", key);
    enum errc rc = s3_client_run(client, &call, e);
    s3_call_end(&call);
    return rc;
}

enum errc s3_client_list(const struct s3_client *client, const char *under, void (*visit)(void *data, const char *key), void *data,
                         struct error *e)
{
    REMOTE_SCRATCH(markers);
    char *prefix = mem_format("%s%s", client->prefix, under);
    struct remote_listing listing = { .prefix = slice_str(prefix), .uses_tokens = true };
    enum errc rc = ERRC_OK;
    for (bool has_more = true; has_more;) {
        struct remote_page page;
        S3_CALL(call, "GET", slice_str(client->bucket), SLICE_EMPTY);
        remote_listing_ask(&listing, &call);
        rc = s3_client_run(client, &call, e);
        if (rc == ERRC_OK && remote_listing_read(&listing, enc_slice(&call.answer), &call.arena, &page, NULL) != ERRC_OK) {
            rc = error_set(e, ERRC_UNAVAILABLE, "%s: it answers %ld without a result (no valid listing)", client->endpoint, call.status);
        }
        for (uint32_t i = 0; rc == ERRC_OK && i < page.count; i++) {
            char *key = mem_strndup((const char *)page.entries[i].key.data, page.entries[i].key.len);
            if (slice_starts(page.entries[i].key, listing.prefix) && strspn(key, PLAIN) == page.entries[i].key.len) {
                visit(data, key + strlen(client->prefix));
            }
            mem_free(key);
        }
        has_more = rc == ERRC_OK && remote_listing_advance(&listing, &page, &markers);
    }
    mem_free(prefix);
    return rc;
}

enum errc s3_client_ask(const struct s3_client *client, const struct s3_question *question, struct enc *ret_answer, struct error *e)
{
    struct s3_call call;
    s3_call_init(&call, question->method, SLICE_EMPTY, SLICE_EMPTY);
    enc_reset(&call.target);
    enc_format(&call.target, "%s", question->target);
    call.body = slice_str(question->body != NULL ? question->body : "");
    if (question->header_name != NULL) {
        s3_call_header(&call, question->header_name, slice_str(question->header_value));
    }
    enum errc rc = s3_client_run(client, &call, e);
    enc_raw(ret_answer, call.answer.data, call.answer.len);
    s3_call_end(&call);
    return rc;
}
