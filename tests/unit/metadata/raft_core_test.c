/*
 * Three cores in one process, their messages carried by hand as bytes: late, out of order, twice or never, by seed;
 * voters lose what was not durable and start again. What one commits all commit; a term has one leader.
 * CORE_SEEDS=n runs more of them.
 */
#include "metadata/voter/raft_core.h"

#include "common/base/mem.h"
#include "tests/lib/machine_fixture.h"
#include "tests/sim/lib/seed_loop.h"

#include <raft.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#define VOTERS 3
#define LOG_MAX 4096
#define FLIGHT_MAX 256
#define VALUE_BYTES 8
#define STEPS 3000

struct stored {
    uint64_t term;
    uint8_t type;
    size_t len;
    uint8_t bytes[256];
};

struct peer {
    struct raft_core *core;
    struct stored *log; /* [1..last] */
    uint64_t last, durable, commit, term, vote, timeout;
    bool leader;
};

struct flight {
    uint64_t to;
    struct enc bytes;
};

struct world {
    struct peer peers[VOTERS];
    struct flight flights[FLIGHT_MAX];
    unsigned flight_count;
    uint64_t now, random, value;
    struct stored *committed;
    uint64_t committed_last;
    uint64_t leader_of[LOG_MAX]; /* by term */
    bool lossy;
    unsigned cuts, leaders, restarts;
};

static const uint64_t ids[VOTERS] = { 11, 12, 13 };
static const struct raft_core_members members = { 1, VOTERS, { { 11, true, "a" }, { 12, true, "b" }, { 13, true, "c" } } };

static uint64_t draw(struct world *w, uint64_t below)
{
    return (fixture_random(&w->random) >> 20) % below;
}

static void committed_check(struct world *w, struct peer *p, uint64_t commit)
{
    assert_true(commit >= p->commit && commit <= p->last);
    for (uint64_t i = p->commit + 1; i <= commit; i++) {
        if (i > w->committed_last) {
            w->committed[i] = p->log[i];
            w->committed_last = i;
        }
        assert_int_equal(w->committed[i].term, p->log[i].term);
        assert_int_equal(w->committed[i].len, p->log[i].len);
        assert_memory_equal(w->committed[i].bytes, p->log[i].bytes, p->log[i].len);
    }
    p->commit = commit;
}

static void message_send(struct world *w, struct peer *p, const struct core_message *from)
{
    struct core_message message = *from;
    struct raft_core_entry entries[RAFT_MESSAGE_ENTRIES_MAX];
    unsigned copies = !w->lossy ? 1 : draw(w, 8) == 0 ? 0 : draw(w, 8) == 0 ? 2 : 1;
    assert_int_not_equal(message.kind, CORE_SNAPSHOT);
    assert_true(message.entry_count <= RAFT_MESSAGE_ENTRIES_MAX);
    for (unsigned i = 0; i < message.entry_count; i++) {
        const struct stored *entry = &p->log[message.index + 1 + i];
        assert_true(message.index + 1 + i <= p->last);
        entries[i] = (struct raft_core_entry){ entry->term, entry->type, slice_of(entry->bytes, entry->len) };
    }
    message.entries = entries;
    for (; copies > 0 && w->flight_count < FLIGHT_MAX; copies--) {
        struct flight *flight = &w->flights[w->flight_count++];
        *flight = (struct flight){ message.to, ENC_INIT };
        core_message_encode(&message, &flight->bytes);
    }
}

