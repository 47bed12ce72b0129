#include "server/cluster/https_expiry.h"

#include "common/http/http_tls.h"
#include "features/service/json_setting.h"

#define SETTING_HTTPS_EXPIRY "https-expiry"
#define NOTICE_S             (INT64_C(14) * 86400)

static int64_t seconds_left(const struct server *server, int64_t expiry_s)
{
    return expiry_s - (int64_t)(env_wall_ms(server->env) / 1000);
}

/* 0: there is nothing to report. */
static int64_t near_expiry_s(const struct server *server)
{
    const int64_t expiry_s = server->tls != NULL ? http_tls_expiry_s(server->tls) : 0;
    return seconds_left(server, expiry_s) < NOTICE_S ? expiry_s : 0;
}

/* A process that is killed leaves its entry behind. */
static void departed_drop(struct server *server, json_t *entries)
{
    META_CALL(call);
    if (meta_call_map(&server->context, &call, NULL) != ERRC_OK) {
        return;
    }
    const char *id;
    json_t *expiry;
    void *next;
    json_object_foreach_safe(entries, next, id, expiry)
    {
        struct node_id node_id;
        const struct meta_node *node = id_from_hex(id, strlen(id), node_id.bytes) ? meta_cluster_node(&call.op.cluster, node_id) : NULL;
        if (node == NULL || node->state == META_NODE_REMOVED_FOR_EVER) {
            (void)json_object_del(entries, id);
        }
    }
}

bool https_expiry_publish(struct server *server)
{
    struct error e = ERROR_INIT;
    char id[ID_HEX_BYTES];
    id_hex(server->node_id.bytes, id);
    const int64_t expiry_s = near_expiry_s(server);
    json_auto_t *entries = json_setting_get(&server->context, SETTING_HTTPS_EXPIRY, &e);
    if (entries == NULL) {
        return false;
    }
    if (json_integer_value(json_object_get(entries, id)) == expiry_s) {
        return true;
    }
    departed_drop(server, entries);
    if (expiry_s == 0) {
        (void)json_object_del(entries, id);
    } else {
        (void)json_object_set_new(entries, id, json_integer(expiry_s));
    }
    const enum errc rc = json_setting_put(&server->context, SETTING_HTTPS_EXPIRY, json_incref(entries), &e);
    (void)rc; /* the next call finds out */
    return false;
}

static void row_add(const struct server *server, json_t *rows, struct slice process, int64_t expiry_s)
{
    if (expiry_s != 0) {
        (void)json_array_append_new(rows, json_pack("{s:s%,s:I}", "process", (const char *)process.data, process.len, "seconds_left",
                                                    (json_int_t)seconds_left(server, expiry_s)));
    }
}

json_t *https_expiry_json(struct server *server, const struct meta_cluster_reply *map)
{
    json_t *rows = json_array();
    if (server->cluster == NULL) {
        row_add(server, rows, slice_str("this server"), near_expiry_s(server));
        return rows;
    }
    struct error e = ERROR_INIT;
    json_auto_t *entries = json_setting_get(&server->context, SETTING_HTTPS_EXPIRY, &e);
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *node = &map->nodes[i];
        char id[ID_HEX_BYTES];
        id_hex(node->id.bytes, id);
        if (node->state != META_NODE_REMOVED_FOR_EVER) {
            row_add(server, rows, node->name.len > 0 ? node->name : slice_str(id), json_integer_value(json_object_get(entries, id)));
        }
    }
    return rows;
}
