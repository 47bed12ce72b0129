#include "server/admin/security/admin_recovery.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/secrets/master_key.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "server/cluster/cluster.h"
#include "server/datadir/recovery_file.h"
#include "server/server.h"

/* From memory, because a supervised voter's key file is encrypted. */
static enum errc authority_copy(struct server *server, struct recovery_file *file, struct error *e)
{
    char *ca_pem = cluster_authority_pem(server);
    const enum errc rc = recovery_file_authority_set(file, ca_pem, server->cluster->ca_key_pem, e);
    mem_free(ca_pem);
    return rc;
}

unsigned admin_recovery_export(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct recovery_file file = { .credentials = server->credentials };
    enum errc rc = server->cluster != NULL ? authority_copy(server, &file, e) : ERRC_OK;
    if (rc == ERRC_OK) {
        char *wrapped = recovery_file_wrap(server->env, &file);
        *ret_json = json_pack("{s:s}", "file", wrapped);
        mem_free(wrapped);
    }
    mem_wipe(&file, sizeof(file));
    return rc == ERRC_OK ? 200 : 500;
}

/* What tells a sufficient file. It changes when a server becomes a cluster, and with the root keys. Gives. */
static json_t *file_description(const struct server *server)
{
    char proof[MASTER_KEY_ID_TEXT_BYTES];
    recovery_proof(&server->credentials, proof);
    return json_pack("{s:s,s:b,s:I}", "proof", proof, "has_ca", server->cluster != NULL, "generation",
                     (json_int_t)server->credentials.generation);
}

unsigned admin_recovery_check(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    json_t *wanted = file_description(server);
    const bool is_current = json_equal(json_object_get(query->body, "generation"), json_object_get(wanted, "generation")) != 0;
    unsigned status = 200;
    if (json_equal(json_object_get(query->body, "proof"), json_object_get(wanted, "proof")) == 0) {
        status = server_fail(e, 409, "it is the recovery file of another cluster");
    } else if (server->cluster != NULL && !json_is_true(json_object_get(query->body, "has_ca"))) {
        status = server_fail(e, 409, "it lacks the cluster's certificate authority: make a new one with 'cairn recovery export FILE'");
    } else if (is_current && json_setting_put(&server->context, SETTING_RECOVERY_FILE, json_incref(wanted), e) != ERRC_OK) {
        status = 503;
    }
    json_decref(wanted);
    *ret_json = json_pack("{s:b}", "has_current_root_keys", is_current);
    json_id_set(*ret_json, "cluster_id", server->dirs.cluster.bytes);
    return status;
}

bool admin_recovery_is_exported(struct server *server)
{
    struct error e = ERROR_INIT;
    json_t *wanted = file_description(server);
    json_t *noted = json_setting_get(&server->context, SETTING_RECOVERY_FILE, &e);
    bool is_exported = json_equal(wanted, noted) != 0;
    json_decref(wanted);
    json_decref(noted);
    return is_exported;
}

unsigned admin_ca(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->cluster == NULL) {
        return server_fail(e, 409, "only a cluster has a certificate authority");
    }
    *ret_json = cluster_authority_json(query->server);
    return 200;
}

unsigned admin_ca_rotate(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    if (voter_level(server->voter) < LEVEL_RECOVERY) {
        return server_fail(e, 409, "upgrade every process of the cluster first: see 'cairn node list'");
    }
    if (server->cluster != NULL && cluster_authority_rotate(server, e) != ERRC_OK) {
        return 503;
    }
    return admin_ca(query, ret_json, e);
}
