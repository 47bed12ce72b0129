/*
 * Between raft's core and the other voters: messages in and out, and raft's clock. What it decided goes to the log (voter_log.c) and to
 * who leads (voter_lead.c).
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"

#include <string.h>

#define NS_PER_MS 1000000u
#define MESSAGE_BYTES (1u << 20)       /* entries of one message, unless one alone is larger */
#define MESSAGE_ENTRIES     32               /* libraft has no more under way */
#define PEER_BYTES_MAX (32u << 20)     /* under way to one voter; above, entries wait for the next heartbeat */
#define PEER_CALLS_MAX 256
#define UNWRITTEN_BYTES_MAX (64u << 20)           /* taken from a leader and not durable yet; above, it is told to slow down */
#define UNAPPLIED_BYTES_MAX (128u << 20)          /* likewise: a follower that catches up can write faster than it applies */
#define REFUSES_NS          UINT64_C(10000000000) /* late refusals are long over, and voters that restarted have what is committed */

/* One message on its way. */
struct voter_send {
    struct rpc_call call;
    struct enc head;
    struct voter *voter;
    struct voter_send *next; /* held */
    uint64_t to, term, sent_ns;
    uint8_t kind;
};

static uint64_t now_ms(struct voter *voter)
{
    return env_now_ns(voter->env) / NS_PER_MS;
}

static bool hard_state_durable(const struct voter *voter)
{
    const struct mirror_state *state = &voter->dirs.state;
    return voter->log.phase != PHASE_FENCING && state->term == voter->raft.hard_term && state->vote == voter->raft.hard_vote;
}

static struct voter_peer *peer_find(struct voter *voter, uint64_t id)
{
    for (unsigned i = 0; i < voter->raft.other_count; i++) {
        if (voter->raft.others[i].id == id) {
            return &voter->raft.others[i];
        }
    }
    return NULL;
}

const struct voter_peer *voter_peer_find(struct voter *voter, uint64_t id)
{
    return peer_find(voter, id);
}

void voter_peers_forget(struct voter *voter)
{
    for (unsigned i = 0; i < voter->raft.other_count; i++) {
        voter->raft.others[i].acked_ns = 0;
        voter->raft.others[i].refuses_ns = 0;
    }
}

static void difference_note(struct voter *voter, struct voter_peer *peer)
{
    if (peer == NULL) {
        return;
    }
    if (!voter_peer_differs(voter, peer->id)) {
        voter_event(voter, "metadata_history_differs", "",
                    "this voter and another have committed different changes, because voters were rolled back: keep the data of both");
    }
    peer->differs_ns = env_now_ns(voter->env);
}

/* ---- out ---- */

static void on_sent(struct rpc_call *call)
{
    struct voter_send *send = container_of(call, struct voter_send, call);
    struct voter *voter = send->voter;
    struct voter_peer *peer = peer_find(voter, send->to);
    struct dec dec = dec_of(enc_slice(&call->reply));
    uint64_t term = dec_u64(&dec);
    const unsigned answer = dec_u8(&dec); /* 0: not taken; else 1 + enum voter_room */
    bool taken = answer != 0;
    struct voter_spread spread = { .mirrors = 0 };
    if (dec_left(&dec) > 0) {
        spread.mirrors = dec_u8(&dec);
        spread.mirrors_missing = dec_u8(&dec);
        spread.fatal_disks = dec_u8(&dec);
    }
    if (peer != NULL) {
        peer->bytes -= send->head.len;
        peer->calls--;
    }
    if (call->status == ERRC_OK && dec_done(&dec) && taken && send->kind == CORE_APPEND && term == send->term && term == voter->lead.term &&
        voter->lead.leading && peer != NULL && peer->acked_ns < send->sent_ns) {
        peer->acked_ns = send->sent_ns;
        peer->room = answer <= VOTER_ROOM_EXHAUSTED ? (enum voter_room)(answer - 1) : VOTER_ROOM_EXHAUSTED;
        peer->spread = spread;
        voter_lease_update(voter);
    }
    if (call->status == ERRC_CONFLICT && !voter->closing.begun) {
        difference_note(voter, peer);
    }
    voter->raft.sends--;
    rpc_call_release(call);
    enc_free(&send->head);
    mem_free(send);
    if (voter->closing.begun) {
        voter_advance(voter);
    }
}

