#include "server/recovery/backup_check.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/machine/machine.h"
#include "server/cluster/machine_json.h"
#include "server/datadir/unfinished_format.h"
#include "server/recovery/scheduled_remote.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define CATCH_UP_S 20
#define ATTEMPTS   4

struct live_state {
    uint64_t index; /* 0: no voter answers */
    uint8_t chain[MACHINE_CHAIN_BYTES];
};

/* Of the voter that has applied the most. */
static struct live_state live_state_ask(struct cluster_reach *cluster)
{
    struct live_state live = { .index = 0 };
    struct enc reply = ENC_INIT;
    for (struct reached_process *voter = cluster->processes; voter != NULL; voter = voter->next) {
        if (voter->role == ROLE_METADATA && voter->client != NULL &&
            cluster_reach_call(cluster, voter, RPC_RAFT_CHAIN, SLICE_EMPTY, &reply, NULL) == ERRC_OK &&
            reply.len == sizeof(live.index) + sizeof(live.chain) && load_le64(reply.data) > live.index) {
            live.index = load_le64(reply.data);
            memcpy(live.chain, reply.data + sizeof(live.index), sizeof(live.chain));
        }
    }
    enc_free(&reply);
    return live;
}

static enum errc catch_up(struct restore_session *session, uint64_t index, struct error *e)
{
    struct piece_store *store = &session->disks->pieces;
    const struct log_replay *replay = &session->replay;
    for (unsigned waited_s = 0; replay->reached.index < index && replay->pieces_left <= 1 && waited_s < CATCH_UP_S; waited_s++) {
        (void)sleep(1);
        if (store->vt->list(store, e) != ERRC_OK) {
            return e->code;
        }
        catalog_log_extend(&session->catalog, &store->list);
        if (backup_log_replay(store, &session->catalog, session->machine, index, &session->replay, e) != ERRC_OK) {
            return e->code;
        }
    }
    if (replay->reached.index == index) {
        return ERRC_OK;
    }
    char moment[MOMENT_TEXT_BYTES];
    return error_set(e, ERRC_UNAVAILABLE, "the backup ends at %s with log entry %llu, but the voters are at %llu: %s",
                     restore_moment_text(replay->reached.wall_ms, moment), (unsigned long long)replay->reached.index,
                     (unsigned long long)index, replay->obstacle.code != ERRC_OK ? replay->obstacle.text : "see 'cairn status'");
}

/* The database names further storage nodes, whose disks may have more of the backup. */
static enum errc backup_load(struct restore_session *session, const char *folder, struct error *e)
{
    for (;;) {
        const uint32_t disk_count = session->cluster.disks.count;
        if (restore_session_load(session, folder, e) != ERRC_OK || restore_session_reach_members(session, e) != ERRC_OK ||
            session->cluster.disks.count == disk_count || restore_session_find(session, NULL, e) != ERRC_OK) {
            return e->code;
        }
    }
}

static enum errc attempt_run(struct restore_session *session, const char *folder, struct error *e)
{
    if (backup_load(session, folder, e) != ERRC_OK) {
        return e->code;
    }
    const struct live_state live = live_state_ask(&session->cluster);
    char moment[MOMENT_TEXT_BYTES], hex[2 * MACHINE_CHAIN_BYTES + 1];
    if (live.index == 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the backup reaches %s, but no voter answers to compare it with",
                         restore_moment_text(session->replay.reached.wall_ms, moment));
    }
    if (catch_up(session, live.index, e) != ERRC_OK) {
        return e->code;
    }
    uint8_t chain[MACHINE_CHAIN_BYTES];
    machine_chain(session->machine, chain);
    if (memcmp(chain, live.chain, sizeof(chain)) != 0) {
        return error_set(e, ERRC_CONFLICT, "the restored metadata differs from the cluster's at log entry %llu",
                         (unsigned long long)live.index);
    }
    hex_encode(chain, sizeof(chain), hex);
    (void)printf("The rehearsal succeeded. The restored metadata has %s, and the cluster's hash chain at log entry %llu (%s).\n",
                 COUNT_OF((unsigned long long)restore_session_objects(session), "object"), (unsigned long long)live.index, hex);
    return ERRC_OK;
}

