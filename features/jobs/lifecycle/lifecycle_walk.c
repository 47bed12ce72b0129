#include "features/jobs/lifecycle/lifecycle_walk.h"

static enum lifecycle_depth depth_of(const struct meta_row *row)
{
    if (row->is_archived) {
        return LIFECYCLE_ARCHIVED;
    }
    return row->is_tiered ? LIFECYCLE_REMOTE : LIFECYCLE_LOCAL;
}

struct lifecycle_version lifecycle_walk_look(const struct lifecycle_above *above, const struct meta_list_entry *entry, bool is_last)
{
    return (struct lifecycle_version){
        .key = entry->key,
        .size = entry->row.size,
        .storage_class = entry->row.storage_class,
        .depth = depth_of(&entry->row),
        .since_ms = entry->latest     ? entry->row.mtime_ms
                    : above->seq != 0 ? above->mtime_ms
                                      : LIFECYCLE_NEVER_MS,
        .is_current = entry->latest,
        .is_marker = entry->row.delete_marker,
        .is_alone = entry->latest && is_last,
        .newer = above->newer,
        .purged_by = above->purged_by,
    };
}

void lifecycle_walk_tags(struct lifecycle_version *version, struct slice pairs, struct s3_tag list[S3_OBJECT_TAGS_MAX])
{
    struct meta_pair pair;
    version->tags = list;
    version->tag_count = 0;
    for (size_t at = 0; version->tag_count < S3_OBJECT_TAGS_MAX && meta_pairs_next(pairs, &at, &pair);) {
        list[version->tag_count++] = (struct s3_tag){ pair.name, pair.value };
    }
}

void lifecycle_walk_pass(struct lifecycle_above *above, const struct meta_list_entry *entry, enum lifecycle_act act)
{
    if (act != LIFECYCLE_DROP) {
        *above =
            (struct lifecycle_above){ entry->row.seq, entry->row.mtime_ms, { above->newer + (entry->latest ? 0 : 1) }, above->purged_by };
    }
}
