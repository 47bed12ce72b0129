/* restore_session - what a restore and a rehearsal share: the keys, the cluster, and the database in a folder. Thread: main; blocks. */
#ifndef SERVER_RECOVERY_RESTORE_SESSION_H
#define SERVER_RECOVERY_RESTORE_SESSION_H

#include "features/backup/backup_reader.h"
#include "features/backup/disk_store.h"
#include "server/recovery/machine_reach.h"
#include "server/recovery/voter/remote_restore.h"
#include "tools/cli/command/command_call.h"

#define MOMENT_TEXT_BYTES 40

/* How the store is reached. With neither `machine` nor `nodes`, it is a single server. */
struct restore_target {
    const char *recovery_file, *machine, *nodes;
};

struct restore_session {
    const struct command_call *call;
    struct restore_target target;
    struct recovery_file secrets;
    struct machine_reach machines; /* zeroed for separate roles */
    struct cluster_reach cluster;

    struct disk_store *disks;
    struct catalog catalog;
    struct piece_name loaded_catalog; /* whose checkpoint the database began with */
    struct log_replay replay;

    struct kv *kv;
    struct machine *machine;
    struct meta_cluster_reply map; /* the processes that the database knows */
    struct enc map_bytes;
    struct arena map_arena;
};

/* Makes new files private, allows as many open files as possible, and logs only errors. */
void restore_process_prepare(void);
/* Opens a session, which changes nothing anywhere, runs `work`, and returns the exit status. */
int restore_session_run(const struct command_call *call, struct restore_target target,
                        enum errc (*work)(struct restore_session *session, struct error *e));
/* From --recovery-file, --machine and --nodes. INVALID: they do not name a cluster. */
MUST_CHECK enum errc restore_target_of_cluster(const struct command_call *call, struct restore_target *ret, struct error *e);
/* Connects to the storage nodes. UNAVAILABLE: none answers. */
MUST_CHECK enum errc restore_session_reach_nodes(struct restore_session *session, struct error *e);
/* Finds the backup of that name on their disks, or with NULL the latest. */
MUST_CHECK enum errc restore_session_find(struct restore_session *session, const char *name, struct error *e);
/* Restores it into the folder, or continues with its log if it is there already, and leaves the database open. */
MUST_CHECK enum errc restore_session_load(struct restore_session *session, const char *folder, struct error *e);
/* For other sources: closes the database and empties its folder; opens what has been put there. */
MUST_CHECK enum errc restore_session_clear(struct restore_session *session, const char *folder, struct error *e);
MUST_CHECK enum errc restore_session_open_database(struct restore_session *session, const char *folder, struct error *e);
/* Reads `map` from the database, and connects to the processes in it. */
MUST_CHECK enum errc restore_session_reach_members(struct restore_session *session, struct error *e);
/* Appends a setting of the database; nothing if it has none. */
MUST_CHECK enum errc restore_session_setting(struct restore_session *session, const char *name, struct enc *ret_value, struct error *e);
json_t *restore_session_setting_json(struct restore_session *session, const char *name, struct error *e); /* as json_setting_get() */
void restore_session_unload(struct restore_session *session);
struct remote_restore restore_session_remote(const struct restore_session *session); /* as --from names it */
uint64_t restore_session_objects(struct restore_session *session);
const char *restore_moment_text(uint64_t wall_ms, char text[MOMENT_TEXT_BYTES]);

#endif
