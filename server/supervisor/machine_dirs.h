/* machine_dirs - the machine's data directories, and its record, of which each holds a copy. Thread: main. */
#ifndef SERVER_SUPERVISOR_MACHINE_DIRS_H
#define SERVER_SUPERVISOR_MACHINE_DIRS_H

#include "server/supervisor/supervisor.h"

/* Checks the directories, and reads the cluster's id and the newest record. It formats nothing. */
MUST_CHECK enum errc machine_dirs_open(struct supervisor *supervisor, struct error *e);
/* Notices disks that have come or gone. */
void machine_dirs_scan(struct supervisor *supervisor);
void machine_dirs_release(struct supervisor *supervisor);
unsigned machine_dirs_count(const struct supervisor *supervisor, enum data_dir_kind kind);
bool machine_dirs_have(const struct supervisor *supervisor, const char *name);
json_t *machine_dirs_sizes(const struct supervisor *supervisor); /* gives */

/* Creates the record, with these further members, which it takes. Then it formats every empty directory. */
MUST_CHECK enum errc machine_dirs_enroll(struct supervisor *supervisor, json_t *members, struct error *e);
/* While there is a leader: formats new and replacement disks, and has the latter rebuilt. */
void machine_dirs_adopt(struct supervisor *supervisor);

/* Remembers where the path lies in its file system. */
void machine_place_note(struct supervisor *supervisor, const char *path);
/* Whether a directory without data may be the bare mount point of a disk that this machine has used. */
bool machine_place_looks_unmounted(const struct supervisor *supervisor, const char *path);

/* Takes the value; NULL deletes the member. Returns whether the record has changed. */
bool machine_record_set(struct supervisor *supervisor, const char *name, json_t *value);
/* Writes it to the directories that lack it. After an error, the others have been written. */
MUST_CHECK enum errc machine_record_save(struct supervisor *supervisor, struct error *e);
/* The same, and logs the error. */
void machine_record_flush(struct supervisor *supervisor);

#endif