const char *voter_member_node(const struct voter *voter, uint64_t id, struct raft_core_members *members)
{
    raft_core_members(voter->raft.core, members);
    for (unsigned i = 0; i < members->count; i++) {
        if (members->list[i].id == id) {
            return members->list[i].node;
        }
    }
    return NULL;
}

const char *voter_node_of(const struct voter *voter, uint64_t id, struct raft_core_members *members)
{
    const char *node = voter_member_node(voter, id, members);
    if (node != NULL || id == 0) {
        return node;
    }
    if (id == voter->raft.caller.id) {
        return voter->raft.caller.node;
    }
    return id == voter->raft.candidate.id ? voter->raft.candidate.node : NULL;
}

/* NULL: there is no more room. Peers that are members no more give theirs up once nothing is under way to them. */
static struct voter_peer *peer_get(struct voter *voter, uint64_t id)
{
    struct voter_peer *peer = peer_find(voter, id);
    struct raft_core_members members;
    for (unsigned i = 0; peer == NULL && i < voter->raft.other_count; i++) {
        if (voter->raft.others[i].calls == 0 && voter_member_node(voter, voter->raft.others[i].id, &members) == NULL) {
            peer = &voter->raft.others[i];
            *peer = (struct voter_peer){ .id = id };
        }
    }
    if (peer == NULL && voter->raft.other_count < RAFT_MEMBERS_MAX) {
        peer = &voter->raft.others[voter->raft.other_count++];
        *peer = (struct voter_peer){ .id = id };
    }
    return peer;
}

static void send_free(struct voter_send *send)
{
    enc_free(&send->head);
    mem_free(send);
}

/* What cannot be sent is dropped: raft sends again. */
static void send_start(struct voter *voter, struct voter_send *send)
{
    struct raft_core_members members;
    struct voter_peer *peer = peer_get(voter, send->to);
    const char *node = voter_node_of(voter, send->to, &members);
    struct rpc_channel *channel = node != NULL ? voter->peers->channel(voter->peers_data, node) : NULL;
    if (peer == NULL || channel == NULL || peer->calls >= PEER_CALLS_MAX ||
        (peer->bytes > 0 && peer->bytes + send->head.len > PEER_BYTES_MAX)) {
        send_free(send);
        return;
    }
    peer->calls++;
    peer->bytes += send->head.len;
    voter->raft.sends++;
    send->sent_ns = voter_lease_clock_ns(voter);
    send->call.method = RPC_RAFT_MESSAGE;
    send->call.head = enc_slice(&send->head);
    send->call.deadline_ns = env_now_ns(voter->env) + 2 * voter->election_ms * NS_PER_MS;
    send->call.order = send->to;
    send->call.reply_to = voter->executor;
    send->call.done = on_sent;
    rpc_call_start(channel, &send->call);
}

void voter_messages_flush(struct voter *voter)
{
    while (voter->raft.held_first != NULL && hard_state_durable(voter)) {
        struct voter_send *send = voter->raft.held_first;
        voter->raft.held_first = send->next;
        send_start(voter, send);
    }
}

static void messages_drop(struct voter *voter)
{
    while (voter->raft.held_first != NULL) {
        struct voter_send *send = voter->raft.held_first;
        voter->raft.held_first = send->next;
        send_free(send);
    }
}

static void hold(struct voter *voter, const struct core_message *message)
{
    struct voter_send *send = mem_zalloc(sizeof(*send));
    send->voter = voter;
    send->to = message->to;
    send->term = message->term;
    send->kind = message->kind;
    struct core_message marked = *message;
    marked.mark = voter_history_mark(voter);
    core_message_encode(&marked, &send->head);
    if (voter->raft.held_first != NULL) {
        voter->raft.held_last->next = send;
    } else {
        voter->raft.held_first = send;
    }
    voter->raft.held_last = send;
}

