#include "server/kms/transit_client.h"

#include "common/base/env.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <stdio.h>

#define TOKEN_BYTES 4096
#define NAME_BYTES_MAX 128
#define SECOND_NS UINT64_C(1000000000)
#define RENEW_AGAIN_NS (2 * SECOND_NS)     /* after a renewal that had no answer */
#define RENEW_REFUSED_NS (600 * SECOND_NS) /* after one that was refused: such a token has no end, or cannot be kept from it */
#define LEASE_SECONDS_MAX 86400

struct transit_client {
    struct service_http *http;
    char *mount, *namespace_header, *token_file, *role_id, *secret_id, *secret_id_file, *approle_mount;
    atomic_uint_fast64_t renew_ns;
    pthread_mutex_t lock;
    char token[TOKEN_BYTES]; /* under it; empty: none yet */
};

bool transit_name_valid(const char *name, bool with_slashes)
{
    const size_t len = strlen(name);
    for (size_t i = 0; i < len; i++) {
        const bool is_plain = (name[i] >= '0' && name[i] <= '9') || ((name[i] | 0x20) >= 'a' && (name[i] | 0x20) <= 'z');
        const bool is_inside = i > 0 && i + 1 < len && (name[i] == '.' || (with_slashes && name[i] == '/'));
        if (!is_plain && !is_inside && name[i] != '-' && name[i] != '_') {
            return false;
        }
    }
    return len > 0 && len <= NAME_BYTES_MAX && strstr(name, "..") == NULL;
}

/* Anew each time: another program replaces it. Its text is sent, so what cannot be a token is not. */
static enum errc secret_read(const char *path, char ret_text[TOKEN_BYTES], struct error *e)
{
    FILE *file = fopen(path, "re");
    size_t len = file != NULL ? fread(ret_text, 1, TOKEN_BYTES - 1, file) : 0;
    bool is_word = len < TOKEN_BYTES - 1;
    if (file != NULL) {
        (void)fclose(file); /* read only */
    }
    while (len > 0 && (ret_text[len - 1] == '\n' || ret_text[len - 1] == '\r')) {
        len--;
    }
    ret_text[len] = '\0';
    for (size_t i = 0; i < len; i++) {
        is_word = is_word && ret_text[i] > ' ' && ret_text[i] <= '~';
    }
    return len > 0 && is_word ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "'%.120s' cannot be read, or is not one word", path);
}

/* token NULL: none. */
static enum errc post(struct transit_client *client, const char *token, struct service_ask ask, long *ret_status, json_t **ret_json,
                      struct error *e)
{
    char header[TOKEN_BYTES + sizeof("X-Vault-Token: ")];
    (void)snprintf(header, sizeof(header), "X-Vault-Token: %s", token != NULL ? token : "");
    ask.headers[0] = "Content-Type: application/json";
    ask.headers[1] = client->namespace_header;
    ask.headers[2] = token != NULL ? header : NULL;
    const enum errc rc = service_http_ask(client->http, &ask, ret_status, ret_json, e);
    mem_wipe(header, sizeof(header));
    return rc;
}

static enum errc refusal(long status, const json_t *json, struct error *e)
{
    const char *said = json_string_value(json_array_get(json_object_get(json, "errors"), 0));
    said = said != NULL ? said : "no reason is given";
    said = strstr(said, "\t* ") != NULL ? strstr(said, "\t* ") + strlen("\t* ") : said; /* the first of a list */
    if (status == 403) {
        return error_set(e, ERRC_UNAVAILABLE, "it refuses the token, which has ended or lacks a right (403)");
    }
    const bool is_damage = strstr(said, "authentication failed") != NULL || strstr(said, "invalid ciphertext") != NULL;
    return error_set(e, status != 400 ? ERRC_UNAVAILABLE : is_damage ? ERRC_CORRUPT : ERRC_DENIED, "%.*s (%ld)", (int)strcspn(said, "\n"),
                     said, status);
}

static void renewal_plan(struct transit_client *client, const json_t *answer)
{
    const json_int_t seconds = json_integer_value(json_object_get(json_object_get(answer, "auth"), "lease_duration"));
    const uint64_t lease_s = seconds > 0 && seconds < LEASE_SECONDS_MAX ? (uint64_t)seconds : LEASE_SECONDS_MAX;
    atomic_store(&client->renew_ns, env_now_ns(env_real()) + lease_s * SECOND_NS / 2);
}

