/*
 *   REST -> MARK (groups with disks that are given up) -> MOVE (groups with disks that leave, or spares) -> ENDING -> REST
 *   MARK, MOVE: the groups take turns, a page each; for an extent: MARK it, or give it to the pool
 *   ENDING: until the pool has ended the moves that it was given
 */
#include "upkeep/repair_walk.h"

#include "common/base/mem.h"

#define PAGE_EXTENTS 256
#define WALK_ARENA_BYTES (4u << 20)
#define GROUPS_MAX 256
#define RUN_WORK_MAX 512                          /* marks and pages of a run; a move counts as many */
#define MOVE_WORK 16
#define TURN_MARKS_MAX   16 /* proposed together; also the page of a group that has much to do */
#define TURN_MOVES_MAX   4
#define AGAIN_NS (UINT64_C(3600) * 1000000000)   /* shards that became misplaced although neither map nor disk states changed */
#define LEFT_NS (UINT64_C(10) * 1000000000)      /* what could not be done is tried again */
#define LATE_NS (UINT64_C(30) * 1000000000)      /* what was placed by an older view, and committed behind the walk, is found then */

enum walk_mode { WALK_REST, WALK_MARK, WALK_MOVE, WALK_ENDING };

struct walk_group {
    uint32_t id;
    struct extent_id after;
    bool dense; /* its last turn found something to do */
};

struct walk_mark {
    struct repair_walk *walk;
    struct meta_op op;
    unsigned shards;
};

/* One group's. */
struct walk_turn {
    bool begun;
    struct extent page[PAGE_EXTENTS];
    unsigned page_count, page_at;
    unsigned mark_count, move_count;
    struct walk_mark marks[TURN_MARKS_MAX];
    unsigned pending; /* marks */
};

struct repair_walk {
    struct repair_walk_config config;
    enum walk_mode mode;
    bool balance;
    bool anew; /* the next run begins another walk */
    bool canceled;
    bool waits;                    /* for room in the pool */
    uint64_t health;               /* of the map when the walk began */
    uint64_t again_ns;             /* at the latest */
    bool changed;                  /* the walk was begun by a change of map or health */
    bool left;                     /* something could not be done */
    struct walk_group groups[GROUPS_MAX]; /* that are not at their end */
    unsigned group_count, group_at;
    struct walk_turn turn;
    unsigned work;                 /* left of this run */
    unsigned moves;                /* in the pool */
    bool useful;
    struct meta_op op;
    struct arena arena;
    struct repair_walk_counts counts;
};

static void walk_next(struct repair_walk *walk);

static void run_end(struct repair_walk *walk, bool more)
{
    walk->config.over(walk->config.data, more, walk->useful);
}

static void work_take(struct repair_walk *walk, unsigned work)
{
    walk->work -= work < walk->work ? work : walk->work;
}

/* ---- the walk ---- */

static bool group_matters(const struct repair_walk *walk, uint32_t group)
{
    struct cluster_map_group_stand stand = cluster_map_group_stand(walk->config.store->map, group);
    return walk->mode == WALK_MARK ? stand.lost : stand.lost || stand.leaving || (stand.misplaced && walk->balance);
}

static void mode_begin(struct repair_walk *walk, enum walk_mode mode)
{
    uint32_t ids[GROUPS_MAX];
    unsigned count = cluster_map_groups(walk->config.store->map, ids, GROUPS_MAX);
    walk->mode = mode;
    walk->group_count = 0;
    walk->group_at = 0;
    for (unsigned i = 0; i < count; i++) {
        if (group_matters(walk, ids[i])) {
            walk->groups[walk->group_count++] = (struct walk_group){ .id = ids[i] };
        }
    }
}

static void walk_settle(struct repair_walk *walk)
{
    if (walk->mode != WALK_ENDING || walk->moves > 0) {
        return;
    }
    walk->mode = WALK_REST;
    walk->counts.walks++;
    walk->counts.walking = walk->left;
    walk->again_ns = env_now_ns(walk->config.store->env) + (walk->left ? LEFT_NS : walk->changed ? LATE_NS : AGAIN_NS);
    walk->changed = walk->changed && walk->left;
}