static void update_take(struct world *w, struct peer *p, const struct raft_core_update *u, struct slice own,
                        const struct core_message *in)
{
    p->term = u->term;
    p->vote = u->vote;
    p->timeout = u->timeout_ms;
    if (u->append_index != 0) {
        assert_int_equal(u->append_cuts, u->append_index <= p->last);
        assert_true(u->append_index > p->commit && u->append_index <= p->last + 1);
        w->cuts += u->append_cuts;
        p->durable = p->durable < u->append_index ? p->durable : u->append_index - 1;
        p->last = u->append_index + u->append_count - 1;
        assert_true(p->last < LOG_MAX);
        for (unsigned i = 0; i < u->append_count; i++) {
            struct stored *entry = &p->log[u->append_index + i];
            const struct raft_core_entry *from = u->append_received ? &in->entries[u->append_skip + i] : NULL;
            struct slice data = from != NULL ? from->data : own;
            *entry = (struct stored){ from != NULL ? from->term : u->append_term,
                                      from != NULL ? from->type : u->append_type, data.len, { 0 } };
            assert_true(data.len <= sizeof(entry->bytes));
            if (data.len > 0) {
                memcpy(entry->bytes, data.data, data.len);
            }
        }
        assert_true(!u->append_received || u->append_skip + u->append_count == in->entry_count);
    }
    if (u->leader && !p->leader) {
        uint64_t *leader = &w->leader_of[u->term % LOG_MAX];
        assert_true(*leader == 0 || *leader == ids[p - w->peers]);
        *leader = ids[p - w->peers];
        w->leaders++;
    }
    p->leader = u->leader;
    for (unsigned i = 0; i < u->message_count; i++) {
        message_send(w, p, &u->messages[i]);
    }
    committed_check(w, p, u->commit_index);
}

static void peer_open(struct world *w, unsigned at)
{
    struct peer *p = &w->peers[at];
    struct error e = ERROR_INIT;
    struct raft_core_update update;
    struct raft_core_entry *entries = mem_zalloc(p->last * sizeof(*entries));
    for (uint64_t i = 1; i <= p->last; i++) {
        entries[i - 1] = (struct raft_core_entry){ p->log[i].term, p->log[i].type,
                                                   slice_of(p->log[i].bytes, p->log[i].len) };
    }
    const struct raft_core_start start = { .now_ms = w->now, .id = ids[at], .members = &members,
        .seed = (unsigned)draw(w, 1u << 30), .term = p->term, .vote = p->vote, .first_index = 1, .count = p->last,
        .entries = entries };
    p->leader = false;
    p->commit = 0;
    assert_int_equal(raft_core_open(&start, &p->core, &update, &e), ERRC_OK);
    mem_free(entries);
    update_take(w, p, &update, slice_of(NULL, 0), NULL);
}

static void world_open(struct world *w, uint64_t seed)
{
    struct error e = ERROR_INIT;
    struct enc first = ENC_INIT;
    memset(w, 0, sizeof(*w));
    w->random = seed * 7919 + 1;
    w->now = 1000;
    w->lossy = true;
    w->committed = mem_zalloc(LOG_MAX * sizeof(*w->committed));
    assert_int_equal(raft_core_change(&members, &first, &e), ERRC_OK);
    for (unsigned i = 0; i < VOTERS; i++) {
        struct peer *p = &w->peers[i];
        p->log = mem_zalloc(LOG_MAX * sizeof(*p->log));
        p->log[1] = (struct stored){ 1, RAFT_CORE_CHANGE, first.len, { 0 } };
        assert_true(first.len <= sizeof(p->log[1].bytes));
        memcpy(p->log[1].bytes, first.data, first.len);
        p->last = p->durable = 1;
        p->term = 1;
        peer_open(w, i);
    }
    enc_free(&first);
}

static void deliver(struct world *w)
{
    unsigned at = (unsigned)draw(w, w->flight_count);
    struct flight flight = w->flights[at];
    struct peer *p = &w->peers[flight.to - ids[0]];
    struct core_message in;
    struct raft_core_entry *entries = NULL;
    struct raft_core_update update;
    struct error e = ERROR_INIT;
    w->flights[at] = w->flights[--w->flight_count];
    assert_int_equal(core_message_decode(enc_slice(&flight.bytes), &in, &entries, &e), ERRC_OK);
    assert_int_equal(raft_core_receive(p->core, w->now, &in, &update, &e), ERRC_OK);
    update_take(w, p, &update, slice_of(NULL, 0), &in);
    mem_free(entries);
    enc_free(&flight.bytes);
}