/* Gives the message entries from its index on, up to `end`. False: the next one is not available. */
static bool append_fill(struct voter *voter, struct core_message *message, uint64_t end, struct raft_core_entry *entries, struct enc *read)
{
    size_t bytes = 0;
    for (uint64_t index = message->index + 1; index < end && message->entry_count < MESSAGE_ENTRIES; index++) {
        const unsigned at = message->entry_count;
        if (!voter_catchup_entry(voter, message->to, index, &entries[at], &read[at])) {
            return false;
        }
        if (bytes > 0 && bytes + entries[at].data.len > MESSAGE_BYTES) {
            break;
        }
        bytes += entries[at].data.len + 1;
        message->entry_count++;
    }
    return true;
}

/* The entries that the core named, in as many messages as their bytes ask for: each stands behind the one before. If some are not
 * available, the follower refuses the next message, and the core names them again. */
static void append_hold(struct voter *voter, const struct core_message *named)
{
    struct raft_core_entry entries[MESSAGE_ENTRIES];
    struct core_message message = *named;
    const uint64_t end = named->index + 1 + named->entry_count;
    /* No follower's state is newer than the leader's: a query here would not see what one there has seen. */
    message.commit = named->commit < voter->applied.index ? named->commit : voter->applied.index;
    message.needed = voter_retention_needed(voter);
    message.entries = entries;
    for (;;) {
        struct enc read[MESSAGE_ENTRIES] = { ENC_INIT };
        message.entry_count = 0;
        const bool is_available = append_fill(voter, &message, end, entries, read);
        hold(voter, &message);
        for (unsigned i = 0; i <= message.entry_count && i < MESSAGE_ENTRIES; i++) {
            enc_free(&read[i]);
        }
        message.index += message.entry_count;
        if (!is_available || message.entry_count == 0 || message.index + 1 == end) {
            return;
        }
        message.index_term = entries[message.entry_count - 1].term;
    }
}

/* ---- what raft decided ---- */

static void timer_follow(struct voter *voter, uint64_t timeout_ms)
{
    uint64_t now = now_ms(voter);
    timer_stop(voter->executor, &voter->raft.timer);
    timer_start(voter->executor, &voter->raft.timer, timeout_ms > now ? timeout_ms - now : 1);
}

void voter_core_take(struct voter *voter, const struct raft_core_update *update, const struct core_message *received, struct enc *own)
{
    struct voter_raft *raft = &voter->raft;
    raft->hard_term = update->term;
    raft->hard_vote = update->vote;
    if (raft->hard_term != voter->dirs.state.term || raft->hard_vote != voter->dirs.state.vote) {
        voter_fence_ask(voter);
    }
    voter_lead_let_go(voter, update); /* the same update may replace its entries */
    if (update->append_index != 0) {
        voter_log_take(voter, update, received, own);
    }
    for (unsigned i = 0; i < update->message_count; i++) {
        if (update->messages[i].kind == CORE_APPEND) {
            append_hold(voter, &update->messages[i]);
        } else {
            hold(voter, &update->messages[i]);
        }
    }
    raft->commit_index = update->commit_index > raft->commit_index ? update->commit_index : raft->commit_index;
    voter_lead_follow(voter, update);
    voter_progress_follow(voter);
    if (voter->peers != NULL) {
        timer_follow(voter, update->timeout_ms);
    }
    voter_lease_update(voter);
    voter_messages_flush(voter);
}

