/*
 *   a run:   takes groups from the agenda's most urgent queue, several at a time, until its work is used up or that queue is empty
 *   a turn:  one page of one group; for an extent: MARK it, or give it to the pool
 */
#include "upkeep/repair_walk.h"

#include "common/base/mem.h"
#include "upkeep/walk_agenda.h"

#define PAGE_EXTENTS     256
#define WALK_ARENA_BYTES (4u << 20)
#define RUN_WORK_MAX     512 /* marks and pages of a run, times the pool's scale; a move counts as many */
#define MOVE_WORK        16
#define TURN_MARKS_MAX   16 /* proposed together; also the page of a group that has much to do */
#define TURN_MOVES_MAX   4
#define SECOND_NS        UINT64_C(1000000000)
#define AGAIN_NS         (3600 * SECOND_NS)  /* shards that became misplaced although neither map nor disk states changed */
#define AGAIN_ROW_NS     (SECOND_NS / 10000) /* and longer by this for each extent, so that a large cluster is not read all the time */
#define LEFT_NS          (10 * SECOND_NS)    /* what could not be done is tried again */
#define LATE_NS          (30 * SECOND_NS)    /* what was placed by an older view, and committed behind the walk, is found then */

struct walk_mark {
    struct walk_turn *turn;
    struct meta_op op;
    unsigned shards;
};

struct walk_turn {
    struct list node;
    struct repair_walk *walk;
    struct walk_cursor *cursor;
    struct meta_op op;
    struct arena arena;
    unsigned page_count, page_at;
    unsigned mark_count, move_count;
    struct walk_mark marks[TURN_MARKS_MAX];
    unsigned pending; /* the query, or marks */
};

struct walk_run {
    enum walk_queue queue;
    struct list turns;
    unsigned turn_count;
    unsigned work; /* that is left */
    bool canceled, failed, useful;
    bool waits; /* for room in the pool */
};

struct repair_walk {
    struct repair_walk_config config;
    struct walk_agenda agenda;
    struct walk_run run;
    bool anew;           /* the next run begins with all groups */
    bool under_way;      /* groups were queued, and they or their moves have not ended */
    bool changed;        /* some group is due for a retry because it changed */
    uint64_t health;     /* of the map, as the agenda has seen it */
    uint64_t changed_ns; /* when it was last seen to differ */
    uint64_t retry_ns;   /* 0: not planned */
    uint64_t all_ns;     /* when all groups are read again */
    unsigned moves;      /* in the pool */
    struct repair_walk_counts counts;
};

static void run_advance(struct repair_walk *walk);

static uint64_t now_ns(const struct repair_walk *walk)
{
    return env_now_ns(walk->config.store->env);
}

static void work_take(struct repair_walk *walk, unsigned work)
{
    walk->run.work -= work < walk->run.work ? work : walk->run.work;
}

/* ---- the schedule ---- */

/* A retry does not wait for the routine reading, which can take hours. */
static void walk_settle(struct repair_walk *walk)
{
    const enum walk_queue next = walk_agenda_next(&walk->agenda);
    const bool has_ended = next == WALK_QUEUE_COUNT && walk->moves == 0;
    if (!walk->under_way || walk->run.turn_count > 0 || (!has_ended && next != WALK_ROUTINE)) {
        return;
    }
    if (walk->agenda.has_leftovers || walk->changed) {
        const uint64_t due_ns = now_ns(walk) + (walk->agenda.has_leftovers ? LEFT_NS : LATE_NS);
        walk->retry_ns = walk->retry_ns != 0 && walk->retry_ns < due_ns ? walk->retry_ns : due_ns;
    }
    if (has_ended) {
        walk->under_way = false;
        walk->counts.walks++;
        walk->counts.walking = walk->agenda.has_leftovers;
    }
}

static void walk_begin(struct repair_walk *walk, enum walk_reason reason)
{
    walk_agenda_fill(&walk->agenda, reason);
    walk->under_way = true;
    walk->counts.walking = true;
}

static void retry_begin(struct repair_walk *walk)
{
    walk->retry_ns = 0;
    walk_begin(walk, WALK_FOR_RETRY);
    if (now_ns(walk) - walk->changed_ns >= LATE_NS) {
        walk->changed = false;
        walk_agenda_forget_changes(&walk->agenda);
    }
}

static void walk_schedule(struct repair_walk *walk)
{
    const uint64_t health = cluster_map_health(walk->config.store->map) + cluster_map_disk_returns(walk->config.store->map);
    if (health != walk->health) {
        walk->health = health;
        walk->changed = true;
        walk->changed_ns = now_ns(walk);
        walk_begin(walk, WALK_FOR_CHANGE);
    }
    if (walk->anew || (!walk->under_way && now_ns(walk) >= walk->all_ns)) {
        walk->anew = false;
        walk->all_ns = now_ns(walk) + AGAIN_NS;
        walk_begin(walk, WALK_FOR_ALL);
    }
    if (walk->retry_ns != 0 && now_ns(walk) >= walk->retry_ns && walk_agenda_next(&walk->agenda) >= WALK_ROUTINE) {
        retry_begin(walk);
    }
}

