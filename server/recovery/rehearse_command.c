/* `cairn recovery rehearse`: a restore into a scratch folder, which is compared with a running voter. It only reads from the cluster. */
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/machine/machine.h"
#include "server/datadir/unfinished_format.h"
#include "server/recovery/restore_session.h"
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

static enum errc attempt_run(struct restore_session *session, const char *folder, struct error *e)
{
    if (restore_session_load(session, folder, e) != ERRC_OK) {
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
    (void)printf("The rehearsal succeeded. The restored metadata has %llu objects, and the cluster's hash chain at log entry %llu (%s).\n",
                 (unsigned long long)restore_session_objects(session), (unsigned long long)live.index, hex);
    return ERRC_OK;
}

/* The leader does not know of the rehearsal, and may replace the checkpoint that it is reading. */
static enum errc attempts_run(struct restore_session *session, const char *folder, struct error *e)
{
    for (unsigned attempt = 1; attempt_run(session, folder, e) != ERRC_OK; attempt++) {
        const struct piece_name used = session->catalog.name;
        struct error ignored = ERROR_INIT;
        if (e->code == ERRC_CONFLICT || restore_session_find(session, &ignored) != ERRC_OK ||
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

static enum errc rehearse_run(struct restore_session *session, struct error *e)
{
    if (restore_session_reach_nodes(session, e) != ERRC_OK || restore_session_find(session, e) != ERRC_OK) {
        return e->code;
    }
    const char *given = command_value(session->call, "--scratch"), *parent = given != NULL ? given : "/var/tmp";
    char *scratch = mem_format("%s/cairn-rehearsal-XXXXXX", parent);
    if (mkdtemp(scratch) == NULL) {
        const enum errc refused = error_set_sys(e, errno, "cannot create a folder in '%s'", parent);
        mem_free(scratch);
        return refused;
    }
    (void)printf("Restoring into '%s'. If you interrupt this, delete that folder: it is not encrypted.\n", scratch);
    char *folder = mem_format("%s/metadata", scratch);
    const enum errc rc = attempts_run(session, folder, e);
    restore_session_unload(session);
    const enum errc removed = folder_tree_remove(scratch, rc == ERRC_OK ? e : NULL);
    mem_free(folder);
    mem_free(scratch);
    return rc != ERRC_OK ? rc : removed;
}

int recovery_rehearse_command(const struct command_call *call)
{
    return restore_session_run(call, rehearse_run);
}
