/*
 * node_steps - the steps that bring processes and disks into a cluster and take them out. Each returns when the cluster shows it done.
 *
 * Their data: "name" of the machine, "role", "path" of a disk; of what leaves its "id", "machine" and
 * "was_heard" (by the plan: a voter that has just come to lead has heard nobody yet).
 */
#ifndef TOOLS_CLI_APPLY_NODE_STEPS_H
#define TOOLS_CLI_APPLY_NODE_STEPS_H

#include "tools/cli/apply/apply_plan.h"

/* A process as `cairn node list` shows it. */
bool node_is_heard(const json_t *process);
/* Of lists as the admin port gives them; NULL: there is none. Of processes with one name one that is heard. */
json_t *node_process_find(const json_t *processes, const char *name, const char *role);
/* The disks of a status by node and path, for node_disk_find(). The caller owns the result. */
json_t *node_disks_index(const json_t *status);
json_t *node_disk_find(const json_t *index, const char *name, const char *path);

enum errc node_keys_step(struct apply *apply, const json_t *data, struct error *e); /* "path" of the profile */
enum errc node_install_step(struct apply *apply, const json_t *data, struct error *e);
enum errc node_found_step(struct apply *apply, const json_t *data, struct error *e);
enum errc node_join_step(struct apply *apply, const json_t *data, struct error *e); /* "is_last": then data can be written */
enum errc node_promote_step(struct apply *apply, const json_t *data, struct error *e);
enum errc node_disk_step(struct apply *apply, const json_t *data, struct error *e); /* "is_taken": by the node, which will tell of it */
/* These wait for the drain, however long it takes. */
enum errc node_disk_leave_step(struct apply *apply, const json_t *data, struct error *e);
enum errc node_leave_step(struct apply *apply, const json_t *data, struct error *e);

#endif
