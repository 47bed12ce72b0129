/*
 * voter_folders - the folders of a cluster's voter. With `--cluster` it has one on each disk of its machine, otherwise only --data.
 *
 * Each folder holds the voter's identity, its keys and the newest generation, and up to two hold its log (metadata/README.md,
 * "Generations"). The supervisor creates the empty folders, and says which should be used (server/supervisor/decisions/voter_spread.h).
 * Thread: any that may block, unless stated.
 */
#ifndef SERVER_CLUSTER_VOTER_FOLDERS_H
#define SERVER_CLUSTER_VOTER_FOLDERS_H

#include "metadata/voter/voter.h"

struct server;
struct voter_folders;

/* The first step of a supervised voter. It waits for enough folders to prove a mirror current, and makes the newest its --data. */
MUST_CHECK enum errc voter_folders_await(struct server *server, struct error *e);
/* For `cairn metadata recover`: finds the other folders of --data, which is locked, and gives up those that are missing. */
MUST_CHECK enum errc voter_folders_recover(struct server *server, struct error *e);
void voter_folders_free(struct voter_folders *folders); /* NULL is fine */

/* Sets the directories, and those that are given up. The config borrows `dirs`, and texts that live as long as the server. */
void voter_folders_configure(struct server *server, struct voter_dir dirs[VOTER_DIRS_MAX], struct voter_config *config);
/* Those in use; the first has the identity's files. Returns how many. It does not block. */
unsigned voter_folders_list(const struct server *server, struct voter_dir ret_dirs[VOTER_DIRS_MAX]);
bool voter_folders_may_mirror(const struct server *server, struct disk_id id);

/* Runs `write` in every folder of a process of any role. It fails only if all do; a folder that has missed a file is left. */
typedef enum errc voter_folder_writer(const struct server *server, const char *folder, const void *data, struct error *e);
MUST_CHECK enum errc voter_folders_write(const struct server *server, voter_folder_writer *write, const void *data, struct error *e);

/* Regularly, from one thread: adds and leaves folders as the supervisor asks. Returns whether the next look should follow soon. */
bool voter_folders_tend(struct server *server);

#endif
