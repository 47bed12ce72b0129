#include "server/admin/cluster/status_facts.h"

#include "server/admin/security/admin_recovery.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/upkeep_setting.h"
#include "server/server.h"
#include "service/json_set.h"
#include "service/json_setting.h"

struct code_search {
    struct server *server;
    struct layout_class unwritable; /* 0+0: none */
};

static void code_try(void *data, struct layout_class code)
{
    static const struct extent_id any;
    struct code_search *search = data;
    struct cluster_map_placement placed;
    if (code.k > 0 &&
        cluster_map_place(search->server->map, any, code.k, code.m, (uint8_t)(code.k + code.m), MEDIUM_ANY, NULL, 0, &placed) != ERRC_OK) {
        search->unwritable = code;
    }
}

/* Groups outlive their classes, so the buckets decide. They are read only if some group's code cannot be written. */
static json_t *unwritable_code_json(struct server *server, const struct meta_cluster_reply *map)
{
    struct code_search of_groups = { .server = server };
    struct code_search in_use = { .server = server };
    struct error e = ERROR_INIT;
    for (uint32_t i = 0; i < map->group_count; i++) {
        code_try(&of_groups, (struct layout_class){ map->groups[i].class_k, map->groups[i].class_m, map->groups[i].medium });
    }
    if (of_groups.unwritable.k > 0 && class_codes_walk(server, code_try, &in_use, &e) != ERRC_OK) {
        in_use = of_groups;
    }
    return in_use.unwritable.k > 0 ? json_sprintf("%u+%u", in_use.unwritable.k, in_use.unwritable.m) : json_null();
}

static json_t *setting_flag_json(struct server *server, const char *name, const char *member)
{
    struct error e = ERROR_INIT;
    json_t *setting = json_setting_get(&server->context, name, &e);
    const bool is_set = json_is_true(json_object_get(setting, member));
    json_decref(setting);
    return json_boolean(is_set);
}

static unsigned refused_disk_count(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *heard)
{
    unsigned unknown = 0;
    for (uint32_t i = 0; i < heard->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&heard->table, i);
        unknown += meta_cluster_disk(map, entry->disk) == NULL ? 1 : 0;
    }
    return cluster_limits_disks(server, map, 1, NULL) != ERRC_OK ? unknown : 0;
}

static unsigned full_voter_count(struct server *server)
{
    struct voter_status voter;
    unsigned full = 0;
    voter_status(server->voter, &voter);
    for (unsigned i = 0; i < voter.member_count; i++) {
        full += voter.members[i].is_full ? 1 : 0;
    }
    return full;
}

struct stranger_search {
    const struct meta_cluster_reply *map;
    uint64_t now_ns;
    json_t *found;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    const struct stranger_search *search = data;
    if (heard->at_ns + CLUSTER_SILENT_NS > search->now_ns && meta_cluster_node(search->map, heard->node) == NULL) {
        json_t *row = json_pack("{s:s,s:s}", "role", heard->role == ROLE_GATEWAY ? "gateway" : "storage-node", "address", heard->address);
        json_id_set(row, "id", heard->node.bytes);
        (void)json_array_append_new(search->found, row);
    }
}

/* Running processes that joined after the backup from which the metadata was restored. */
static json_t *unknown_processes_json(struct server *server, const struct meta_cluster_reply *map)
{
    struct stranger_search search = { map, env_now_ns(server->env), json_array() };
    cluster_hearing_walk(server->cluster, on_heard, &search);
    return search.found;
}

void status_facts_add(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *heard, json_t *status)
{
    struct upkeep_setting upkeep;
    struct error e = ERROR_INIT;
    const bool is_paused = upkeep_setting_get(server, &upkeep, &e) == ERRC_OK && upkeep.repair_paused;
    (void)json_object_set_new(status, "repair_paused", json_boolean(is_paused));
    (void)json_object_set_new(status, "disks_away", admin_disks_away_json(server, map));
    (void)json_object_set_new(status, "code_unwritable", unwritable_code_json(server, map));
    (void)json_object_set_new(status, "recovery_file_exported", json_boolean(admin_recovery_is_exported(server)));
    if (server->cluster == NULL) {
        return;
    }
    json_number_set(status, "gateways_running", cluster_running_count(server, ROLE_GATEWAY));
    json_number_set(status, "nodes_running", cluster_running_count(server, ROLE_STORAGE_NODE));
    json_number_set(status, "processes_joined", map->node_count);
    (void)json_object_set_new(status, "processes_unknown", unknown_processes_json(server, map));
    json_number_set(status, "disks_refused", refused_disk_count(server, map, heard));
    json_number_set(status, "voters_full", full_voter_count(server));
    (void)json_object_set_new(status, "needs_salvage", setting_flag_json(server, SETTING_RESTORE, "needs_salvage"));
    (void)json_object_set_new(status, "salvage_is_automatic", setting_flag_json(server, SETTING_RESTORE, "automatic"));
    (void)json_object_set_new(status, "shards_kept", setting_flag_json(server, SETTING_RESTORE, "shards_kept"));
    (void)json_object_set_new(status, "kms_keys_pending", setting_flag_json(server, SETTING_RESTORED_KEYS, "pending"));
    (void)json_object_set_new(status, "ca", cluster_authority_json(server));
}
