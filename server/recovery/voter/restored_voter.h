/* restored_voter - steps 2 to 4 of cluster_rebuild.c, for a caller that has done step 1 and holds the lock of --data. Blocks. */
#ifndef SERVER_RECOVERY_VOTER_RESTORED_VOTER_H
#define SERVER_RECOVERY_VOTER_RESTORED_VOTER_H

#include "metadata/voter/voter_rebuild.h"
#include "server/config/server_options.h"
#include "server/datadir/process_identity.h"
#include "server/datadir/recovery_file.h"
#include "server/recovery/voter/backup_survey.h"

/* For the commands that work offline, and take the one source that they are given. */
#define OTHER_SOURCES_WARNING                                                                                                              \
    "Warning: the backup on the data disks, or another voter, may be newer. This command cannot see them, but\n"                           \
    "'cairn recovery restore' compares all copies and takes the newest.\n"

/* What is restored, and how. */
struct restore_terms {
    struct restore_origin origin;
    uint64_t highest_term; /* of any copy that was seen; the new history begins above it */
    bool admits_only_root;
};

struct restored_voter {
    const struct server_options *options; /* of `cairn metadata rebuild` */
    const struct recovery_file *secrets;
    uint64_t epoch; /* the highest that is known */
    struct restore_terms terms;
};

MUST_CHECK enum errc restored_voter_create(const struct restored_voter *voter, struct process_identity *ret_identity, struct error *e);
/* Only steps 3 and 4. It adds the settings of a restored store, and prints what is missing. */
MUST_CHECK enum errc restored_state_create(struct voter_rebuild_config config, const struct backup_survey *survey,
                                           struct restore_terms terms, struct error *e);

#endif
