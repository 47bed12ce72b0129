/* Advice about zones: one that is offline, machines without one, and what an existing cluster can do to survive the loss of one. */
#include "common/base/mem.h"
#include "server/admin/cluster/status_advice_parts.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/machine_json.h"
#include "server/cluster/machine_scheme.h"

static bool has_zone_rule(const struct advice *advice)
{
    return member_is(advice->status, "durability_rule", DURABILITY_RULE_ZONE);
}

static void offline_advise(const struct advice *advice, const json_t *zone)
{
    advise(flag_of(zone, "maintenance") ? advice->notices : advice->problems, "zone_offline", "cairn zone list",
           "The zone %s is offline. Bring it back. Its data is rebuilt in the other zones only after 'cairn repair run', and only if "
           "they have a disk for every shard.",
           text_of(zone, "name"));
}

static void leader_advise(const struct advice *advice, const json_t *zone)
{
    if (number_of(zone, "voters") == 0 && member_is(advice->status, "leader_zone", text_of(zone, "name"))) {
        advise(advice->notices, "leader_zone_without_voter", "cairn zone list",
               "The leader should be in the zone %s, which has no voter. Choose another with 'cairn zone set --leader'.",
               text_of(zone, "name"));
    }
}

static void schemes_advise(const struct advice *advice)
{
    FOR_EACH_IN (row, advice->status, "zone_unsafe_schemes") {
        const char *safe = text_of(row, "safe_erasure");
        char *command = flag_of(row, "is_default") ? mem_format("cairn class set STANDARD %s", safe) : mem_strdup("cairn bucket list");
        advise(advice->notices, "no_zone_tolerance", command,
               "The scheme %s does not survive the loss of a zone, and %s would. Switch to it, move the existing data with "
               "'cairn bucket upgrade'%s.",
               text_of(row, "erasure"), safe, has_zone_rule(advice) ? "" : ", and then run 'cairn durability rule zone'");
        mem_free(command);
    }
}

bool status_advice_zones(const struct advice *advice)
{
    unsigned named_count = 0;
    bool has_unnamed = false;
    FOR_EACH_IN (zone, advice->status, "zones") {
        if (member_is(zone, "name", "")) {
            has_unnamed = number_of(zone, "nodes") > 0;
            continue;
        }
        named_count += number_of(zone, "nodes") > 0;
        leader_advise(advice, zone);
        if (flag_of(zone, "offline")) {
            offline_advise(advice, zone);
        }
    }
    if (has_unnamed && named_count > 0) {
        advise(advice->notices, "zone_missing", "cairn zone list",
               "Some storage nodes have no zone, so together they count as one. To give one a zone, remove it and add it again.");
    }
    if (json_array_size(json_object_get(advice->status, "zone_unsafe_schemes")) > 0) {
        schemes_advise(advice);
        return true;
    }
    const bool is_supervised = json_array_size(json_object_get(advice->status, "machines")) > 0; /* its voters then move by themselves */
    if (is_supervised && named_count >= RULE_ZONES_MIN && !has_unnamed &&
        member_is(advice->status, "durability_rule", DURABILITY_RULE_MACHINE)) {
        advise(advice->notices, "zone_rule_off", "cairn durability rule zone",
               "A write is acknowledged even if only one zone can take it. The rule for zones refuses such writes.");
    }
    if (named_count + has_unnamed < RULE_ZONES_MIN && has_zone_rule(advice)) {
        advise(advice->notices, "durability_exempt", "cairn zone list",
               "The durability rule is 'zone', but fewer than three zones have disks. Add one, or run 'cairn durability rule machine'.");
    }
    return false;
}
