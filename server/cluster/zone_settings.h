/*
 * zone_settings - what `cairn zone set` has stored: the leader's zone, and the bandwidth of repair.
 *
 * Voters read it every few seconds (server/cluster/roles/server_poll.h).
 */
#ifndef SERVER_CLUSTER_ZONE_SETTINGS_H
#define SERVER_CLUSTER_ZONE_SETTINGS_H

#include "common/messages/metadata_messages.h"

#define ZONES_SETTING "zones"

struct server;

struct zone_settings {
    char leader_zone[META_LABEL_BYTES_MAX + 1]; /* empty: any */
    uint64_t repair_bytes_per_second;           /* 0: no limit */
};

struct zone_settings zone_settings_of(const struct meta_setting_reply *reply);

/* The copy that a voter of a cluster acts on. Any thread. */
void zone_settings_remember(struct server *server, struct zone_settings settings);
struct zone_settings zone_settings_known(struct server *server);

/* Both block, and update that copy. */
MUST_CHECK enum errc zone_settings_read(struct server *server, struct zone_settings *ret, struct error *e);
MUST_CHECK enum errc zone_settings_write(struct server *server, struct zone_settings settings, struct error *e);

#endif