static enum errc approle_login(struct transit_client *client, uint64_t deadline_ns, char ret_token[TOKEN_BYTES], struct error *e)
{
    char secret[TOKEN_BYTES];
    json_t *json = NULL;
    long status = 0;
    if (client->secret_id_file != NULL && secret_read(client->secret_id_file, secret, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    char *path = mem_format("/v1/auth/%s/login", client->approle_mount);
    json_t *body =
        json_pack("{s:s,s:s*}", "role_id", client->role_id, "secret_id", client->secret_id_file != NULL ? secret : client->secret_id);
    enum errc rc = post(client, NULL, (struct service_ask){ .path = path, .body = body, .deadline_ns = deadline_ns }, &status, &json, e);
    const char *token = json_string_value(json_object_get(json_object_get(json, "auth"), "client_token"));
    if (rc == ERRC_OK && (token == NULL || strlen(token) >= TOKEN_BYTES || strpbrk(token, "\r\n") != NULL)) {
        struct error why = ERROR_INIT;
        (void)refusal(status, json, &why); /* whatever it is, no key can be had */
        rc = error_set(e, ERRC_UNAVAILABLE, "signing in by AppRole: %.160s", why.text);
    } else if (rc == ERRC_OK) {
        memcpy(ret_token, token, strlen(token) + 1);
        (void)pthread_mutex_lock(&client->lock);
        memcpy(client->token, token, strlen(token) + 1);
        (void)pthread_mutex_unlock(&client->lock);
        renewal_plan(client, json);
    }
    mem_wipe(secret, sizeof(secret));
    secret_json_free(json);
    mem_free(path);
    return rc;
}

/* Whatever comes of it, the call that follows says what there is to say. */
static void token_renew(struct transit_client *client, const char *token, uint64_t deadline_ns)
{
    const struct service_ask ask = { .path = "/v1/auth/token/renew-self", .body = json_object(), .deadline_ns = deadline_ns };
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    long status = 0;
    if (post(client, token, ask, &status, &json, &e) == ERRC_OK && status == 200) {
        renewal_plan(client, json);
    } else if (status == 400 || status == 403) {
        atomic_store(&client->renew_ns, env_now_ns(env_real()) + RENEW_REFUSED_NS);
    }
    secret_json_free(json);
}

/* True for one caller at a time; the others go on with the token that there is. */
static bool renewal_take(struct transit_client *client)
{
    const uint64_t now_ns = env_now_ns(env_real());
    uint_fast64_t at_ns = atomic_load(&client->renew_ns);
    return now_ns >= at_ns && atomic_compare_exchange_strong(&client->renew_ns, &at_ns, now_ns + RENEW_AGAIN_NS);
}

static enum errc token_get(struct transit_client *client, uint64_t deadline_ns, char ret_token[TOKEN_BYTES], struct error *e)
{
    if (client->token_file != NULL) { /* who writes it renews it */
        return secret_read(client->token_file, ret_token, e);
    }
    (void)pthread_mutex_lock(&client->lock);
    memcpy(ret_token, client->token, TOKEN_BYTES);
    (void)pthread_mutex_unlock(&client->lock);
    const bool renews = renewal_take(client);
    if (client->role_id != NULL) {
        return renews || *ret_token == '\0' ? approle_login(client, deadline_ns, ret_token, e) : ERRC_OK;
    }
    if (renews) {
        token_renew(client, ret_token, deadline_ns);
    }
    return ERRC_OK;
}

/* body: taken. *ret_json: given, also after an error. */
static enum errc call(struct transit_client *client, const char *path, json_t *body, uint64_t deadline_ns, json_t **ret_json,
                      struct error *e)
{
    char token[TOKEN_BYTES];
    struct service_ask ask = { .path = path, .deadline_ns = deadline_ns };
    long status = 0;
    *ret_json = NULL;
    enum errc rc = token_get(client, deadline_ns, token, e);
    for (unsigned round = 0; rc == ERRC_OK; round++) {
        ask.body = json_deep_copy(body);
        rc = post(client, token, ask, &status, ret_json, e);
        if (rc != ERRC_OK || status != 403 || client->role_id == NULL || round > 0) {
            break;
        }
        secret_json_free(*ret_json);
        *ret_json = NULL;
        rc = approle_login(client, deadline_ns, token, e);
    }
    mem_wipe(token, sizeof(token));
    secret_json_free(body);
    return rc == ERRC_OK && status != 200 ? refusal(status, *ret_json, e) : rc;
}

/* Either result may be NULL: it is not wanted. */
static enum errc key_call(struct transit_client *client, const char *verb, const char *key, json_t *body, uint64_t deadline_ns,
                          struct enc *ret_plain, struct enc *ret_cipher, struct error *e)
{
    json_t *json = NULL;
    char *path = mem_format("/v1/%s/%s/%s", client->mount, verb, key);
    enum errc rc = call(client, path, body, deadline_ns, &json, e);
    const json_t *data = json_object_get(json, "data"), *cipher = json_object_get(data, "ciphertext");
    if (rc == ERRC_OK && ((ret_cipher != NULL && json_string_length(cipher) == 0) ||
                          (ret_plain != NULL && !base64_of_json(json_object_get(data, "plaintext"), ret_plain)))) {
        rc = error_set(e, ERRC_UNAVAILABLE, "it does not answer as Transit does");
    } else if (rc == ERRC_OK && ret_cipher != NULL) {
        enc_raw(ret_cipher, json_string_value(cipher), json_string_length(cipher));
    }
    secret_json_free(json);
    mem_free(path);
    return rc;
}

enum errc transit_encrypt(struct transit_client *client, const char *key, struct slice plain, uint64_t deadline_ns, struct enc *ret_cipher,
                          struct error *e)
{
    return key_call(client, "encrypt", key, json_pack("{s:o}", "plaintext", base64_json(plain)), deadline_ns, NULL, ret_cipher, e);
}

enum errc transit_decrypt(struct transit_client *client, const char *key, struct slice cipher, uint64_t deadline_ns, struct enc *ret_plain,
                          struct error *e)
{
    json_t *body = json_pack("{s:s%}", "ciphertext", (const char *)cipher.data, cipher.len);
    return body != NULL ? key_call(client, "decrypt", key, body, deadline_ns, ret_plain, NULL, e)
                        : error_set(e, ERRC_CORRUPT, "a ciphertext of Transit is text");
}

enum errc transit_data_key(struct transit_client *client, const char *key, uint64_t deadline_ns, struct enc *ret_plain,
                           struct enc *ret_cipher, struct error *e)
{
    json_t *body = json_pack("{s:i}", "bits", 8 * TRANSIT_DATA_KEY_BYTES);
    return key_call(client, "datakey/plaintext", key, body, deadline_ns, ret_plain, ret_cipher, e);
}

enum errc transit_probe(struct transit_client *client, uint64_t deadline_ns, struct error *e)
{
    json_t *json = NULL;
    enum errc rc = call(client, "/v1/auth/token/lookup-self", NULL, deadline_ns, &json, e);
    if (rc == ERRC_OK && !json_is_object(json_object_get(json, "data"))) {
        rc = error_set(e, ERRC_UNAVAILABLE, "it does not answer as Vault does");
    }
    secret_json_free(json);
    return rc;
}

bool transit_wants_renewal(struct transit_client *client)
{
    return client->token_file == NULL && client->role_id == NULL && env_now_ns(env_real()) >= atomic_load(&client->renew_ns);
}

static char *text_copy(const char *text, const char *otherwise)
{
    text = text != NULL ? text : otherwise;
    return text != NULL ? mem_strdup(text) : NULL;
}

struct transit_client *transit_client_create(const struct transit_config *config)
{
    struct transit_client *client = mem_zalloc(sizeof(*client));
    client->http = service_http_create(&config->place);
    client->mount = text_copy(config->mount, "transit");
    client->namespace_header = config->name_space != NULL ? mem_format("X-Vault-Namespace: %s", config->name_space) : NULL;
    client->token_file = text_copy(config->token_file, NULL);
    client->role_id = text_copy(config->role_id, NULL);
    client->secret_id = text_copy(config->secret_id, NULL);
    client->secret_id_file = text_copy(config->secret_id_file, NULL);
    client->approle_mount = text_copy(config->approle_mount, "approle");
    (void)snprintf(client->token, sizeof(client->token), "%s", config->token != NULL ? config->token : "");
    (void)pthread_mutex_init(&client->lock, NULL);
    return client;
}

void transit_client_destroy(struct transit_client *client)
{
    if (client == NULL) {
        return;
    }
    char *const texts[] = { client->mount, client->namespace_header, client->token_file, client->role_id, client->secret_id,
                            client->secret_id_file, client->approle_mount };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (texts[i] != NULL) {
            mem_wipe(texts[i], strlen(texts[i]));
        }
        mem_free(texts[i]);
    }
    service_http_destroy(client->http);
    (void)pthread_mutex_destroy(&client->lock);
    mem_wipe(client->token, sizeof(client->token));
    mem_free(client);
}
