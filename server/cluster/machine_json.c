#include "server/cluster/machine_json.h"

#include <string.h>

const char *member_text(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "";
}

bool member_is(const json_t *json, const char *name, const char *text)
{
    return strcmp(member_text(json, name), text) == 0;
}

bool member_flag(const json_t *json, const char *name)
{
    return json_is_true(json_object_get(json, name));
}

long long member_number(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

json_t *machine_named(const json_t *view, const char *name)
{
    FOR_EACH_IN (machine, view, "machines") {
        if (member_is(machine, "name", name)) {
            return machine;
        }
    }
    return NULL;
}

static int process_rank(const json_t *process)
{
    return 2 * member_flag(process, "running") + member_is(process, "intent", "");
}

json_t *machine_process(const json_t *machine, const char *role)
{
    json_t *best = NULL;
    FOR_EACH_IN (process, machine, "processes") {
        if (member_is(process, "role", role) && (best == NULL || process_rank(process) > process_rank(best))) {
            best = process;
        }
    }
    return best;
}

bool machine_role_runs(const json_t *machine, const char *role)
{
    return member_flag(machine_process(machine, role), "running");
}

bool machine_stays(const json_t *machine)
{
    const json_t *storage = machine_process(machine, "storage-node");
    return storage != NULL && !member_is(storage, "intent", "remove");
}

unsigned machine_staying_count(const json_t *view)
{
    unsigned count = 0;
    FOR_EACH_IN (machine, view, "machines") {
        count += machine_stays(machine);
    }
    return count;
}

json_t *machine_layout(const json_t *view)
{
    json_t *layout = json_array();
    FOR_EACH_IN (machine, view, "machines") {
        const char *node = member_text(machine_process(machine, "storage-node"), "id");
        json_auto_t *sizes = json_array();
        FOR_EACH_IN (disk, machine, "disks") {
            if (member_is(disk, "node", node)) {
                (void)json_array_append(sizes, json_object_get(disk, "total_bytes"));
            }
        }
        if (machine_stays(machine) && json_array_size(sizes) > 0) {
            (void)json_array_append(layout, sizes);
        }
    }
    return layout;
}
