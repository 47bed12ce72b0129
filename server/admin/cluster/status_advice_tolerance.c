/* Notices about failures that the store does not tolerate, and about exemptions from the durability rule. Each cause is named once. */
#include "common/base/mem.h"
#include "server/admin/cluster/status_advice_parts.h"
#include "server/cluster/durability_rule.h"

#include <string.h>

#define NO_DISK    "no_disk_tolerance"
#define NO_MACHINE "no_machine_tolerance"
#define NO_ZONE    "no_zone_tolerance"
#define EXEMPT     "durability_exempt"

static const json_t *basis_of(const struct advice *advice)
{
    return json_object_get(advice->status, "tolerance_basis");
}

static bool part_is_zero(const struct advice *advice, const char *part, const char *domain)
{
    const json_t *tolerance = json_object_get(basis_of(advice), part);
    return json_is_object(tolerance) && number_of(tolerance, domain) == 0;
}

/* `of` is "data" or "service". Until the stripes are counted, a zero only means that nothing is known. */
static bool is_zero(const struct advice *advice, const char *of, const char *domain)
{
    return json_is_object(json_object_get(basis_of(advice), "stripes")) &&
           number_of(json_object_get(json_object_get(advice->status, "tolerance"), of), domain) == 0;
}

static const char *stake_of(const struct advice *advice, const char *domain)
{
    return is_zero(advice, "data", domain) ? "losing data" : "interrupting reads or writes";
}

/* Returns false if nothing is broken. */
static bool outage_advise(const struct advice *advice, const char *id, const char *domain)
{
    if (json_array_size(advice->problems) == 0 && json_array_size(json_object_get(advice->status, "disks_away")) == 0) {
        return false;
    }
    advise(advice->notices, id, "cairn status --wait 1h", "No %s can fail right now without %s. Stop nothing until the store is healthy.",
           domain, stake_of(advice, domain));
    return true;
}

/* ---- exemptions ---- */

/* The machines of `cairn server --cluster` join without a token. */
static const char *growth_command(const struct advice *advice, const char *token_command)
{
    return json_array_size(json_object_get(advice->status, "machines")) > 0 ? "cairn machine list" : token_command;
}

static void scheme_advise(const struct advice *advice, const char *id, const json_t *row)
{
    const char *scheme = text_of(row, "erasure"), *safe = text_of(row, "safe_erasure");
    const char *weakness = strcmp(text_of(row, "reason"), "no_parity") == 0 ? "has no parity, so its data is lost with any disk"
                                                                            : "cannot survive the loss of a machine with these disks";
    if (strcmp(text_of(row, "reason"), "no_parity") == 0 && !flag_of(row, "is_default")) {
        advise(advice->notices, id, "cairn bucket upgrade", "The scheme %s %s. Upgrade the buckets that use it.", scheme, weakness);
        return;
    }
    if (!advice->is_cluster) {
        const bool has_enough_disks = text_of(advice->status, "scheme_with_parity")[0] != '\0';
        advise(advice->notices, id, "cairn class set --help", "The scheme %s %s.%s", scheme, weakness,
               has_enough_disks ? "" : " A scheme with parity needs at least two disks.");
        return;
    }
    if (safe[0] == '\0') {
        advise(advice->notices, id, growth_command(advice, "cairn token create --role storage-node"), "The scheme %s %s. Add machines.",
               scheme, weakness);
        return;
    }
    char *command = flag_of(row, "is_default") ? mem_format("cairn class set STANDARD %s", safe) : mem_strdup("cairn bucket list");
    advise(advice->notices, id, command,
           "The scheme %s %s. %s survives a machine: switch classes to it with 'cairn class set', existing buckets with "
           "'cairn bucket class', and their objects with 'cairn batch change-class'.",
           scheme, weakness, safe);
    mem_free(command);
}

/* Returns whether it has named a weak scheme, which it does under this id. */
static bool exemptions_advise(const struct advice *advice, const char *scheme_id)
{
    const json_t *rows = json_object_get(advice->status, "exempt_schemes");
    bool has_weak_scheme = false, has_lone_node = false;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (strcmp(text_of(json_array_get(rows, i), "reason"), "lone_node") == 0) {
            has_lone_node = true;
        } else {
            scheme_advise(advice, scheme_id, json_array_get(rows, i));
            has_weak_scheme = true;
        }
    }
    if (has_lone_node) {
        advise(advice->notices, EXEMPT, "cairn node list",
               "One of the two storage nodes is out of service, so new data is stored only on the other. Bring it back.");
    }
    if (strcmp(text_of(advice->status, "durability_rule"), META_DURABILITY_RULE_DISK) == 0) {
        advise(advice->notices, EXEMPT, "cairn durability rule machine",
               "The durability rule is 'disk', so a write may be acknowledged with all its shards on one machine.");
    }
    return has_weak_scheme;
}

