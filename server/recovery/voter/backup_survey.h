/*
 * backup_survey - what `cairn metadata rebuild` must know of a backup, and what it must tell the operator about it.
 *
 * A backup brings back permissions that may have been withdrawn since. Nothing records which, so the survey lists all of them.
 */
#ifndef SERVER_RECOVERY_VOTER_BACKUP_SURVEY_H
#define SERVER_RECOVERY_VOTER_BACKUP_SURVEY_H

#include "common/base/codec.h"
#include "common/secrets/credentials.h"
#include "features/backup/restore_record.h"
#include "server/cluster/upkeep_setting.h"

struct machine;

struct backup_survey {
    const struct credentials *credentials; /* NULL: they are encrypted, and records are listed by name only */
    struct node_id voter;

    bool is_voter_removed;
    uint8_t upkeep[UPKEEP_SETTING_BYTES];
    char *restored_keys; /* the value for SETTING_RESTORED_KEYS */
    struct restore_record record;
    struct enc report;   /* lines for the operator */
};

/* For voter_rebuild_inspect(); `data` is the survey. */
MUST_CHECK enum errc backup_survey_run(void *data, struct machine *machine, struct error *e);
void backup_survey_free(struct backup_survey *survey);

#endif