static void submit(struct world *w, struct peer *p)
{
    uint8_t bytes[VALUE_BYTES];
    struct error e = ERROR_INIT;
    struct raft_core_update update;
    w->value++;
    memcpy(bytes, &w->value, sizeof(bytes));
    enum errc rc = raft_core_submit(p->core, w->now, RAFT_CORE_COMMAND, slice_of(bytes, sizeof(bytes)), &update, &e);
    assert_int_equal(rc, p->leader ? ERRC_OK : ERRC_UNAVAILABLE);
    if (rc == ERRC_OK) {
        update_take(w, p, &update, slice_of(bytes, sizeof(bytes)), NULL);
    }
}

static void persist(struct world *w, struct peer *p)
{
    struct error e = ERROR_INIT;
    struct raft_core_update update;
    if (p->durable < p->last) {
        p->durable = p->last;
        assert_int_equal(raft_core_persisted(p->core, w->now, p->durable, &update, &e), ERRC_OK);
        update_take(w, p, &update, slice_of(NULL, 0), NULL);
    }
}

static void tick(struct world *w)
{
    struct error e = ERROR_INIT;
    struct raft_core_update update;
    w->now += 10 + draw(w, 40);
    for (unsigned i = 0; i < VOTERS; i++) {
        struct peer *p = &w->peers[i];
        if (w->now >= p->timeout) {
            assert_int_equal(raft_core_timeout(p->core, w->now, &update, &e), ERRC_OK);
            update_take(w, p, &update, slice_of(NULL, 0), NULL);
        }
    }
}

static void restart(struct world *w, unsigned at)
{
    struct peer *p = &w->peers[at];
    raft_core_close(p->core);
    p->last = p->durable;
    w->restarts++;
    peer_open(w, at);
}

static void turn(struct world *w)
{
    struct peer *p = &w->peers[draw(w, VOTERS)];
    uint64_t what = draw(w, 20);
    if (what < 10 && w->flight_count > 0) {
        deliver(w);
    } else if (what < 13) {
        persist(w, p);
    } else if (what < 15 && (p->leader || w->lossy)) {
        submit(w, p);
    } else if (what == 15 && w->lossy && draw(w, 20) == 0) {
        restart(w, (unsigned)(p - w->peers));
    } else {
        tick(w);
    }
}

static void calm_converges(struct world *w)
{
    uint64_t before = w->committed_last;
    bool equal = false;
    w->lossy = false;
    for (unsigned i = 0; i < 20000 && !equal; i++) {
        while (w->flight_count > 0) {
            deliver(w);
        }
        for (unsigned k = 0; k < VOTERS; k++) {
            persist(w, &w->peers[k]);
            if (w->peers[k].leader && w->committed_last <= before + 1) {
                submit(w, &w->peers[k]);
            }
        }
        tick(w);
        equal = w->committed_last > before + 1;
        for (unsigned k = 0; k < VOTERS; k++) {
            equal = equal && w->peers[k].commit == w->committed_last && w->peers[k].last == w->committed_last;
        }
    }
    assert_true(equal);
}

static void world_close(struct world *w)
{
    for (unsigned i = 0; i < w->flight_count; i++) {
        enc_free(&w->flights[i].bytes);
    }
    for (unsigned i = 0; i < VOTERS; i++) {
        raft_core_close(w->peers[i].core);
        mem_free(w->peers[i].log);
    }
    mem_free(w->committed);
}

static bool has_done_enough(const struct seed_loop *loop, unsigned cuts, unsigned leaders, unsigned restarts)
{
    return loop->count < 100 || (cuts > 0 && restarts > 0 && leaders > loop->run_count);
}

static void what_one_commits_all_commit(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_CORE, 1, 200);
    unsigned cuts = 0, leaders = 0, restarts = 0;
    struct world *w = mem_zalloc(sizeof(*w));
    while (seed_loop_next_until(&loop, has_done_enough(&loop, cuts, leaders, restarts))) {
        world_open(w, loop.seed);
        for (unsigned i = 0; i < STEPS; i++) {
            turn(w);
        }
        calm_converges(w);
        cuts += w->cuts;
        leaders += w->leaders;
        restarts += w->restarts;
        world_close(w);
    }
    print_message("%lu seeds: %u leaders, %u suffixes cut, %u restarts\n", (unsigned long)loop.run_count, leaders, cuts, restarts);
    assert_true(has_done_enough(&loop, cuts, leaders, restarts));
    mem_free(w);
}

