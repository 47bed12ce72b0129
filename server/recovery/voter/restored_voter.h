/* restored_voter - steps 2 to 4 of cluster_rebuild.c, for a caller that has done step 1 and holds the lock of --data. Blocks. */
#ifndef SERVER_RECOVERY_VOTER_RESTORED_VOTER_H
#define SERVER_RECOVERY_VOTER_RESTORED_VOTER_H

#include "metadata/voter/voter_rebuild.h"
#include "server/config/server_options.h"
#include "server/datadir/process_identity.h"
#include "server/datadir/recovery_file.h"
#include "server/recovery/voter/backup_survey.h"

struct restored_voter {
    const struct server_options *options; /* of `cairn metadata rebuild` */
    const struct recovery_file *secrets;
    uint64_t term, epoch;   /* the highest that are known */
    bool lists_permissions; /* prints those that may be out of date */
};

MUST_CHECK enum errc restored_voter_create(const struct restored_voter *voter, struct process_identity *ret_identity, struct error *e);
/* Only steps 3 and 4. It adds the settings that ask for a salvage, and prints the survey's report. */
MUST_CHECK enum errc restored_state_create(struct voter_rebuild_config config, const struct backup_survey *survey, struct error *e);

#endif
