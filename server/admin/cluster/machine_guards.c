#include "server/admin/cluster/machine_guards.h"

#include "common/base/for_each.h"
#include "server/admin/cluster/admin_node.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/machine_json.h"
#include "server/cluster/machine_scheme.h"
#include "server/cluster/medium_room.h"

#include <string.h>

const struct meta_node *machine_subject_storage(const struct machine_subject *subject)
{
    struct node_id storage;
    const char *id = member_text(machine_process(machine_named(subject->view, subject->name), "storage-node"), "id");
    return id_from_hex(id, strlen(id), storage.bytes) ? meta_cluster_node(subject->map, storage) : NULL;
}

enum errc machine_guard_replacement(const struct machine_subject *subject, struct error *e)
{
    const struct meta_cluster_reply *map = subject->map;
    const struct node_id storage = machine_subject_storage(subject)->id;
    for (const struct meta_disk *disk = map->disks; disk < map->disks + map->disk_count; disk++) {
        if (!node_id_equal(disk->node, storage) || disk->state == META_DISK_REMOVED) {
            continue;
        }
        struct error cause = ERROR_INIT;
        const enum errc rc = cluster_watch_replaceable(subject->server, map, disk->id, true, &cause);
        if (rc == ERRC_CONFLICT) {
            return error_set(e, rc,
                             "some data cannot be read, and the disks of %s may have its only copies: bring offline machines and disks "
                             "back first. Only if its disks are lost for good, add --force",
                             subject->name);
        }
        if (rc != ERRC_OK) {
            return error_set(e, rc, "%s", cause.text);
        }
    }
    return ERRC_OK;
}

/* "zone" or "machine": the loss that the scheme survives only with this machine. NULL: neither. */
static const char *tolerance_lost(const struct machine_subject *subject, struct layout_class class)
{
    const struct meta_cluster_reply *map = subject->map;
    const struct meta_node *leaving = machine_subject_storage(subject);
    if (member_is(subject->view, "durability_rule", DURABILITY_RULE_ZONE) && medium_room_survives_zone(map, class, NULL) &&
        !medium_room_survives_zone(map, class, leaving)) {
        return "zone";
    }
    return medium_room_survives_node(map, class, NULL) && !medium_room_survives_node(map, class, leaving) ? "machine" : NULL;
}

/* The status asks this too, so the buckets are read only if a scheme of the placement groups would suffer. */
static enum errc other_schemes_check(const struct machine_subject *subject, struct error *e)
{
    struct code_set codes = { .count = 0 };
    bool may_suffer = false;
    FOR_EACH_OF (group, subject->map->groups, subject->map->group_count) {
        const struct layout_class class = { group->class_k, group->class_m, group->medium };
        may_suffer = may_suffer || (code_set_add(&codes, class) && tolerance_lost(subject, class) != NULL);
    }
    if (!may_suffer) {
        return ERRC_OK;
    }
    if (class_codes_in_use(subject->server, &codes, e) != ERRC_OK) {
        return e->code;
    }
    FOR_EACH_OF (class, codes.at, codes.count) {
        const char *loss = tolerance_lost(subject, *class);
        if (loss != NULL) {
            return error_set(e, ERRC_CONFLICT,
                             "objects that use %u+%u would no longer survive the loss of a %s: add a machine first, or accept the risk "
                             "with --force",
                             class->k, class->m, loss);
        }
    }
    return ERRC_OK;
}

static enum errc tolerance_check(const struct machine_subject *subject, struct error *e)
{
    struct scheme scheme;
    if (default_scheme_read(&subject->server->context, &scheme, e) != ERRC_OK) {
        return e->code;
    }
    const struct layout_class class = { scheme.k, scheme.m, MEDIUM_ANY };
    if (member_is(subject->view, "durability_rule", DURABILITY_RULE_ZONE) && member_flag(subject->view, "scheme_survives_zone") &&
        !medium_room_survives_zone(subject->map, class, machine_subject_storage(subject))) {
        return error_set(
            e, ERRC_CONFLICT,
            "the remaining cluster would not survive the loss of a zone: add a machine to this one's zone first, or accept the "
            "risk with --force");
    }
    json_auto_t *after = json_deep_copy(subject->view);
    (void)json_object_set_new(machine_process(machine_named(after, subject->name), "storage-node"), "intent", json_string("remove"));
    json_auto_t *layout = machine_layout(after);
    const bool loses_data_tolerance = member_flag(subject->view, "scheme_survives_machine") && !machine_scheme_survives(layout, scheme);
    const bool loses_majority = machine_staying_count(subject->view) == 3 && machine_staying_count(after) == 2;
    if (!loses_data_tolerance && !loses_majority) {
        return other_schemes_check(subject, e);
    }
    return error_set(e, ERRC_CONFLICT,
                     "the remaining cluster would not survive the loss of a machine: add a machine first, or accept the risk with --force");
}

enum errc machine_guard_removal(const struct machine_subject *subject, bool is_forced, struct error *e)
{
    const unsigned status = admin_node_may_drain(subject->server, subject->map, machine_subject_storage(subject)->id, e);
    if (status != 200) {
        return status == 409 ? ERRC_CONFLICT : ERRC_UNAVAILABLE;
    }
    return is_forced ? ERRC_OK : tolerance_check(subject, e);
}
