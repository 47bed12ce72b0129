/*
 * machine_guards - whether a machine may be replaced or removed. The commands and the advice of the status both ask here.
 *
 * Each returns CONFLICT with the cause and a remedy, or another error if it could not find out. Thread: admin_jobs of the leader. Blocks.
 */
#ifndef SERVER_ADMIN_CLUSTER_MACHINE_GUARDS_H
#define SERVER_ADMIN_CLUSTER_MACHINE_GUARDS_H

#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

struct machine_subject {
    struct server *server;
    const struct meta_cluster_reply *map;
    const json_t *view; /* machine_view.h */
    const char *name;
};

/* NULL: the machine has no storage node, and the guards must not be asked. */
const struct meta_node *machine_subject_storage(const struct machine_subject *subject);
/* Applies the guard of `cairn disk replace` to each of its disks. It reads all their extents, and refuses only if some are unreadable. */
MUST_CHECK enum errc machine_guard_replacement(const struct machine_subject *subject, struct error *e);
/* Force accepts a cluster that would not survive the loss of a machine, but not one that has too few disks. */
MUST_CHECK enum errc machine_guard_removal(const struct machine_subject *subject, bool is_forced, struct error *e);

#endif