static void mode_end(struct repair_walk *walk)
{
    if (walk->mode == WALK_MARK) {
        mode_begin(walk, WALK_MOVE);
        run_end(walk, true); /* what was marked comes first */
        return;
    }
    walk->mode = WALK_ENDING;
    walk_settle(walk);
    run_end(walk, false);
}

/* ---- turns ---- */

static void page_done(struct meta_op *op)
{
    struct repair_walk *walk = op->data;
    struct walk_turn *turn = &walk->turn;
    enum errc status = op->status;
    turn->begun = status == ERRC_OK;
    turn->page_count = turn->page_at = turn->mark_count = turn->move_count = 0;
    for (uint32_t i = 0; status == ERRC_OK && i < op->repair.count && i < PAGE_EXTENTS; i++) {
        turn->page[turn->page_count++] = op->repair.extents[i];
    }
    meta_op_release(op);
    arena_done(&walk->arena);
    if (status == ERRC_OK) {
        walk_next(walk);
    } else {
        run_end(walk, false); /* from here again */
    }
}

static void turn_begin(struct repair_walk *walk)
{
    const struct walk_group *group = &walk->groups[walk->group_at];
    const struct meta_query query = {
        .type = META_QRY_GROUP_EXTENTS, .from = group->id, .extent = group->after, .limit = group->dense ? TURN_MARKS_MAX : PAGE_EXTENTS
    };
    work_take(walk, 1);
    arena_init(&walk->arena, WALK_ARENA_BYTES);
    meta_op_init(&walk->op, walk->config.executor, &walk->arena, page_done, walk);
    meta_query(walk->config.store->meta, &walk->op, &query);
}

/* Only an empty page is a group's last: rows that were deleted meanwhile make one shorter. */
static void turn_end(struct repair_walk *walk)
{
    struct walk_turn *turn = &walk->turn;
    if (turn->page_count == 0) {
        walk->groups[walk->group_at] = walk->groups[--walk->group_count];
    } else {
        walk->groups[walk->group_at++].dense = turn->mark_count + turn->move_count > 0;
    }
    walk->group_at = walk->group_at < walk->group_count ? walk->group_at : 0;
    turn->begun = false;
}

/* ---- one extent ---- */

static void mark_done(struct meta_op *op)
{
    struct walk_mark *mark = op->data;
    struct repair_walk *walk = mark->walk;
    if (op->status == ERRC_OK) {
        walk->useful = true;
        walk->counts.marked += mark->shards;
    } else {
        walk->left = true;
    }
    meta_op_release(op);
    if (--walk->turn.pending == 0) {
        walk_next(walk);
    }
}

static void mark(struct repair_walk *walk, struct extent_id extent, uint32_t shards)
{
    const struct meta_command command = { .type = META_CMD_EXTENT_MISSING, .extent_missing = { extent, shards } };
    struct walk_mark *mark = &walk->turn.marks[walk->turn.mark_count++];
    mark->walk = walk;
    mark->shards = (unsigned)__builtin_popcount(shards);
    walk->turn.pending++;
    work_take(walk, 1);
    meta_op_init(&mark->op, walk->config.executor, NULL, mark_done, mark);
    meta_propose(walk->config.store->meta, &mark->op, &command);
}

static void move(struct repair_walk *walk, const struct extent *extent)
{
    walk->turn.move_count++;
    work_take(walk, MOVE_WORK);
    if (rebuild_pool_add(walk->config.pool, walk->balance ? REBUILD_BALANCE : REBUILD_EMPTY, extent)) {
        walk->moves++;
    } else {
        walk->left = true; /* what it is there for may not be all */
    }
}

