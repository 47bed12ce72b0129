/*
 * Who this process is. A join, and what a crash after each step leaves:
 *   1 DATA/node.key          a key; the next attempt uses it again, so the token still fits
 *   2 CLUSTER_JOIN           the voter has the node in its map; asked again with the same key it answers the same
 *   3 certificate, CA, keys  files without identity: nobody yet; written again by the next attempt
 *   4 DATA/identity          joined
 * A node's id is the beginning of its public key's SHA-256: it needs no file of its own, and one key has one id.
 */
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "common/io/log.h"
#include "common/rpc/rpc_epoch.h"
#include "common/rpc/rpc_frame.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_epoch.h"
#include "server/cluster/keys/cluster_renew.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/keys/process_keys.h"
#include "server/cluster/process_files.h"
#include "server/config/environment.h"
#include "server/config/supervision.h"
#include "server/datadir/recovery_file.h"

#include <stdio.h>
#include <string.h>

#define TOKEN_PREFIX "cairn-token-1."
#define TOKEN_ID_BYTES 8
#define TOKEN_SECRET_BYTES 16
#define JOIN_TIMEOUT_NS UINT64_C(15000000000)
#define ALONE_TIMEOUT_NS   UINT64_C(3000000000)
#define DAY_S 86400

struct token {
    enum cluster_role role;
    uint8_t id[TOKEN_ID_BYTES];
    uint8_t secret[TOKEN_SECRET_BYTES];
    uint8_t ca_hash[SHA256_BYTES];
};

static uint8_t role_of(enum server_command command)
{
    return command == SERVER_STORAGE_NODE ? ROLE_STORAGE_NODE : command == SERVER_GATEWAY ? ROLE_GATEWAY : ROLE_METADATA;
}

/* The next field up to '.', as hex. */
static bool token_hex(const char **at, uint8_t *target, size_t len)
{
    size_t have = strcspn(*at, ".");
    bool ok = have == 2 * len && hex_decode(*at, have, target);
    *at += have + ((*at)[have] == '.' ? 1 : 0);
    return ok;
}

static enum errc token_parse(const char *text, struct token *ret, struct error *e)
{
    size_t prefix = strlen(TOKEN_PREFIX);
    const char *at = text + prefix;
    if (strncmp(text, TOKEN_PREFIX, prefix) == 0) {
        size_t role_len = strcspn(at, ".");
        bool ok = cluster_role_from_name(slice_of(at, role_len), &ret->role) && at[role_len] == '.';
        at += role_len + (ok ? 1 : 0);
        if (ok && token_hex(&at, ret->id, TOKEN_ID_BYTES) && token_hex(&at, ret->secret, TOKEN_SECRET_BYTES) &&
            token_hex(&at, ret->ca_hash, SHA256_BYTES) && *at == '\0') {
            return ERRC_OK;
        }
    }
    return error_set(e, ERRC_INVALID, "--token is not a token from 'cairn token create'");
}

enum errc cluster_node_id_of(const char *key_pem, struct node_id *ret_node, struct error *e)
{
    static const struct node_id nobody;
    uint8_t hash[SHA256_BYTES];
    char *request = NULL;
    enum errc rc = certificate_request_create(key_pem, nobody, &request, e);
    rc = rc == ERRC_OK ? certificate_request_key_hash(request, hash, e) : rc;
    if (rc == ERRC_OK) {
        memcpy(ret_node->bytes, hash, ID_BYTES);
    }
    mem_free(request);
    return rc;
}

/* The key of an earlier attempt, or a new one, durable before it is used. */
static enum errc key_settle(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    const char *data = server->options.data;
    if (data == NULL) {
        const enum errc derived = certificate_key_derive(server->options.supervision->key_seed, &cluster->key_pem, e);
        return derived == ERRC_OK ? cluster_node_id_of(cluster->key_pem, &cluster->identity.node, e) : derived;
    }
    if (cluster->replaces_key) {
        const enum errc created = certificate_key_create(&cluster->key_pem, e);
        return created == ERRC_OK ? cluster_node_id_of(cluster->key_pem, &cluster->identity.node, e) : created;
    }
    enum errc rc = process_file_read(server, "node.key", &cluster->key_pem, NULL);
    if (rc == ERRC_NOT_FOUND) {
        rc = certificate_key_create(&cluster->key_pem, e);
        rc = rc == ERRC_OK ? process_file_write(server, "node.key", cluster->key_pem, e) : rc;
    } else if (rc != ERRC_OK) {
        return error_set(e, rc, "'%s/node.key' cannot be read: %s", data, errc_text(rc));
    }
    return rc == ERRC_OK ? cluster_node_id_of(cluster->key_pem, &cluster->identity.node, e) : rc;
}