enum errc voter_submit(struct voter *voter, uint8_t type, struct enc *data, struct error *e)
{
    struct raft_core_update update;
    uint64_t index = voter->window.next;
    enum errc rc = raft_core_submit(voter->raft.core, now_ms(voter), type, enc_slice(data), &update, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    ASSERT(update.append_index == index && update.append_count == 1);
    voter_core_take(voter, &update, NULL, data);
    return ERRC_OK;
}

void voter_entries_durable(struct voter *voter, uint64_t index)
{
    struct raft_core_update update;
    struct error e = ERROR_INIT;
    if (raft_core_persisted(voter->raft.core, now_ms(voter), index, &update, &e) != ERRC_OK) {
        voter_die(voter, e.text);
    } else {
        voter_core_take(voter, &update, NULL, NULL);
    }
}

/* The members as they are now are part of the next generation, which is durable before the log that says so is cut. */
void voter_change_applied(struct voter *voter, uint64_t index)
{
    const struct voter_entry *entry = window_at(&voter->window, index);
    struct raft_core_update update;
    struct error e = ERROR_INIT;
    ASSERT(entry != NULL);
    if (raft_core_changed(voter->raft.core, now_ms(voter), index, enc_slice(&entry->data), &voter->raft.members, &update, &e) != ERRC_OK) {
        voter_die(voter, e.text);
        return;
    }
    voter_fence_ask(voter);
    voter_core_take(voter, &update, NULL, NULL);
}

/* A change that the state had before this start: raft reads it from the log and does not know that it was applied. */
void voter_change_settle(struct voter *voter)
{
    uint64_t index = voter->peers != NULL && voter->raft.core != NULL ? raft_core_change_pending(voter->raft.core) : 0;
    if (index > 0 && index <= voter->applied.index && index <= voter->raft.commit_index && !voter->life.dead) {
        voter_change_applied(voter, index);
    }
}

/* ---- opening ---- */

enum errc voter_raft_open(struct voter *voter, const struct raft_core_start *start, struct error *e)
{
    struct raft_core_update *update = &voter->raft.first_update;
    *update = (struct raft_core_update){ .commit_index = 0 };
    enum errc rc = raft_core_open(start, &voter->raft.core, update, e);
    update->message_count = 0; /* they are lost: raft sends others */
    voter->raft.commit_index = update->commit_index;
    voter->raft.members = voter->dirs.state.members;
    voter_lead_open(voter);
    return rc;
}

void voter_raft_close(struct voter *voter)
{
    messages_drop(voter);
    voter_catchup_close(voter);
    raft_core_close(voter->raft.core);
    voter->raft.core = NULL;
}

/* ---- time ---- */

static void on_raft_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct voter *voter = container_of(timer, struct voter, raft.timer);
    struct raft_core_update update;
    struct error e = ERROR_INIT;
    if (voter->life.dead || voter->raft.core == NULL || voter_yields_to_disks(voter)) {
        return;
    }
    /* Nobody took the lead in time, and whoever was named may still do so at any time: this one never leads on in this term.
     * Without heartbeats the others elect one of them; and raft, which hears of nobody, follows again after an election's
     * time: a majority may need this voter's vote. */
    bool silent = voter->lead.leading && voter->lead.yields && !voter->closing.begun && voter->lead.yield_done == NULL;
    if (raft_core_timeout(voter->raft.core, now_ms(voter), &update, &e) != ERRC_OK) {
        voter_die(voter, e.text);
    } else {
        update.message_count = silent ? 0 : update.message_count;
        voter_core_take(voter, &update, NULL, NULL);
    }
    voter_advance(voter);
}

void voter_raft_begin(struct voter *voter)
{
    voter->raft.timer.task.run = on_raft_timer;
    voter->raft.votes_from_ns = env_now_ns(voter->env) + voter->election_ms * NS_PER_MS / 10 * 11;
    if (voter->peers != NULL) {
        timer_start(voter->executor, &voter->raft.timer, 1);
    }
    voter_compare_begin(voter);
    voter_lease_update(voter);
    voter_core_take(voter, &voter->raft.first_update, NULL, NULL);
}

void voter_raft_end(struct voter *voter)
{
    messages_drop(voter);
    if (voter->peers != NULL) {
        timer_stop(voter->executor, &voter->raft.timer);
        voter_compare_end(voter);
        voter_lead_end(voter);
    }
}

