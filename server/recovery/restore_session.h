/* restore_session - what a restore and a rehearsal share: the keys, the cluster, and the database in a folder. Thread: main; blocks. */
#ifndef SERVER_RECOVERY_RESTORE_SESSION_H
#define SERVER_RECOVERY_RESTORE_SESSION_H

#include "features/backup/backup_reader.h"
#include "features/backup/disk_store.h"
#include "server/recovery/machine_reach.h"
#include "server/recovery/voter/remote_restore.h"
#include "tools/cli/command/command_call.h"

#define MOMENT_TEXT_BYTES 40

struct restore_session {
    const struct command_call *call;
    struct recovery_file secrets;
    struct machine_reach machines; /* zeroed for separate roles */
    struct cluster_reach cluster;

    struct disk_store *disks;
    struct catalog catalog;
    unsigned skipped_catalogs;
    struct log_replay replay;

    struct kv *kv;
    struct machine *machine;
    struct meta_cluster_reply map; /* the processes that the database knows */
    struct enc map_bytes;
    struct arena map_arena;
};

/* Opens a session from the options, which changes nothing anywhere, runs `work`, and returns the exit status. */
int restore_session_run(const struct command_call *call, enum errc (*work)(struct restore_session *session, struct error *e));
/* Connects to the storage nodes. UNAVAILABLE: none answers. */
MUST_CHECK enum errc restore_session_reach_nodes(struct restore_session *session, struct error *e);
/* Finds the backup on their disks. */
MUST_CHECK enum errc restore_session_find(struct restore_session *session, struct error *e);
/* Restores it into the folder, with the help of the further storage nodes that it names, and leaves the database open. */
MUST_CHECK enum errc restore_session_load(struct restore_session *session, const char *folder, struct error *e);
/* Likewise for a folder that has a database already. */
MUST_CHECK enum errc restore_session_adopt(struct restore_session *session, const char *folder, struct error *e);
void restore_session_unload(struct restore_session *session);
struct remote_restore restore_session_remote(const struct restore_session *session); /* as --from names it */
uint64_t restore_session_objects(struct restore_session *session);
const char *restore_moment_text(uint64_t wall_ms, char text[MOMENT_TEXT_BYTES]);

#endif