/* Where others reach this process, as this start was told; a gateway is not reached. */
static void address_fill(const struct server_options *options, struct process_identity *identity)
{
    const struct server_address *address = options->advertise.port != 0 ? &options->advertise : &options->listen;
    if (address->port != 0) {
        char text[SERVER_ADDRESS_TEXT_BYTES];
        server_address_text(address, text);
        (void)snprintf(identity->address, sizeof(identity->address), "%.*s", CLUSTER_ADDRESS_BYTES_MAX, text);
    }
}

void cluster_identity_fill(struct server *server)
{
    struct process_identity *identity = &server->cluster->identity;
    const struct server_options *options = &server->options;
    char id[ID_HEX_BYTES];
    id_hex(identity->node.bytes, id);
    identity->role = role_of(options->command);
    bool again = identity->name[0] != '\0'; /* it joined before: what is not said anew stays */
    if (!again) {
        (void)snprintf(identity->zone, sizeof(identity->zone), "%s", options->zone);
        (void)snprintf(identity->rack, sizeof(identity->rack), "%s", options->rack);
    }
    if (options->name[0] != '\0') {
        (void)snprintf(identity->name, sizeof(identity->name), "%s", options->name);
    } else if (!again) {
        (void)snprintf(identity->name, sizeof(identity->name), "%s-%.8s", cluster_role_name(identity->role), id);
    }
    address_fill(options, identity);
}

/* ---- joining ---- */

static enum errc text_write(struct server *server, const char *name, struct slice text, struct error *e)
{
    if (text.len == 0) {
        return ERRC_OK;
    }
    char *copy = mem_strndup((const char *)text.data, text.len);
    enum errc rc = process_file_write(server, name, copy, e);
    mem_wipe(copy, text.len);
    mem_free(copy);
    return rc;
}

/*
 * Only after the join, so that a wrong clock or token costs no identity. The expired certificate is overwritten last: after a crash
 * before that, the next start needs another token and replaces the key again.
 */