/*
 * A follower whose log lost its end (metadata/README.md, "Consensus") refuses what stands behind an entry that it had confirmed. To
 * this leader's core that is a late refusal of long ago, and the follower gets nothing more; the next leader asks anew what it has.
 */
static void refusal_look(struct voter *voter, const struct core_message *message)
{
    struct voter_peer *peer = peer_find(voter, message->from);
    uint64_t now_ns = env_now_ns(voter->env);
    if (message->kind != CORE_APPEND_RESULT || !voter->lead.leading || message->term != voter->lead.term || peer == NULL ||
        message->rejected > raft_core_match(voter->raft.core, peer->id)) {
        return;
    }
    if (message->rejected == 0 || peer->refuses_ns == 0) {
        peer->refuses_ns = message->rejected == 0 ? 0 : now_ns;
    } else if (now_ns - peer->refuses_ns >= REFUSES_NS && !voter->lead.yields && voter_yield(voter)) {
        voter_event(voter, "metadata_follower_lost_entries", "",
                    "leadership is being transferred to another voter, which will resend the entries");
    }
}

/* ---- in ---- */

/* A voter speaks for itself only. */
static bool sender_is(const struct voter *voter, const struct rpc_call *call, uint64_t id)
{
    struct raft_core_members members;
    const char *node = voter_member_node(voter, id, &members);
    char hex[ID_HEX_BYTES];
    if (call->peer == NULL || node == NULL) { /* of this process; or one that this voter's log does not know of yet */
        return true;
    }
    id_hex(call->peer->node.bytes, hex);
    return strlen(node) != strlen(hex) || strcmp(node, hex) == 0;
}

/* This voter may lack the entry that made a leader or candidate a member, and would never get it without answering them. */
static void caller_note(struct voter *voter, const struct rpc_call *call, const struct core_message *message)
{
    bool leads = (message->kind == CORE_APPEND || message->kind == CORE_SNAPSHOT) && message->term >= voter->lead.term;
    if (leads && call->peer != NULL && message->from != voter->raft.caller.id) {
        voter->raft.caller.id = message->from;
        id_hex(call->peer->node.bytes, voter->raft.caller.node);
    }
    if (message->kind == CORE_VOTE && call->peer != NULL) {
        voter->raft.candidate.id = message->from;
        id_hex(call->peer->node.bytes, voter->raft.candidate.node);
    }
}

static bool vote_is_early(struct voter *voter, const struct core_message *message)
{
    return message->kind == CORE_VOTE && !message->disrupt && env_now_ns(voter->env) < voter->raft.votes_from_ns;
}

/* libraft 0.22 notes the index of a message's first entry for a change of members that stands further behind: such an
 * entry comes first, in a message of its own. */
static unsigned entries_together(const struct core_message *message, unsigned from)
{
    unsigned count = 1;
    while (from + count < message->entry_count && message->entries[from + count].type != RAFT_CORE_CHANGE) {
        count++;
    }
    return count;
}

