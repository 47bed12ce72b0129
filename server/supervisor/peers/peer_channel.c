#include "server/supervisor/peers/peer_channel.h"

#include "common/base/codec.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/certificate_parts.h"
#include "common/io/timed_socket.h"
#include "features/service/json_set.h"
#include "server/cluster/machine_json.h"
#include "server/supervisor/peers/peer_socket.h"

#include <argon2.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

/* The second recommended option of RFC 9106. */
#define ARGON_PASSES    3
#define ARGON_KIBIBYTES 65536
#define ARGON_LANES     4

#define BINDING_LABEL     "EXPORTER-Channel-Binding"
#define PROOF_TEXT_BYTES  (2 * SHA256_BYTES + 1)
#define PROOF_BYTES_MAX   512
#define MESSAGE_BYTES_MAX (8u << 20)
#define SERVE_MS          5000

struct peer_tls {
    SSL_CTX *context;
};

struct channel {
    SSL *ssl;
    int fd;
    uint64_t deadline_ns;
    uint8_t binding[SHA256_BYTES];
};

enum errc peer_key_of_root(const char *access_key, const char *secret_key, struct peer_key *ret, struct error *e)
{
    char *salt = mem_format("cairn machine %s", access_key);
    *ret = (struct peer_key){ .name = PEER_KEY_ROOT };
    const int result = argon2id_hash_raw(ARGON_PASSES, ARGON_KIBIBYTES, ARGON_LANES, secret_key, strlen(secret_key), salt, strlen(salt),
                                         ret->bytes, sizeof(ret->bytes));
    mem_free(salt);
    return result == ARGON2_OK ? ERRC_OK
                               : error_set(e, ERRC_LIMIT, "cannot derive a key from the root keys: %s", argon2_error_message(result));
}

static bool certificate_install(SSL_CTX *context)
{
    struct error ignored = ERROR_INIT;
    char *key_pem = NULL, *certificate_pem = NULL;
    const bool is_made = certificate_key_create(&key_pem, &ignored) == ERRC_OK &&
                         certificate_server_create(key_pem, "DNS:cairn.invalid", 0, INT32_MAX, &certificate_pem, &ignored) == ERRC_OK;
    X509 *certificate = is_made ? certificate_read(certificate_pem, &ignored) : NULL;
    EVP_PKEY *key = certificate != NULL ? certificate_key_read(key_pem, &ignored) : NULL;
    const bool is_installed =
        key != NULL && SSL_CTX_use_certificate(context, certificate) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1;
    X509_free(certificate);
    EVP_PKEY_free(key);
    certificate_key_free(key_pem);
    mem_free(certificate_pem);
    return is_installed;
}

enum errc peer_tls_create(struct peer_tls **ret_tls, struct error *e)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (context == NULL || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 || SSL_CTX_set_num_tickets(context, 0) != 1 ||
        !certificate_install(context)) {
        SSL_CTX_free(context);
        return certificate_error(e, ERRC_INTERNAL, "cannot set up TLS");
    }
    *ret_tls = mem_alloc(sizeof(**ret_tls));
    (*ret_tls)->context = context;
    return ERRC_OK;
}

void peer_tls_destroy(struct peer_tls *tls)
{
    SSL_CTX_free(tls->context);
    mem_free(tls);
}

/* ---- messages ---- */

/* After an operation that did not complete: waits for the socket, and returns whether to repeat it. */
static bool may_repeat(const struct channel *channel, int result)
{
    const int reason = SSL_get_error(channel->ssl, result);
    ERR_clear_error();
    if (peer_deadline_ns(0) >= channel->deadline_ns) { /* a peer that keeps the socket ready must not prolong its time */
        return false;
    }
    return (reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_WANT_WRITE) &&
           timed_socket_wait(channel->fd, reason == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, channel->deadline_ns);
}

static bool channel_open(struct channel *channel, struct peer_tls *tls, int (*handshake)(SSL *ssl))
{
    const int on = 1;
    (void)setsockopt(channel->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    ERR_clear_error();
    channel->ssl = SSL_new(tls->context);
    if (channel->ssl == NULL || SSL_set_fd(channel->ssl, channel->fd) != 1) {
        return false;
    }
    for (int result = handshake(channel->ssl); result != 1; result = handshake(channel->ssl)) {
        if (!may_repeat(channel, result)) {
            return false;
        }
    }
    return SSL_export_keying_material(channel->ssl, channel->binding, sizeof(channel->binding), BINDING_LABEL, strlen(BINDING_LABEL), NULL,
                                      0, 0) == 1;
}

static bool bytes_transfer(const struct channel *channel, bool sends, uint8_t *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        const int left = (int)(len - done);
        const int result = sends ? SSL_write(channel->ssl, bytes + done, left) : SSL_read(channel->ssl, bytes + done, left);
        if (result > 0) {
            done += (size_t)result;
        } else if (!may_repeat(channel, result)) {
            return false;
        }
    }
    return true;
}

static bool message_send(const struct channel *channel, const json_t *message)
{
    const size_t len = json_dumpb(message, NULL, 0, JSON_COMPACT);
    uint8_t *frame = mem_alloc(sizeof(uint32_t) + len);
    store_le32(frame, (uint32_t)len);
    (void)json_dumpb(message, (char *)frame + sizeof(uint32_t), len, JSON_COMPACT);
    const bool is_sent = bytes_transfer(channel, true, frame, sizeof(uint32_t) + len);
    mem_wipe(frame, sizeof(uint32_t) + len);
    mem_free(frame);
    return is_sent;
}