/* False: it has to wait for room in the pool. Marks that no rebuild could help are not set: the shards may come back. */
static bool extent_take(struct repair_walk *walk, const struct extent *extent)
{
    struct cluster_map_stand stand = cluster_map_stand(walk->config.store->map, extent);
    uint32_t misplaced = walk->balance ? stand.misplaced : 0;
    if ((stand.lost & ~extent->missing) != 0) {
        if ((unsigned)__builtin_popcount(stand.lost | extent->missing) <= extent->code.m) {
            mark(walk, extent->id, stand.lost & ~extent->missing);
        } else {
            walk->left = true;
        }
        return true;
    }
    if (walk->mode == WALK_MARK || (stand.leaving | misplaced) == 0) {
        return true;
    }
    bool repair_first = rebuild_wanted(extent);
    bool possible = !repair_first && rebuild_possible(walk->config.store->map, extent, stand.leaving, misplaced);
    walk->left = walk->left || repair_first || (!possible && stand.leaving != 0);
    if (possible && !rebuild_pool_has_room(walk->config.pool)) {
        return false;
    }
    if (possible) {
        move(walk, extent);
    }
    return true;
}

/* False: it has to wait for room in the pool. */
static bool turn_take(struct repair_walk *walk)
{
    struct walk_turn *turn = &walk->turn;
    while (!walk->canceled && walk->work > 0 && turn->page_at < turn->page_count && turn->mark_count < TURN_MARKS_MAX &&
           turn->move_count < TURN_MOVES_MAX) {
        if (!extent_take(walk, &turn->page[turn->page_at])) {
            return false;
        }
        walk->groups[walk->group_at].after = turn->page[turn->page_at++].id;
    }
    return true;
}

static void walk_next(struct repair_walk *walk)
{
    walk->canceled = walk->canceled || (walk->config.may != NULL && !walk->config.may(walk->config.may_data));
    walk->waits = walk->turn.begun && !turn_take(walk);
    if (walk->waits || walk->turn.pending > 0) {
        return;
    }
    if (walk->turn.begun) {
        turn_end(walk);
    }
    if (walk->canceled || walk->work == 0) {
        run_end(walk, true);
    } else if (walk->group_count > 0) {
        turn_begin(walk);
    } else {
        mode_end(walk);
    }
}

/* ---- doors ---- */

struct repair_walk *repair_walk_new(const struct repair_walk_config *config)
{
    struct repair_walk *walk = mem_zalloc(sizeof(*walk));
    walk->config = *config;
    walk->balance = true;
    return walk;
}

void repair_walk_free(struct repair_walk *walk)
{
    mem_free(walk);
}

void repair_walk_balance(struct repair_walk *walk, bool balance)
{
    if (walk->balance != balance) {
        walk->balance = balance;
        walk->anew = true;
        walk->canceled = true;
        rebuild_pool_cancel_moves(walk->config.pool);
    }
}

/* A change of the map begins again: groups and disks may be others. */
void repair_walk_run(struct repair_walk *walk)
{
    uint64_t health = cluster_map_health(walk->config.store->map);
    walk->canceled = false;
    walk->useful = false;
    walk->work = RUN_WORK_MAX;
    if (health != walk->health || walk->anew || (walk->mode == WALK_REST && env_now_ns(walk->config.store->env) >= walk->again_ns)) {
        walk->changed = walk->changed || health != walk->health;
        walk->health = health;
        walk->anew = false;
        walk->left = false;
        walk->counts.walking = true;
        mode_begin(walk, WALK_MARK);
    }
    if (walk->mode == WALK_REST || walk->mode == WALK_ENDING) {
        run_end(walk, false);
    } else {
        walk_next(walk);
    }
}

void repair_walk_wake(struct repair_walk *walk)
{
    if (walk->waits) {
        walk_next(walk);
    }
}

void repair_walk_moved(struct repair_walk *walk, const struct extent_rebuild_result *result)
{
    if (result != NULL && result->status == ERRC_OK) {
        walk->counts.moved_bytes += result->bytes_written;
        walk->counts.moved_shards += result->moved_shards;
    } else if (result != NULL) {
        walk->left = true;
        walk->counts.failed += result->status != ERRC_CONFLICT && result->status != ERRC_CANCELED;
    }
    walk->moves--;
    walk_settle(walk);
}

void repair_walk_cancel(struct repair_walk *walk)
{
    walk->canceled = true;
    rebuild_pool_look(walk->config.pool); /* wakes it */
}

struct repair_walk_counts repair_walk_counts(const struct repair_walk *walk)
{
    return walk->counts;
}
