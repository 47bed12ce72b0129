#include "server/cluster/fork_watch.h"

#include "common/base/for_each.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/kms/key_copies.h"
#include "server/cluster/cluster.h"
#include "server/cluster/restore_state.h"

#include <string.h>

/* Each record ends all write sessions. If two groups of voters run at once, the storage nodes disprove each of them in turn. */
#define RECORD_AGAIN_MS 60000

enum errc fork_history_read(const struct service_context *process, struct history *ret, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(process, &call, META_SETTING_HISTORY, e);
    if (history_decode(call.op.setting.value, ret) != ERRC_OK) {
        return error_set(e, ERRC_CORRUPT, "the history of the metadata is damaged");
    }
    return rc;
}

static bool differs(const struct voter_member_status *member, struct node_id *ret_node)
{
    return member->condition == VOTER_FORKED && id_from_hex(member->node, strlen(member->node), ret_node->bytes);
}

static enum errc fork_record(struct server *server, const struct history *history, struct meta_history_put put, struct error *e)
{
    uint8_t outcome = META_OK;
    put.wall_ms = env_wall_ms(server->env);
    if ((!history->is_forked && key_copies_restore_begin(&server->context, KEY_RESTORE_OF_FORK, e) != ERRC_OK) ||
        meta_call_outcome(&server->context, &(struct meta_command){ .type = META_CMD_HISTORY_PUT, .history_put = put }, &outcome, e) !=
            ERRC_OK) {
        return e->code;
    }
    if (outcome == META_OK) {
        char witness[ID_HEX_BYTES];
        id_hex(put.node.bytes, witness);
        LOG_ERROR(log_event("history_forked"), log_text("witness", witness),
                  log_text("note", "voters were rolled back, and acknowledged changes are missing: run 'cairn status'"));
    }
    return ERRC_OK;
}

static enum errc proofs_record(struct server *server, const struct voter_status *status, struct error *e)
{
    struct history history;
    struct node_id node;
    if (fork_history_read(&server->context, &history, e) != ERRC_OK) {
        return e->code;
    }
    FOR_EACH_OF (member, status->members, status->member_count) {
        if (differs(member, &node) && !history_has_keeper(&history, node)) {
            return fork_record(server, &history, (struct meta_history_put){ .step = META_HISTORY_VOTER_DIFFERS, .node = node }, e);
        }
    }
    const struct voter_fork_proof *proof = &status->fork_proof;
    const bool was_just_recorded = history.is_forked && env_wall_ms(server->env) - history.era < RECORD_AGAIN_MS;
    if (proof->mark.nonce == 0 || was_just_recorded) {
        return ERRC_OK;
    }
    return fork_record(server, &history,
                       (struct meta_history_put){ .step = META_HISTORY_DISK_DIFFERS, .mark = proof->mark, .node = proof->node }, e);
}

/* A salvage ends the fork before it changes the state, so reading them in this order never asks for it twice. */
static enum errc salvage_ask(struct server *server, struct error *e)
{
    enum restore_state state = RESTORE_FINISHED;
    struct history history;
    if (restore_state_get(server, &state, e) != ERRC_OK || fork_history_read(&server->context, &history, e) != ERRC_OK) {
        return e->code;
    }
    return history.is_forked && state != RESTORE_AWAITS_OPERATOR ? restore_state_put(server, RESTORE_AWAITS_OPERATOR, e) : ERRC_OK;
}

void fork_watch_look(struct server *server)
{
    struct voter_status *status = mem_alloc(sizeof(*status));
    struct error e = ERROR_INIT;
    struct node_id node;
    voter_status(server->voter, status);
    bool is_due = status->is_forked || status->fork_proof.mark.nonce != 0;
    FOR_EACH_OF (member, status->members, status->member_count) {
        is_due = is_due || differs(member, &node);
    }
    if (is_due && status->level >= LEVEL_HISTORY && (proofs_record(server, status, &e) != ERRC_OK || salvage_ask(server, &e) != ERRC_OK)) {
        LOG_WARN(log_event("topology_not_changed"), log_text("what", "a fork of the history"), log_error_of(&e));
    }
    mem_free(status);
}

bool fork_watch_sees(struct server *server, struct node_id voter, enum voter_condition condition)
{
    struct voter_status *status = mem_alloc(sizeof(*status));
    char id[ID_HEX_BYTES];
    bool is_seen = false;
    id_hex(voter.bytes, id);
    voter_status(server->voter, status);
    FOR_EACH_OF (member, status->members, status->member_count) {
        is_seen = is_seen || (member->condition == condition && strcmp(member->node, id) == 0);
    }
    mem_free(status);
    return is_seen;
}

static bool may_be_unread(struct server *server, const struct history *history, struct node_id voter)
{
    if (history_has_keeper(history, voter)) {
        return history->is_forked;
    }
    return (history->lead_count > 0 && fork_watch_sees(server, voter, VOTER_FORKED)) ||
           (history->is_forked && fork_watch_sees(server, voter, VOTER_OFFLINE));
}

enum errc fork_watch_allow_removal(struct server *server, struct node_id voter, struct error *e)
{
    struct history history;
    if (fork_history_read(&server->context, &history, e) != ERRC_OK) {
        return e->code;
    }
    if (may_be_unread(server, &history, voter)) {
        return error_set(e, ERRC_CONFLICT,
                         "this voter may have changes that the cluster has lost: run 'cairn metadata salvage' first, with --partial if its "
                         "data is gone");
    }
    return ERRC_OK;
}