/* Until `done`: nothing is lost, everybody writes at once. */
static void calm_until(struct world *w, bool (*done)(const struct world *w))
{
    w->lossy = false;
    for (unsigned i = 0; !done(w); i++) {
        assert_true(i < 20000);
        while (w->flight_count > 0) {
            deliver(w);
        }
        for (unsigned k = 0; k < VOTERS; k++) {
            persist(w, &w->peers[k]);
        }
        tick(w);
    }
}

static struct peer *leader_of(const struct world *w)
{
    struct peer *leader = NULL;
    for (unsigned k = 0; k < VOTERS; k++) {
        const struct peer *p = &w->peers[k];
        leader = p->leader && (leader == NULL || p->term > leader->term) ? (struct peer *)(uintptr_t)p : leader;
    }
    return leader;
}

static bool all_is_committed(const struct world *w)
{
    bool all = leader_of(w) != NULL;
    for (unsigned k = 0; k < VOTERS; k++) {
        all = all && w->peers[k].term == leader_of(w)->term && w->peers[k].commit == leader_of(w)->last;
    }
    return all;
}

/* Two changes that were made in different terms, each without an entry of its own term before it, may leave two majorities that
 * share nobody. libraft sees to that entry only where something is uncommitted. */
static void a_new_leader_changes_no_members_at_once(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    struct raft_core_members fewer = members;
    struct raft_core_update update;
    struct enc data = ENC_INIT;
    struct error e = ERROR_INIT;
    fewer.count--;
    assert_int_equal(raft_core_change(&fewer, &data, &e), ERRC_OK);
    world_open(w, 1);
    calm_until(w, all_is_committed);
    struct peer *before = leader_of(w);
    assert_int_equal(raft_core_transfer(before->core, w->now, 0, &update, &e), ERRC_OK);
    update_take(w, before, &update, slice_of(NULL, 0), NULL);
    while (leader_of(w) == before) {
        deliver(w);
    }
    calm_until(w, all_is_committed);
    struct peer *now = leader_of(w);
    assert_ptr_not_equal(now, before);
    assert_int_equal(raft_core_submit(now->core, w->now, RAFT_CORE_CHANGE, enc_slice(&data), &update, &e), ERRC_UNAVAILABLE);
    submit(w, now);
    error_clear(&e);
    assert_int_equal(raft_core_submit(now->core, w->now, RAFT_CORE_CHANGE, enc_slice(&data), &update, &e), ERRC_UNAVAILABLE);
    calm_until(w, all_is_committed);
    error_clear(&e);
    assert_int_equal(raft_core_submit(now->core, w->now, RAFT_CORE_CHANGE, enc_slice(&data), &update, &e), ERRC_OK);
    enc_free(&data);
    world_close(w);
    mem_free(w);
}

/* ---- who frees what ---- */

#define BLOCKS_MAX 4096

/* All of libraft's memory. Nothing else may be given to its free(). */
struct heap {
    void *blocks[BLOCKS_MAX];
    unsigned count;
    unsigned foreign; /* freed, and not of this heap, or no more */
};

static void *heap_keep(struct heap *heap, void *block)
{
    assert_non_null(block);
    assert_true(heap->count < BLOCKS_MAX);
    heap->blocks[heap->count++] = block;
    return block;
}

static bool heap_forget(struct heap *heap, const void *block)
{
    unsigned i = 0;
    while (i < heap->count && heap->blocks[i] != block) {
        i++;
    }
    if (block == NULL || i == heap->count) {
        heap->foreign += block != NULL;
        return false;
    }
    heap->blocks[i] = heap->blocks[--heap->count];
    return true;
}

