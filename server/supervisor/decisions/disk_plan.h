/* disk_plan - which record counts, which directories are formatted, and which disks they replace. Pure. */
#ifndef SERVER_SUPERVISOR_DECISIONS_DISK_PLAN_H
#define SERVER_SUPERVISOR_DECISIONS_DISK_PLAN_H

#include "server/supervisor/decisions/round_state.h"

/* Of the copies in a machine's directories, which all belong to its cluster. NULL: there are none. */
const struct machine_record *disk_record_choose(const struct machine_record *const *copies, unsigned count, const char *own_name);
/* Notes where the disks in use lie in their file systems. */
void disk_places_note(const struct machine_facts *facts, struct machine_record *record);

/* The machine has had a disk at that path, and something else is there now that is not a whole disk. */
bool disk_looks_unmounted(const struct machine_record *record, const struct dir_facts *dir);
/* The record and the hints are both evidence. A machine without a record has only the hints, unless the operator overrides them. */
struct format_evidence disk_evidence(const struct machine_facts *facts, const struct machine_record *record, const struct dir_facts *dir);
/* Why a member does not use a directory, and the remedy. False, and nothing is written, if it does or soon will. */
bool disk_problem_explain(const struct machine_facts *facts, const struct machine_record *record, const struct dir_facts *dir,
                          char ret_text[MACHINE_TEXT_BYTES]);

/* With a view: formats new and replacement disks, and has the latter rebuilt. */
void disk_plan_add(struct round *round);

#endif
