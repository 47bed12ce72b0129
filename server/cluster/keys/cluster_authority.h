/*
 * cluster_authority - the certificate authorities that this process trusts, and their rotation while the cluster serves.
 *
 * The state is the file ca.pem (server/datadir/authority_bundle.h). It spreads with greetings and only ever moves forward. The leader takes
 * the next step when every process of the map has reported the current one. What a crash leaves when a process takes a step:
 *   1 issuer.key (voters)    a key that does not fit ca.pem; it is derived again
 *   2 ca.pem                 the step is taken, but not reported
 *   3 node.pem, if needed    the step is complete (cluster_renew.h)
 *
 * Thread: the start, then server->completions, which owns ca_pem and certificate_pem of `struct cluster`.
 */
#ifndef SERVER_CLUSTER_KEYS_CLUSTER_AUTHORITY_H
#define SERVER_CLUSTER_KEYS_CLUSTER_AUTHORITY_H

#include "common/io/certificate.h"
#include "server/datadir/authority_bundle.h"

#include <stdatomic.h>

struct json_t;
struct server;

/* Written by cluster_authority.c. */
struct cluster_authority {
    struct authority_bundle bundle;
    char *issuer_key_pem;        /* voters only; NULL: not derived yet */
    bool has_issued_certificate; /* this process's certificate is from the issuer */
    struct json_t *reports;      /* voters only: the progress of other processes, by node id */
    _Atomic int64_t not_after_s; /* any thread */
    _Atomic uint32_t step;       /* likewise */
};

/* The identity's files have been read. */
MUST_CHECK enum errc cluster_authority_open(struct server *server, struct error *e);
void cluster_authority_free(struct cluster_authority *authority);
/* On a voter. UNAVAILABLE: the key cannot be derived until the credentials are decrypted. */
MUST_CHECK enum errc cluster_authority_issue(struct server *server, const char *request_pem, const struct certificate_identity *identity,
                                             char **ret_pem, struct error *e);
/* This process has a new certificate. */
void cluster_authority_certified(struct server *server);

/* Twice the step, plus one once this process's certificate is from the issuer. */
uint32_t cluster_authority_progress(const struct server *server);
void cluster_authority_report(struct server *server, struct node_id node, uint32_t progress);
/* Takes the bundle of an authenticated voter, if it is newer. */
void cluster_authority_learn(struct server *server, struct slice pem);
/* Takes the bundle of an unauthenticated caller, if it proves that this voter has missed a rotation. */
void cluster_authority_offered(struct server *server, struct slice pem);
/* On the leader: takes the next step of a rotation, if every process is ready for it. */
void cluster_authority_lead(struct server *server);

/* The rest is for a voter, on any other thread that may block. */

/* Begins a rotation, unless one is under way. */
MUST_CHECK enum errc cluster_authority_rotate(struct server *server, struct error *e);
struct json_t *cluster_authority_json(struct server *server); /* gives */
char *cluster_authority_pem(struct server *server);           /* gives */

#endif
