#include "upkeep/walk_agenda.h"

#include "common/base/bytes.h"
#include "common/base/cluster_size.h"
#include "common/base/mem.h"

struct agenda_group {
    struct walk_cursor mark, move;
    uint64_t signature;
    bool has_changed, has_leftovers;
};

struct group_entry {
    uint8_t key[ID_BYTES];
    struct agenda_group *group;
};

static struct agenda_group *group_at(const struct walk_agenda *agenda, uint32_t index)
{
    return ((const struct group_entry *)id_table_at(&agenda->groups, index))->group;
}

static struct agenda_group *group_of(struct walk_agenda *agenda, uint32_t id)
{
    uint8_t key[ID_BYTES] = { 0 };
    store_le32(key, id);
    struct group_entry *entry = id_table_put(&agenda->groups, key, sizeof(*entry));
    if (entry->group == NULL) {
        entry->group = mem_zalloc(sizeof(*entry->group));
        entry->group->mark.group = entry->group->move.group = id;
        list_init(&entry->group->mark.node);
        list_init(&entry->group->move.node);
    }
    return entry->group;
}

static void cursor_restart(struct walk_cursor *cursor, bool is_wanted, struct list *queue)
{
    list_remove(&cursor->node);
    cursor->after = (struct extent_id){ { 0 } };
    cursor->dense = false;
    if (is_wanted) {
        list_append(queue, &cursor->node);
    }
}

static void group_restart(struct walk_agenda *agenda, struct agenda_group *group, bool is_routine)
{
    const struct cluster_map_group_stand stand = cluster_map_group_stand(agenda->map, group->move.group);
    const bool empties = stand.lost || stand.leaving;
    struct list *moves = &agenda->queues[is_routine && !empties ? WALK_ROUTINE : WALK_MOVE];
    group->has_leftovers = false;
    cursor_restart(&group->mark, stand.lost, &agenda->queues[WALK_MARK]);
    cursor_restart(&group->move, empties || stand.crowded || (stand.misplaced && agenda->balance), moves);
}

/* To a new leader every group looks changed. In a large cluster that is no reason to put all of them first, or to read them twice. */
static void group_compare(struct walk_agenda *agenda, struct agenda_group *group, bool is_first_look)
{
    const uint64_t signature = cluster_map_group_health(agenda->map, group->move.group);
    if (signature == group->signature) {
        return;
    }
    const struct cluster_map_group_stand stand = cluster_map_group_stand(agenda->map, group->move.group);
    group->signature = signature;
    group->has_changed = !is_first_look || stand.lost || stand.leaving;
    group_restart(agenda, group, is_first_look);
}

void walk_agenda_fill(struct walk_agenda *agenda, enum walk_reason reason)
{
    const unsigned room = cluster_map_group_count(agenda->map);
    uint32_t *ids = mem_alloc((room + 1) * sizeof(*ids));
    const unsigned count = cluster_map_groups(agenda->map, ids, room);
    const bool is_first_look = agenda->groups.count == 0 && count > SMALL_CLUSTER_GROUPS_MAX;
    agenda->has_leftovers = false;
    for (unsigned i = 0; i < count; i++) {
        struct agenda_group *group = group_of(agenda, ids[i]);
        if (reason == WALK_FOR_CHANGE) {
            group_compare(agenda, group, is_first_look);
        } else if (reason == WALK_FOR_ALL || group->has_changed || group->has_leftovers) {
            group_restart(agenda, group, reason == WALK_FOR_ALL);
        }
        agenda->has_leftovers |= group->has_leftovers;
    }
    mem_free(ids);
}

void walk_agenda_retry(struct walk_agenda *agenda, uint32_t group)
{
    group_of(agenda, group)->has_leftovers = true;
    agenda->has_leftovers = true;
}

void walk_agenda_forget_changes(struct walk_agenda *agenda)
{
    for (uint32_t i = 0; i < agenda->groups.count; i++) {
        group_at(agenda, i)->has_changed = false;
    }
}

enum walk_queue walk_agenda_next(const struct walk_agenda *agenda)
{
    enum walk_queue queue = WALK_MARK;
    while (queue < WALK_QUEUE_COUNT && list_empty(&agenda->queues[queue])) {
        queue++;
    }
    return queue;
}

void walk_agenda_init(struct walk_agenda *agenda, struct cluster_map *map)
{
    *agenda = (struct walk_agenda){ .map = map, .balance = true };
    for (unsigned i = 0; i < WALK_QUEUE_COUNT; i++) {
        list_init(&agenda->queues[i]);
    }
}

void walk_agenda_done(struct walk_agenda *agenda)
{
    for (uint32_t i = 0; i < agenda->groups.count; i++) {
        mem_free(group_at(agenda, i));
    }
    id_table_free(&agenda->groups);
}
