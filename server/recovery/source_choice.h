/* source_choice - which copy of the metadata a restore takes, and whether it may. Pure functions; no time decides anything but the gap. */
#ifndef SERVER_RECOVERY_SOURCE_CHOICE_H
#define SERVER_RECOVERY_SOURCE_CHOICE_H

#include "features/backup/restore_record.h"

#define SOURCE_NAME_BYTES  320
#define SOURCE_PLACE_BYTES 640

enum source_kind { SOURCE_VOTER, SOURCE_DISKS, SOURCE_REMOTE };

enum source_state {
    SOURCE_READABLE,
    SOURCE_UNREADABLE, /* it exists, but its position is unknown */
    SOURCE_SILENT,     /* a voter that does not answer, and may or may not exist */
};

struct restore_source {
    enum source_kind kind;
    enum source_state state;
    char name[SOURCE_NAME_BYTES];   /* for --backup */
    char place[SOURCE_PLACE_BYTES]; /* for people */
    struct backup_point point;      /* of a readable one; wall_ms is 0 if it is unknown */
    bool is_named;                  /* the operator has asked for it */
    bool is_forked;                 /* a voter that was left behind by a rollback: its terms cannot be compared with others */
    struct error problem;
};

/* The last change that the data disks have heard of. They hear of each within a second or two. */
struct disk_progress {
    bool is_known;
    uint64_t index, wall_ms;
};

struct source_facts {
    const struct restore_source *sources;
    unsigned count;
    struct restore_record record; /* in the metadata of the chosen source */
    struct disk_progress progress;
    uint64_t now_ms;
    bool accepts_missing; /* --partial */
};

enum source_ruling {
    SOURCE_TAKE,
    SOURCE_HAS_RIVAL,    /* another history has changes that it lacks, so the operator must choose */
    SOURCE_NEEDS_OPTION, /* a source that cannot be used could be alive or newer */
};

struct source_verdict {
    enum source_ruling ruling;
    const struct restore_source *other; /* the cause, unless the ruling is SOURCE_TAKE */
};

/* The named source if it is readable, or else the highest. NULL: none is readable. */
const struct restore_source *source_prefer(const struct restore_source *sources, unsigned count);
/* Whether `other` is known to have changes that `chosen` lacks. */
bool source_has_more(const struct source_facts *facts, const struct restore_source *other, const struct restore_source *chosen);
struct restore_origin source_origin(const struct source_facts *facts, const struct restore_source *chosen);
struct source_verdict source_judge(const struct source_facts *facts, const struct restore_source *chosen);

#endif