/* ---- causes of a zero ---- */

/* Returns whether the processes are placed so that no machine can fail. */
static bool hosts_advise(const struct advice *advice)
{
    const size_t before = json_array_size(advice->notices);
    if (part_is_zero(advice, "whole_quorum", "machines")) {
        advise(advice->notices, NO_MACHINE, growth_command(advice, "cairn token create --role metadata"),
               "The loss of one machine can stop the cluster, because %s. Run three voters on different machines%s.",
               part_is_zero(advice, "whole_quorum", "disks") ? "it has fewer than three voters" : "too many voters share a host",
               json_array_size(json_object_get(advice->status, "machines")) == 2 ? "; the third can be a witness" : "");
    }
    const long long nodes_per_host = number_of(basis_of(advice), "nodes_per_host");
    if (nodes_per_host > 1) {
        advise(advice->notices, NO_MACHINE, "cairn node list",
               "%lld storage nodes share a host, but shards are placed as if they could not fail together. Run one on each machine.",
               nodes_per_host);
    }
    return json_array_size(advice->notices) > before;
}

static void machines_advise(const struct advice *advice)
{
    if (part_is_zero(advice, "stripes", "machines")) {
        advise(advice->notices, NO_MACHINE, "cairn batch change-class --help",
               "Some data would not survive the loss of a machine. Add machines, or rewrite it in a narrower scheme.");
    } else if (part_is_zero(advice, "key_shares", "machines")) {
        advise(advice->notices, NO_MACHINE, "cairn master-key rotate",
               "Too few voters are known to have a share of the master key for one of them to be lost. Make new shares.");
    } else {
        advise(advice->notices, NO_MACHINE, "cairn disk list",
               "Writes can stop if a machine fails, because too few others accept them. Add space or a machine, or end a maintenance.");
    }
}

static void zones_advise(const struct advice *advice)
{
    if (part_is_zero(advice, "whole_quorum", "zones")) {
        advise(advice->notices, NO_ZONE, "cairn node list",
               "The loss of one zone may stop the cluster. Run voters in three zones, and start each with its --zone.");
    } else if (!outage_advise(advice, NO_ZONE, "zones")) {
        advise(advice->notices, NO_ZONE, "cairn rebalance status",
               "No zone can fail without %s. Add storage nodes in other zones, or use a scheme with more parity.",
               stake_of(advice, "zones"));
    }
}

static void cluster_advise(const struct advice *advice)
{
    const bool tolerates_machine = !is_zero(advice, "service", "machines");
    const bool has_weak_scheme = exemptions_advise(advice, tolerates_machine ? EXEMPT : NO_MACHINE);
    const bool has_zone_unsafe_scheme = status_advice_zones(advice);
    if (tolerates_machine) {
        if (!has_zone_unsafe_scheme && flag_of(basis_of(advice), "has_zones") && is_zero(advice, "service", "zones")) {
            zones_advise(advice);
        }
        return;
    }
    const bool is_explained = hosts_advise(advice) || has_weak_scheme;
    if (!is_explained && !outage_advise(advice, NO_MACHINE, "machines")) {
        machines_advise(advice);
    }
}

static void disks_advise(const struct advice *advice)
{
    if (number_of(advice->status, "weak_data_bytes") > 0 && is_zero(advice, "data", "disks")) {
        advise(advice->notices, NO_DISK, "cairn bucket upgrade --wait",
               "No disk can fail without losing data until the older data is upgraded.");
        return;
    }
    advise(advice->notices, NO_DISK, "cairn durability",
           "No disk can fail without %s. Start the server with more disks, and keep all data in a scheme with parity.",
           stake_of(advice, "disks"));
}

/* Returns whether disks share a device. */
static bool devices_advise(const struct advice *advice)
{
    const long long count = number_of(basis_of(advice), "disks_per_device");
    if (count > 1) {
        advise(advice->notices, "shared_device", "cairn disk list",
               "%lld disks are on one device or pool, so they fail together and count as one. Give Cairn one directory on each.", count);
    }
    return count > 1;
}

static void server_advise(const struct advice *advice)
{
    const bool tolerates_disk = !is_zero(advice, "service", "disks");
    const bool has_weak_scheme = exemptions_advise(advice, tolerates_disk ? EXEMPT : NO_DISK);
    const bool shares_device = devices_advise(advice);
    if (!tolerates_disk && !has_weak_scheme && !shares_device && !outage_advise(advice, NO_DISK, "disks")) {
        disks_advise(advice);
    }
    advise(advice->notices, NO_MACHINE, "cairn server --help",
           "A single server does not survive the loss of its machine. Keep a copy elsewhere, or add machines with --cluster.");
}

void status_advice_tolerance(const struct advice *advice)
{
    if (advice->is_cluster) {
        (void)devices_advise(advice);
        cluster_advise(advice);
    } else {
        server_advise(advice);
    }
}
