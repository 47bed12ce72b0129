/* `cairn disk medium`: the operator sets the medium of disks. Rebalancing then moves the data that no longer belongs on them. */
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "server/admin/cluster/class_medium.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/medium_room.h"
#include "server/cluster/roles/server_disks.h"

#include <fnmatch.h>
#include <string.h>

#define ID_TEXT_MIN      8
#define NAMES_MAX        256
#define TURN_CHANGES_MAX 256 /* then other commands get their turn */

struct relabel {
    struct server *server;
    const struct meta_cluster_reply *before;
    struct meta_cluster_reply after; /* owns its disks */
    bool *is_chosen;                 /* for each disk */
    unsigned chosen_count;
    uint8_t medium; /* MEDIUM_ANY: what each disk's process reports */
};

static bool disk_matches(const struct meta_cluster_reply *map, const struct meta_disk *disk, const char *name)
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    struct enc place = ENC_INIT;
    char id[ID_HEX_BYTES];
    id_hex(disk->id.bytes, id);
    if (node != NULL) {
        enc_raw(&place, node->name.data, node->name.len);
        enc_u8(&place, ':');
    }
    enc_raw(&place, disk->path.data, disk->path.len);
    enc_u8(&place, 0);
    const bool is_there = strcmp(name, (const char *)place.data) == 0 || fnmatch(name, (const char *)place.data, 0) == 0;
    enc_free(&place);
    return is_there || (strlen(name) >= ID_TEXT_MIN && strncmp(id, name, strlen(name)) == 0);
}

static void disk_choose(struct relabel *relabel, uint32_t index)
{
    struct meta_disk *disk = &relabel->after.disks[index];
    relabel->chosen_count += !relabel->is_chosen[index];
    relabel->is_chosen[index] = true;
    disk->medium = relabel->medium;
    disk->medium_source = relabel->medium != MEDIUM_ANY ? MEDIUM_FROM_COMMAND : MEDIUM_DETECTED;
    if (relabel->medium == MEDIUM_ANY) {
        (void)disk_medium_follow(relabel->server, disk, disk_medium_reported(relabel->server, disk));
    }
}

static unsigned disks_choose(struct relabel *relabel, const char *name, struct error *e)
{
    if (name == NULL) {
        return server_fail(e, 400, "each disk must be a string");
    }
    unsigned count = 0;
    for (uint32_t i = 0; i < relabel->before->disk_count; i++) {
        const struct meta_disk *disk = &relabel->before->disks[i];
        if (disk->state != META_DISK_REMOVED && disk_matches(relabel->before, disk, name)) {
            disk_choose(relabel, i);
            count++;
        }
    }
    if (count > 1 && strpbrk(name, "*?[") == NULL) {
        return identity_fail(e, 409, "several disks match '%s': specify the full id", name);
    }
    return count > 0 ? 200 : identity_fail(e, 404, "there is no disk '%s': see 'cairn disk list'", name);
}

static unsigned classes_check(const struct relabel *relabel, struct error *e)
{
    struct code_set codes;
    if (class_codes_in_use(relabel->server, &codes, e) != ERRC_OK) {
        return 503;
    }
    for (unsigned i = 0; i < codes.count; i++) {
        const struct layout_class code = codes.at[i];
        const unsigned left = medium_room_disks(&relabel->after, code.medium);
        const bool was_crowded = medium_room_check(relabel->before, code, false, NULL) != ERRC_OK;
        if (left < medium_room_disks(relabel->before, code.medium) &&
            medium_room_check(&relabel->after, code, was_crowded, NULL) != ERRC_OK) {
            return identity_fail(e, 409,
                                 "%u %s disks would be left, in too few failure domains for a class or bucket that uses %u+%u on them: "
                                 "add disks, change the class, or use --force",
                                 left, medium_name(code.medium), code.k, code.m);
        }
    }
    return 200;
}

static enum errc changes_put(const struct admin_query *query, const struct relabel *relabel, struct error *e)
{
    enum errc rc = ERRC_OK;
    unsigned changes = 0;
    for (uint32_t i = 0; i < relabel->after.disk_count && rc == ERRC_OK; i++) {
        const struct meta_disk *old = &relabel->before->disks[i], *disk = &relabel->after.disks[i];
        if (old->medium == disk->medium && old->medium_source == disk->medium_source) {
            continue;
        }
        if (changes++ == TURN_CHANGES_MAX && query->wait != NULL) {
            admin_repeat(query->wait, 0);
            break;
        }
        rc = disk_medium_put(relabel->server, disk, e);
    }
    return rc;
}

static unsigned relabel_commit(const struct admin_query *query, const struct relabel *relabel, struct error *e)
{
    struct server *server = query->server;
    enum errc rc = changes_put(query, relabel, e);
    if (server->cluster != NULL) {
        cluster_topology_changed(server);
    } else if (rc == ERRC_OK) {
        rc = server_groups_plan(server, e);
    }
    return rc == ERRC_OK && server_map_await(server, e) == ERRC_OK ? 200 : 503;
}

static unsigned relabel_run(const struct admin_query *query, struct relabel *relabel, struct error *e)
{
    const json_t *names = json_object_get(query->body, "disks");
    if (json_object_get(query->body, "medium") == NULL || json_array_size(names) == 0 || json_array_size(names) > NAMES_MAX) {
        return identity_fail(e, 400, "specify the medium, and 1 to %d disks or patterns", NAMES_MAX);
    }
    unsigned status = class_medium_read(query, "auto", &relabel->medium, e);
    for (size_t i = 0; i < json_array_size(names) && status == 200; i++) {
        status = disks_choose(relabel, json_string_value(json_array_get(names, i)), e);
    }
    if (status == 200 && !json_is_true(json_object_get(query->body, "force"))) {
        status = classes_check(relabel, e);
    }
    return status == 200 && !json_is_true(json_object_get(query->body, "dry_run")) ? relabel_commit(query, relabel, e) : status;
}

static unsigned medium_set(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    struct relabel relabel = { .server = query->server, .before = map, .after = *map, .is_chosen = mem_zalloc(map->disk_count + 1) };
    relabel.after.disks = mem_alloc((map->disk_count + 1) * sizeof(*map->disks));
    for (uint32_t i = 0; i < map->disk_count; i++) {
        relabel.after.disks[i] = map->disks[i];
    }
    const unsigned status = relabel_run(query, &relabel, e);
    if (status == 200) {
        *ret_json = json_pack("{s:s?,s:i,s:b}", "medium", medium_name_or_null(relabel.medium), "disks", (int)relabel.chosen_count,
                              "dry_run", json_is_true(json_object_get(query->body, "dry_run")));
    }
    mem_free(relabel.after.disks);
    mem_free(relabel.is_chosen);
    return status;
}

unsigned admin_disk_medium(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return admin_map_run(query, medium_set, ret_json, e);
}
