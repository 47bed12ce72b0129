#include "server/cluster/disks/disk_roster.h"

#include "common/base/id_table.h"
#include "common/base/mem.h"
#include "gateway/data/cluster_map_disks.h"

/* Gateways learn a disk's free space again when it has changed by both of these parts of it. */
#define FREE_STEPS  128
#define TOTAL_STEPS 4096

struct roster_disk {
    struct disk_change known; /* as gateways get it */
    struct node_id node;
    uint8_t map_state;
    uint32_t next;          /* index of the node's next disk plus one, or 0 */
    uint64_t report_number; /* of the last report that named it */
    uint64_t change_number; /* of its current entry in the log, or 0 */
};

struct roster_node {
    struct node_id id;
    uint32_t first; /* like roster_disk.next */
    bool is_silent;
};

struct log_entry {
    uint64_t number;
    struct disk_id disk;
};

struct disk_roster {
    struct cluster_map *map;
    uint64_t epoch, revision;
    struct id_table disks, nodes;
    unsigned used_disk_count; /* those that were not removed */
    uint64_t report_count, change_count;
    struct log_entry *log; /* by number */
    size_t log_count, log_capacity;
};

static bool in_service(uint8_t state)
{
    return state == DISK_ONLINE || state == DISK_FULL;
}

/* ---- the log of changes ---- */

/* NULL if a later entry has replaced this one, or the disk was removed. */
static const struct roster_disk *entry_disk(const struct disk_roster *roster, const struct log_entry *entry)
{
    const struct roster_disk *disk = id_table_find(&roster->disks, entry->disk.bytes);
    return disk != NULL && disk->change_number == entry->number ? disk : NULL;
}

static void log_make_room(struct disk_roster *roster)
{
    size_t kept = 0;
    for (size_t i = 0; i < roster->log_count; i++) {
        if (entry_disk(roster, &roster->log[i]) != NULL) {
            roster->log[kept++] = roster->log[i];
        }
    }
    roster->log_count = kept;
    roster->log_capacity = 2 * (kept + 1);
    roster->log = mem_realloc(roster->log, roster->log_capacity * sizeof(*roster->log));
}

static void log_append(struct disk_roster *roster, struct roster_disk *disk)
{
    if (disk->map_state == META_DISK_REMOVED) {
        return;
    }
    if (roster->log_count == roster->log_capacity) {
        log_make_room(roster);
    }
    disk->change_number = ++roster->change_count;
    roster->log[roster->log_count++] = (struct log_entry){ disk->change_number, disk->known.disk };
}