static void *heap_malloc(void *data, size_t size)
{
    return heap_keep(data, malloc(size));
}

static void *heap_calloc(void *data, size_t count, size_t size)
{
    return heap_keep(data, calloc(count, size));
}

static void *heap_realloc(void *data, void *block, size_t size)
{
    void *old = heap_forget(data, block) ? block : NULL;
    return heap_keep(data, realloc(old, size));
}

static void *heap_aligned_alloc(void *data, size_t alignment, size_t size)
{
    return heap_keep(data, aligned_alloc(alignment, size));
}

static void heap_free(void *data, void *block)
{
    if (heap_forget(data, block)) {
        free(block);
    }
}

static void heap_aligned_free(void *data, size_t alignment, void *block)
{
    (void)alignment;
    heap_free(data, block);
}

/* The members as they are, once more, to the end: each voter is told that they are committed. */
static void members_again(struct world *w)
{
    struct raft_core_update update;
    struct raft_core_members now;
    struct enc data = ENC_INIT;
    struct error e = ERROR_INIT;
    struct peer *leader = leader_of(w);
    assert_int_equal(raft_core_change(&members, &data, &e), ERRC_OK);
    assert_int_equal(raft_core_submit(leader->core, w->now, RAFT_CORE_CHANGE, enc_slice(&data), &update, &e), ERRC_OK);
    update_take(w, leader, &update, enc_slice(&data), NULL);
    uint64_t index = leader->last;
    calm_until(w, all_is_committed);
    for (unsigned k = 0; k < VOTERS; k++) {
        struct peer *p = &w->peers[k];
        assert_int_equal(raft_core_changed(p->core, w->now, index, enc_slice(&data), &now, &update, &e), ERRC_OK);
        update_take(w, p, &update, slice_of(NULL, 0), NULL);
    }
    enc_free(&data);
}

static void entries_make(struct world *w, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        submit(w, leader_of(w));
        calm_until(w, all_is_committed);
        if (i % 10 == 0) {
            members_again(w);
        }
    }
}

/*
 * Builds of libraft under one file name differ in who frees an entry's batch. Ours are never libraft's to free, and what it allocates
 * for an entry it lets go of: after a thousand entries it has as many blocks as after a hundred, and none at the end.
 */
static void libraft_frees_its_own_memory_only(void **state)
{
    (void)state;
    struct heap *heap = mem_zalloc(sizeof(*heap));
    struct raft_heap functions = { heap, heap_malloc, heap_free, heap_calloc, heap_realloc, heap_aligned_alloc, heap_aligned_free };
    struct world *w = mem_zalloc(sizeof(*w));
    raft_heap_set(&functions);
    world_open(w, 5);
    for (unsigned i = 0; i < STEPS; i++) { /* votes, barriers, entries that are replaced, restarts */
        turn(w);
    }
    calm_converges(w);
    calm_until(w, all_is_committed);
    entries_make(w, 100);
    unsigned count = heap->count;
    entries_make(w, 1000);
    assert_int_equal(heap->count, count);
    world_close(w);
    raft_heap_set_default();
    assert_int_equal(heap->count, 0);
    assert_int_equal(heap->foreign, 0);
    mem_free(w);
    mem_free(heap);
}

/* ---- one core alone, told by hand ---- */

static struct raft_core *follower_open(const struct raft_core_entry *entries, size_t count, struct raft_core_update *ret_update)
{
    struct raft_core *core = NULL;
    struct error e = ERROR_INIT;
    const struct raft_core_start start = { .now_ms = 1000, .id = ids[0], .members = &members, .seed = 1, .term = 2,
                                           .first_index = 1, .count = count, .entries = entries };
    assert_int_equal(raft_core_open(&start, &core, ret_update, &e), ERRC_OK);
    return core;
}

static void tell(struct raft_core *core, const struct core_message *message, struct raft_core_update *ret_update)
{
    struct error e = ERROR_INIT;
    assert_int_equal(raft_core_receive(core, 1010, message, ret_update, &e), ERRC_OK);
}

