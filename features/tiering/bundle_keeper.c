#include "features/tiering/bundle_keeper.h"

const struct meta_backup *bundle_oldest_backup(const struct meta_tiers_reply *tiers)
{
    const struct meta_backup *oldest = NULL;
    for (uint32_t i = 0; i < tiers->backup_count; i++) {
        if (oldest == NULL || tiers->backups[i].oldest_index < oldest->oldest_index) {
            oldest = &tiers->backups[i];
        }
    }
    return oldest;
}

struct bundle_holds bundle_holds_of(const struct meta_tiers_reply *tiers, uint64_t keep_deleted_ms, uint64_t now_ms)
{
    const struct meta_backup *oldest = bundle_oldest_backup(tiers);
    return (struct bundle_holds){ .awaits_salvage = tiers->awaits_salvage,
                                  .backup_index = oldest != NULL ? oldest->oldest_index : UINT64_MAX,
                                  .keep_deleted_ms = keep_deleted_ms,
                                  .now_ms = now_ms,
                                  .horizon = UINT64_MAX };
}

enum meta_bundle_keeper bundle_keeper_of(const struct meta_bundle *dead, const struct bundle_holds *holds)
{
    if (holds->awaits_salvage) {
        return META_KEPT_BY_SALVAGE;
    }
    if (dead->dead_ms == 0 || holds->now_ms < dead->dead_ms || holds->now_ms - dead->dead_ms < holds->keep_deleted_ms) {
        return META_KEPT_BY_DELAY;
    }
    if (dead->dead_index > holds->backup_index) {
        return META_KEPT_BY_BACKUP;
    }
    return holds->horizon <= dead->dead_index ? META_KEPT_BY_READ : META_KEPT_BY_NOTHING;
}