/* The leader does not know of the rehearsal, and may replace the checkpoint that it is reading. */
static enum errc attempts_run(struct restore_session *session, const char *folder, struct error *e)
{
    for (unsigned attempt = 1; attempt_run(session, folder, e) != ERRC_OK; attempt++) {
        const struct piece_name used = session->catalog.name;
        struct error ignored = ERROR_INIT;
        if (e->code == ERRC_CONFLICT || restore_session_find(session, NULL, &ignored) != ERRC_OK ||
            piece_name_compare(used, session->catalog.name) == 0) {
            return e->code;
        }
        error_clear(e);
        if (attempt == ATTEMPTS) {
            return error_set(e, ERRC_UNAVAILABLE, "the cluster replaces its checkpoints faster than they are read: try at a quieter time");
        }
        (void)printf("The cluster has replaced that backup meanwhile.\n");
    }
    return ERRC_OK;
}

static enum errc disks_check(struct restore_session *session, const char *folder, struct error *e)
{
    if (restore_session_reach_nodes(session, e) != ERRC_OK || restore_session_find(session, NULL, e) != ERRC_OK) {
        return e->code;
    }
    return attempts_run(session, folder, e);
}

/* ---- remotes ---- */

struct remote_tally {
    unsigned whole_count, damaged_count;
    struct remote_backup newest;
};

static void on_remote_backup(void *data, const struct remote_backup *backup)
{
    struct remote_tally *tally = data;
    if (backup->problem.code != ERRC_OK) {
        (void)printf("  %s cannot be used: %s\n", backup->name, backup->problem.text);
        tally->damaged_count++;
    } else if (tally->whole_count++ == 0 || backup_point_compare(backup->point, tally->newest.point) > 0) {
        tally->newest = *backup;
    }
}

/* Backups share most of their files, so only the newest is downloaded. The others must be listed completely. */
static enum errc remote_check(struct restore_session *session, struct remote_restore remote, const char *folder, struct error *e)
{
    struct remote_tally tally = { .whole_count = 0 };
    char moment[MOMENT_TEXT_BYTES];
    if (remote_restore_list(&remote, on_remote_backup, &tally, e) != ERRC_OK) {
        return e->code;
    }
    if (tally.whole_count == 0) {
        return error_set(e, ERRC_NOT_FOUND, "it has no usable backup of this store");
    }
    remote.backup = tally.newest.name;
    if (restore_session_clear(session, folder, e) != ERRC_OK || remote_restore_fetch(&remote, folder, e) != ERRC_OK ||
        restore_session_open_database(session, folder, e) != ERRC_OK) {
        return e->code;
    }
    (void)printf("Complete backups: %u. The newest was restored. It is from %s, and has %s.\n", tally.whole_count,
                 restore_moment_text(tally.newest.point.wall_ms, moment),
                 COUNT_OF((unsigned long long)restore_session_objects(session), "object"));
    return tally.damaged_count == 0 ? ERRC_OK : error_set(e, ERRC_CORRUPT, "%u of its backups are damaged", tally.damaged_count);
}

/* ---- all backups ---- */

static bool result_print(const struct error *result)
{
    if (result->code != ERRC_OK) {
        (void)printf("FAILED: %s\n", result->text);
    }
    return result->code == ERRC_OK;
}