static json_t *message_receive(const struct channel *channel, size_t bytes_max)
{
    uint8_t head[sizeof(uint32_t)] = { 0 };
    if (!bytes_transfer(channel, false, head, sizeof(head)) || load_le32(head) > bytes_max) {
        return NULL;
    }
    const size_t len = load_le32(head);
    uint8_t *body = mem_alloc(len + 1);
    json_t *message = bytes_transfer(channel, false, body, len) ? json_loadb((const char *)body, len, 0, NULL) : NULL;
    mem_wipe(body, len);
    mem_free(body);
    return message;
}

/* ---- proofs ---- */

static void proof_make(const struct channel *channel, const struct peer_key *key, const char *side, char ret_text[PROOF_TEXT_BYTES])
{
    uint8_t mac[SHA256_BYTES];
    struct enc message = ENC_INIT;
    enc_raw(&message, side, strlen(side));
    enc_raw(&message, channel->binding, sizeof(channel->binding));
    hmac_sha256(slice_of(key->bytes, sizeof(key->bytes)), enc_slice(&message), mac);
    hex_encode(mac, sizeof(mac), ret_text);
    enc_free(&message);
}

static bool proof_send(const struct channel *channel, const struct peer_key *key, const char *side)
{
    char proof[PROOF_TEXT_BYTES];
    proof_make(channel, key, side, proof);
    json_auto_t *message = json_pack("{s:s,s:s}", "key", key->name, "proof", proof);
    return message_send(channel, message);
}

static bool proof_holds(const struct channel *channel, const struct peer_key *key, const char *side, const json_t *message)
{
    char expected[PROOF_TEXT_BYTES];
    const char *given = member_text(message, "proof");
    proof_make(channel, key, side, expected);
    return strlen(given) == sizeof(expected) - 1 && CRYPTO_memcmp(given, expected, sizeof(expected)) == 0;
}

/* ---- the two sides ---- */

static enum errc request_exchange(const struct channel *channel, const struct peer_key *key, const json_t *request, json_t **ret_answer,
                                  struct error *e)
{
    json_auto_t *proof = proof_send(channel, key, "client") ? message_receive(channel, PROOF_BYTES_MAX) : NULL;
    if (proof != NULL && !proof_holds(channel, key, "server", proof)) {
        return error_set(e, ERRC_DENIED, "%s",
                         strcmp(key->name, PEER_KEY_ROOT) == 0 ? "it has different root keys: set the same ones on every machine"
                                                               : "it is not a running member of this cluster");
    }
    json_auto_t *reply = proof != NULL && message_send(channel, request) ? message_receive(channel, MESSAGE_BYTES_MAX) : NULL;
    if (reply == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "it did not answer");
    }
    *ret_answer = json_incref(json_object_get(reply, "answer"));
    return *ret_answer != NULL ? ERRC_OK : error_set(e, ERRC_CONFLICT, "%s", member_text(reply, "error"));
}

json_t *peer_channel_call(struct peer_tls *tls, const struct server_address *address, const struct peer_key *key, const json_t *request,
                          unsigned timeout_ms, struct error *e)
{
    struct channel channel = { .deadline_ns = peer_deadline_ns(timeout_ms) };
    if (peer_socket_connect(address, channel.deadline_ns, &channel.fd, e) != ERRC_OK) {
        return NULL;
    }
    json_t *answer = NULL;
    if (channel_open(&channel, tls, SSL_connect)) {
        (void)request_exchange(&channel, key, request, &answer, e);
    } else {
        (void)error_set(e, ERRC_UNAVAILABLE, "port %u is open, but Cairn does not answer there", address->port);
    }
    SSL_free(channel.ssl);
    (void)close(channel.fd);
    return answer;
}

static void request_serve(struct channel *channel, const struct peer_handler *handler, struct peer_key *key)
{
    json_auto_t *proof = message_receive(channel, PROOF_BYTES_MAX);
    if (proof == NULL) {
        return; /* a refusal would tell a client that was only slow that its keys are wrong */
    }
    json_auto_t *reply = json_object();
    (void)snprintf(key->name, sizeof(key->name), "%s", member_text(proof, "key"));
    if (!handler->key_find(handler->data, key) || !proof_holds(channel, key, "client", proof)) {
        (void)message_send(channel, reply);
        return;
    }
    json_auto_t *request = proof_send(channel, key, "server") ? message_receive(channel, MESSAGE_BYTES_MAX) : NULL;
    if (request == NULL) {
        return;
    }
    struct error e = ERROR_INIT;
    json_t *answer = handler->answer(handler->data, key->name, request, &e);
    (void)json_object_set_new(reply, answer != NULL ? "answer" : "error", answer != NULL ? answer : json_safe_text(slice_str(e.text)));
    channel->deadline_ns = peer_deadline_ns(SERVE_MS);
    (void)message_send(channel, reply);
}

void peer_channel_serve(struct peer_tls *tls, int fd, const struct peer_handler *handler)
{
    struct channel channel = { .fd = fd, .deadline_ns = peer_deadline_ns(SERVE_MS) };
    struct peer_key key = { .name = "" };
    if (channel_open(&channel, tls, SSL_accept)) {
        request_serve(&channel, handler, &key);
    }
    mem_wipe(&key, sizeof(key));
    SSL_free(channel.ssl);
}
