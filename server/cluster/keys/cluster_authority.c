#include "server/cluster/keys/cluster_authority.h"

#include "common/base/cluster_size.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/io/tls_context.h"
#include "server/cluster/cluster.h"
#include "server/cluster/keys/cluster_renew.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/process_files.h"
#include "server/server.h"

#include <jansson.h>
#include <string.h>

#define MAP_ARENA_BYTES (4u << 20)
#define REPORTS_MAX     ((size_t)4 * CLUSTER_PROCESSES_MAX)

static const char *const phase_names[AUTHORITY_PHASE_COUNT] = { "settled", "trusting", "reissuing" };

static struct authority_secret secret_of(const struct server *server)
{
    return (struct authority_secret){ server->cluster->ca_key_pem, &server->credentials };
}

static enum authority_phase phase_of(const struct server *server)
{
    return (enum authority_phase)(server->cluster->authority.bundle.step % AUTHORITY_PHASE_COUNT);
}

/* The key is stored because a voter with an expired certificate needs it before it can ask the others for their key shares. */
static enum errc issuer_key_settle(struct server *server, const char *pem, uint32_t generation, struct error *e)
{
    struct cluster_authority *authority = &server->cluster->authority;
    if (authority->issuer_key_pem != NULL && certificate_key_fits(pem, authority->issuer_key_pem, NULL) == ERRC_OK) {
        return ERRC_OK;
    }
    if (generation > 0 && !atomic_load(&server->keeper->is_open)) {
        return error_set(e, ERRC_UNAVAILABLE,
                         "the certificate authority's key needs the master key: wait for the other voters, or start "
                         "once with --recovery-file");
    }
    char *key = NULL;
    enum errc rc = authority_key(secret_of(server), generation, &key, e);
    if (rc == ERRC_OK && generation > 0) {
        rc = process_file_write(server, ISSUER_KEY_NAME, key, e);
    }
    if (rc != ERRC_OK) {
        certificate_key_free(key);
        return rc;
    }
    certificate_key_free(authority->issuer_key_pem);
    authority->issuer_key_pem = key;
    return ERRC_OK;
}

void cluster_authority_certified(struct server *server)
{
    struct cluster *cluster = server->cluster;
    cluster->authority.has_issued_certificate = certificate_is_issued_by(cluster->certificate_pem, cluster->ca_pem);
    atomic_store(&cluster->authority.not_after_s, cluster->authority.bundle.not_after_s);
    atomic_store(&cluster->authority.step, cluster->authority.bundle.step);
}

enum errc cluster_authority_open(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    struct cluster_authority *authority = &cluster->authority;
    if (authority_bundle_parse(cluster->ca_pem, &authority->bundle, e) != ERRC_OK) {
        return error_wrap(e, "'%s/ca.pem'", server->options.data);
    }
    if (process_file_read(server, ISSUER_KEY_NAME, &authority->issuer_key_pem, NULL) != ERRC_OK) {
        authority->issuer_key_pem = NULL;
    }
    authority->reports = json_object();
    cluster_authority_certified(server);
    return ERRC_OK;
}

void cluster_authority_free(struct cluster_authority *authority)
{
    certificate_key_free(authority->issuer_key_pem);
    json_decref(authority->reports);
}

enum errc cluster_authority_issue(struct server *server, const char *request_pem, const struct certificate_identity *identity,
                                  char **ret_pem, struct error *e)
{
    const struct cluster *cluster = server->cluster;
    enum errc rc = issuer_key_settle(server, cluster->ca_pem, cluster->authority.bundle.issuer, e);
    return rc == ERRC_OK ? certificate_issue(cluster->ca_pem, cluster->authority.issuer_key_pem, request_pem, identity, ret_pem, e) : rc;
}

/* ---- taking a step ---- */

static enum errc bundle_install(struct server *server, const char *pem, struct error *e)
{
    struct cluster *cluster = server->cluster;
    const struct tls_material material = { pem, cluster->certificate_pem, cluster->key_pem };
    struct authority_bundle bundle = { .step = 0 };
    enum errc rc = authority_bundle_parse(pem, &bundle, e);
    if (rc == ERRC_OK && cluster->ca_key_pem != NULL) {
        rc = issuer_key_settle(server, pem, bundle.issuer, e);
    }
    if (rc == ERRC_OK) {
        rc = process_file_write(server, "ca.pem", pem, e);
    }
    if (rc == ERRC_OK) {
        rc = tls_context_trust(cluster->tls, &material, e);
    }
    if (rc != ERRC_OK) {
        LOG_WARN(log_event("authority_not_changed"), log_error_of(e));
        return rc;
    }
    mem_free(cluster->ca_pem);
    cluster->ca_pem = mem_strdup(pem);
    cluster->authority.bundle = bundle;
    cluster_authority_certified(server);
    LOG_INFO(log_event("authority_changed"), log_u64("generation", bundle.newest), log_text("phase", phase_names[phase_of(server)]));
    return ERRC_OK;
}

/* Two leaders may each begin the same rotation. Their certificates are interchangeable, but a token pins one, so all agree on one. */
static bool is_newer(const struct server *server, const char *pem, const struct authority_bundle *bundle)
{
    uint32_t own_step = server->cluster->authority.bundle.step;
    return bundle->step > own_step || (bundle->step == own_step && strcmp(pem, server->cluster->ca_pem) > 0);
}

