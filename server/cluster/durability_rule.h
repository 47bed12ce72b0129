/*
 * durability_rule - the setting that says whether a write must survive the loss of a disk, a machine or a zone.
 *
 * Voters read it every few seconds (server/cluster/roles/server_poll.h). Gateways learn it from the leader's reply to their heartbeat.
 * Until then, both follow the strictest rule.
 */
#ifndef SERVER_CLUSTER_DURABILITY_RULE_H
#define SERVER_CLUSTER_DURABILITY_RULE_H

#include "common/cluster/durability.h"
#include "common/messages/metadata_messages.h"

#define DURABILITY_RULE_MACHINE "machine"
#define DURABILITY_RULE_ZONE    "zone"

struct server;

const char *durability_rule_name(enum durability rule);
/* An unknown name means the default rule, which is that for machines. */
enum durability durability_rule_named(struct slice name);
enum durability durability_rule_of(const struct meta_setting_reply *setting);

/* Both block, and also set the rule of this process's cluster map. */
MUST_CHECK enum errc durability_rule_read(struct server *server, enum durability *ret_rule, struct error *e);
MUST_CHECK enum errc durability_rule_write(struct server *server, enum durability rule, struct error *e);

#endif
