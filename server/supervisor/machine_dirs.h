/* machine_dirs - opens and formats the machine's directories, and keeps a copy of its record in each. Thread: main. */
#ifndef SERVER_SUPERVISOR_MACHINE_DIRS_H
#define SERVER_SUPERVISOR_MACHINE_DIRS_H

#include "server/supervisor/supervisor.h"

/* Checks the directories, and reads the cluster's id and the newest record. It formats nothing. */
MUST_CHECK enum errc machine_dirs_open(struct supervisor *supervisor, struct error *e);
void machine_dirs_release(struct supervisor *supervisor);

/* Gives the machine a new id, and an otherwise empty record. Fill that in, and then call machine_dirs_enroll(). */
struct machine_record *machine_record_begin(struct supervisor *supervisor);
/* Formats every directory that was found empty, and saves the record. */
MUST_CHECK enum errc machine_dirs_enroll(struct supervisor *supervisor, struct error *e);
MUST_CHECK enum errc machine_dir_format(struct supervisor *supervisor, const struct dir_facts *dir, struct error *e);

/* Writes the record to the directories that lack its latest changes. After an error, the others have been written. */
MUST_CHECK enum errc machine_record_save(struct supervisor *supervisor, struct error *e);
/* The same, and logs the error. */
void machine_record_flush(struct supervisor *supervisor);

#endif
