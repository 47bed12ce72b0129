/* Advice about the machines of `cairn server --cluster`. */
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "server/admin/cluster/status_advice_parts.h"
#include "server/cluster/machine_json.h"

bool status_machine_is_down(const struct advice *advice, const char *name)
{
    const json_t *machine = machine_named(advice->status, name);
    return member_is(machine, "state", "offline") || member_is(machine, "state", "replacing") || member_is(machine, "state", "removing");
}

/* It offers only commands that machine_guards.h would accept. */
static void offline_advise(const struct advice *advice, const json_t *machine)
{
    const char *name = text_of(machine, "name");
    const bool is_recovered = flag_of(advice->status, "needs_salvage") || flag_of(advice->status, "shards_kept");
    const char *preparation = is_recovered ? " and its old folder 'voter' moved away" : "";
    if (number_of(json_object_get(advice->status, "stripes_by_strength"), "unreadable") > 0) {
        advise(advice->problems, "machine_offline", "cairn machine list",
               "The machine %s is offline. Start it, with its disks mounted%s. They may have the only copies of the unreadable data. If "
               "they are lost, see docs/guides/hardware.md.",
               name, preparation);
        return;
    }
    char *command = mem_format("cairn machine replace %s", name);
    char *removal = mem_format(", or do without it: 'cairn machine remove %s'", name);
    advise(advice->problems, "machine_offline", command,
           "The machine %s is offline. Start it, with its disks mounted%s. Only if its disks are lost, run the command below and start a "
           "machine with that name and empty disks%s.",
           name, preparation, flag_of(machine, "removable") ? removal : "");
    mem_free(removal);
    mem_free(command);
}

static void witness_advise(const struct advice *advice, const char *name)
{
    advise(advice->problems, "machine_offline", "cairn machine list",
           "The witness %s is offline. Start it. If its directory is lost, run 'cairn machine replace %s' and start it with an empty one.",
           name, name);
}

static void machine_advise(const struct advice *advice, const json_t *machine)
{
    const char *name = text_of(machine, "name");
    if (member_is(machine, "state", "offline") && flag_of(machine, "witness")) {
        witness_advise(advice, name);
    } else if (member_is(machine, "state", "offline")) {
        offline_advise(advice, machine);
    } else if (member_is(machine, "state", "replacing")) {
        advise(advice->problems, "machine_replacing", "cairn machine list",
               "The machine %s is waiting for its replacement. Start a machine with that name and empty disks.", name);
    } else if (member_is(machine, "state", "removing")) {
        advise(advice->notices, "machine_removing", "cairn rebalance status",
               "The machine %s is being removed, and still has %s. 'cairn node in %s' cancels this.", name,
               COUNT_OF(number_of(machine, "shards"), "shard"), name);
    } else if (!flag_of(machine, "serves_s3") && !member_is(machine, "state", "maintenance")) {
        advise(advice->problems, "machine_not_serving", "cairn machine list",
               "The machine %s is running, but does not serve S3. Unless it is starting or stopping, its log has the cause.", name);
    }
}

/* A rolling restart both causes and ends these, so neither `ok-to-stop` nor `status --wait` may wait for them. */
static void differences_advise(const struct advice *advice)
{
    if (!member_is(advice->status, "machines_with_other_root_keys", "")) {
        advise(advice->problems, "root_keys_differ", "cairn machine list",
               "The leader's machine has different root keys from %s, and each machine refuses the keys that it does not have. Finish the "
               "rotation, or restart the machines that have the wrong keys with the right ones.",
               text_of(advice->status, "machines_with_other_root_keys"));
    } else if (!member_is(advice->status, "machines_differ", "")) {
        advise(advice->notices, "machine_differs", "cairn machine list", "%s", text_of(advice->status, "machines_differ"));
    }
}

void status_advice_machines(const struct advice *advice)
{
    FOR_EACH_IN (clone, advice->status, "clones") {
        advise(
            advice->problems, "clone_running", "cairn node list",
            "A copy of %s is running at %s, and is refused. Stop it. To add that machine, give it a name of its own and empty directories.",
            text_of(clone, "name"), text_of(clone, "address"));
    }
    const unsigned voters_wanted = (unsigned)number_of(advice->status, "voters_wanted");
    unsigned voters = 0;
    FOR_EACH_IN (machine, advice->status, "machines") {
        machine_advise(advice, machine);
        voters += flag_of(machine, "votes");
    }
    differences_advise(advice);
    if (voters < voters_wanted) {
        advise(advice->problems, "voters_missing", "cairn machine list",
               "The metadata has %u of %u voters. They are added automatically; if this lasts, look for cluster_not_changed in the "
               "leader's log.",
               voters, voters_wanted);
    }
}