/* ---- one extent ---- */

static void mark_done(struct meta_op *op)
{
    struct walk_mark *mark = op->data;
    struct repair_walk *walk = mark->turn->walk;
    if (op->status == ERRC_OK) {
        walk->run.useful = true;
        walk->counts.marked += mark->shards;
    } else {
        walk_agenda_retry(&walk->agenda, mark->turn->cursor->group);
    }
    meta_op_release(op);
    if (--mark->turn->pending == 0) {
        run_advance(walk);
    }
}

static void mark(struct walk_turn *turn, struct extent_id extent, uint32_t shards)
{
    const struct meta_command command = { .type = META_CMD_EXTENT_MISSING, .extent_missing = { extent, shards } };
    struct walk_mark *mark = &turn->marks[turn->mark_count++];
    mark->turn = turn;
    mark->shards = (unsigned)__builtin_popcount(shards);
    turn->pending++;
    work_take(turn->walk, 1);
    meta_op_init(&mark->op, turn->walk->config.executor, NULL, mark_done, mark);
    meta_propose(turn->walk->config.store->meta, &mark->op, &command);
}

static void move(struct walk_turn *turn, const struct extent *extent)
{
    struct repair_walk *walk = turn->walk;
    turn->move_count++;
    work_take(walk, MOVE_WORK);
    if (rebuild_pool_add(walk->config.pool, walk->agenda.balance ? REBUILD_BALANCE : REBUILD_EMPTY, extent)) {
        walk->moves++;
    } else {
        walk_agenda_retry(&walk->agenda, extent->group); /* what it is there for may not be all */
    }
}

/* False: it has to wait for room in the pool. Marks that no rebuild could help are not set: the shards may come back. */
static bool extent_take(struct walk_turn *turn, const struct extent *extent)
{
    struct repair_walk *walk = turn->walk;
    struct cluster_map_stand stand = cluster_map_stand(walk->config.store->map, extent);
    /* An extent that waits for a disk is not rebalanced: the new places may be needed for its repair. */
    uint32_t misplaced = (walk->agenda.balance && stand.offline == 0) || stand.is_crowded ? stand.misplaced : 0;
    if ((stand.lost & ~extent->missing) != 0) {
        if ((unsigned)__builtin_popcount(stand.lost | extent->missing) <= extent->code.m) {
            mark(turn, extent->id, stand.lost & ~extent->missing);
        } else {
            walk_agenda_retry(&walk->agenda, extent->group);
        }
        return true;
    }
    if (walk->run.queue == WALK_MARK || ((stand.leaving | misplaced) == 0 && !stand.is_crowded)) {
        return true;
    }
    bool repair_first = rebuild_comes_first(walk->config.store->map, extent);
    bool possible = !repair_first && rebuild_possible(walk->config.store->map, extent, stand.leaving, misplaced);
    if (repair_first || (!possible && (stand.leaving != 0 || stand.is_crowded))) {
        walk_agenda_retry(&walk->agenda, extent->group);
    }
    if (possible && !rebuild_pool_has_room(walk->config.pool)) {
        return false;
    }
    if (possible) {
        move(turn, extent);
    }
    return true;
}

/* ---- turns ---- */

static void page_done(struct meta_op *op)
{
    struct walk_turn *turn = op->data;
    turn->pending = 0;
    turn->page_count = op->status == ERRC_OK ? op->repair.count : 0;
    turn->walk->run.failed |= op->status != ERRC_OK;
    run_advance(turn->walk);
}

static void turn_begin(struct repair_walk *walk, struct walk_cursor *cursor)
{
    const struct meta_query query = { .type = META_QRY_GROUP_EXTENTS,
                                      .from = cursor->group,
                                      .extent = cursor->after,
                                      .limit = cursor->dense ? TURN_MARKS_MAX : PAGE_EXTENTS };
    struct walk_turn *turn = mem_zalloc(sizeof(*turn));
    turn->walk = walk;
    turn->cursor = cursor;
    turn->pending = 1;
    list_append(&walk->run.turns, &turn->node);
    walk->run.turn_count++;
    work_take(walk, 1);
    arena_init(&turn->arena, WALK_ARENA_BYTES);
    meta_op_init(&turn->op, walk->config.executor, &turn->arena, page_done, turn);
    meta_query(walk->config.store->meta, &turn->op, &query);
}

/* False: it has to wait for room in the pool. */
static bool turn_take(struct walk_turn *turn)
{
    const struct walk_run *run = &turn->walk->run;
    while (!run->canceled && turn->page_at < turn->page_count && turn->mark_count < TURN_MARKS_MAX && turn->move_count < TURN_MOVES_MAX) {
        if (!extent_take(turn, &turn->op.repair.extents[turn->page_at])) {
            return false;
        }
        turn->cursor->after = turn->op.repair.extents[turn->page_at++].id;
    }
    return true;
}

