/*
 * lifecycle_walk - from the versions of a key, newest first, what the rules ask about each one.
 *
 * An older version is past since the version came that stands above it. One that goes in the same walk does not count: the next one that
 * stays is what the metadata service looks for before it removes anything (META_CMD_VERSION_EXPIRE). Pure; thread: its caller's.
 */
#ifndef FEATURES_JOBS_LIFECYCLE_LIFECYCLE_WALK_H
#define FEATURES_JOBS_LIFECYCLE_LIFECYCLE_WALK_H

#include "common/messages/metadata_messages.h"
#include "gateway/s3/documents/s3_lifecycle_rules.h"

struct lifecycle_above {    /* the versions of the key that stay, so far; zero at its first one */
    uint64_t seq, mtime_ms; /* of the nearest */
    union {
        uint32_t newer;    /* how many of them are not current */
        uint32_t tags_crc; /* with purged_by, when only the current one stays: of its tags; set by the caller */
    };
    uint32_t purged_by;     /* set by the caller from lifecycle_purging_rule() */
};

/* Without its tags. is_last: of its key. */
struct lifecycle_version lifecycle_walk_look(const struct lifecycle_above *above, const struct meta_list_entry *entry, bool is_last);
/* Its tags, as they are stored, into a list of the caller's that lives as long as the version. */
void lifecycle_walk_tags(struct lifecycle_version *version, struct slice pairs, struct s3_tag list[S3_OBJECT_TAGS_MAX]);
/* To behind the entry that was looked at, which is dealt with so. */
void lifecycle_walk_pass(struct lifecycle_above *above, const struct meta_list_entry *entry, enum lifecycle_act act);

#endif
