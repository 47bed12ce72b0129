/*
 * Members of the quorum, one change at a time (RPC_RAFT_MEMBER, at the leader): a stand-by comes, becomes a voter, goes.
 *
 * Asked again for what is so already, the answer is OK. A stand-by becomes a voter only when it has nearly the whole log:
 * until then the majority that it takes part in could not commit. For the same reason none goes while the others are no majority.
 */
#include "metadata/voter/voter_member.h"

#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"

#include <stdio.h>
#include <string.h>

#define BEHIND_MAX 64 /* entries */
#define PROMOTION_RETRY_NS UINT64_C(1000000000) /* a request within this time repeats the previous one */
#define MAP_ARENA_BYTES (4u << 20) /* a limit */

void member_request_encode(struct enc *enc, const struct member_request *in)
{
    enc_u8(enc, in->change);
    enc_u64(enc, in->id);
    enc_bytes(enc, slice_str(in->node));
}

enum errc member_request_decode(struct slice bytes, struct member_request *ret)
{
    struct dec dec = dec_of(bytes);
    *ret = (struct member_request){ .change = dec_u8(&dec) };
    ret->id = dec_u64(&dec);
    struct slice node = dec_bytes(&dec);
    if (!dec_done(&dec) || ret->change < MEMBER_ADD || ret->change > MEMBER_REMOVE || ret->id == 0 ||
        node.len >= sizeof(ret->node)) {
        return ERRC_CORRUPT;
    }
    (void)snprintf(ret->node, sizeof(ret->node), "%.*s", (int)node.len, (const char *)node.data);
    return ERRC_OK;
}

static unsigned voter_count(const struct raft_core_members *members)
{
    unsigned count = 0;
    for (unsigned i = 0; i < members->count; i++) {
        count += members->list[i].votes ? 1 : 0;
    }
    return count;
}

/* DENIED: the map has the node as removed. It was started anew before the map said so, and would be a member that no list names. */
static enum errc node_check(struct voter *voter, const char *text, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_NODES };
    struct meta_cluster_reply map;
    struct node_id id;
    struct arena arena;
    struct enc question = ENC_INIT;
    struct enc answer = ENC_INIT;
    arena_init(&arena, MAP_ARENA_BYTES);
    meta_query_encode(&question, &query);
    enum errc rc = voter_query_own(voter, enc_slice(&question), &answer, e);
    if (rc == ERRC_OK && meta_cluster_reply_decode(enc_slice(&answer), &arena, &map) != ERRC_OK) {
        rc = error_set(e, ERRC_CORRUPT, "the cluster map is malformed");
    }
    const struct meta_node *node = rc == ERRC_OK && id_from_hex(text, strlen(text), id.bytes) ? meta_cluster_node(&map, id) : NULL;
    if (node != NULL && node->state == META_NODE_REMOVED_FOR_EVER) {
        rc = error_set(e, ERRC_DENIED, "this process was removed from the cluster: join with an empty --data");
    }
    enc_free(&answer);
    enc_free(&question);
    arena_done(&arena);
    return rc;
}