static bool proves_missed_rotation(const struct server *server, const char *pem, const struct authority_bundle *bundle)
{
    const struct authority_bundle *own = &server->cluster->authority.bundle;
    return bundle->newest > own->newest && atomic_load(&server->keeper->is_open) && authority_bundle_is_genuine(pem, secret_of(server));
}

static void bundle_consider(struct server *server, struct slice text,
                            bool (*is_wanted)(const struct server *server, const char *pem, const struct authority_bundle *bundle))
{
    if (text.len == 0 || text.len > CLUSTER_PEM_BYTES_MAX || slice_equal_str(text, server->cluster->ca_pem)) {
        return;
    }
    struct error e = ERROR_INIT;
    struct authority_bundle bundle;
    char *pem = mem_strndup((const char *)text.data, text.len);
    if (authority_bundle_parse(pem, &bundle, NULL) == ERRC_OK && is_wanted(server, pem, &bundle)) {
        (void)bundle_install(server, pem, &e); /* logged; the next greeting brings it again */
    }
    mem_free(pem);
}

void cluster_authority_learn(struct server *server, struct slice pem)
{
    bundle_consider(server, pem, is_newer);
}

void cluster_authority_offered(struct server *server, struct slice pem)
{
    bundle_consider(server, pem, proves_missed_rotation);
}

/* ---- leading a rotation ---- */

uint32_t cluster_authority_progress(const struct server *server)
{
    const struct cluster_authority *authority = &server->cluster->authority;
    return 2 * authority->bundle.step + (authority->has_issued_certificate ? 1 : 0);
}

void cluster_authority_report(struct server *server, struct node_id node, uint32_t progress)
{
    char id[ID_HEX_BYTES];
    id_hex(node.bytes, id);
    if (json_object_size(server->cluster->authority.reports) >= REPORTS_MAX) {
        (void)json_object_clear(server->cluster->authority.reports); /* those that still run report again with their next greeting */
    }
    (void)json_object_set_new(server->cluster->authority.reports, id, json_integer(progress));
}

/* Gives the names of the processes that have not completed the current step; NULL: the map cannot be read. */
static json_t *laggards_json(struct server *server)
{
    const struct cluster_authority *authority = &server->cluster->authority;
    struct meta_cluster_reply map;
    struct enc bytes = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    cluster_authority_report(server, server->node_id, cluster_authority_progress(server));
    json_t *names = voter_own_map(server, &arena, &bytes, &map) ? json_array() : NULL;
    for (uint32_t i = 0; names != NULL && i < map.node_count; i++) {
        const struct meta_node *node = &map.nodes[i];
        char id[ID_HEX_BYTES];
        id_hex(node->id.bytes, id);
        json_int_t progress = json_integer_value(json_object_get(authority->reports, id));
        if (node->state != META_NODE_REMOVED_FOR_EVER && progress <= 2 * (json_int_t)authority->bundle.step) {
            json_t *name = json_stringn((const char *)node->name.data, node->name.len);
            (void)json_array_append_new(names, name != NULL ? name : json_string(id));
        }
    }
    arena_done(&arena);
    enc_free(&bytes);
    return names;
}

static enum errc step_take(struct server *server, struct error *e)
{
    char *pem = NULL;
    enum errc rc =
        authority_bundle_advance(server->cluster->ca_pem, secret_of(server), (int64_t)(env_wall_ms(server->env) / 1000), &pem, e);
    if (rc == ERRC_OK) {
        rc = bundle_install(server, pem, e);
    }
    mem_free(pem);
    return rc;
}

void cluster_authority_lead(struct server *server)
{
    if (phase_of(server) == AUTHORITY_SETTLED) {
        return;
    }
    struct error e = ERROR_INIT;
    json_t *laggards = laggards_json(server);
    if (laggards != NULL && json_array_size(laggards) == 0) {
        (void)step_take(server, &e); /* logged, and tried again */
    }
    json_decref(laggards);
}

/* ---- for other threads ---- */

struct request {
    struct server *server;
    struct error *e;
    enum errc rc;
    void *result;
};

static void rotate_there(void *data)
{
    struct request *request = data;
    request->rc = phase_of(request->server) == AUTHORITY_SETTLED ? step_take(request->server, request->e) : ERRC_OK;
}

enum errc cluster_authority_rotate(struct server *server, struct error *e)
{
    struct request request = { .server = server, .e = e };
    wait_run(server->completions, rotate_there, &request);
    return request.rc;
}

static void json_there(void *data)
{
    struct request *request = data;
    struct server *server = request->server;
    const struct authority_bundle *bundle = &server->cluster->authority.bundle;
    json_t *laggards = bundle->step > 0 ? laggards_json(server) : NULL;
    request->result = json_pack("{s:I,s:s,s:I,s:I,s:o}", "generation", (json_int_t)bundle->newest, "phase", phase_names[phase_of(server)],
                                "expires_seconds", (json_int_t)bundle->not_after_s, "days_left",
                                (json_int_t)((bundle->not_after_s - (int64_t)(env_wall_ms(server->env) / 1000)) / 86400), "waiting_for",
                                laggards != NULL ? laggards : json_array());
}

json_t *cluster_authority_json(struct server *server)
{
    struct request request = { .server = server };
    wait_run(server->completions, json_there, &request);
    return request.result;
}

static void pem_there(void *data)
{
    struct request *request = data;
    request->result = mem_strdup(request->server->cluster->ca_pem);
}

char *cluster_authority_pem(struct server *server)
{
    struct request request = { .server = server };
    wait_run(server->completions, pem_there, &request);
    return request.result;
}