static size_t log_index_after(const struct disk_roster *roster, uint64_t number)
{
    size_t low = 0;
    size_t high = roster->log_count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (roster->log[middle].number <= number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void disk_roster_changes(const struct disk_roster *roster, struct disk_changes_cursor after, struct disk_changes *ret)
{
    ret->cursor = (struct disk_changes_cursor){ roster->epoch, after.epoch == roster->epoch ? after.number : 0 };
    ret->map_revision = roster->revision;
    ret->count = 0;
    for (size_t i = log_index_after(roster, ret->cursor.number); i < roster->log_count && ret->count < DISK_CHANGES_MAX; i++) {
        const struct roster_disk *disk = entry_disk(roster, &roster->log[i]);
        ret->cursor.number = roster->log[i].number;
        if (disk != NULL) {
            ret->changes[ret->count++] = disk->known;
        }
    }
}

void disk_roster_away(const struct disk_roster *roster, struct node_heartbeat_reply *reply)
{
    for (uint32_t i = 0; i < roster->disks.count && reply->away_count < CLUSTER_AWAY_MAX; i++) {
        const struct roster_disk *disk = id_table_at(&roster->disks, i);
        if (disk->map_state != META_DISK_REMOVED && !in_service(disk->known.state)) {
            reply->away[reply->away_count++] = disk->known.disk;
        }
    }
}

/* ---- following the map ---- */

static void disk_add(struct disk_roster *roster, const struct cluster_map_disk *mapped, const struct roster_disk *before)
{
    struct roster_node *node = id_table_put(&roster->nodes, mapped->node.bytes, sizeof(*node));
    struct roster_disk *disk = id_table_put(&roster->disks, mapped->id.bytes, sizeof(*disk));
    *disk = (struct roster_disk){
        .known = { .disk = mapped->id, .state = mapped->state }, .node = mapped->node, .map_state = mapped->map_state, .next = node->first
    };
    node->first = roster->disks.count;
    if (mapped->map_state == META_DISK_REMOVED) {
        return;
    }
    roster->used_disk_count++;
    if (before != NULL) {
        disk->known = before->known;
        disk->change_number = before->change_number;
    }
}

static void disks_read(struct disk_roster *roster)
{
    unsigned count;
    struct cluster_map_disk *mapped = cluster_map_disks_copy(roster->map, &count);
    struct id_table before = roster->disks;
    roster->disks = (struct id_table){ 0 };
    roster->used_disk_count = 0;
    id_table_free(&roster->nodes);
    for (unsigned i = 0; i < count; i++) {
        if (mapped[i].in_map) {
            disk_add(roster, &mapped[i], id_table_find(&before, mapped[i].id.bytes));
        }
    }
    id_table_free(&before);
    mem_free(mapped);
}

bool disk_roster_follow(struct disk_roster *roster)
{
    bool has_changed = false;
    while (cluster_map_revision(roster->map) != roster->revision) { /* it may change again while it is read */
        roster->revision = cluster_map_revision(roster->map);
        disks_read(roster);
        has_changed = true;
    }
    for (uint32_t i = 0; has_changed && i < roster->disks.count; i++) {
        struct roster_disk *disk = id_table_at(&roster->disks, i);
        if (disk->change_number == 0) {
            log_append(roster, disk);
        }
    }
    return has_changed;
}

unsigned disk_roster_count(const struct disk_roster *roster)
{
    return roster->disks.count;
}

bool disk_roster_is_large(const struct disk_roster *roster)
{
    return roster->used_disk_count > CLUSTER_AWAY_MAX || roster->nodes.count > SMALL_CLUSTER_PROCESSES_MAX;
}

/* ---- states ---- */

static bool is_worth_telling(const struct disk_change *known, const struct disk_change *now)
{
    const uint64_t difference =
        known->free_bytes > now->free_bytes ? known->free_bytes - now->free_bytes : now->free_bytes - known->free_bytes;
    return known->state != now->state || (known->total_bytes == 0 && now->total_bytes > 0) ||
           (difference > known->free_bytes / FREE_STEPS && difference > now->total_bytes / TOTAL_STEPS);
}

static void disk_note(struct disk_roster *roster, struct roster_disk *disk, struct disk_change now)
{
    cluster_map_disk_state(roster->map, now.disk, now.state, now.total_bytes, now.free_bytes);
    if (is_worth_telling(&disk->known, &now)) {
        disk->known = now;
        log_append(roster, disk);
    }
}

/* The node's disks that the latest report did not name become absent. */
static void unnamed_note(struct disk_roster *roster, const struct roster_node *node)
{
    for (uint32_t next = node->first; next != 0;) {
        struct roster_disk *disk = id_table_at(&roster->disks, next - 1);
        if (disk->report_number != roster->report_count) {
            disk_note(roster, disk, (struct disk_change){ .disk = disk->known.disk, .state = DISK_ABSENT });
        }
        next = disk->next;
    }
}

/* Returns whether the map agrees with the entry. */
static bool entry_note(struct disk_roster *roster, struct node_id node, const struct node_disk_status_entry *entry)
{
    struct roster_disk *disk = id_table_find(&roster->disks, entry->disk.bytes);
    if (disk == NULL) {
        return false;
    }
    if (!node_id_equal(disk->node, node)) {
        return disk->map_state == META_DISK_REMOVED;
    }
    if (disk->report_number != roster->report_count) {
        disk->report_number = roster->report_count;
        disk_note(roster, disk, (struct disk_change){ entry->disk, entry->state, entry->total_bytes, disk_available_bytes(entry) });
    }
    return disk->map_state != META_DISK_OUT;
}

bool disk_roster_report(struct disk_roster *roster, struct node_id node, const struct node_disk_status_reply *report)
{
    bool is_news = false;
    roster->report_count++;
    for (uint32_t i = 0; i < report->count; i++) {
        is_news |= !entry_note(roster, node, &report->entries[i]) && in_service(report->entries[i].state);
    }
    struct roster_node *owner = id_table_find(&roster->nodes, node.bytes);
    if (owner != NULL) {
        owner->is_silent = false;
        unnamed_note(roster, owner);
    }
    return is_news;
}

void disk_roster_judge(struct disk_roster *roster, bool (*is_silent)(void *data, struct node_id node), void *data)
{
    roster->report_count++; /* silence is a report that names no disk */
    for (uint32_t i = 0; i < roster->nodes.count; i++) {
        struct roster_node *node = id_table_at(&roster->nodes, i);
        if (!node->is_silent && is_silent(data, node->id)) {
            node->is_silent = true;
            unnamed_note(roster, node);
        }
    }
}

struct disk_roster *disk_roster_create(struct cluster_map *map, uint64_t epoch)
{
    struct disk_roster *roster = mem_alloc(sizeof(*roster));
    *roster = (struct disk_roster){ .map = map, .epoch = epoch };
    return roster;
}

void disk_roster_destroy(struct disk_roster *roster)
{
    if (roster != NULL) {
        id_table_free(&roster->disks);
        id_table_free(&roster->nodes);
        mem_free(roster->log);
        mem_free(roster);
    }
}
