/*
 * metadata_tiers - bundles at remote tiers, the backups that keep them, and restores of archived versions; part of metadata_messages.h.
 *
 * docs/formats/tiering.md has the rules. Everything here needs META_TIER_LEVEL; older voters answer the queries with FORMAT.
 */
#ifndef COMMON_MESSAGES_METADATA_TIERS_H
#define COMMON_MESSAGES_METADATA_TIERS_H

#include "common/base/extent.h"

#define META_TIER_LEVEL 11

/* ---- bundles ---- */

enum meta_bundle_state {
    META_BUNDLE_OPEN = 1,  /* it may gain extents */
    META_BUNDLE_LIVE,      /* closed, with extents */
    META_BUNDLE_DEAD,      /* closed, without extents */
    META_BUNDLE_CONDEMNED, /* the remote object may be deleted */
};

struct meta_bundle {
    struct extent_id id; /* from its writer's session, like those of its extents */
    uint64_t tier, bucket_id;
    uint8_t state;                     /* enum meta_bundle_state */
    bool is_unsure;                    /* its PUT may still arrive at the remote */
    bool awaits_salvage;               /* OPEN, and a lost history may have used it */
    uint64_t bytes;                    /* of the remote object */
    uint64_t live_extents, live_bytes; /* stored bytes */
    uint64_t dead_index;               /* the log index at which it became DEAD */
    uint64_t dead_ms;                  /* set by META_BUNDLE_DATE; 0 before that */
};

/* BUNDLE_PUT. All steps but BEGIN and ADOPT give NO_KEY without a row, and STALE in a state that they do not expect. */
enum meta_bundle_step {
    META_BUNDLE_BEGIN,   /* makes an OPEN row. STALE: the session is not open; PRECONDITION: no such tier; EXISTS */
    META_BUNDLE_ADOPT,   /* likewise, awaiting salvage; an OPEN row may exist. STALE: the session is open; EXISTS: the row is closed */
    META_BUNDLE_CLOSE,   /* by the writer or the salvage: OPEN becomes LIVE or DEAD */
    META_BUNDLE_ABANDON, /* CLOSE with is_unsure, by anybody. PRECONDITION: its session is open, or it awaits salvage */
    META_BUNDLE_DATE,    /* starts the delay of a DEAD bundle at now_ms, unless it has begun: a delete carries no time */
    META_BUNDLE_CONDEMN, /* DEAD becomes CONDEMNED; may be repeated. PRECONDITION, with an enum meta_bundle_keeper in `detail` */
    META_BUNDLE_FORGET,  /* removes a CONDEMNED row; with is_unsure also a DEAD one, whose remote object stays */
};
enum meta_bundle_keeper { META_KEPT_BY_NOTHING, META_KEPT_BY_READ, META_KEPT_BY_DELAY, META_KEPT_BY_BACKUP, META_KEPT_BY_SALVAGE };

struct meta_bundle_put {
    uint8_t step; /* enum meta_bundle_step */
    struct extent_id id;
    uint64_t tier, bucket_id, bytes; /* BEGIN, ADOPT */
    bool is_unsure;                  /* CLOSE, FORGET */
    uint64_t now_ms;                 /* DATE, CONDEMN: of a clock that one wrong reading cannot advance */
    uint64_t horizon;                /* CONDEMN: the oldest index that a read holds; it must be above dead_index */
};

/* `from` of META_QRY_BUNDLES. Pages are in the order of ids, after `extent`. */
enum meta_bundle_choice {
    META_BUNDLES_ALL,
    META_BUNDLES_IDLE, /* those that are not LIVE */
    META_BUNDLES_ONE,  /* the one whose id is `extent`, or none */
};
struct meta_bundles_reply {
    uint32_t count;
    struct meta_bundle *bundles;
    bool truncated;
};

/* ---- metadata backups ---- */

#define META_BACKUPS_MAX           256
#define META_BACKUP_NAME_BYTES_MAX 1024

/* A destination of backups. It keeps every bundle whose dead_index is above oldest_index. */
struct meta_backup {
    struct slice name;
    uint64_t oldest_index;
    uint64_t noted_ms; /* of its last BEGIN or SET */
};

