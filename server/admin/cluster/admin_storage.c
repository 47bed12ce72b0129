#include "server/admin/cluster/admin_storage.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/storage_key.h"
#include "features/identity/store/users_change.h"
#include "server/admin/admin_api.h"
#include "server/admin/cluster/node_find.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_watch.h"

STATIC_ASSERT(STORAGE_KEY_BYTES_MAX <= AUTH_SECRET_BYTES_MAX, "it signs requests");

/* ---- the key ---- */

/* It has no account and no policy, so every other route refuses it. Its first reference is never released. */
static struct principal key_holder = {
    .references = 1,
    .kind = PRINCIPAL_ANONYMOUS,
    .arn = { (const uint8_t *)STORAGE_KEY_ID, sizeof(STORAGE_KEY_ID) - 1 },
};

enum errc admin_storage_key_check(struct server *server, struct error *e)
{
    char secret[STORAGE_KEY_BYTES_MAX + 1];
    (void)server;
    if (storage_key_path() == NULL) {
        return ERRC_OK;
    }
    const enum errc rc = storage_key_read(secret, e);
    mem_wipe(secret, sizeof(secret));
    return rc;
}

bool admin_storage_key_find(struct slice access_key, struct auth_identity *ret)
{
    char secret[STORAGE_KEY_BYTES_MAX + 1];
    if (!slice_equal_str(access_key, STORAGE_KEY_ID) || storage_key_read(secret, NULL) != ERRC_OK) {
        return false;
    }
    *ret = (struct auth_identity){ .secret_len = strlen(secret), .principal = principal_ref(&key_holder) };
    memcpy(ret->secret, secret, ret->secret_len);
    mem_wipe(secret, sizeof(secret));
    return true;
}

bool admin_storage_key_opens(const struct principal *principal, struct slice path)
{
    return principal == &key_holder && slice_starts(path, slice_str(STORAGE_KEY_ROUTES));
}

/* ---- routes ---- */

/* The other members may name buckets and accounts. */
static void numbers_keep(json_t *json)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(json, next, name, value)
    {
        if (!json_is_integer(value)) {
            (void)json_object_del(json, name);
        }
    }
}

unsigned admin_storage_status(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = admin_status(query, ret_json, e);
    numbers_keep(*ret_json);
    return status;
}

unsigned admin_storage_durability(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = admin_durability(query, ret_json, e);
    numbers_keep(*ret_json);
    return status;
}

unsigned admin_storage_token_create(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (strcmp(identity_body_text(query, "role"), "storage-node") != 0) {
        return server_fail(e, 403, "the storage key creates tokens only for storage nodes");
    }
    return admin_token_create(query, ret_json, e);
}

static bool has_successor(struct server *server, const struct meta_cluster_reply *map, const struct meta_node *node)
{
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *other = &map->nodes[i];
        if (other != node && other->role == ROLE_STORAGE_NODE && other->state != META_NODE_REMOVED_FOR_EVER &&
            slice_equal(other->name, node->name) && !cluster_node_silent(server, other->id)) {
            return true;
        }
    }
    return false;
}

static unsigned predecessor_check(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    const struct meta_node *node = NULL;
    (void)ret_json;
    const unsigned status = node_find(map, identity_body_text(query, "node"), &node, e);
    if (status != 200) {
        return status;
    }
    if (!cluster_node_silent(query->server, node->id) || !has_successor(query->server, map, node)) {
        return server_fail(e, 409, "the storage key can retire only an offline node whose name a running node has taken");
    }
    return 200;
}

unsigned admin_storage_node_retire(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *state = identity_body_text(query, "state");
    if (query->server->cluster == NULL || (strcmp(state, "draining") != 0 && strcmp(state, "removed") != 0)) {
        return server_fail(e, 400, "specify a storage node of a cluster, and the state draining or removed");
    }
    const unsigned status = admin_map_run(query, predecessor_check, ret_json, e);
    return status == 200 ? admin_node_state(query, ret_json, e) : status;
}
