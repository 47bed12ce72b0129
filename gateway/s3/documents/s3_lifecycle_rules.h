/*
 * s3_lifecycle_rules - what a lifecycle configuration does with one version: which rule takes it away or moves it, and when.
 *
 * Days end at midnight UTC, as AWS counts: what is written on 15 January at 10:30 and expires after 3 days goes on 19 January at 00:00.
 * Source: S3-SURFACE 4.22; AWS "userguide/intro-lifecycle-rules". Pure; thread: any. Memory: views of the document and the arena.
 */
#ifndef GATEWAY_S3_LIFECYCLE_RULES_H
#define GATEWAY_S3_LIFECYCLE_RULES_H

#include "gateway/s3/s3_tags.h"

#define LIFECYCLE_DAY_MS 86400000u
#define LIFECYCLE_NEVER_MS (UINT64_MAX / 2)   /* a time to which days can be added */
#define LIFECYCLE_MOVE_BYTES_MIN (128u << 10) /* smaller objects stay in their class, unless a rule says sizes */

struct storage_classes;

/* Transitions only go this way. */
enum lifecycle_depth { LIFECYCLE_LOCAL, LIFECYCLE_REMOTE, LIFECYCLE_ARCHIVED };
/* `classes` may be NULL. */
enum lifecycle_depth lifecycle_depth_of(const struct storage_classes *classes, struct slice name);
/* Of a checked document: the class of a transition that follows a deeper one of its rule, and so could never act. Empty: none. */
struct slice lifecycle_unreachable_class(const struct s3_xml_node *root, const struct storage_classes *classes);

struct lifecycle_transition {
    bool of_noncurrent;
    uint32_t days;                  /* may be 0 */
    uint64_t date_ms;               /* in the place of days; 0: none */
    uint32_t newer;                 /* so many noncurrent ones are spared */
    struct slice storage_class;
};

struct lifecycle_rule {             /* one that is Enabled */
    struct slice id;
    uint32_t place;                 /* in the document, from 0 on */
    struct slice prefix;
    const struct s3_tag *tags;      /* all of which an object must have */
    size_t tag_count;
    bool has_sizes;                 /* of those below, one at least was given */
    uint64_t larger_than, smaller_than; /* UINT64_MAX: no bound; larger_than counts where has_larger */
    bool has_larger;
    uint32_t days;                  /* Expiration; 0: none */
    uint64_t date_ms;               /* likewise */
    bool drops_markers;             /* ExpiredObjectDeleteMarker */
    bool purges;                    /* MinIO's ExpiredObjectAllVersions: after `days` the older versions go too */
    uint32_t noncurrent_days;       /* 0: none, or at once if noncurrent_newer is set */
    uint32_t noncurrent_newer;      /* so many are spared */
    uint32_t abort_days;            /* of unfinished uploads; 0: none */
    struct lifecycle_transition *transitions;
    size_t transition_count;
};

struct lifecycle_rules {
    struct lifecycle_rule *rules;
    size_t count;
    bool ask_tags;                  /* some rule goes by tags */
    bool moves;                     /* some rule has a transition. Cleared by who wants them to sleep */
    bool moves_small;               /* to GLACIER and DEEP_ARCHIVE, whatever the size: varies_by_storage_class */
    const struct storage_classes *classes; /* the caller may set it; NULL: all are local */
};

/* The stored document: a line of ours, then the XML. A document that is not one of ours has its code. */
MUST_CHECK enum s3_error lifecycle_rules_read(struct arena *arena, struct slice stored, struct lifecycle_rules *ret);

/* Those that expire objects by days or a date, or abort uploads, with all that they refer to. Empty: there are none, or the arena is full.
 */
struct lifecycle_rules lifecycle_rules_expiring(struct arena *arena, const struct lifecycle_rules *from);

struct lifecycle_version {
    struct slice key;
    uint64_t size;
    struct slice storage_class;     /* empty: STANDARD */
    enum lifecycle_depth depth;     /* where its data is, whatever its class stands for by now */
    uint64_t since_ms;              /* the current one: its time; an older one: that of the version which took its place */
    bool is_current, is_marker;
    bool is_alone;                  /* the only version of its key */
    uint32_t newer;                 /* noncurrent versions above it */
    uint32_t purged_by;             /* of an older one: what lifecycle_purging_rule() said of the current one */
    const struct s3_tag *tags;
    size_t tag_count;
};

enum lifecycle_act {
    LIFECYCLE_KEEP,
    LIFECYCLE_EXPIRE,               /* the current version: as a delete without a version id */
    LIFECYCLE_DROP_MARKER,          /* a delete marker that hides nothing */
    LIFECYCLE_DROP,                 /* an older version, for good */
    LIFECYCLE_MOVE,                 /* to another storage class */
    LIFECYCLE_DROP_LAST,            /* the current and only version, without leaving a marker */
};
struct lifecycle_end {
    enum lifecycle_act act;
    uint64_t due_ms;
    const struct lifecycle_rule *rule; /* whose time comes first; NULL with KEEP */
    struct slice storage_class;     /* of MOVE */
};

/* How the version ends if nobody touches it, and when. day_ms: LIFECYCLE_DAY_MS, or the length of a day in a test. */
struct lifecycle_end lifecycle_of_version(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t day_ms);
/* What is to be done with it at now_ms: it is taken away if that is due, else moved, to the coldest class that is due. */
struct lifecycle_end lifecycle_due(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t now_ms,
                                   uint64_t day_ms);
/* The index, from 1, of the rule that is due to remove all versions of this version's key; 0: none. */
uint32_t lifecycle_purging_rule(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t now_ms,
                                uint64_t day_ms);
/* Does a checked document use one of MinIO's extensions? Programs before level 11 cannot read those. */
bool lifecycle_has_minio_forms(const struct s3_xml_node *root);
/* When an unfinished upload is aborted; NULL: never. */
const struct lifecycle_rule *lifecycle_of_upload(const struct lifecycle_rules *rules, struct slice key, uint64_t initiated_ms,
                                                 uint64_t day_ms, uint64_t *ret_due_ms);

#endif
