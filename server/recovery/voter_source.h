/* voter_source - reads the whole metadata of a running voter that has no leader. Thread: main; blocks. */
#ifndef SERVER_RECOVERY_VOTER_SOURCE_H
#define SERVER_RECOVERY_VOTER_SOURCE_H

#include "features/backup/catalog.h"
#include "server/recovery/cluster_reach.h"

struct machine;

/* Writes its checkpoint into an existing folder, verified and synced. */
MUST_CHECK enum errc voter_source_fetch(struct cluster_reach *reach, struct reached_process *voter, const char *folder,
                                        struct backup_point *ret_point, struct error *e);
/* Applies its log after `point`, and advances that. Any entry may have been acknowledged, so uncommitted ones are applied too. */
MUST_CHECK enum errc voter_source_replay(struct cluster_reach *reach, struct reached_process *voter, struct machine *machine,
                                         struct backup_point *point, struct error *e);

#endif