/* Voters break their word to a leader for whom that leader named, and for no longer than its term. */
static void a_named_candidate_may_disturb_once(void **state)
{
    (void)state;
    struct enc first = ENC_INIT;
    struct error e = ERROR_INIT;
    struct raft_core_update update;
    assert_int_equal(raft_core_change(&members, &first, &e), ERRC_OK);
    const struct raft_core_entry entry = { 1, RAFT_CORE_CHANGE, enc_slice(&first) };
    struct raft_core *core = follower_open(&entry, 1, &update);
    const struct core_message heartbeat = { .kind = CORE_APPEND, .from = ids[1], .to = ids[0], .term = 2, .index = 1,
                                            .index_term = 1, .commit = 1 };
    const struct core_message named = { .kind = CORE_TIMEOUT_NOW, .from = ids[1], .to = ids[0], .term = 2, .index = 1,
                                        .index_term = 1 };
    tell(core, &heartbeat, &update);
    tell(core, &named, &update);
    assert_int_equal(update.message_count, VOTERS - 1);
    assert_int_equal(update.messages[0].kind, CORE_VOTE);
    assert_int_equal(update.messages[0].term, 3);
    assert_true(update.messages[0].disrupt);
    assert_int_equal(raft_core_timeout(core, update.timeout_ms, &update, &e), ERRC_OK); /* nobody has answered */
    assert_int_equal(update.message_count, VOTERS - 1);
    assert_int_equal(update.messages[0].term, 4);
    assert_false(update.messages[0].disrupt);
    raft_core_close(core);
    enc_free(&first);
}

#define FOURTH 14

/* The log that the two tests below begin with: 11, 12, 13; then 14 comes as a stand-by; then it votes. */
static void changes_make(struct enc data[3], struct raft_core_entry entries[3])
{
    struct error e = ERROR_INIT;
    for (unsigned i = 0; i < 3; i++) {
        struct raft_core_members changed = members;
        if (i > 0) {
            changed.list[changed.count++] = (struct raft_core_member){ FOURTH, i == 2, "d" };
        }
        data[i] = (struct enc)ENC_INIT;
        assert_int_equal(raft_core_change(&changed, &data[i], &e), ERRC_OK);
        entries[i] = (struct raft_core_entry){ i == 0 ? 1 : 2, RAFT_CORE_CHANGE, enc_slice(&data[i]) };
    }
}

/* Another leader has no third entry: the members are those of the second again. */
static void third_is_replaced(struct raft_core *core)
{
    struct raft_core_update update;
    struct raft_core_members now;
    const struct raft_core_entry barrier = { 3, RAFT_CORE_BARRIER, slice_of(NULL, 0) };
    const struct core_message append = { .kind = CORE_APPEND, .from = ids[2], .to = ids[0], .term = 3, .index = 2,
                                         .index_term = 2, .commit = 2, .entry_count = 1, .entries = &barrier };
    tell(core, &append, &update);
    assert_true(update.append_cuts);
    raft_core_members(core, &now);
    assert_int_equal(now.count, VOTERS + 1);
    assert_int_equal(now.list[VOTERS].id, FOURTH);
    assert_false(now.list[VOTERS].votes);
}

static void two_changes_may_wait_to_be_applied(void **state)
{
    (void)state;
    struct enc data[3];
    struct raft_core_entry entries[3];
    struct error e = ERROR_INIT;
    struct raft_core_update update;
    struct raft_core_members applied;
    changes_make(data, entries);
    struct raft_core *core = follower_open(entries, 1, &update);
    for (unsigned i = 1; i < 3; i++) {
        const struct core_message append = { .kind = CORE_APPEND, .from = ids[1], .to = ids[0], .term = 2, .index = i,
                                             .index_term = entries[i - 1].term, .commit = i, .entry_count = 1,
                                             .entries = &entries[i] };
        tell(core, &append, &update);
    }
    assert_int_equal(raft_core_persisted(core, 1020, 3, &update, &e), ERRC_OK);
    assert_int_equal(raft_core_changed(core, 1030, 2, entries[1].data, &applied, &update, &e), ERRC_OK);
    assert_int_equal(applied.index, 2);
    assert_int_equal(applied.count, VOTERS + 1);
    assert_false(applied.list[VOTERS].votes);
    third_is_replaced(core);
    raft_core_close(core);
    for (unsigned i = 0; i < 3; i++) {
        enc_free(&data[i]);
    }
}