static enum errc key_replace(struct server *server, struct error *e)
{
    const enum errc rc = process_file_write(server, "node.key", server->cluster->key_pem, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return process_identity_save(server, &server->cluster->identity, e);
}

/* Steps 3 and 4. */
static enum errc join_write(struct server *server, const struct cluster_join_reply *reply, struct error *e)
{
    struct process_identity *identity = &server->cluster->identity;
    identity->cluster = reply->cluster;
    identity->book.count = 0;
    for (uint32_t i = 0; i < reply->voter_count; i++) {
        struct voter_book_entry *voter = &identity->book.voters[identity->book.count++];
        voter->node = reply->voters[i].node;
        (void)snprintf(voter->address, sizeof(voter->address), "%.*s", (int)reply->voters[i].address.len,
                       (const char *)reply->voters[i].address.data);
    }
    if (server->options.data == NULL) {
        server->cluster->certificate_pem = mem_strndup((const char *)reply->certificate.data, reply->certificate.len);
        server->cluster->ca_pem = mem_strndup((const char *)reply->ca.data, reply->ca.len);
        return ERRC_OK;
    }
    if (server->cluster->replaces_key && key_replace(server, e) != ERRC_OK) {
        return e->code;
    }
    enum errc rc = text_write(server, "node.pem", reply->certificate, e);
    rc = rc == ERRC_OK ? text_write(server, "ca.pem", reply->ca, e) : rc;
    rc = rc == ERRC_OK ? text_write(server, "ca.key", reply->ca_key, e) : rc;
    rc = rc == ERRC_OK ? text_write(server, "credentials", reply->credentials, e) : rc;
    return rc == ERRC_OK ? process_identity_save(server, identity, e) : rc;
}

static void client_end(struct rpc_client *client)
{
    struct waiter waiter;
    waiter_init(&waiter);
    rpc_client_destroy(client, waiter_on_done, &waiter);
    (void)waiter_wait(&waiter); /* always OK */
}

/* On the loop, while the start waits for the answer. */
static void on_join_hello(void *epoch, const struct rpc_hello *hello)
{
    atomic_store((_Atomic uint64_t *)epoch, hello->epoch);
}

static enum errc join_ask(struct server *server, struct tls_context *tls, const struct server_address *voter,
                          struct slice head, struct error *e)
{
    char address[SERVER_ADDRESS_TEXT_BYTES];
    _Atomic uint64_t epoch = 0;
    server_address_text(voter, address);
    const struct rpc_client_config config = { .env = server->env,
                                              .loop = server->cluster->out_loop,
                                              .tls = tls,
                                              .address = address,
                                              .role = ROLE_METADATA,
                                              .on_hello = on_join_hello,
                                              .data = &epoch };
    struct rpc_client *client = rpc_client_create(&config);
    struct rpc_call call = { .method = RPC_CLUSTER_JOIN, .head = head,
                             .deadline_ns = env_now_ns(server->env) + JOIN_TIMEOUT_NS };
    struct cluster_join_reply reply;
    enum errc rc = wait_call(rpc_client_channel(client), server->completions, &call);
    if (rc != ERRC_OK) {
        (void)error_set(e, rc, "joining at %s: %s", address, call.error.code != ERRC_OK ? call.error.text : errc_text(rc));
    } else if (cluster_join_reply_decode(enc_slice(&call.reply), &reply) != ERRC_OK) {
        rc = error_set(e, ERRC_CORRUPT, "joining at %s: the answer is malformed", address);
    } else {
        if (!cluster_epoch_is_supervised(server)) {
            (void)rpc_epoch_raise(atomic_load(&epoch));
        }
        server->cluster->identity.epoch = rpc_epoch();
        rc = join_write(server, &reply, e);
    }
    mem_wipe(call.reply.data, call.reply.len);
    rpc_call_release(&call);
    client_end(client);
    return rc;
}

static enum errc join_any(struct server *server, struct tls_context *tls, struct slice head, struct error *e)
{
    struct error last = ERROR_INIT;
    enum errc rc = ERRC_UNAVAILABLE;
    for (unsigned i = 0; i < server->options.join_count && (rc == ERRC_UNAVAILABLE || rc == ERRC_TIMEOUT); i++) {
        error_clear(&last);
        rc = join_ask(server, tls, &server->options.join[i], head, &last);
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s", last.text);
}

static enum errc join(struct server *server, struct error *e)
{
    struct token token;
    struct tls_context *tls = NULL;
    struct process_identity *identity = &server->cluster->identity;
    char *request = NULL;
    struct enc head = ENC_INIT;
    enum errc rc = token_parse(server->options.token, &token, e);
    if (rc == ERRC_OK && token.role != role_of(server->options.command)) {
        rc = error_set(e, ERRC_DENIED, "the token is for a %s, this is a %s", cluster_role_name(token.role),
                       cluster_role_name(role_of(server->options.command)));
    }
    rc = rc == ERRC_OK ? key_settle(server, e) : rc;
    rc = rc == ERRC_OK ? certificate_request_create(server->cluster->key_pem, identity->node, &request, e) : rc;
    rc = rc == ERRC_OK ? tls_context_create_pinned(token.ca_hash, &tls, e) : rc;
    if (rc == ERRC_OK) {
        cluster_identity_fill(server);
        const struct cluster_join message = {
            .role = identity->role,
            .token_id = slice_of(token.id, TOKEN_ID_BYTES),
            .token_secret = slice_of(token.secret, TOKEN_SECRET_BYTES),
            .node = identity->node,
            .csr = slice_str(request),
            .address = slice_str(identity->address),
            .name = slice_str(identity->name),
            .zone = slice_str(identity->zone),
            .rack = slice_str(identity->rack),
            .version = slice_str(CAIRN_VERSION),
            .has_derived_key = server->options.data == NULL && identity->role == ROLE_GATEWAY,
        };
        cluster_join_encode(&head, &message);
        rc = join_any(server, tls, enc_slice(&head), e);
    }
    mem_wipe(head.data, head.len);
    mem_wipe(&token, sizeof(token));
    enc_free(&head);
    mem_free(request);
    tls_context_destroy(tls);
    return rc;
}

/* ---- start ---- */

static enum errc file_need(struct server *server, const char *name, char **ret_text, struct error *e)
{
    if (*ret_text != NULL) {
        return ERRC_OK;
    }
    enum errc rc = process_file_read(server, name, ret_text, e);
    return rc == ERRC_OK ? rc : error_wrap(e, "'%s/%s' cannot be read", server->options.data, name);
}

enum errc cluster_files_read(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    bool voter = server->options.command == SERVER_METADATA;
    enum errc rc = file_need(server, "node.key", &cluster->key_pem, e);
    rc = rc == ERRC_OK ? file_need(server, "node.pem", &cluster->certificate_pem, e) : rc;
    rc = rc == ERRC_OK ? file_need(server, "ca.pem", &cluster->ca_pem, e) : rc;
    rc = rc == ERRC_OK && voter ? file_need(server, "ca.key", &cluster->ca_key_pem, e) : rc;
    rc = rc == ERRC_OK ? cluster_authority_open(server, e) : rc;
    rc = rc == ERRC_OK && (voter || server->options.command == SERVER_GATEWAY) ? process_keys_read(server, e) : rc;
    rc = rc == ERRC_OK && voter ? cluster_renew_ended(server, e) : rc;
    if (rc == ERRC_OK) {
        const struct tls_material material = { cluster->ca_pem, cluster->certificate_pem, cluster->key_pem };
        rc = tls_context_create(&material, &cluster->tls, e);
    }
    return rc;
}

static enum errc identity_check(struct server *server, struct error *e)
{
    const struct process_identity *identity = &server->cluster->identity;
    uint8_t role = role_of(server->options.command);
    if (identity->role != role) {
        return error_set(e, ERRC_INVALID, "'%s' belongs to a %s: this command runs a %s", server->options.data,
                         cluster_role_name(identity->role), cluster_role_name(role));
    }
    const struct server_options *options = &server->options;
    bool has_moved = (options->zone[0] != '\0' && strcmp(options->zone, identity->zone) != 0) ||
                     (options->rack[0] != '\0' && strcmp(options->rack, identity->rack) != 0);
    if (has_moved && role == ROLE_STORAGE_NODE) { /* the others are where each start says */
        return error_set(e, ERRC_INVALID, "'%s' joined in zone '%s', rack '%s': its zone and rack cannot be changed", options->data,
                         identity->zone, identity->rack);
    }
    return ERRC_OK;
}

/*
 * A certificate that ended while the process was down is good for no connection: with a token the same key joins again, as the
 * same node. A voter needs nobody (cluster_renew_ended()). A file that cannot be read is for cluster_files_read() to tell.
 */
static enum errc certificate_settle(struct server *server, struct error *e)
{
    struct certificate_identity held;
    char *pem = NULL;
    int64_t now_s = (int64_t)(env_wall_ms(server->env) / 1000);
    bool ended = server->options.command != SERVER_METADATA && process_file_read(server, "node.pem", &pem, NULL) == ERRC_OK &&
                 certificate_identity_of(pem, &held, NULL) == ERRC_OK && held.not_after_s <= now_s;
    mem_free(pem);
    if (!ended) {
        return ERRC_OK;
    }
    /* The map may no longer say whether this gateway was removed, while storage nodes still refuse its id. */
    server->cluster->replaces_key = server->options.command == SERVER_GATEWAY && now_s - held.not_after_s > DAY_S;
    if (server->options.token == NULL) {
        return error_set(e, ERRC_DENIED,
                         "the certificate in '%s' expired %lld hours ago: start once with --join and a new --token from 'cairn token "
                         "create'; %s",
                         server->options.data, (long long)((now_s - held.not_after_s) / 3600),
                         server->cluster->replaces_key ? "the gateway gets a new id" : "the node keeps its id, key and disks");
    }
    enum errc rc = join(server, e);
    LOG_INFO(log_event(rc == ERRC_OK ? "cluster_joined_again" : "cluster_not_joined"),
             log_text("name", server->cluster->identity.name));
    return rc;
}

/* Does a process answer at that address with this node's own id? --data was copied then, and its process runs. */
static enum errc alone_check(struct server *server, const char *address, struct error *e)
{
    const struct process_identity *identity = &server->cluster->identity;
    if (address[0] == '\0' || strcmp(address, identity->address) == 0) {
        return ERRC_OK; /* where this one is to listen no other does */
    }
    const struct rpc_client_config config = {
        .env = server->env, .loop = server->cluster->out_loop, .tls = server->cluster->tls, .address = address,
        .cluster = identity->cluster, .self = identity->node, .role = identity->role, .node = identity->node,
    };
    struct rpc_client *client = rpc_client_create(&config);
    struct rpc_call call = { .method = RPC_META_LEADER, .deadline_ns = env_now_ns(server->env) + ALONE_TIMEOUT_NS };
    enum errc rc = wait_call(rpc_client_channel(client), server->completions, &call);
    rpc_call_release(&call);
    client_end(client);
    return rc == ERRC_UNAVAILABLE || rc == ERRC_TIMEOUT
               ? ERRC_OK
               : error_set(e, ERRC_CONFLICT, "'%s' is the --data of a process that runs at %s, or a copy of it: stop that one first",
                           server->options.data, address);
}

/* It may listen elsewhere than before, where it was and where the others look for it being free: heartbeats tell the voter. */
static enum errc address_settle(struct server *server, struct error *e)
{
    struct process_identity *identity = &server->cluster->identity;
    struct process_identity before = *identity;
    address_fill(&server->options, identity);
    enum errc rc = alone_check(server, before.address, e);
    for (unsigned i = 0; rc == ERRC_OK && i < before.book.count; i++) {
        rc = node_id_equal(before.book.voters[i].node, identity->node) ? alone_check(server, before.book.voters[i].address, e) : ERRC_OK;
    }
    return rc != ERRC_OK || strcmp(before.address, identity->address) == 0 ? rc : process_identity_save(server, identity, e);
}

static enum errc stored_identity_start(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    struct error why = ERROR_INIT;
    const char *data = server->options.data;
    enum errc rc = process_identity_lock(server->env, data, &cluster->lock, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = process_identity_read(server->env, data, &cluster->identity, &why);
    if (rc == ERRC_NOT_FOUND && server->options.token == NULL) {
        return error_set(e, ERRC_INVALID,
                         server->options.command == SERVER_METADATA
                             ? "'%s' has not joined a cluster: create one with 'cairn cluster init', or join one with --join and --token"
                             : "'%s' has not joined a cluster: give --join and --token or a --token-file that exists",
                         data);
    }
    if (rc == ERRC_NOT_FOUND) {
        rc = join(server, e);
        LOG_INFO(log_event(rc == ERRC_OK ? "cluster_joined" : "cluster_not_joined"), log_text("name", cluster->identity.name));
    } else if (rc != ERRC_OK) {
        return error_set(e, rc, "%s", why.text);
    }
    (void)rpc_epoch_raise(cluster->identity.epoch);
    rc = rc == ERRC_OK ? identity_check(server, e) : rc;
    rc = rc == ERRC_OK ? certificate_settle(server, e) : rc;
    rc = rc == ERRC_OK ? cluster_files_read(server, e) : rc;
    return rc == ERRC_OK ? address_settle(server, e) : rc;
}

/* There is no voter to join, so the supervisor has issued the certificate. */
static enum errc restore_identity_take(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    struct certificate_identity issued;
    cluster->certificate_pem = mem_strdup(server->options.supervision->certificate_pem);
    cluster->ca_pem = mem_strdup(server->options.supervision->ca_pem);
    if (certificate_identity_of(cluster->certificate_pem, &issued, e) != ERRC_OK) {
        return e->code;
    }
    cluster->identity.cluster = issued.cluster;
    return key_settle(server, e);
}

/* A supervised storage node or gateway joins at every start, so that it depends on none of the disks. */
static enum errc derived_identity_start(struct server *server, struct error *e)
{
    (void)rpc_epoch_raise(server->options.supervision->epoch);
    const enum errc rc = supervision_serves_restore(server->options.supervision) ? restore_identity_take(server, e) : join(server, e);
    return rc == ERRC_OK ? cluster_files_read(server, e) : rc;
}

enum errc cluster_identity_start(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    const enum errc rc = server->options.data != NULL ? stored_identity_start(server, e) : derived_identity_start(server, e);
    if (rc == ERRC_OK && server->options.supervision != NULL) {
        cluster_identity_fill(server); /* the machine may have a new name */
    }
    server->dirs.cluster = cluster->identity.cluster;
    server->node_id = cluster->identity.node;
    return rc;
}

/* ---- metadata rebuild ---- */

enum errc cluster_identity_create(struct server *server, const struct recovery_file *secrets, struct error *e)
{
    struct cluster *cluster = server->cluster;
    enum errc rc = certificate_key_create(&cluster->key_pem, e);
    rc = rc == ERRC_OK ? cluster_node_id_of(cluster->key_pem, &cluster->identity.node, e) : rc;
    const struct certificate_identity self = cluster_certificate_identity(server, cluster->identity.node, ROLE_METADATA);
    if (rc == ERRC_OK) {
        rc = authority_issue(secrets->ca_pem, (struct authority_secret){ secrets->ca_key_pem, &secrets->credentials }, cluster->key_pem,
                             &self, &cluster->certificate_pem, e);
    }
    const char *const files[][2] = { { "ca.key", secrets->ca_key_pem },
                                     { "ca.pem", secrets->ca_pem },
                                     { "node.key", cluster->key_pem },
                                     { "node.pem", cluster->certificate_pem } };
    for (size_t i = 0; rc == ERRC_OK && i < sizeof(files) / sizeof(files[0]); i++) {
        rc = process_file_write(server, files[i][0], files[i][1], e);
    }
    server->node_id = cluster->identity.node;
    return rc;
}

/* ---- cluster init ---- */

static enum errc certificates_make(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    int64_t now_s = (int64_t)(env_wall_ms(server->env) / 1000);
    const struct certificate_identity self = cluster_certificate_identity(server, cluster->identity.node, ROLE_METADATA);
    char *request = NULL;
    enum errc rc = certificate_key_create(&cluster->ca_key_pem, e);
    rc = rc == ERRC_OK
             ? certificate_ca_create(cluster->ca_key_pem, self.cluster, now_s - DAY_S, now_s + AUTHORITY_LIFE_S, &cluster->ca_pem, e)
             : rc;
    rc = rc == ERRC_OK ? certificate_request_create(cluster->key_pem, self.node, &request, e) : rc;
    rc = rc == ERRC_OK ? certificate_issue(cluster->ca_pem, cluster->ca_key_pem, request, &self,
                                           &cluster->certificate_pem, e) : rc;
    rc = rc == ERRC_OK ? process_file_write(server, "ca.key", cluster->ca_key_pem, e) : rc;
    rc = rc == ERRC_OK ? process_file_write(server, "ca.pem", cluster->ca_pem, e) : rc;
    rc = rc == ERRC_OK ? process_file_write(server, "node.pem", cluster->certificate_pem, e) : rc;
    mem_free(request);
    return rc;
}

static enum errc credentials_make(struct server *server, struct error *e)
{
    bool given = false;
    if (server->options.supervision != NULL) {
        return process_keys_read(server, e);
    }
    if (server->options.from != NULL) { /* those of the data set stay */
        return process_keys_make(server, e);
    }
    credentials_generate(server->env, server->cluster->identity.cluster, &server->credentials);
    enum errc rc = credentials_from_environment(&server->credentials, &given, e);
    server->print_keys = !given;
    rc = rc == ERRC_OK ? key_keeper_begin(server->keeper, e) : rc;
    return rc == ERRC_OK ? process_keys_make(server, e) : rc;
}

enum errc cluster_init(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    struct process_identity *identity = &cluster->identity;
    const char *data = server->options.data;
    enum errc rc = process_identity_lock(server->env, data, &cluster->lock, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = process_identity_read(server->env, data, identity, NULL);
    if (rc != ERRC_NOT_FOUND) {
        return error_set(e, ERRC_EXISTS, "'%s' belongs to a cluster already", data);
    }
    rc = key_settle(server, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (server->options.supervision != NULL) {
        server->dirs.cluster = server->options.supervision->credentials.cluster;
    } else if (server->options.from == NULL) {
        env_random(server->env, server->dirs.cluster.bytes, ID_BYTES);
    }
    identity->cluster = server->dirs.cluster;
    cluster_identity_fill(server);
    server->node_id = identity->node;
    identity->book.count = 1;
    identity->book.voters[0].node = identity->node;
    memcpy(identity->book.voters[0].address, identity->address, sizeof(identity->address));
    rc = certificates_make(server, e);
    return rc == ERRC_OK ? credentials_make(server, e) : rc;
}
