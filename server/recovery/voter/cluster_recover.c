/*
 * `cairn metadata recover`: the majority of the voters is lost for good, and one that is left goes on alone. Offline.
 *
 * | # | step                                              | a crash behind it leaves                  | and then            |
 * | 1 | the log gets a change of members (voter_recover)  | a sole voter that still looks for others  | again: the same     |
 * | 2 | `identity` names this voter only, in a new epoch  | a sole voter; the map has the others      | again               |
 * | 3 | a salvage is scheduled, then HISTORY_RESUME       | repair is paused                          | again               |
 * | 4 | the other voters are removed in the map           | done                                      |                     |
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_epoch.h"
#include "features/kms/key_copies.h"
#include "features/service/wait.h"
#include "metadata/voter/voter.h"
#include "server/cluster/cluster.h"
#include "server/cluster/process_files.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/voter_folders.h"
#include "server/recovery/voter/restored_voter.h"

#include <stdio.h>
#include <string.h>

enum errc cluster_voter_data_take(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    const char *data = server->options.data;
    enum errc rc = process_identity_lock(server->env, data, &cluster->lock, e);
    rc = rc == ERRC_OK ? process_identity_read(server->env, data, &cluster->identity, e) : rc;
    if (rc == ERRC_OK && cluster->identity.role != ROLE_METADATA) {
        rc = error_set(e, ERRC_INVALID, "'%s' belongs to a %s, not to a voter", data, cluster_role_name(cluster->identity.role));
    }
    server->dirs.cluster = cluster->identity.cluster;
    server->node_id = cluster->identity.node;
    return rc;
}

enum errc cluster_voter_alone(struct server *server, struct error *e)
{
    struct process_identity *identity = &server->cluster->identity;
    identity->book.count = 1;
    identity->book.voters[0].node = identity->node;
    memcpy(identity->book.voters[0].address, identity->address, sizeof(identity->address));
    return process_identity_save(server, identity, e);
}

static enum errc node_remove(struct server *server, const struct meta_node *node, struct error *e)
{
    struct meta_command command = { .type = META_CMD_NODE_PUT, .node_put.node = *node };
    META_CALL(call);
    command.node_put.node.state = META_NODE_REMOVED_FOR_EVER;
    return meta_call_propose(&server->context, &call, &command, e);
}

static enum errc others_remove(struct server *server, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_map(&server->context, &call, e);
    for (uint32_t i = 0; rc == ERRC_OK && i < call.op.cluster.node_count; i++) {
        const struct meta_node *node = &call.op.cluster.nodes[i];
        if (node->role == ROLE_METADATA && node->state != META_NODE_REMOVED_FOR_EVER &&
            !node_id_equal(node->id, server->node_id)) {
            (void)printf("Removed from the cluster: %.*s\n", (int)node->name.len, (const char *)node->name.data);
            rc = node_remove(server, node, e);
        }
    }
    return rc;
}

/*
 * Nobody can tell whether this voter was up to date. If it was not, it is like a backup: shards have moved since, and repair by its
 * records would free them. It would also give out session and version ids a second time, and erase the copies of newer KMS keys.
 */
static enum errc history_resume(struct server *server, struct restore_origin origin, struct error *e)
{
    enum restore_state state = RESTORE_FINISHED;
    if (restore_origin_note(server, origin, e) != ERRC_OK ||
        key_copies_restore_begin(&server->context, KEY_RESTORE_OF_RECOVERY, e) != ERRC_OK ||
        restore_state_get(server, &state, e) != ERRC_OK ||
        restore_state_put(server, state == RESTORE_AWAITS_OPERATOR ? state : RESTORE_AWAITS_DISKS, e) != ERRC_OK) {
        return e->code;
    }
    const struct meta_command command = { .type = META_CMD_HISTORY_RESUME, .history_resume = { env_wall_ms(server->env) } };
    uint8_t outcome = META_OK;
    const enum errc rc = meta_call_outcome(&server->context, &command, &outcome, e);
    if (rc == ERRC_UNSUPPORTED) { /* in the middle of an upgrade, the salvage still follows moved shards */
        error_clear(e);
        return ERRC_OK;
    }
    return rc;
}

enum errc cluster_step_recover(struct server *server, struct error *e)
{
    bool commit = server->options.accepts_data_loss;
    struct voter_recovery found;
    enum errc rc = cluster_voter_data_take(server, e);
    rc = rc == ERRC_OK ? voter_folders_recover(server, e) : rc;
    rc = rc == ERRC_OK ? cluster_voter_recover(server, commit, &found, e) : rc;
    if (rc == ERRC_OK) {
        (void)printf("The log of '%s' goes to term %llu, index %llu.\n" OTHER_SOURCES_WARNING, server->options.data,
                     (unsigned long long)found.term, (unsigned long long)found.last_index);
    }
    if (rc == ERRC_OK && !commit) {
        return error_set(e, ERRC_INVALID,
                         "nothing was changed: if no voter that is left has a greater term or index, and the majority is lost for good, "
                         "add --i-accept-data-loss");
    }
    server->cluster->identity.epoch = rpc_epoch_next(server->cluster->identity.epoch, env_wall_ms(server->env));
    rc = rc == ERRC_OK ? cluster_voter_alone(server, e) : rc;
    rc = rc == ERRC_OK ? cluster_voter_open(server, false, e) : rc;
    if (rc == ERRC_OK) {
        rc = history_resume(server, (struct restore_origin){ { .index = found.last_index, .term = found.term }, RESTORE_GAP_UNKNOWN }, e);
    }
    return rc == ERRC_OK ? others_remove(server, e) : rc;
}

void cluster_recover_print(const struct server *server)
{
    const struct process_identity *identity = &server->cluster->identity;
    (void)printf("Voter '%s' is now the only voter. Delete the data of the voters that were lost; they must never run again.\n",
                 identity->name);
    if (process_files_are_supervised(server)) {
        (void)printf("Start the machines as usual. They add voters by themselves.\n");
    } else {
        (void)printf("Start it:  cairn metadata --data %s --listen %s\n"
                     "Then let other voters join: 'cairn token create --role metadata', 'cairn metadata promote'.\n",
                     server->options.data, identity->address);
    }
    (void)printf(
        "Repair is paused until a salvage has run, which starts once every disk is online or marked as failed.\n"
        "Then run 'cairn recovery finish'. It brings back newer objects if this voter was behind, and resumes scheduled backups.\n");
}
