/*
 * Chooses the segment to compact next: the emptiest one, provided that it is empty enough for the present shortage of space.
 *
 * Copying a segment that is x live costs x / (1 - x) bytes for each byte that it returns. The longer a segment is left alone, the
 * cheaper it gets, so a disk with room accepts only cheap ones. Segments are kept in sets by their live share, called grades.
 */
#include "storage-node/node_disk.h"

#define FIRST_GRADE_LIVE_PERCENT 40
#define GRADE_STEP_PERCENT       4 /* the last grade ends at 96% */
#define CANDIDATES_MAX           256
#define UNTOUCHED_RESERVE_SHARE  8 /* a compaction leaves this fraction of the reserve to the index and to tombstones */
#define UNTOUCHED_BYTES_MAX      (UINT64_C(256) << 20)

/*
 * What a compaction would copy. A tombstone is needed while the segment of its record exists, so copying segments that are full of
 * them might never end. They therefore count until as many segments have been made as the disk has.
 */
static uint64_t copied_bytes(const struct node_disk *disk, const struct segment *segment)
{
    const bool is_old = segment->number < disk->care.old_below;
    return atomic_load(&segment->live_bytes) + (is_old ? 0 : atomic_load(&segment->tombstones) * TOMBSTONE_BYTES);
}

static bool is_compactable(const struct node_disk *disk, const struct segment *segment)
{
    return segment_keeps_dead_bytes(disk->segments, segment) && segment_written(segment) && atomic_load(&segment->sealed_end) != 0 &&
           !segment->dropping && !atomic_load(&segment->damaged) && !segment_dead(segment);
}

/* If the overhead counted as garbage, the copy of a segment of small records would be compacted again, without end. */
static uint64_t live_permille(const struct node_disk *disk, const struct segment *segment)
{
    const uint64_t overhead_bytes = segment->kind == SEGMENT_LOG ? atomic_load(&segment->overhead_bytes) : SEGMENT_HEADER_BYTES;
    return copied_bytes(disk, segment) * 1000 / (bytes_above(atomic_load(&segment->sealed_end), overhead_bytes) + 1);
}

/* SPARSE_GRADE_COUNT or more: it is never worth a compaction. */
static uint64_t grade_of(const struct node_disk *disk, const struct segment *segment)
{
    if (!is_compactable(disk, segment)) {
        return SPARSE_GRADE_COUNT;
    }
    const uint64_t percent = live_permille(disk, segment) / 10;
    return percent < FIRST_GRADE_LIVE_PERCENT ? 0 : 1 + (percent - FIRST_GRADE_LIVE_PERCENT) / GRADE_STEP_PERCENT;
}

void victim_sort(struct node_disk *disk, const struct segment *segment)
{
    const uint64_t own_grade = grade_of(disk, segment);
    for (unsigned grade = 0; grade < SPARSE_GRADE_COUNT; grade++) {
        segment_set_put(disk->segments, SEGMENTS_SPARSE + grade, segment->number, grade == own_grade);
    }
}

/* With each deleted segment, another one becomes old. */
static void aged_sort(struct node_disk *disk)
{
    const uint64_t count = atomic_load(&disk->segments->count); /* first, so that it never exceeds the next number */
    const uint64_t end = atomic_load(&disk->segments->next) - count;
    uint64_t number = disk->care.old_below;
    for (disk->care.old_below = end; number < end; number++) {
        const struct segment *segment = segments_find(disk->segments, number);
        if (segment != NULL) {
            victim_sort(disk, segment);
        }
    }
}

/* A compaction that runs out of space has taken the reserve and returned nothing. */
static bool copy_fits(const struct node_disk *disk, const struct segment *segment)
{
    const uint64_t share_bytes = disk_reserve_bytes(disk) / UNTOUCHED_RESERVE_SHARE;
    const uint64_t untouched_bytes = share_bytes < UNTOUCHED_BYTES_MAX ? share_bytes : UNTOUCHED_BYTES_MAX;
    return atomic_load(&segment->live_bytes) <= bytes_above(disk_free_bytes(disk, true), untouched_bytes);
}

/* The emptiest of the grade's oldest segments. */
static struct segment *grade_pick(struct node_disk *disk, unsigned grade)
{
    struct segment *best = NULL;
    uint64_t from = 1;
    for (unsigned i = 0; i < CANDIDATES_MAX; i++) {
        struct segment *segment = segment_set_next(disk->segments, SEGMENTS_SPARSE + grade, from);
        if (segment == NULL) {
            break;
        }
        from = segment->number + 1;
        if (grade_of(disk, segment) > grade) {
            victim_sort(disk, segment);
        } else if (copy_fits(disk, segment) && (best == NULL || live_permille(disk, segment) < live_permille(disk, best))) {
            best = segment;
        }
    }
    return best;
}

/* One that was begun before comes first: no tombstone may be dropped while stale copies of its record exist. */
struct segment *victim_pick(struct node_disk *disk)
{
    for (struct segment *segment = segment_set_next(disk->segments, SEGMENTS_COMPACTING, 1); segment != NULL;
         segment = segment_set_next(disk->segments, SEGMENTS_COMPACTING, segment->number + 1)) {
        if (is_compactable(disk, segment) && copy_fits(disk, segment)) {
            return segment;
        }
    }
    aged_sort(disk);
    const unsigned last_grade = (SPARSE_GRADE_COUNT - 1) * admit_pressure_percent(disk) / 100;
    struct segment *best = NULL;
    for (unsigned grade = 0; best == NULL && grade <= last_grade; grade++) {
        best = grade_pick(disk, grade);
    }
    return best;
}

/*
 * Tombstones that name the dropped segment are obsolete now, so their frames are garbage again. This cannot repeat without end:
 * a copy is newer than every segment that its tombstones name.
 */
void victim_segment_dropped(struct node_disk *disk, const struct segment *dropped)
{
    if (dropped->kind != SEGMENT_LOG) {
        return;
    }
    for (struct segment *segment = segment_set_next(disk->segments, SEGMENTS_WITH_TARGETS, dropped->number + 1); segment != NULL;
         segment = segment_set_next(disk->segments, SEGMENTS_WITH_TARGETS, segment->number + 1)) {
        if (atomic_load(&segment->newest_target) >= dropped->number) {
            segment_set_put(disk->segments, SEGMENTS_WITH_TARGETS, segment->number, !atomic_load(&segment->sealed));
            atomic_store(&segment->overhead_bytes, 0);
            segment_changed(disk->segments, segment->number);
        }
    }
}
