/*
 * Processes and disks that the cluster has and the file's `nodes` have not: named, and with --remove taken out.
 *
 * All drains begin before one is waited for: else shards would move to a disk that leaves next.
 */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/apply/apply_machine.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/node_steps.h"

enum pass { PASS_DRAIN, PASS_LEAVE };

json_t *apply_process_machine(const json_t *process)
{
    const char *address = format_text(process, "address"), *colon = strrchr(address, ':');
    if (colon == NULL || colon == address) {
        return NULL;
    }
    size_t brackets = address[0] == '[' && colon > address + 1;
    return json_pack("{s:s%}", "address", address + brackets, (size_t)(colon - address) - 2 * brackets);
}

static void drain_add(struct apply_plan *plan, const char *holder, const char *id, const char *words)
{
    json_t *body = json_pack("{s:s,s:s}", holder, id, "state", "draining");
    apply_plan_add(plan, APPLY_CHANGE, apply_post_step, apply_post_data(strcmp(holder, "disk") == 0 ? "disks/state" : "nodes/state", body),
                   "%s", words);
}

static void disk_plan(struct apply_plan *plan, const json_t *disk, enum pass pass)
{
    const char *name = format_text(disk, "node"), *path = format_text(disk, "path"), *id = format_text(disk, "id");
    const json_t *machine = json_object_get(json_object_get(plan->apply->file.root, "nodes"), name);
    json_t *named;
    size_t index;
    json_array_foreach(json_object_get(machine, "disks"), index, named) {
        if (strcmp(json_string_value(named), path) == 0) {
            return;
        }
    }
    if (!apply_machine_has(machine, "storage-node")) {
        return; /* it leaves with its node */
    }
    char *words = mem_format("%s:%s", name, path);
    apply_plan_about(plan, "disk", words);
    if (!plan->apply->removes && pass == PASS_DRAIN) {
        apply_plan_note(plan, "the disk %s is not in the file, and is kept; --remove drains it and removes it", words);
    } else if (plan->apply->removes && pass == PASS_DRAIN && !apply_same(apply_text(disk, "placement"), "draining")) {
        drain_add(plan, "disk", id, "its shards move to other disks");
    } else if (plan->apply->removes && pass == PASS_LEAVE) {
        apply_plan_add(plan, APPLY_REMOVE, node_disk_leave_step, json_pack("{s:s,s:s,s:s}", "name", name, "path", path, "id", id),
                       "removed when it is empty");
    }
    mem_free(words);
}

static void process_plan(struct apply_plan *plan, const json_t *process, enum pass pass)
{
    const char *name = format_text(process, "name"), *role = format_text(process, "role"), *id = format_text(process, "id");
    json_t *machine = json_object_get(json_object_get(plan->apply->file.root, "nodes"), name);
    bool is_gateway = apply_same(role, "gateway"), is_storage = apply_same(role, "storage-node");
    bool is_named = apply_machine_has(machine, role) && node_process_find(json_object_get(plan->nodes, "nodes"), name, role) == process;
    if (is_named || apply_same(apply_text(process, "state"), "removed") || (is_gateway && !node_is_heard(process))) {
        return; /* a gateway has nothing but its process, and stays in the list */
    }
    machine = machine != NULL ? json_incref(machine) : apply_process_machine(process);
    apply_plan_about(plan, is_gateway ? "gateway" : is_storage ? "storage-node" : "metadata", name);
    if (pass == PASS_DRAIN && machine == NULL) {
        apply_plan_note(plan,
                        "%s %s is not in the file, and is kept: its address is not known. To stop it, list its machine with 'roles: []'",
                        role, name);
    } else if (pass == PASS_DRAIN && !plan->apply->removes) {
        apply_plan_note(plan, "%s %s is not in the file, and is kept; --remove %sremoves it", role, name,
                        is_storage ? "drains it and " : "");
    } else if (pass == PASS_DRAIN && is_storage && !apply_same(apply_text(process, "state"), "draining")) {
        drain_add(plan, "node", id, "its shards move to other nodes");
    } else if (pass == PASS_LEAVE && plan->apply->removes && machine != NULL) {
        json_t *data = json_pack("{s:s,s:s,s:O,s:b}", "role", role, "id", id, "machine", machine, "was_heard", node_is_heard(process));
        apply_plan_add(plan, APPLY_REMOVE, node_leave_step, data, "%s",
                       is_storage   ? "stopped and removed when it is empty"
                       : is_gateway ? "stopped"
                                    : "removed and stopped");
    }
    json_decref(machine);
}

void apply_leavers_plan(struct apply_plan *plan)
{
    json_t *entry;
    size_t index;
    for (enum pass pass = PASS_DRAIN; plan->nodes != NULL && pass <= PASS_LEAVE; pass++) {
        json_array_foreach(json_object_get(plan->status, "disks"), index, entry) {
            disk_plan(plan, entry, pass);
        }
        json_array_foreach(json_object_get(plan->nodes, "nodes"), index, entry) {
            process_plan(plan, entry, pass);
        }
    }
}