/* EXISTS: it is so already. */
static enum errc add(struct voter *voter, struct raft_core_members *members, unsigned at, const struct member_request *request,
                     struct error *e)
{
    if (at < members->count) {
        return strcmp(members->list[at].node, request->node) == 0 ? ERRC_EXISTS
                                                                  : error_set(e, ERRC_CONFLICT, "that member id belongs to another node");
    }
    if (members->count == RAFT_MEMBERS_MAX) {
        return error_set(e, ERRC_LIMIT, "there are %u members already", RAFT_MEMBERS_MAX);
    }
    enum errc rc = node_check(voter, request->node, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct raft_core_member *member = &members->list[members->count++];
    *member = (struct raft_core_member){ .id = request->id };
    memcpy(member->node, request->node, sizeof(member->node));
    return ERRC_OK;
}

/* An older answer proves nothing: the stand-by may have died since. So the first request is always refused, and callers repeat it. */
static bool has_answered_since_request(struct voter *voter, uint64_t id)
{
    const struct voter_peer *peer = voter_peer_find(voter, id);
    if (peer == NULL) {
        return false;
    }
    struct voter_promotion *promotion = &voter->promotions[peer - voter->raft.others];
    uint64_t now_ns = voter_lease_clock_ns(voter);
    if (promotion->id != id || now_ns - promotion->asked_ns > PROMOTION_RETRY_NS) {
        *promotion = (struct voter_promotion){ id, now_ns };
    }
    return peer->acked_ns > promotion->asked_ns;
}

static enum errc promote(struct voter *voter, struct raft_core_members *members, unsigned at, struct error *e)
{
    if (at == members->count) {
        return error_set(e, ERRC_NOT_FOUND, "the node is not a standby");
    }
    if (members->list[at].votes) {
        return ERRC_EXISTS;
    }
    if (voter_count(members) == RAFT_VOTERS_MAX) {
        return error_set(e, ERRC_LIMIT, "there are %u voters already", RAFT_VOTERS_MAX);
    }
    uint64_t match = raft_core_match(voter->raft.core, members->list[at].id);
    /* However much of the log it has: what it once confirmed does not age, and a voter that nobody reaches stops the others. */
    if (match == 0 || !has_answered_since_request(voter, members->list[at].id)) {
        return error_set(e, ERRC_UNAVAILABLE, "the node does not answer the leader: check that it is running, then try again");
    }
    if (voter_member_condition(voter, members->list[at].id) == VOTER_STALLED) {
        return error_set(e, ERRC_UNAVAILABLE, "the node answers, but stores no changes: check its disk, then try again");
    }
    if (match + BEHIND_MAX < voter->window.next) {
        return error_set(e, ERRC_UNAVAILABLE, "the node is %llu entries behind: try again when it has caught up",
                         (unsigned long long)(voter->window.next - 1 - match));
    }
    members->list[at].votes = true;
    return ERRC_OK;
}

/* raft counts majorities by the new members from the moment on in which it takes them: without one of these neither the change nor
 * anything after it could be decided, and nobody could take it back. */
static enum errc rest_check(struct voter *voter, const struct raft_core_members *rest, struct error *e)
{
    unsigned voters = voter_count(rest);
    unsigned current = 0;
    for (unsigned i = 0; i < rest->count; i++) {
        const struct raft_core_member *member = &rest->list[i];
        current += member->votes && voter_condition_keeps_up(voter_member_condition(voter, member->id));
    }
    return 2 * current > voters ? ERRC_OK
                                : error_set(e, ERRC_UNAVAILABLE,
                                            "only %u of the %u voters that would be left are online and up to date: start the others "
                                            "first, or remove those that are lost",
                                            current, voters);
}

static enum errc remove_member(struct voter *voter, struct raft_core_members *members, unsigned at, struct error *e)
{
    if (at == members->count) {
        return ERRC_EXISTS;
    }
    if (members->list[at].id == voter->dirs.state.raft_id) {
        return voter_yield(voter) ? error_set(e, ERRC_UNAVAILABLE, "the node is the leader and must transfer leadership first: try again")
                                  : error_set(e, ERRC_CONFLICT, "no other voter can take over as leader");
    }
    memmove(&members->list[at], &members->list[at + 1], (members->count - at - 1) * sizeof(members->list[0]));
    members->count--;
    return rest_check(voter, members, e);
}

static enum errc change(struct voter *voter, const struct member_request *request, struct rpc_call *call)
{
    struct raft_core_members members;
    struct enc data = ENC_INIT;
    unsigned at = 0;
    raft_core_members(voter->raft.core, &members);
    if (members.index == 0) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "another membership change is in progress");
    }
    for (unsigned i = 0; i < members.count; i++) { /* the first voter's log began before anybody needed its name */
        if (members.list[i].id == voter->dirs.state.raft_id && voter->node[0] != '\0') {
            memcpy(members.list[i].node, voter->node, sizeof(members.list[i].node));
        }
    }
    while (at < members.count && members.list[at].id != request->id) {
        at++;
    }
    enum errc rc = request->change == MEMBER_ADD ? add(voter, &members, at, request, &call->error)
                   : request->change == MEMBER_PROMOTE ? promote(voter, &members, at, &call->error)
                                                       : remove_member(voter, &members, at, &call->error);
    uint64_t index = voter->window.next;
    rc = rc == ERRC_OK ? raft_core_change(&members, &data, &call->error) : rc;
    rc = rc == ERRC_OK ? voter_submit(voter, RAFT_CORE_CHANGE, &data, &call->error) : rc;
    enc_free(&data);
    if (rc == ERRC_OK) { /* answered when it is applied */
        call->next = NULL;
        window_calls_put(&voter->window, index, call, 1);
    }
    return rc;
}

void voter_on_member(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    struct member_request request;
    if (!voter->lead.leading || voter->life.dead || voter->lead.yields || voter->peers == NULL ||
        voter->applied.index < voter->lead.ready_index) {
        voter_refuse(voter, call);
        return;
    }
    enum errc rc = member_request_decode(call->head, &request);
    rc = rc == ERRC_OK ? change(voter, &request, call) : error_set(&call->error, rc, "the request is malformed");
    if (rc != ERRC_OK) {
        rpc_call_finish(call, rc == ERRC_EXISTS ? ERRC_OK : rc);
    }
    voter_advance(voter);
}