static enum errc receive(struct voter *voter, const struct core_message *message, struct error *e)
{
    unsigned from = 0;
    do {
        struct core_message part = *message;
        struct raft_core_update update;
        if (message->entry_count > 0) {
            part.entry_count = entries_together(message, from);
            part.entries = message->entries + from;
            part.index = message->index + from;
            part.index_term = from > 0 ? message->entries[from - 1].term : message->index_term;
        }
        enum errc rc = raft_core_receive(voter->raft.core, now_ms(voter), &part, &update, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        voter_core_take(voter, &update, &part, NULL);
        from += part.entry_count;
    } while (from < message->entry_count);
    return ERRC_OK;
}

/* As the heartbeat that the leader might have sent instead. */
void voter_commit_hear(struct voter *voter, uint64_t index)
{
    struct error e = ERROR_INIT;
    const struct core_message heartbeat = { .kind = CORE_APPEND, .from = voter->lead.leader_id, .to = voter->dirs.state.raft_id,
                                            .term = voter->lead.term, .index = index, .index_term = voter->lead.term, .commit = index };
    if (receive(voter, &heartbeat, &e) != ERRC_OK) {
        voter_die(voter, e.text);
    }
}

void voter_commit_assume(struct voter *voter)
{
    if (voter->log.durable_index > voter->raft.commit_index) {
        voter->raft.commit_index = voter->log.durable_index;
    }
}

static uint64_t unwritten_bytes(const struct voter *voter)
{
    uint64_t bytes = 0;
    for (uint64_t index = voter->log.durable_index + 1; index < voter->window.next; index++) {
        bytes += window_at(&voter->window, index)->data.len;
    }
    return bytes;
}

static enum errc message_check(struct voter *voter, struct rpc_call *call, const struct core_message *message)
{
    /* No store: a checkpoint takes its place as soon as the last query has let go, and what came now would go with the log. */
    if (voter->life.dead || voter->raft.core == NULL || voter->peers == NULL || voter->stores.now == NULL) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not currently participating");
    }
    if (message->to != voter->dirs.state.raft_id || !sender_is(voter, call, message->from)) {
        return error_set(&call->error, ERRC_DENIED, "a message of voter %llu to voter %llu",
                         (unsigned long long)message->from, (unsigned long long)message->to);
    }
    if (voter_history_refuses(voter, message)) {
        struct voter_peer *peer = peer_get(voter, message->from);
        difference_note(voter, peer);
        if (peer != NULL && call->peer != NULL) {
            peer->refused_node = call->peer->node;
        }
        return error_set(&call->error, ERRC_CONFLICT, "this voter has another history");
    }
    if (vote_is_early(voter, message)) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "this voter started a moment ago");
    }
    const bool applies_slowly =
        (voter->applied.posted || voter->pipeline.first != NULL) && voter->window.bytes > memory_share(UNAPPLIED_BYTES_MAX, 8);
    if (message->entry_count > 0 && (applies_slowly || unwritten_bytes(voter) > memory_share(UNWRITTEN_BYTES_MAX, 16))) {
        return error_set(&call->error, ERRC_LIMIT, "too many entries are waiting for this voter's disk");
    }
    return ERRC_OK;
}

void voter_on_message(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    struct core_message message;
    struct raft_core_entry *entries = NULL;
    struct error e = ERROR_INIT;
    enum errc rc = core_message_decode(call->head, &message, &entries, &call->error);
    rc = rc == ERRC_OK ? message_check(voter, call, &message) : rc;
    if (rc == ERRC_OK) {
        caller_note(voter, call, &message);
    }
    if (rc == ERRC_OK && message.kind == CORE_SNAPSHOT && message.term >= voter->lead.term) {
        struct raft_core_members members;
        voter_fetch_begin(voter, voter_node_of(voter, message.from, &members));
    }
    if (rc == ERRC_OK) {
        refusal_look(voter, &message);
        rc = receive(voter, &message, &e);
        if (rc != ERRC_OK && rc != ERRC_UNSUPPORTED) { /* raft itself gives up: what it has does not fit the leader's */
            voter_die(voter, e.text);
        }
        (void)(rc == ERRC_OK ? rc : error_set(&call->error, rc, "%s", e.text));
    }
    if (rc == ERRC_OK) {
        enc_u64(&call->reply, voter->lead.term);
        const bool is_taken = message.kind == CORE_APPEND && message.term == voter->lead.term && !voter->lead.leading;
        enc_u8(&call->reply, (uint8_t)(is_taken ? 1 + voter_own_room(voter) : 0));
        if (is_taken) {
            voter_retention_hear(voter, message.needed);
        }
        if (is_taken && message.mark.nonce != 0) { /* so the leader has level 13 */
            const struct voter_spread spread = voter_own_spread(voter);
            enc_raw(&call->reply, (const uint8_t[]){ spread.mirrors, spread.mirrors_missing, spread.fatal_disks }, 3);
        }
    }
    mem_free(entries);
    rpc_call_finish(call, rc);
    voter_advance(voter);
}
