/*
 * peer_channel - one request between two supervisors that have proved to each other that they know a key.
 *
 * TLS 1.3 encrypts the connection, with a certificate that nobody checks. Each side then sends an HMAC of the session's channel binding
 * (RFC 9266), so a proof is useless on any other connection. The caller goes first: connecting to the port yields nothing to test
 * passwords against. Messages are in docs/formats/rpc.md. Thread: any; blocks.
 */
#ifndef SERVER_SUPERVISOR_PEERS_PEER_CHANNEL_H
#define SERVER_SUPERVISOR_PEERS_PEER_CHANNEL_H

#include "common/base/digest.h"
#include "server/config/server_address.h"

#include <jansson.h>

#define PEER_KEY_NAME_BYTES 48
#define PEER_KEY_ROOT       "root"   /* from the root keys */
#define PEER_KEY_MEMBER     "member" /* from the cluster secret */

struct peer_key {
    char name[PEER_KEY_NAME_BYTES];
    uint8_t bytes[SHA256_BYTES];
};

struct peer_handler {
    bool (*key_find)(void *data, struct peer_key *key);                                          /* fills in the bytes for key->name */
    json_t *(*answer)(void *data, const char *key_name, const json_t *request, struct error *e); /* gives; NULL: *e is set */
    void *data;
};

struct peer_tls;

/* Takes 64 MiB and about 0.2 s. */
MUST_CHECK enum errc peer_key_of_root(const char *access_key, const char *secret_key, struct peer_key *ret, struct error *e);

MUST_CHECK enum errc peer_tls_create(struct peer_tls **ret_tls, struct error *e);
void peer_tls_destroy(struct peer_tls *tls);

/* Gives the answer, or NULL. Errors: UNAVAILABLE no answer; DENIED the peer has another key; CONFLICT it refused the request. */
json_t *peer_channel_call(struct peer_tls *tls, const struct server_address *address, const struct peer_key *key, const json_t *request,
                          unsigned timeout_ms, struct error *e);
/* Serves an accepted, non-blocking connection, and leaves it open. */
void peer_channel_serve(struct peer_tls *tls, int fd, const struct peer_handler *handler);

#endif
