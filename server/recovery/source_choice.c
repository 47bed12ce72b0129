#include "server/recovery/source_choice.h"

#include "common/base/for_each.h"
#include "features/backup/backup_keeper.h"

#include <sys/param.h>

/* At the same point, a backup is better than a voter: it knows its moment. */
static bool is_preferred(const struct restore_source *source, const struct restore_source *other)
{
    if (source->is_named != other->is_named) {
        return source->is_named;
    }
    const int order = backup_point_compare(source->point, other->point);
    return order != 0 ? order > 0 : source->point.wall_ms > other->point.wall_ms;
}

const struct restore_source *source_prefer(const struct restore_source *sources, unsigned count)
{
    const struct restore_source *best = NULL;
    FOR_EACH_OF (source, sources, count) {
        if (source->state == SOURCE_READABLE && (best == NULL || is_preferred(source, best))) {
            best = source;
        }
    }
    return best;
}

static bool shares_history(const struct restore_source *a, const struct restore_source *b)
{
    return a == b || (!a->is_forked && !b->is_forked && terms_share_history(a->point.term, b->point.term));
}

bool source_has_more(const struct source_facts *facts, const struct restore_source *other, const struct restore_source *chosen)
{
    if (other->state != SOURCE_READABLE) {
        return false;
    }
    if (shares_history(other, chosen)) {
        return backup_point_compare(other->point, chosen->point) > 0;
    }
    return other->is_forked || !restore_record_covers(&facts->record, other->point);
}

/* A voter keeps no time, but it has all that an older backup of its history has. */
static uint64_t moment_of(const struct source_facts *facts, const struct restore_source *chosen)
{
    uint64_t moment_ms = chosen->point.wall_ms;
    FOR_EACH_OF (other, facts->sources, facts->count) {
        if (chosen->kind == SOURCE_VOTER && other->state == SOURCE_READABLE && shares_history(other, chosen) &&
            !source_has_more(facts, other, chosen)) {
            moment_ms = MAX(moment_ms, other->point.wall_ms);
        }
    }
    return moment_ms;
}

static bool any_has_more(const struct source_facts *facts, const struct restore_source *chosen)
{
    FOR_EACH_OF (other, facts->sources, facts->count) {
        if (source_has_more(facts, other, chosen)) {
            return true;
        }
    }
    return false;
}

static uint64_t gap_of(const struct source_facts *facts, const struct restore_source *chosen, uint64_t moment_ms)
{
    const struct disk_progress *progress = &facts->progress;
    const bool disks_know_more = progress->is_known && progress->index > chosen->point.index;
    if (progress->is_known && !disks_know_more && !any_has_more(facts, chosen)) {
        return 0;
    }
    const uint64_t end_ms = disks_know_more ? progress->wall_ms : facts->now_ms;
    if (moment_ms == 0 || end_ms + BACKUP_CURRENT_MS < moment_ms) { /* the latter: the clocks disagree */
        return RESTORE_GAP_UNKNOWN;
    }
    return end_ms > moment_ms ? end_ms - moment_ms : 1;
}

struct restore_origin source_origin(const struct source_facts *facts, const struct restore_source *chosen)
{
    struct restore_origin origin = { .point = chosen->point };
    origin.point.wall_ms = moment_of(facts, chosen);
    origin.gap_ms = gap_of(facts, chosen, origin.point.wall_ms);
    return origin;
}

static bool has_surviving_voter(const struct source_facts *facts)
{
    FOR_EACH_OF (source, facts->sources, facts->count) {
        if (source->kind == SOURCE_VOTER && source->state == SOURCE_READABLE) {
            return true;
        }
    }
    return false;
}

static bool needs_option(const struct source_facts *facts, const struct restore_source *other, const struct restore_source *chosen)
{
    const uint64_t gap_ms = source_origin(facts, chosen).gap_ms;
    const bool is_current = facts->progress.is_known && gap_ms <= BACKUP_CURRENT_MS;
    if (other->kind != SOURCE_VOTER) {
        return other->state != SOURCE_READABLE && !chosen->is_named && !is_current;
    }
    switch (other->state) {
    case SOURCE_READABLE:
        return source_has_more(facts, other, chosen);
    case SOURCE_UNREADABLE:
        return true;
    case SOURCE_SILENT:
        /* Losing all voters is the usual reason for a restore, so silence alone is no obstacle. Beside a survivor, one more voter may
         * make a majority, which loses nothing. */
        return has_surviving_voter(facts) || (!chosen->is_named && facts->progress.is_known && !is_current);
    }
    return true;
}

struct source_verdict source_judge(const struct source_facts *facts, const struct restore_source *chosen)
{
    FOR_EACH_OF (other, facts->sources, facts->count) {
        if (!chosen->is_named && source_has_more(facts, other, chosen)) {
            return (struct source_verdict){ SOURCE_HAS_RIVAL, other };
        }
    }
    FOR_EACH_OF (other, facts->sources, facts->count) {
        if (!facts->accepts_missing && needs_option(facts, other, chosen)) {
            return (struct source_verdict){ SOURCE_NEEDS_OPTION, other };
        }
    }
    return (struct source_verdict){ SOURCE_TAKE, NULL };
}