/* Without a cluster's database, the remote's keys are not at hand. A real restore would need them from the operator too. */
static bool schedule_check(struct restore_session *session, const char *folder)
{
    struct error result = ERROR_INIT;
    json_auto_t *answer = NULL;
    if (admin_request(&session->call->connection, "GET", "/admin/v1/metadata/schedule", NULL, &answer, &result) != ERRC_OK) {
        return result_print(&result);
    }
    const json_t *schedule = json_object_get(answer, "schedule");
    if (!json_is_object(schedule)) {
        (void)printf("No backup to a remote is scheduled.\n");
        return session->target.nodes != NULL;
    }
    (void)printf("Backups in %s at the remote %s:\n", format_text(schedule, "to"), format_text(schedule, "remote"));
    struct scheduled_remote *remote = session->machine != NULL ? scheduled_remote_open(session, &result) : NULL;
    if (remote == NULL) {
        (void)error_set(&result, ERRC_INVALID,
                        "give --from %s and --endpoint, with the keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                        format_text(schedule, "to"));
    } else if (result.code == ERRC_OK) {
        (void)remote_check(session, scheduled_remote_source(remote), folder, &result);
    }
    scheduled_remote_close(remote);
    return result_print(&result);
}

static enum errc all_check(struct restore_session *session, const char *folder, struct error *e)
{
    const char *from = command_value(session->call, "--from");
    bool is_whole = true;
    if (session->target.nodes != NULL) {
        struct error result = ERROR_INIT;
        (void)printf("The backup on the data disks:\n");
        (void)disks_check(session, folder, &result);
        is_whole &= result_print(&result);
    }
    if (from == NULL || session->machine != NULL) {
        is_whole &= schedule_check(session, folder);
    }
    if (from != NULL) {
        struct error result = ERROR_INIT;
        (void)printf("Backups in %s:\n", from);
        (void)remote_check(session, restore_session_remote(session), folder, &result);
        is_whole &= result_print(&result);
    }
    return is_whole ? ERRC_OK : error_set(e, ERRC_CORRUPT, "a backup is missing, or could not be restored");
}

static enum errc in_scratch_folder(struct restore_session *session,
                                   enum errc (*check)(struct restore_session *, const char *, struct error *), struct error *e)
{
    const char *given = command_value(session->call, "--scratch"), *parent = given != NULL ? given : "/var/tmp";
    char *scratch = mem_format("%s/cairn-rehearsal-XXXXXX", parent);
    if (mkdtemp(scratch) == NULL) {
        const enum errc refused = error_set_sys(e, errno, "cannot create a folder in '%s'", parent);
        mem_free(scratch);
        return refused;
    }
    (void)printf("Restoring into '%s'. If you interrupt this, delete that folder: it is not encrypted.\n", scratch);
    char *folder = mem_format("%s/metadata", scratch);
    const enum errc rc = check(session, folder, e);
    restore_session_unload(session);
    const enum errc removed = folder_tree_remove(scratch, rc == ERRC_OK ? e : NULL);
    mem_free(folder);
    mem_free(scratch);
    return rc != ERRC_OK ? rc : removed;
}

static enum errc check_run(struct restore_session *session, struct error *e)
{
    return in_scratch_folder(session, all_check, e);
}

static enum errc rehearse_run(struct restore_session *session, struct error *e)
{
    return in_scratch_folder(session, disks_check, e);
}

/* Appends their addresses, each with a comma. A single server has none. */
static enum errc storage_nodes_ask(const struct command_call *call, const char *recovery_file, struct enc *ret_nodes, struct error *e)
{
    struct recovery_file secrets;
    json_auto_t *answer = NULL;
    const bool is_cluster = recovery_file_load(recovery_file, &secrets, e) == ERRC_OK && secrets.ca_pem[0] != '\0';
    mem_wipe(&secrets, sizeof(secrets));
    if (!is_cluster || admin_request(&call->connection, "GET", "/admin/v1/nodes", NULL, &answer, e) != ERRC_OK) {
        return e->code;
    }
    FOR_EACH_IN (node, answer, "nodes") {
        if (member_is(node, "role", "storage-node") && !member_is(node, "state", "removed") && !member_is(node, "address", "")) {
            enc_format(ret_nodes, "%s,", member_text(node, "address"));
        }
    }
    enc_u8(ret_nodes, '\0');
    return ERRC_OK;
}

int backup_check_run(const struct command_call *call, const char *recovery_file)
{
    struct enc nodes = ENC_INIT;
    struct error e = ERROR_INIT;
    const int status =
        storage_nodes_ask(call, recovery_file, &nodes, &e) == ERRC_OK
            ? restore_session_run(call, (struct restore_target){ recovery_file, .nodes = nodes.len > 0 ? (const char *)nodes.data : NULL },
                                  check_run)
            : admin_fail(&e);
    enc_free(&nodes);
    return status;
}

int recovery_rehearse_command(const struct command_call *call)
{
    struct restore_target target;
    struct error e = ERROR_INIT;
    return restore_target_of_cluster(call, &target, &e) == ERRC_OK ? restore_session_run(call, target, rehearse_run)
                                                                   : admin_usage_fail(e.text);
}