static void a_start_knows_the_last_change_but_one(void **state)
{
    (void)state;
    struct enc data[3];
    struct raft_core_entry entries[3];
    struct raft_core_update update;
    changes_make(data, entries);
    struct raft_core *core = follower_open(entries, 3, &update);
    third_is_replaced(core);
    raft_core_close(core);
    for (unsigned i = 0; i < 3; i++) {
        enc_free(&data[i]);
    }
}

static void every_torn_message_is_refused(void **state)
{
    (void)state;
    const struct raft_core_entry entries[] = { { 3, RAFT_CORE_COMMAND, slice_of("abc", 3) },
                                               { 4, RAFT_CORE_BARRIER, slice_of(NULL, 0) } };
    const struct core_message message = { .kind = CORE_APPEND, .from = 1, .to = 2, .term = 4, .index = 9,
        .index_term = 3, .commit = 8, .entry_count = 2, .entries = entries };
    struct enc enc = ENC_INIT;
    struct core_message back;
    struct raft_core_entry *got = NULL;
    struct error e = ERROR_INIT;
    core_message_encode(&message, &enc);
    for (size_t len = 0; len < enc.len; len++) {
        e = (struct error)ERROR_INIT;
        assert_int_not_equal(core_message_decode(slice_of(enc.data, len), &back, &got, &e), ERRC_OK);
        assert_null(got);
    }
    e = (struct error)ERROR_INIT;
    assert_int_equal(core_message_decode(enc_slice(&enc), &back, &got, &e), ERRC_OK);
    assert_int_equal(back.entry_count, 2);
    assert_int_equal(back.commit, 8);
    assert_memory_equal(got[0].data.data, "abc", 3);
    mem_free(got);
    enc_free(&enc);
}

/* A leader that cannot read the next entries sends an empty APPEND with its commit index, also to a follower with a stale tail. */
static void an_empty_append_commits_and_confirms_no_stale_entry(void **state)
{
    (void)state;
    struct enc change = ENC_INIT;
    struct raft_core *core = NULL;
    struct raft_core_update update;
    assert_int_equal(raft_core_change(&members, &change, NULL), ERRC_OK);
    const struct raft_core_entry entries[] = { { 1, RAFT_CORE_CHANGE, enc_slice(&change) },
                                               { 2, RAFT_CORE_COMMAND, slice_str("agreed") },
                                               { 2, RAFT_CORE_COMMAND, slice_str("stale") } };
    const struct raft_core_start start = { .id = ids[0], .term = 2, .first_index = 1, .count = 3, .entries = entries };
    assert_int_equal(raft_core_open(&start, &core, &update, NULL), ERRC_OK);
    const struct core_message append = {
        .kind = CORE_APPEND, .from = ids[1], .to = ids[0], .term = 3, .index = 2, .index_term = 2, .commit = 100
    };
    assert_int_equal(raft_core_receive(core, 1, &append, &update, NULL), ERRC_OK);
    assert_int_equal(update.commit_index, 2);
    assert_int_equal(update.message_count, 1);
    assert_int_equal(update.messages[0].index, 2);
    raft_core_close(core);
    enc_free(&change);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(libraft_frees_its_own_memory_only),
        cmocka_unit_test(what_one_commits_all_commit),
        cmocka_unit_test(a_new_leader_changes_no_members_at_once),
        cmocka_unit_test(a_named_candidate_may_disturb_once),
        cmocka_unit_test(two_changes_may_wait_to_be_applied),
        cmocka_unit_test(a_start_knows_the_last_change_but_one),
        cmocka_unit_test(an_empty_append_commits_and_confirms_no_stale_entry),
        cmocka_unit_test(every_torn_message_is_refused),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
