/* dir_reading - finds the facts of one directory. It writes nothing. Blocks; any thread. */
#ifndef SERVER_SUPERVISOR_DIR_READING_H
#define SERVER_SUPERVISOR_DIR_READING_H

#include "server/supervisor/decisions/machine_facts.h"

/* Replaces the facts of the last reading, or zeros with a path. `is_disk` is false for a separate --metadata-dir. */
void dir_reading_update(struct dir_facts *dir, struct cluster_id cluster, bool is_disk);

#endif