/* Only an empty page is a group's last: rows that were deleted meanwhile make one shorter. */
static void turn_end(struct walk_turn *turn)
{
    struct repair_walk *walk = turn->walk;
    if (turn->op.status != ERRC_OK || turn->page_count > 0) {
        turn->cursor->dense = turn->mark_count + turn->move_count > 0;
        list_append(&walk->agenda.queues[walk->run.queue], &turn->cursor->node);
    }
    walk->all_ns += walk->run.queue == WALK_ROUTINE ? turn->page_at * AGAIN_ROW_NS : 0;
    walk->run.turn_count--;
    list_remove(&turn->node);
    meta_op_release(&turn->op);
    arena_done(&turn->arena);
    mem_free(turn);
}

/* ---- runs ---- */

static void turns_advance(struct walk_run *run)
{
    run->waits = false;
    for (struct list *node = run->turns.next; node != &run->turns;) {
        struct walk_turn *turn = container_of(node, struct walk_turn, node);
        node = node->next;
        if (!turn_take(turn)) {
            run->waits = true;
        } else if (turn->pending == 0) {
            turn_end(turn);
        }
    }
}

/* The routine reading takes one page at a time, to leave the metadata to clients. */
static void turns_begin(struct repair_walk *walk)
{
    struct walk_run *run = &walk->run;
    struct list *queue = &walk->agenda.queues[run->queue];
    const unsigned most = run->queue == WALK_ROUTINE && walk->moves == 0 ? 1 : 2 * rebuild_pool_scale(walk->config.pool) - 1;
    while (!run->canceled && !run->failed && run->work > 0 && run->turn_count < most && !list_empty(queue)) {
        turn_begin(walk, container_of(list_pop(queue), struct walk_cursor, node));
    }
}

static void run_end(struct repair_walk *walk)
{
    const struct walk_run *run = &walk->run;
    const bool more = run->canceled || walk_agenda_next(&walk->agenda) != WALK_QUEUE_COUNT;
    walk_settle(walk);
    walk->config.over(walk->config.data, more && !run->failed, run->useful);
}

static void run_advance(struct repair_walk *walk)
{
    walk->run.canceled |= walk->config.may != NULL && !walk->config.may(walk->config.may_data);
    turns_advance(&walk->run);
    turns_begin(walk);
    if (walk->run.turn_count == 0) {
        run_end(walk);
    }
}

/* ---- interface ---- */

struct repair_walk *repair_walk_new(const struct repair_walk_config *config)
{
    struct repair_walk *walk = mem_zalloc(sizeof(*walk));
    walk->config = *config;
    walk->all_ns = now_ns(walk) + AGAIN_NS;
    walk_agenda_init(&walk->agenda, config->store->map);
    return walk;
}

void repair_walk_free(struct repair_walk *walk)
{
    walk_agenda_done(&walk->agenda);
    mem_free(walk);
}

void repair_walk_balance(struct repair_walk *walk, bool balance)
{
    if (walk->agenda.balance != balance) {
        walk->agenda.balance = balance;
        walk->anew = true;
        walk->run.canceled = true;
        rebuild_pool_cancel_moves(walk->config.pool);
    }
}

void repair_walk_run(struct repair_walk *walk)
{
    walk_schedule(walk);
    const enum walk_queue queue = walk_agenda_next(&walk->agenda);
    const unsigned scale = queue == WALK_ROUTINE ? 1 : rebuild_pool_scale(walk->config.pool);
    walk->run = (struct walk_run){ .queue = queue, .work = RUN_WORK_MAX * scale };
    list_init(&walk->run.turns);
    if (queue == WALK_QUEUE_COUNT) {
        run_end(walk);
    } else {
        run_advance(walk);
    }
}

void repair_walk_wake(struct repair_walk *walk)
{
    if (walk->run.waits) {
        run_advance(walk);
    }
}

void repair_walk_moved(struct repair_walk *walk, const struct extent *extent, const struct extent_rebuild_result *result)
{
    if (result != NULL && result->status == ERRC_OK) {
        walk->counts.moved_bytes += result->bytes_written;
        walk->counts.moved_shards += result->moved_shards;
        if (cluster_map_stand(walk->config.store->map, extent).is_crowded) {
            walk_agenda_retry(&walk->agenda, extent->group); /* one move may not have been enough */
        }
    } else if (result != NULL) {
        walk_agenda_retry(&walk->agenda, extent->group);
        walk->counts.failed += result->status != ERRC_CONFLICT && result->status != ERRC_CANCELED;
    }
    walk->moves--;
    walk_settle(walk);
}

void repair_walk_cancel(struct repair_walk *walk)
{
    walk->run.canceled = true;
    rebuild_pool_look(walk->config.pool); /* wakes it */
}

struct repair_walk_counts repair_walk_counts(const struct repair_walk *walk)
{
    return walk->counts;
}
