/*
 * durability_rule - the setting that says whether a write must survive the loss of a machine, or only that of a disk.
 *
 * Voters read it every few seconds (server/cluster/roles/server_poll.h). Gateways learn it from the leader's reply to their heartbeat.
 */
#ifndef SERVER_CLUSTER_DURABILITY_RULE_H
#define SERVER_CLUSTER_DURABILITY_RULE_H

#include "common/messages/metadata_messages.h"

#define DURABILITY_RULE_MACHINE "machine"

static inline const char *durability_rule_name(bool counts_machines)
{
    return counts_machines ? DURABILITY_RULE_MACHINE : META_DURABILITY_RULE_DISK;
}

/* An absent or unknown value means the stricter rule. */
static inline bool durability_rule_counts_machines(const struct meta_setting_reply *setting)
{
    return setting->outcome != META_OK || !slice_equal_str(setting->value, META_DURABILITY_RULE_DISK);
}

#endif
