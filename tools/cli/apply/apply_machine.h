/*
 * apply_machine - what `cairn apply` does on a machine: what docs/reference/separate-roles.md has a person type there.
 *
 * Each can be done again after an interruption. Of /etc/cairn/cairn.ini only the keys that it sets are touched. `machine` is an entry
 * of the file's `nodes`, or {"address": ...} of one that is no longer in it.
 */
#ifndef TOOLS_CLI_APPLY_APPLY_MACHINE_H
#define TOOLS_CLI_APPLY_APPLY_MACHINE_H

#include "tools/cli/apply/apply_plan.h"

/* Each role has ports of its own, so that a machine can be given another at any time. */
#define MACHINE_VOTER_PORT 7000
#define MACHINE_STORAGE_PORT 7001
#define MACHINE_S3_PORT 9000
#define MACHINE_ADMIN_PORT 9001
#define MACHINE_GATEWAY_ADMIN_PORT 9002
#define MACHINE_DISKS_FOLDER "/srv/cairn/" /* where the unit of a storage node may write */

bool apply_machine_has(const json_t *machine, const char *role);
char *apply_machine_address(const json_t *machine, unsigned port); /* ADDR:PORT; gives */
char *apply_machine_voters(const struct apply_file *file, unsigned port); /* of all voters, with commas between; gives */

/*
 * Changes nothing. Gives texts by name: "package": "installed"; "cluster:ROLE" and "node:ROLE", the ids of a process that has joined;
 * for each of its disks, by path, "missing", "link", "empty", "empty-on-root" (no mount), "taken" (by its storage node) or "used".
 */
MUST_CHECK enum errc apply_machine_look(const struct apply *apply, const json_t *machine, json_t **ret_seen, struct error *e);
MUST_CHECK enum errc apply_machine_install(const struct apply *apply, const json_t *machine, struct error *e);
/* Configures the role and starts it. Without a token it is the first voter, and makes the cluster. */
MUST_CHECK enum errc apply_machine_start(const struct apply *apply, const char *name, const char *role, const char *token, struct error *e);
/* Puts the directory into the storage node's configuration, or takes it out. */
MUST_CHECK enum errc apply_machine_disk(const struct apply *apply, const json_t *machine, const char *path, bool comes, struct error *e);
/* For good, and only if it is the process of that id. Its files stay. */
MUST_CHECK enum errc apply_machine_stop(const struct apply *apply, const json_t *machine, const char *role, const char *id,
                                        struct error *e);

#endif