/* BACKUP_PUT. Result `value`: the destination's oldest_index. TOO_LARGE: META_BACKUPS_MAX. */
enum meta_backup_step {
    META_BACKUP_BEGIN,  /* keeps the lowest of the stored index, the command's own, and oldest_index unless that is 0 */
    META_BACKUP_SET,    /* stores oldest_index, or the command's own index if that is lower */
    META_BACKUP_FORGET, /* NO_KEY */
};
struct meta_backup_put {
    uint8_t step; /* enum meta_backup_step */
    struct slice name;
    uint64_t oldest_index;
};

/* ---- totals ---- */

/* Of a tier that has bundles. */
struct meta_tier_total {
    uint64_t tier;
    uint64_t bundles, bytes; /* in any state */
    uint64_t live_extents, live_bytes;
    uint64_t open_bundles;
    uint64_t dead_bundles, dead_bytes; /* DEAD or CONDEMNED */
};

/* The versions with is_tiered of one class, and their sizes. A clone counts again, as it does in its bucket's bytes. */
struct meta_tier_usage {
    uint64_t bucket_id; /* 0: all buckets */
    struct slice storage_class;
    uint64_t versions, bytes;
    uint64_t restoring, restoring_bytes;
    uint64_t restored, restored_bytes;
};

struct meta_tiers_reply {
    struct slice classes; /* the setting STORAGE_CLASSES_SETTING; empty: there is none */
    bool awaits_salvage;
    uint32_t total_count;
    struct meta_tier_total *totals;
    uint32_t usage_count; /* those of bucket 0, then those of the query's bucket_id unless that is 0 */
    struct meta_tier_usage *usages;
    uint32_t backup_count; /* only with want_body */
    struct meta_backup *backups;
};

/* A page has whole buckets. */
struct meta_tier_usage_reply {
    uint32_t count;
    struct meta_tier_usage *usages;
    bool truncated;
};

/* ---- restores ---- */

/*
 * VERSION_RESTORE. A restore holds a local twin of each tiered extent of its version, and a twin is freed when no restore holds it.
 * A restore ends with its version or when that changes its class. A copy or a renamed version starts without one.
 * NO_BUCKET, NO_VERSION; PRECONDITION: the version is not archived (REQUEST), or not in the state that the step expects.
 */
enum meta_restore_step {
    META_RESTORE_REQUEST,  /* `detail` 0: it is pending now; 1: it was restored, and now expires at until_ms. EXISTS: it was pending */
    META_RESTORE_TWIN,     /* extents[0] has all stored bytes of `tiered`. EXISTS: that has a twin; STALE: it is gone, or as for a put */
    META_RESTORE_COMPLETE, /* `detail` is an enum meta_restore_progress, and `value` the offset that it has reached */
    META_RESTORE_EXPIRE,   /* ends a completed restore that expires at or before until_ms */
    META_RESTORE_CANCEL,   /* ends a pending one */
};
enum meta_restore_progress {
    META_RESTORE_DONE,       /* the version is restored until until_ms */
    META_RESTORE_MORE,       /* a command looks at a limited number of references: propose it again */
    META_RESTORE_NEEDS_TWIN, /* for the reference at that offset */
};
struct meta_version_restore {
    uint8_t step; /* enum meta_restore_step */
    uint64_t bucket_id;
    struct slice key;
    uint64_t seq, nonce;
    uint32_t days; /* REQUEST: only stored, like the next */
    uint8_t speed;
    uint64_t until_ms;       /* REQUEST, COMPLETE, EXPIRE; not 0 */
    struct extent_id tiered; /* TWIN, like the rest */
    uint64_t session, map_revision;
    uint32_t extent_count;
    const struct extent *extents;
};

struct meta_restore {
    uint64_t id; /* grows with each request */
    uint64_t bucket_id;
    struct slice key;
    uint64_t seq, nonce, size;
    struct slice storage_class;
    uint32_t days;
    uint8_t speed;
    uint64_t requested_ms;
    uint64_t offset;   /* it holds the twins of all references before this one */
    uint64_t until_ms; /* 0: pending */
};

/*
 * META_QRY_RESTORES lists them by (until_ms, bucket_id, key, newest version first), after (from, bucket_id, key, marker_seq).
 * With `from` 0 it lists only the pending ones, and with 1 it begins with the first to expire. An empty key precedes its bucket.
 */
struct meta_restores_reply {
    uint32_t count;
    struct meta_restore *restores;
    bool truncated;
};

#endif
