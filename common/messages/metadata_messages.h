/*
 * metadata_messages - commands and queries of the metadata service.
 *
 * A command is one proposal: RPC_META_PROPOSE, head = `struct meta_command` encoded; it is decided inside
 * the replicated state machine, in the order of the log, from what it carries alone (no clock, no
 * randomness there), and answered with a `struct meta_result` when it is durable and applied. A query is
 * RPC_META_QUERY, head = `struct meta_query`, answered from one applied state, linearizable.
 *
 * rpc status OK means "decided": what was decided is `outcome`. Other statuses: LIMIT (slow down),
 * UNAVAILABLE (not leader, mirrors lost: not done), TIMEOUT (outcome unknown), CANCELED.
 * All slices of a decoded message borrow the encoded bytes.
 */
#ifndef COMMON_MESSAGES_METADATA_MESSAGES_H
#define COMMON_MESSAGES_METADATA_MESSAGES_H

#include "common/base/arena.h"
#include "common/base/error.h"
#include "common/base/extent.h"
#include "common/base/medium.h"
#include "common/messages/metadata_accounts.h"
#include "common/messages/metadata_envelope.h"
#include "common/messages/metadata_history.h"
#include "common/messages/metadata_identities.h"
#include "common/messages/metadata_jobs.h"
#include "common/messages/metadata_journal.h"
#include "common/messages/metadata_migration.h"
#include "common/messages/metadata_quotas.h"
#include "common/messages/metadata_replication.h"
#include "common/messages/metadata_space.h"
#include "common/messages/metadata_tallies.h"
#include "common/messages/metadata_tiers.h"

#define KEY_BYTES_MAX 1024
#define BUCKET_NAME_BYTES_MAX 63
#define PARTS_MAX 10000
#define INLINE_BYTES_MAX (64u << 10)      /* hard limit of the format; the gateway's threshold is lower */
#define EXTENT_REFS_MAX 1024              /* direct references of a version or of one part's manifest */
#define LIST_ROWS_MAX 1001
#define SESSIONS_PAGE_ROWS    1000 /* the most that a voter answers; a shorter page is the last */
#define CHECKSUM_BYTES_MAX 64
#define ETAG_BYTES_MAX 64

enum meta_outcome {
    META_OK = 0,
    META_NO_BUCKET,
    META_NO_KEY, /* or its current version is a delete marker (then delete_marker fields are set) */
    META_NO_VERSION,
    META_NO_UPLOAD,
    META_NO_PART,       /* complete: a listed part is missing or differs; `detail` is its number */
    META_BUCKET_EXISTS, /* `bucket` holds the one that is there */
    META_BUCKET_NOT_EMPTY,
    META_PRECONDITION, /* a condition does not hold */
    META_STALE,        /* a session, extent, epoch or record that the command names has changed: start over */
    META_EXISTS,
    META_INVALID,       /* the command contradicts itself */
    META_TOKEN_UNKNOWN, /* TOKEN_USE: no such token, or another secret */
    META_TOKEN_EXPIRED,
    META_TOKEN_USED,   /* by another key */
    META_TOKEN_ROLE,   /* it is for another role */
    META_NODE_TAKEN,   /* another key has this node id */
    META_NODE_REMOVED, /* it was removed from the cluster and does not come back under this id */
    META_LOCKED,       /* object lock: a retention or a legal hold stands against it */
    META_BUCKET_STATE, /* the bucket's versioning or lock does not allow it */
    META_FENCED,       /* JOB_STEP: a row has another generation. This and the next ones from level 5 on */
    META_QUOTA,        /* the write would pass one; `detail` says which */
    META_TOO_LARGE,    /* VERSION_COPY: more than META_COPY_REFS_MAX references */
    META_STAND_BY,     /* this site is one, and the change is not its mirror's. This and the next one from level 8 on */
    META_NO_STAND_BY,  /* the change is a mirror's, and this site is no stand-by */
    META_FOREIGN,      /* the reader or destination belongs to another account. From level 11 on */
    META_MIGRATING,    /* not possible in this phase of the bucket's migration. This and the next two: metadata_migration.h */
    META_NOT_ARRIVED,  /* the answer depends on what is still at the source */
    META_SUPERSEDED,   /* a change that was made here wins over the import */
    META_SITE_PAUSED,  /* the sites are switching roles. This and the next one from level 12 on */
    META_SITE_FENCED,  /* the standby has been promoted in place of this site */
    META_WEAKER,       /* the new shards would survive less than those that they replace. From level 13 on */
    META_OUTCOME_COUNT,
};

enum meta_versioning { META_VERSIONING_UNSET, META_VERSIONING_ENABLED, META_VERSIONING_SUSPENDED };

/* What a bucket is configured with, as one text for each: checked by the gateway, opaque to the metadata service. */
enum meta_document_kind {
    META_DOC_POLICY = 1, /* JSON as it was sent, and a mark (gateway/access/policy/policy_edition.h) */
    META_DOC_ACL,
    META_DOC_OWNERSHIP,
    META_DOC_PUBLIC_ACCESS,
    META_DOC_CORS,
    META_DOC_TAGGING,
    META_DOC_WEBSITE,
    META_DOC_REQUEST_PAYMENT,
    META_DOC_ENCRYPTION,
    META_DOC_LIFECYCLE,
    META_DOC_ACCELERATE,
    META_DOC_ANALYTICS, /* this and the next three: many for a bucket, each with an id */
    META_DOC_METRICS,
    META_DOC_INVENTORY,
    META_DOC_TIERING,
    META_DOC_DEFAULT_CLASS, /* from level 4 on. There is one where new objects are INTELLIGENT_TIERING unless they say otherwise */
    META_DOC_OPAQUE_ETAGS,  /* from level 6 on. There is one, empty, where uploads get ETags that are no MD5 */
    META_DOC_NOTIFICATION,  /* this and the next one: from level 7 on, and not by DOCUMENT_PUT (metadata_journal.h) */
    META_DOC_JOURNAL,       /* there is one, empty, while changes are recorded */
    META_DOC_LOGGING,       /* from level 7 on */
    META_DOC_REPLICATION,   /* this and the next one: from level 8 on, and not by DOCUMENT_PUT (metadata_replication.h) */
    META_DOC_REPLICATION_PLAN,
    META_DOC_ABAC,               /* from level 9 on. There is one where conditions see the bucket's tags */
    META_DOC_SNAPSHOT,           /* from level 11 on. A snapshot or clone has one; removing the policy removes it too */
    META_DOC_REPLICATION_AUTHOR, /* from level 11 on, and by REPLICATION_PUT only: gateway/access/author.h */
    META_DOC_MIGRATION,          /* this and the next one: from level 11 on, and not by DOCUMENT_PUT (metadata_migration.h) */
    META_DOC_MIGRATED,
    META_DOC_IGNORES_ACLS, /* this and the next three: from level 12 on (gateway/access/bucket_compat.h) */
    META_DOC_TRIMS_SLASHES,
    META_DOC_MINIO_ACCESS,
    META_DOC_UPLOAD_EXPIRY,
    META_DOC_COMPRESSION, /* from level 12 on: "on" or "off". A bucket without it follows META_SETTING_COMPRESSION */
    META_DOC_COUNT,
};
_Static_assert(META_DOC_COUNT <= 64, "a further kind of document needs a wider meta_bucket.documents");
#define META_DOC_BIT(kind)       (UINT64_C(1) << (kind))
#define META_DOCUMENT_BYTES_MAX (1u << 20)
#define META_DOCUMENT_NAME_MAX 64
#define META_DOCUMENTS_NAMED_MAX 1000 /* of one kind with ids */
static inline bool meta_document_named(uint8_t kind)
{
    return kind >= META_DOC_ANALYTICS && kind <= META_DOC_TIERING;
}
struct meta_document {
    uint8_t kind;                  /* enum meta_document_kind */
    struct slice name;             /* id; empty for kinds without */
    struct slice value;
};

enum meta_lock_mode { META_LOCK_NONE, META_LOCK_GOVERNANCE, META_LOCK_COMPLIANCE };

struct meta_bucket_lock {          /* object lock of a bucket: once enabled, for ever */
    bool enabled;
    uint8_t mode;                  /* enum meta_lock_mode: default retention of new versions; NONE: they get none */
    uint32_t days, years;          /* one of them, with a mode; or none, with an event hold */
    uint32_t event_days, event_years; /* one of them: new versions begin with an event hold of this duration. From level 4 on */
};

struct meta_bucket {
    uint64_t id;             /* assigned by apply, never reused */
    struct slice name;
    struct slice owner;      /* canonical user id, 64 hex digits */
    struct slice region;
    uint64_t created_ms;     /* wall, by the proposer */
    uint8_t versioning;      /* enum meta_versioning */
    uint8_t class_k, class_m;/* code of new extents */
    uint8_t class_medium;    /* enum medium of new extents */
    bool has_own_medium;     /* it was given a class; otherwise class_medium follows that of STANDARD */
    bool compresses;         /* new data is compressed, by its own setting or the store's default. Set by apply, never below level 12 */
    bool has_had_one_owner;  /* no other account can have had a bucket of this name. Set by apply, never below level 13 */
    uint64_t objects;        /* counters: current versions that are no delete markers */
    uint64_t bytes;          /* of all versions */
    uint64_t revision;       /* grows with every change of the record (not of the counters) and of a document */
    uint64_t documents;      /* META_DOC_BIT of those that it has */
    struct meta_bucket_lock lock;
};

static inline bool meta_bucket_is_migrating(const struct meta_bucket *bucket)
{
    return (bucket->documents & META_DOC_BIT(META_DOC_MIGRATION)) != 0;
}

/* Names one version. seq 0: the current one. null_version: the null version, wherever it stands. */
struct meta_version_ref {
    uint64_t seq;
    uint64_t nonce;          /* must equal the version's, or it does not exist */
    bool null_version;
};

/* Decided at commit, against the current version only (S3-SURFACE 4.11). */
struct meta_conditions {
    struct slice if_match;        /* ETag text without quotes, or "*"; empty: not given */
    struct slice if_none_match;   /* likewise */
    bool has_size, has_mtime;     /* delete only */
    uint64_t size;
    uint64_t mtime_s;             /* whole seconds */
};

struct meta_checksum {
    uint8_t algorithm;            /* enum checksum_algorithm of common/base/checksum.h; 0: none */
    uint8_t type;                 /* 0 full object, 1 composite */
    uint16_t parts;               /* composite: the -N */
    struct slice value;           /* raw digest */
};

/* What a listing shows of a version: the whole row of the `current` and `noncurrent` tables. */
struct meta_row {
    uint64_t seq;                 /* assigned by apply; orders versions */
    uint64_t nonce;               /* random, by the proposer; with seq the public version id */
    uint64_t mtime_ms;            /* wall, by the proposer, made never to decrease for a key by apply */
    uint64_t size;
    bool delete_marker;
    bool null_version;
    bool has_attributes;          /* the version has a row in `attributes` */
    uint8_t checksum_algorithm, checksum_type;
    struct slice etag;            /* text without quotes */
    struct slice storage_class;   /* empty: STANDARD */
    struct slice owner;           /* canonical id; empty: the bucket's */
    struct meta_row_replication replication; /* from level 8 on */
    bool has_time_id; /* its public id has mtime_ms in place of seq, because its shards record that. From level 11 on */
    bool is_salvaged; /* its public id has lost_seq, and any id with its nonce names it. Likewise */
    bool is_imported; /* a migration copied it, or the original of this replica. From level 11 on, like the rest */
    bool is_tiered;   /* it was moved to the tier of storage_class. During a move, any version may have extents of both kinds */
    bool is_archived; /* with is_tiered: clients can read it only while it is restored */
    bool is_restoring;
    uint64_t restored_until_ms; /* 0: it is not restored */
    uint64_t lost_seq;
    uint64_t imported_seq;   /* not 0: it stands for seq in the public id, which is that of the source */
    struct slice foreign_id; /* not empty: the text of that id */
};

#define META_TIME_ID_BITS 48
#define META_TIME_ID_TAG  (UINT64_C(0x7fff) << META_TIME_ID_BITS) /* above every seq */
/* What stands for seq in its public id; a meta_version_ref may have either. */
static inline uint64_t meta_row_public_seq(const struct meta_row *row)
{
    if (row->replication.alias != 0) {
        return row->replication.alias;
    }
    if (row->imported_seq != 0) {
        return row->imported_seq;
    }
    if (row->is_salvaged) {
        return row->lost_seq;
    }
    return row->has_time_id ? META_TIME_ID_TAG | row->mtime_ms : row->seq;
}
/* Its public id does not contain seq, so the table ALIAS leads to it. */
static inline bool meta_row_has_alias(const struct meta_row *row)
{
    return row->replication.alias != 0 || row->imported_seq != 0 || row->is_salvaged || row->has_time_id;
}
/* Of an imported version: its seq in the bucket that was migrated. */
static inline uint64_t meta_row_place(const struct meta_row *row)
{
    return row->replication.alias != 0 ? row->replication.origin : row->seq;
}
/* Whether its time may be that of another store. */
static inline bool meta_row_has_foreign_time(const struct meta_row *row)
{
    return row->is_imported || row->replication.alias != 0;
}
/* What a command needs to commit the version again in its place. */
static inline struct meta_import meta_row_import(const struct meta_row *row)
{
    if (!row->is_imported) {
        return (struct meta_import){ .given = false };
    }
    return (struct meta_import){ .given = true,
                                 .id = { meta_row_public_seq(row), row->nonce, row->null_version, row->foreign_id },
                                 .place = meta_row_place(row) };
}
/* As S3 says it; NULL: no rule has to do with it. The mirror is the operator's business. */
static inline const char *meta_row_replication_status(const struct meta_row *row)
{
    const struct meta_row_replication *in = &row->replication;
    const unsigned rules = (1u << META_SLOT_MIRROR) - 1;
    return in->alias != 0 ? "REPLICA" : (in->failed & rules) != 0 ? "FAILED" : (in->pending & rules) != 0 ? "PENDING"
           : (in->copied & rules) != 0 ? "COMPLETED" : NULL;
}
static inline bool meta_row_is(const struct meta_row *row, const struct meta_version_ref *ref)
{
    if (ref->null_version) {
        return row->null_version;
    }
    return row->nonce == ref->nonce && (row->seq == ref->seq || meta_row_public_seq(row) == ref->seq || row->is_salvaged);
}

/* What may change of a version without making a new one. */
enum meta_hold { META_HOLD_UNSET, META_HOLD_ON, META_HOLD_OFF };
enum meta_stamp { META_STAMP_TAGS, META_STAMP_ACL, META_STAMP_RETENTION, META_STAMP_HOLD, META_STAMP_COUNT }; /* as meta_version_part */
struct meta_attributes {
    struct slice tags;            /* encoded: meta_pairs; empty: none */
    struct slice acl;             /* encoded by the gateway; empty: private */
    uint8_t lock_mode;            /* enum meta_lock_mode */
    uint8_t hold;                 /* enum meta_hold: the legal hold */
    uint64_t retain_until_ms;     /* with a mode; 0 while an event hold alone stands for it */
    uint8_t event_hold;           /* enum meta_hold. ON, with a mode: retained until so long after it is released. From level 4 on */
    uint32_t event_days, event_years; /* one of them, while it is ON */
    uint64_t stamps[META_STAMP_COUNT]; /* of a version that is replicated: when each part was changed, wall ms. From level 8 on */
};
/* Is another one after each change. */
static inline uint64_t meta_attributes_stamp(const struct meta_attributes *in)
{
    return in->stamps[META_STAMP_TAGS] + in->stamps[META_STAMP_ACL] + in->stamps[META_STAMP_RETENTION] + in->stamps[META_STAMP_HOLD];
}
static inline bool meta_attributes_any(const struct meta_attributes *in)
{
    return in->tags.len > 0 || in->acl.len > 0 || in->lock_mode != META_LOCK_NONE || in->hold != META_HOLD_UNSET ||
           in->event_hold != META_HOLD_UNSET || meta_attributes_stamp(in) != 0;
}

/*
 * With OBJECT_PUT, UPLOAD_COMPLETE and the OBJECT_DELETE that makes a marker: the new version is a replica, and all of this stands for what
 * the command says. It goes where its time belongs. EXISTS: it is there, or a later null version; BUCKET_STATE: the bucket has no versions,
 * or no lock; PRECONDITION: no seq is left for it. With VERSION_SET: these attributes are merged with those that are there.
 */
struct meta_replica {
    bool given, null_version;
    bool is_mirror;               /* it gets no default retention; others that have none get it from leader_ms on.
                                     Any command may have it, with nothing else: it comes from the first site (META_SETTING_SITE) */
    uint64_t alias, nonce;        /* its public id, read as one of this cluster */
    uint64_t mtime_ms;
    uint64_t origin, here;        /* meta_row_replication.origin: its own, and that of versions which were written to this bucket */
    struct slice etag, owner;     /* empty: as the command says */
    struct meta_attributes attributes;
    bool is_imported; /* as in meta_row; `origin` is then the original's seq. From level 11 on, like the next */
    struct slice foreign_id;
};

/* Of S3's periods, with days of 24 hours and years of 365 days. */
uint64_t meta_period_ms(uint32_t days, uint32_t years);
/* Until when a version is retained: where an event hold is ON, if that were released now. */
uint64_t meta_retained_until(const struct meta_attributes *in, uint64_t now_ms);

struct meta_part_ref {            /* in a version that multipart upload made */
    uint16_t number;
    uint8_t part_id[16];          /* names the manifest */
    uint64_t size;
    struct slice etag_md5;        /* 16 bytes */
    struct slice checksum;        /* raw, of the upload's algorithm; empty: none */
};

enum meta_data_kind { META_DATA_NONE, META_DATA_INLINE, META_DATA_EXTENTS, META_DATA_PARTS };

/* The version itself (table `bodies`); the row's fields are not repeated here. */
struct meta_body {
    struct slice headers;         /* encoded system headers: meta_pairs */
    struct slice user_metadata;   /* encoded: meta_pairs; of a sealed version its envelope (metadata_envelope.h) */
    struct meta_checksum checksum;
    uint8_t data_kind;            /* enum meta_data_kind */
    struct slice inline_bytes;    /* META_DATA_INLINE: stored in a table of its own */
    uint32_t ref_count;           /* META_DATA_EXTENTS */
    const struct extent_ref *refs;
    uint32_t part_count;          /* META_DATA_PARTS */
    const struct meta_part_ref *parts;
};

/* ---- commands ---- */

/*
 * Every command once. The level is that of a cluster which may hear it (docs/formats/rpc.md, "Levels"). By its name go its member of
 * struct meta_command, its fields (metadata_commands.c), and apply_NAME(), which decides it (metadata/machine).
 *
 * OBJECT_ADOPT    object_put, of extents that a forgotten session wrote (voter_rebuild.h), or of inline bytes that lay in a packed one;
 *                 not over what is newer (PRECONDITION), nor a second time (STALE, EXISTS)
 * VERSION_ADOPT   object_put: an OBJECT_ADOPT that was refused for a newer version, into a bucket with versions: below what is newer,
 *                 and never the current one (PRECONDITION: there is nothing newer, or no versions)
 * SESSION_SETTLE  session_close, of a forgotten session: what it left and nobody refers to may be freed
 * HISTORY_RESUME  after `cairn metadata recover`: later commands may have been lost, so the state continues as that of a backup does
 */
/* clang-format off */
/*    type               number level  struct                  name */
#define META_COMMANDS(X)                                                          \
    X(BUCKET_CREATE,      1,    1,     meta_bucket_create,     bucket_create)     \
    X(BUCKET_DELETE,      2,    1,     meta_bucket_delete,     bucket_delete)     \
    X(BUCKET_VERSIONING,  3,    1,     meta_bucket_versioning, bucket_versioning) \
    X(OBJECT_PUT,         4,    1,     meta_object_put,        object_put)        \
    X(OBJECT_DELETE,      5,    1,     meta_object_delete,     object_delete)     \
    X(UPLOAD_CREATE,      6,    1,     meta_upload_create,     upload_create)     \
    X(UPLOAD_PART,        7,    1,     meta_upload_part,       upload_part)       \
    X(UPLOAD_COMPLETE,    8,    1,     meta_upload_complete,   upload_complete)   \
    X(UPLOAD_ABORT,       9,    1,     meta_upload_abort,      upload_abort)      \
    X(SESSION_OPEN,      10,    1,     meta_session_open,      session_open)      \
    X(SESSION_RESERVE,   11,    1,     meta_session_reserve,   session_reserve)   \
    X(SESSION_CLOSE,     12,    1,     meta_session_close,     session_close)     \
    X(GC_DONE,           13,    1,     meta_gc_done,           gc_done)           \
    X(GC_EXPAND,         14,    1,     meta_gc_expand,         gc_expand)         \
    X(EXTENT_REPAIRED,   15,    1,     meta_extent_repaired,   extent_repaired)   \
    X(EXTENT_MISSING,    16,    1,     meta_extent_missing,    extent_missing)    \
    X(DISK_PUT,          17,    1,     meta_disk_put,          disk_put)          \
    X(GROUP_PUT,         18,    1,     meta_group_put,         group_put)         \
    X(IDENTITY_PUT,      19,    1,     meta_identity_put,      identity_put)      \
    X(SETTING_PUT,       20,    1,     meta_setting_put,       setting_put)       \
    X(GROUP_SWEEP,       21,    1,     meta_group_sweep,       group_sweep)       \
    X(NODE_PUT,          22,    1,     meta_node_put,          node_put)          \
    X(TOKEN_PUT,         23,    1,     meta_token_put,         token_put)         \
    X(TOKEN_USE,         24,    1,     meta_token_use,         token_use)         \
    X(OBJECT_ADOPT,      25,    1,     meta_object_put,        object_adopt)      \
    X(SESSION_SETTLE,    26,    1,     meta_session_close,     session_settle)    \
    X(BUCKET_CLASS,      27,    1,     meta_bucket_class,      bucket_class)      \
    X(BUCKET_LOCK,       28,    2,     meta_bucket_lock_put,   bucket_lock)       \
    X(DOCUMENT_PUT,      29,    2,     meta_document_put,      document_put)      \
    X(VERSION_SET,       30,    2,     meta_version_set,       version_set)       \
    X(OBJECTS_PACK,      31,    2,     meta_objects_pack,      objects_pack)      \
    X(OBJECTS_UNPACK,    32,    2,     meta_objects_pack,      objects_unpack)    \
    X(EXTENT_MOVES,      33,    2,     meta_extent_moves,      extent_moves)      \
    X(VERSION_ADOPT,     34,    3,     meta_object_put,        version_adopt)     \
    X(JOB_PUT,           35,    4,     meta_job_put,           job_put)           \
    X(VERSION_EXPIRE,    36,    4,     meta_version_expire,    version_expire)    \
    X(JOB_STEP,          37,    5,     meta_job_step,          job_step)          \
    X(VERSION_COPY,      38,    5,     meta_version_copy,      version_copy)      \
    X(VERSION_MOVE,      39,    5,     meta_version_move,      version_move)      \
    X(QUOTA_PUT,         40,    5,     meta_quota_put,         quota_put)         \
    X(BUCKET_USER,       41,    5,     meta_bucket_user,       bucket_user)       \
    X(USAGE_PUT,         42,    5,     meta_usage_put,         usage_put)         \
    X(READER_PUT,        43,    7,     meta_reader_put,        reader_put)        \
    X(NOTIFICATION_PUT,  44,    7,     meta_notification_put,  notification_put)  \
    X(JOURNAL_TRIM,      45,    7,     meta_journal_trim,      journal_trim)      \
    X(REPLICATION_PUT,   46,    8,     meta_replication_put,   replication_put)   \
    X(REPLICATION_ACK,   47,    8,     meta_replication_ack,   replication_ack)   \
    X(IDENTITY_SET,      48,    9,     meta_identity_set,      identity_set)      \
    X(VERSION_REWRAP,    49,    10,    meta_version_rewrap,    version_rewrap)    \
    X(HISTORY_RESUME,    50,    11,    meta_history_resume,    history_resume)    \
    X(LIMITS_PUT,        51,    11,    meta_limits_put,        limits_put)        \
    X(JOURNAL_READS,     52,    11,    meta_journal_reads,     journal_reads)     \
    X(MIGRATION_PUT,     53,    11,    meta_migration_put,     migration_put)     \
    X(BUNDLE_PUT,        54,    11,    meta_bundle_put,        bundle_put)        \
    X(BACKUP_PUT,        55,    11,    meta_backup_put,        backup_put)        \
    X(VERSION_RESTORE,   56,    11,    meta_version_restore,   version_restore)   \
    X(GROUPS_PUT,        57,    11,    meta_groups_put,        groups_put)        \
    X(SITE_PUT,          60,    12,    meta_site_put,          site_put)          \
    X(EXTENT_UPGRADE,    61,    12,    meta_extent_upgrade,    extent_upgrade)    \
    X(CERTIFICATE_PUT,   62,    12,    meta_certificate_put,   certificate_put)   \
    X(INDEX_FILL,        63,    11,    meta_index_fill,        index_fill)        \
    X(HISTORY_PUT,       64,    13,    meta_history_put,       history_put)
/* clang-format on */

enum meta_command_type {
#define X(type, number, level, message, name) META_CMD_##type = (number),
    META_COMMANDS(X)
#undef X
};
#define META_COMMAND_VERSION 1     /* first byte of an encoded command */
#define META_COMMAND_NAMED 2       /* likewise: one whose request has a name */
#define META_COMMAND_LEVELED      3       /* likewise: its head states its level as a number, and has none of the bits below */
#define META_COMMAND_LEVELED_FROM 11u     /* the lowest level that is encoded so */
#define META_COMMAND_MORE 0x4000   /* bit of an encoded type: leader_ms (u64) follows it, and the fields of level 2 are there */
#define META_COMMAND_LEVEL_4 0x2000 /* likewise: some field has a value that level 4 was the first to know */
#define META_COMMAND_LEVEL_6 0x1000 /* likewise */
#define META_COMMAND_LEVEL_7 0x0800 /* likewise */
#define META_COMMAND_ORIGIN 0x0400  /* likewise: leader_ms follows it, and behind that who asked; of level 7 */
#define META_COMMAND_REPLICA 0x0200 /* likewise: leader_ms follows it, and behind the origin a meta_replica; of level 8 */
#define META_COMMAND_LEVEL_9 0x0100 /* like META_COMMAND_LEVEL_4 */
#define META_COMMAND_LEVEL_10 0x8000 /* likewise: it has an envelope */

/* Objects of these commands that say more than level 1 knew are encoded as a type of their own (META_COMMAND_MORE). */
struct meta_bucket_create {
    struct meta_bucket bucket;     /* id, counters, revision, documents ignored. A lock brings versioning with it */
    uint32_t document_count;       /* that it begins with */
    const struct meta_document *documents;
};
/* bucket_id: the one that is meant: NO_BUCKET where another has the name by now. 0: whichever has it, all that level 1 can say. */
struct meta_bucket_delete { struct slice name; uint64_t bucket_id; };
struct meta_bucket_versioning { struct slice name; uint8_t versioning; uint64_t bucket_id; };
struct meta_bucket_class { /* code and medium of what is written from now on */
    struct slice name;
    uint8_t class_k, class_m, class_medium;
    bool has_own_medium;
};
/* Enables object lock, if it is not, and sets the default retention. BUCKET_STATE unless versioning is enabled; versioning
 * cannot be suspended after it (BUCKET_VERSIONING: BUCKET_STATE). INVALID: not enabled, not exactly one of days and years with a
 * mode, beyond 36,500 days or 100 years. */
struct meta_bucket_lock_put { uint64_t bucket_id; struct meta_bucket_lock lock; };
/* Insert, replace, or delete (`remove`; absent is fine). Result `detail`: 1 if there was one. INVALID beyond
 * META_DOCUMENTS_NAMED_MAX, and where a name is given to a kind without or the other way round. */
struct meta_document_put {
    uint64_t bucket_id;
    struct meta_document document;
    bool remove;
    struct slice if_revision; /* unless empty: PRECONDITION if the stored document has another (common/base/revision.h). Level 11 */
};

/* Changes attributes of one version; others stay. NO_KEY, NO_VERSION as queries answer; a delete marker: NO_KEY with
 * `delete_marker`. Until it has ended, retention keeps its mode and only grows (LOCKED), but GOVERNANCE falls to `bypass`; BUCKET_STATE
 * where the bucket has no lock (also of OBJECT_PUT and UPLOAD_CREATE with a lock). Time of these decisions: meta_command.leader_ms.
 * META_SET_RETENTION with event_hold OFF and no time releases a hold that is ON; INVALID where there is none. UNSET leaves it. */
enum meta_version_part { META_SET_TAGS = 1, META_SET_ACL = 2, META_SET_RETENTION = 4, META_SET_HOLD = 8 };
struct meta_version_set {
    uint64_t bucket_id;
    struct slice key;
    bool has_version;
    struct meta_version_ref version;
    uint8_t parts;                 /* enum meta_version_part, or-ed */
    bool bypass;
    struct meta_attributes attributes;
};

/* A version or an upload goes by a rule of its bucket, if it still is as it was read: else PRECONDITION (NO_UPLOAD); LOCKED. STALE: the
 * rules have changed. */
enum meta_expire {
    META_EXPIRE_CURRENT,           /* as a delete without a version: a marker where there is versioning */
    META_EXPIRE_MARKER,            /* a delete marker, the only version of its key */
    META_EXPIRE_NONCURRENT,        /* for good; `successor` and `newer` say what must be there besides */
    META_EXPIRE_UPLOAD,            /* upload_id is aborted */
    META_EXPIRE_LAST,              /* the only version, without a marker; with `successor` an older one (docs/formats/metadata.md) */
};
struct meta_version_expire {
    uint64_t bucket_id;
    struct slice key;
    uint64_t generation;           /* of the bucket's LIFECYCLE row; 0 within a JOB_STEP: by no rule */
    uint8_t what;                  /* enum meta_expire */
    uint64_t seq, version_nonce;   /* the version that is meant */
    struct slice tags;             /* that it must have, as meta_attributes has them; empty: the rule asks for none */
    uint8_t upload_id[16];
    uint64_t successor;            /* seq of the version that took its place */
    uint32_t newer;                /* so many newer noncurrent ones, at least */
    uint64_t nonce;                /* for a delete marker, if one comes to be */
    uint64_t mtime_ms;             /* the time that rules go by: decides about locks, and is the marker's */
};

/*
 * A version becomes the current one of `key`: with its headers, tags and class, its ACL and owner within a bucket, and no lock but the
 * bucket's default. NO_VERSION: the source is gone, or `moves` and is not current. STALE: it lies in a packed extent, and `bytes` are not
 * given. EXISTS: the key's current version has this nonce, or the token has been here; INVALID with another request.
 */
#define META_COPY_REFS_MAX 16384 /* 10,000 parts, or 1 TiB */
#define META_TOKEN_BYTES 32
struct meta_version_copy {
    uint64_t source_bucket;
    struct slice source_key;
    uint64_t source_seq, source_nonce;
    uint64_t bucket_id;
    struct slice key;
    struct meta_conditions conditions;
    bool has_below;                /* PRECONDITION where the key's current version has below_seq, or a later one */
    bool moves;                    /* within a bucket: the source is deleted, as by a delete without a version */
    bool keeps_time;               /* the source's, where the bucket has no versions */
    bool or_null;                  /* where the source is gone, its key's null version is taken, and `bytes` are not */
    uint64_t below_seq;
    uint64_t nonce, mtime_ms;
    struct slice bytes;            /* all of a small source; empty: it is referred to */
    struct slice token;            /* empty, or META_TOKEN_BYTES: a hash of a client's token, then one of what he asked for */
    struct slice source_digest; /* empty, or meta_version_digest() of the source as it was authorized; else NO_VERSION. From level 11 on */
};
/* A SHA-256 of what policies see of a version, and what can change without a new version: its tags, ACL and encryption. */
#define META_VERSION_DIGEST_BYTES 32
void meta_version_digest(const struct meta_attributes *attributes, const struct meta_body *body,
                         uint8_t ret_digest[META_VERSION_DIGEST_BYTES]);

/* The bytes of one reference of a version, from `offset` of the object on, stand in a new extent from now on; or its row names another
 * class; or both. NO_VERSION; PRECONDITION: other tags; STALE: no such reference, or as meta_object_put says of new extents.
 * A tiered extent may also replace all bytes of an inline version. It needs no `session`, but an OPEN bundle of this bucket: else STALE.
 * Unless it is `adopted`, sets_class gives STALE while a reference is not in `tier`, and the extent may be WEAKER. */
struct meta_version_move {
    uint64_t bucket_id;
    struct slice key;
    uint64_t seq, nonce;
    struct slice tags;             /* as in meta_version_expire */
    uint64_t offset;
    uint64_t session, map_revision;
    bool adopted;                  /* the session is a forgotten one: salvage has found the extent */
    bool sets_class;
    struct slice storage_class;
    uint32_t extent_count;         /* 0 or 1 */
    const struct extent *extents;
    uint64_t tier; /* with sets_class: that of storage_class, else STALE; 0: the data is local. From level 11 on */
    struct slice replaced; /* empty, or the id of the extent that the reference must have, else PRECONDITION. From level 12 on */
};

struct meta_object_put {
    uint64_t bucket_id;
    struct slice key;
    uint64_t session;              /* that the new extents' ids come from; must be open. 0: no new extents */
    struct meta_conditions conditions;
    struct meta_row row;           /* seq ignored; null_version decided by the bucket's versioning */
    struct meta_body body;
    uint32_t extent_count;         /* new extents of this write; refs to others must exist (copy) */
    const struct extent *extents;
    uint64_t map_revision;         /* of the cluster map that the extents were placed by. Shards at positions that got
                                      another disk since are missing; STALE if too few are left. 0: not checked */
    struct meta_attributes attributes; /* without a lock mode the bucket's default retention applies, from mtime_ms on */
    uint64_t lost_seq;                 /* of an adoption: the sequence number in the id that the version had; 0: not known */
};

/* A small object of a packed extent. In a command they stand in the order of the map: by key, the newest version first. */
struct meta_packed {
    struct slice key;
    uint64_t seq;
    uint32_t offset, length;       /* in the extent */
    struct slice bytes;            /* UNPACK: `length` of them */
};
#define PACKED_OBJECTS_MAX 512
/* Inline bytes leave the metadata for `extent`, a new one that holds them; or come back, of an extent most of whose objects are gone.
 * Versions that were deleted, or whose data stand elsewhere by now, are passed over; STALE where that is all of them. Result `value`: how
 * many moved. */
struct meta_objects_pack {
    uint64_t bucket_id;
    uint64_t session, map_revision; /* PACK: as in meta_object_put */
    struct extent extent;           /* UNPACK: only its id counts */
    uint32_t count;
    const struct meta_packed *objects;
};

struct meta_object_delete {
    uint64_t bucket_id;
    struct slice key;
    bool has_version;
    struct meta_version_ref version;
    struct meta_conditions conditions;
    uint64_t nonce;                /* for a delete marker, if one comes to be */
    uint64_t mtime_ms;
    bool bypass;                   /* governance retention does not count. What is locked: LOCKED */
    bool lock_time;                /* the bucket has a lock: carry leader_ms. Without it no retention has ended */
};

struct meta_upload_create {
    uint64_t bucket_id;
    struct slice key;
    uint8_t nonce[8];              /* the upload id is (seq big-endian, nonce): sorts by initiation */
    uint64_t initiated_ms;
    struct meta_row row;           /* storage class, owner, checksum algorithm and type of the object to be; etag: as in meta_upload */
    struct slice headers;
    struct slice user_metadata;
    struct meta_attributes attributes; /* of the object to be */
};

struct meta_upload_part {
    uint64_t bucket_id;
    struct slice key;
    uint8_t upload_id[16];
    uint64_t session;
    uint8_t part_id[16];           /* random, by the proposer */
    uint16_t number;               /* replaces the same number */
    uint64_t size;
    uint64_t mtime_ms;
    struct slice etag_md5;
    struct meta_checksum checksum; /* of the upload's algorithm, or CRC64NVME */
    struct slice inline_bytes;     /* or refs */
    uint32_t ref_count;
    const struct extent_ref *refs;
    uint32_t extent_count;
    const struct extent *extents;
    uint64_t map_revision;         /* as in meta_object_put */
};

struct meta_complete_part {
    uint16_t number;
    struct slice etag_md5;
    struct slice checksum;         /* raw; empty: not given */
};
struct meta_upload_complete {
    uint64_t bucket_id;
    struct slice key;
    uint8_t upload_id[16];
    uint64_t nonce;
    uint64_t mtime_ms;
    struct meta_conditions conditions;
    struct slice etag;             /* of the whole, by the gateway from the listed parts */
    struct meta_checksum checksum; /* of the whole, likewise */
    uint64_t size;
    uint32_t part_count;           /* compare-and-set: each must be the stored part */
    const struct meta_complete_part *parts;
};
struct meta_upload_abort { uint64_t bucket_id; struct slice key; uint8_t upload_id[16]; };

struct meta_session_open { struct node_id node; uint64_t opened_ms; };
#define SESSION_IDS_RESERVED 4096
struct meta_session_reserve { uint64_t session; };  /* result value: first of SESSION_IDS_RESERVED counters */
struct meta_session_close { uint64_t session; };    /* compare-and-set OPEN -> CLOSED */

#define META_GC_KEPT 3 /* An emptied pack that a backup still needs. Only full disks allow freeing it. From level 13 on. */
struct meta_gc_item {
    uint64_t seq;                  /* of the queue, grows */
    uint64_t index;                /* log index of the delete: freed only when every live read holds a greater one */
    uint8_t kind;                  /* 1 extent: free its shards, then GC_DONE; 2 parts: GC_EXPAND until it is gone; META_GC_KEPT */
    struct extent extent;
    uint8_t part_id[16];
};
/* Items of kind 1 and of META_QRY_RETIRED, strictly ascending; gone ones are fine. */
struct meta_gc_done { uint32_t count; const uint64_t *seqs; };
#define GC_DONE_MAX 4096
/* One bounded step on an item of kind 2; result `detail` is 1 while more steps are left. */
struct meta_gc_expand { uint64_t seq; };
#define PACK_OBJECT_BYTES_MIN 1024u /* smaller objects are hardly more than their own record, and stay inline */

struct meta_extent_repaired {      /* compare-and-set on (id, epoch): publishes the new placement */
    struct extent_id id;
    uint32_t epoch;
    struct extent after;           /* epoch + 1; references are kept as they are */
    uint64_t map_revision;         /* as in meta_object_put */
    bool is_salvage;               /* the record is out of date, so what was found is never WEAKER. From level 13 on */
};
/* Shards are about to be written where the record does not name them. What then is not named by it, because the repair failed or its
 * process ended, is found by META_QRY_RETIRED, and freed. */
struct meta_extent_moves { struct extent after; };
/* Puts the extent into the upgrade queue, or changes its target there. STALE: it is gone or has changed. INVALID: less parity. */
struct meta_extent_upgrade {
    struct extent_id id;
    uint32_t epoch;
    struct extent_upgrade to;
};
struct meta_history_resume {
    uint64_t wall_ms;
};
/* The outcome is STALE if the history has accounted for it already. */
enum meta_history_step {
    META_HISTORY_LEAD = 1,      /* mark.nonce is that of a new lead */
    META_HISTORY_DISK_DIFFERS,  /* the storage node has this mark */
    META_HISTORY_VOTER_DIFFERS, /* the voter has another history */
    META_HISTORY_VOTER_UNREAD,  /* the salvage has missed it, so its return proves a fork again */
    META_HISTORY_SALVAGED,      /* by a salvage that began in mark.era */
};
struct meta_history_put {
    uint8_t step; /* enum meta_history_step */
    uint64_t wall_ms;
    struct history_mark mark;
    struct node_id node;
};
struct meta_extent_missing {       /* shards found lost; enters the repair queue; epoch + 1 if that is news */
    struct extent_id id;
    uint32_t shards;               /* bits to add to `missing` */
};

enum meta_disk_state {
    META_DISK_IN = 1,
    META_DISK_OUT = 2,             /* not heard of for too long: what it holds is rebuilt elsewhere; IN again when it is back */
    META_DISK_REMOVED = 3,         /* never comes back */
    META_DISK_DRAINING = 4,        /* takes nothing, and its shards are moved away: until the operator says otherwise */
};
struct meta_disk {
    struct disk_id id;
    struct node_id node;
    uint8_t state;
    uint64_t bytes;
    struct slice path;             /* as given at the last start: shown, and matched by `disk replace` */
    struct slice zone, rack;       /* empty in cairn server */
    struct disk_id replaces;       /* zero: none. The disk whose places in groups it takes over */
    uint8_t medium, medium_source; /* enum medium; enum medium_source, which is 0 without a medium */
};
struct meta_disk_put { struct meta_disk disk; };    /* insert or replace by id; `replaces` moves group places:
                                                       epoch + 1, and every extent of the place goes missing there */
#define GROUP_DISKS_MAX 64
struct meta_group {
    uint32_t id;
    uint32_t epoch;
    uint8_t disk_count;
    struct disk_id disks[GROUP_DISKS_MAX]; /* by position */
    bool writable;
    uint8_t class_k, class_m;      /* 0+0: takes extents of every class, and all positions are alike (cairn server) */
    uint64_t primary;              /* with a class: bits of the k+m positions that are written while all is well; the others
                                      are spares, or being emptied */
    uint8_t medium;                /* with a class: the enum medium that its disks should have. It never changes */
};
struct meta_group_put { struct meta_group group; };  /* insert, or compare-and-set on epoch (given + 1 is stored); a class
                                                         that is set stays */
/* GROUP_PUT for all of them or for none, in one revision. Their ids are ascending. */
#define META_GROUPS_PUT_MAX 512
struct meta_groups_put {
    uint32_t count;
    const struct meta_group *groups;
};

/* One bounded step of marking what a replaced disk held as missing (struct meta_sweep): the extents of the
 * group after `from` in id order. Compare-and-set on the cursor: STALE if it stands elsewhere. Result:
 * `value` how many were marked, `detail` 1 while more steps are left. */
#define GROUP_SWEEP_MAX 256
struct meta_group_sweep { uint32_t group; uint8_t position; struct extent_id from; uint32_t limit; };

enum meta_node_state { META_NODE_IN = 1, META_NODE_DRAINING, META_NODE_MAINTENANCE, META_NODE_REMOVED_FOR_EVER };
#define META_HASH_BYTES 32
#define META_LABEL_BYTES_MAX 64
#define META_ADDRESS_BYTES_MAX 256
struct meta_node {                  /* a process of the cluster */
    struct node_id id;
    uint8_t role;                   /* enum cluster_role */
    uint8_t state;                  /* enum meta_node_state */
    uint8_t key_hash[META_HASH_BYTES]; /* SHA-256 of the public key that it joined with */
    struct slice address;           /* ADDR:PORT; empty for a gateway */
    struct slice name, zone, rack;
};

/* A witness has no disks and so no rack. Its processes have this one instead, which is not a name that an operator can give. */
#define META_WITNESS_RACK "(witness)"
static inline bool meta_node_is_witness(const struct meta_node *node)
{
    return slice_equal_str(node->rack, META_WITNESS_RACK);
}

struct meta_node_put { struct meta_node node; };     /* insert, or replace where the key is the same. NODE_TAKEN, NODE_REMOVED */

#define META_PRUNE_LEVEL 12u /* expired gateways leave the map, and closed sessions share rows */

/* Precedes each certificate of a gateway. NODE_REMOVED, also if the map has no such gateway. */
struct meta_certificate_put {
    struct node_id node;
    uint64_t expires_ms;
};
#define META_CERTIFICATE_PERMANENT UINT64_MAX /* as expires_ms: the gateway never leaves the map */

struct meta_token {
    uint8_t id[8];
    uint8_t role;
    uint8_t secret_hash[META_HASH_BYTES];
    uint64_t expires_ms;            /* wall clock of the proposer */
};
struct meta_token_put { struct meta_token token; };
/* Each TOKEN_PUT and TOKEN_USE deletes some tokens that ended long ago (metadata/machine/apply/apply_node.c). */
/* Compare-and-set: the first key to use a token has it; the same key may use it again (a join whose answer was lost).
 * On OK the node is in the map. */
struct meta_token_use {
    uint8_t id[8];
    uint8_t secret_hash[META_HASH_BYTES];
    uint64_t now_ms;                /* of the proposer */
    struct meta_node node;          /* its role must be the token's */
};

/* META_SETTING_LEVEL: `uint`, the cluster's level (common/base/level.h); STALE unless it rises. */
#define META_SETTING_LEVEL "level"
/* META_SETTING_RULE_CLOCK begins with a u64, the time that lifecycle rules have reached (ms since 1970;
 * features/jobs/lifecycle/rule_clock.h). Where there is one, no retention ends by a clock that is further ahead of it than
 * META_LOCK_MARGIN_MS: it is saved every ten minutes. From META_CLOCK_RESTS_LEVEL on, an idle store saves it once a day. A clock then
 * also counts if it is within what the rule clock would accept at once: META_CLOCK_JUMP_MS, less the lead, which is the second u64. */
#define META_SETTING_RULE_CLOCK "rule-clock"
#define META_CLOCK_RESTS_LEVEL  13u
#define META_CLOCK_JUMP_MS      UINT64_C(86400000)
/* A u64: when the metadata was last restored. It is emptied once the leftovers of the lost history have been discarded. */
#define META_SETTING_LEFTOVERS "restore-leftovers"
#define META_LOCK_MARGIN_MS UINT64_C(3600000)
/* META_SETTING_SITE begins with a version and an enum meta_site_role, a byte each (docs/formats/sites.md). From level 8 on. */
#define META_SETTING_SITE "site"
enum meta_site_role {
    META_SITE_NONE,
    META_SITE_FIRST,
    META_SITE_STAND_BY,
    META_SITE_PROMOTED,
    META_SITE_LEAVING,
    META_SITE_SWITCHING, /* this and the next one accept changes from nobody */
    META_SITE_REPLACED,
    META_SITE_ROLE_END,
};
#define META_SITE_SWITCH_LEVEL 12u
/* A u64: the bucket with what a rejoin has kept. It is writable in every role. */
#define META_SETTING_SITE_KEPT  "site-kept"
/* From LEVEL_SITES on, every change that a mirror makes removes this setting. */
#define META_SETTING_SITE_UNCHANGED "site-unchanged"
#define META_REVOCATIONS_PREFIX "revocations/" /* identity records that each site has for itself */
/* Compare-and-set of META_SETTING_SITE. STALE: it exists with another value than `before`. */
struct meta_site_put {
    struct slice before, after;
};
/* A node id follows these two. From LEVEL_LARGE, an empty value deletes the setting. */
#define META_SETTING_RATE_WANTS "rate-wants/"
#define META_SETTING_DISK_LOGS  "disk_logs/"
#define META_SETTING_BLOCKS "public-access-block/" /* and an account's canonical id */
/* The collector's request for an early remote backup (docs/formats/backup.md). */
#define META_SETTING_BACKUP_REQUEST "backup-request"
/* The default of buckets without META_DOC_COMPRESSION, from level 12 on. Putting it updates their records in the same command. */
#define META_SETTING_COMPRESSION "compression"
#define META_SETTING_DURABILITY_RULE "durability-rule"
#define META_DURABILITY_RULE_DISK    "disk" /* any other value means that machines count too */
#define META_COMPRESSION_ON      "on"
#define META_COMPRESSION_OFF     "off"
#define META_COMPRESSION_MINIO   "minio" /* on, because of MINIO_COMPRESSION_ENABLE */
static inline bool meta_compression_is_on(struct slice value)
{
    return slice_equal_str(value, META_COMPRESSION_ON) || slice_equal_str(value, META_COMPRESSION_MINIO);
}
struct meta_setting_put { struct slice name; struct slice value; };

/* Names one command of one process, so that it can be proposed again when its answer was lost: it is done once, and the
 * same name again gets the first result. The service remembers the newest 1,024 names of a client. */
#define META_CLIENT_BYTES 16
#define META_REQUESTS_KEPT 1024
struct meta_request {
    uint8_t client[META_CLIENT_BYTES]; /* random, by process start */
    uint64_t number;               /* grows from 1; 0: the command has no name */
};

struct meta_command {
    uint16_t type;                 /* enum meta_command_type */
    uint64_t leader_ms;            /* wall clock of the leader that took the command into its log: decides about retention.
                                      meta_command_stamp() sets it; 0 in a command that says nothing of level 2: nothing has ended */
    struct meta_request request;
    struct meta_origin origin;
    struct meta_replica replica;
    struct meta_import import;
    struct meta_source_object source;
    union {
#define X(type, number, level, message, name) struct message name;
        META_COMMANDS(X)
#undef X
    };
};

struct meta_result {
    uint8_t outcome;               /* enum meta_outcome */
    uint64_t index;                /* log index */
    uint64_t seq;                  /* of the version, delete marker or upload made: meta_row_public_seq() */
    uint64_t nonce;
    uint64_t mtime_ms;
    bool null_version;
    bool versioned;                /* the bucket has versioning set: show a version id */
    bool delete_marker;            /* a marker was made or removed */
    bool made_marker;
    uint64_t value;                /* session id, first counter, bucket id */
    uint32_t detail;
    uint8_t upload_id[16];
    struct slice etag;             /* of the object after the command (complete, repeated complete) */
    struct meta_checksum checksum; /* likewise */
    struct meta_bucket bucket;     /* BUCKET_CREATE */
    struct slice foreign_id;       /* as in meta_row */
};

/* A row with the public id of the version that the result names. */
static inline struct meta_row meta_result_row(const struct meta_result *result)
{
    return (struct meta_row){ .seq = result->seq,
                              .nonce = result->nonce,
                              .mtime_ms = result->mtime_ms,
                              .null_version = result->null_version,
                              .delete_marker = result->delete_marker,
                              .foreign_id = result->foreign_id };
}

/* ---- queries ---- */

enum meta_query_type {
    META_QRY_BUCKET = 1, /* by name or id; answer: meta_buckets_reply of none or one */
    META_QRY_BUCKETS,    /* list, by name. With `name`: of this owner (canonical id); others may be among them: voters of before ask
                            nobody's id, and a page that finds none for long ends with whichever is there */
    META_QRY_OBJECT,     /* one version: row, body, and the extents of a range */
    META_QRY_EXTENTS,    /* further references of a range */
    META_QRY_LIST,       /* current versions */
    META_QRY_LIST_VERSIONS,
    META_QRY_LIST_UPLOADS,
    META_QRY_UPLOAD, /* its record. With want_body, one that was recently completed gives OK and no record */
    META_QRY_LIST_PARTS,
    META_QRY_EXTENT,        /* one extent record by id; NO_KEY if none */
    META_QRY_EXTENTS_EXIST, /* which of many ids have a record or a gc item: orphan sweep */
    META_QRY_GC,            /* items of the gc queue from a seq on */
    META_QRY_REPAIR,        /* extents of the repair queue, fewest remaining shards first */
    META_QRY_SESSIONS,
    META_QRY_CLUSTER,    /* disks and groups */
    META_QRY_IDENTITIES, /* records after `name`, in order of their names; an empty page is the end */
    META_QRY_SETTING,
    META_QRY_STATUS,        /* counts: see meta_status */
    META_QRY_GROUP_EXTENTS, /* all extents of the group `from`, in id order, after `extent`; answer: meta_repair_reply */
    META_QRY_TOKENS,        /* tokens to join by, without their secrets, from the id `from` (read as big-endian) on */
    META_QRY_EXTENT_ROWS,   /* all extents in id order, after `extent` (zero: from the first); answer: meta_repair_reply */
    META_QRY_RETIRED,       /* shards that live extents named before, from seq `from` on: extent.missing says which of the
                               set's are not named now. Freed when reads have passed `index`, then GC_DONE; answer: meta_gc_reply */
    META_QRY_DOCUMENTS,     /* of a bucket: kinds by `from` (META_DOC_BIT, 0: all), in order of kind and name. With `name`: that one
                               of a kind with ids. Pages of one such kind: after the name `marker`, `limit` at most (0: 1,000), 2 MiB;
                               answer: meta_documents_reply */
    META_QRY_OBJECT_PARTS,  /* parts of the finished version (bucket_id, key, version.seq) after `part_number`, `limit` at most;
                               answer: meta_parts_reply without upload or times. NO_VERSION when it is gone */
    META_QRY_INLINE,        /* objects of one bucket whose bytes are inline, from `limit` bytes on and without a storage class, behind
                               (bucket_id, key, marker_seq) in the order of the map, until their records with the bytes are `range_length`
                               bytes. If `from` is not 0, a cluster of level 11 reads the pack queue instead of all inline objects, and
                               skips buckets that have fewer than `from` bytes in it; answer: meta_inline_reply */
    META_QRY_SPARSE,        /* packed extents that have lost half of their objects, after `extent`; answer: meta_repair_reply */
    META_QRY_PART,          /* one part of an upload (upload_id, part_number: as it was uploaded), as if it were an object: range and
                               answer count in the part. `row` is that of the version which the upload has made, or with seq 0 of the one
                               that it will make; row.size: the part's; body.checksum: its MD5; part_checksum. `extent` not zero: only while
                               that is its MD5. NO_UPLOAD, NO_PART; answer: meta_object_reply. Voters of level 3: FORMAT */
    META_QRY_JOBS,          /* of the kind `from`, after the id `bucket_id`; answer: meta_jobs_reply */
    META_QRY_QUOTAS,        /* that count for a bucket; if none is named, all after the one of scope `from` and `name` (marker_inclusive:
                               from it on); answer: meta_quotas_reply. This and the next one: voters of level 4 answer FORMAT */
    META_QRY_USAGE,         /* of each series that begins with `prefix`: its points, the newest first, back to the one that holds at the
                               hour `from`. Pages: behind the point of series `marker` and hour `marker_seq`; answer: meta_usage_reply */
    META_QRY_CHANGES,       /* meta_changes_query(). This and the next one: voters of level 6 answer FORMAT */
    META_QRY_JOURNALS,      /* of the buckets after `bucket_id`, unless their stamp is `from`; answer: meta_journals_reply */
    META_QRY_IDENTITY_FIND, /* a record for each of the terms `ids`, and what has changed behind the revision `from`; answer:
                               meta_identity_find_reply. This and the next one: voters of level 8 answer FORMAT */
    META_QRY_IDENTITY_WALK, /* records after `name` that have the term `ids`, `limit` at most; only their names unless `want_body`; an
                               empty page is the end; answer: meta_identities_reply */
    META_QRY_LIMITS,        /* of the accounts after the canonical id `name`; an empty page is the end; answer: meta_identities_reply,
                               whose records are meta_limits. Voters of level 10 answer FORMAT */
    META_QRY_TIERS,         /* answer: meta_tiers_reply. This and the rest: metadata_tiers.h */
    META_QRY_TIER_USAGE,    /* of the buckets after `bucket_id`; answer: meta_tier_usage_reply */
    META_QRY_BUNDLES,       /* answer: meta_bundles_reply */
    META_QRY_TIERED_ROWS,   /* like EXTENT_ROWS, which has only the extents with shards, for the tiered ones */
    META_QRY_RESTORES,      /* answer: meta_restores_reply */
    META_QRY_TALLIES,       /* answer: meta_tallies_reply. Voters of level 10 answer FORMAT */
    META_QRY_SETTINGS,      /* those whose names are `prefix` and a rest that sorts after `name`; an empty page is the end; answer:
                               meta_identities_reply, with that rest and the value. Voters of level 10 answer FORMAT */
    META_QRY_MAP,           /* changes of the map since revision `from` with digest `marker_seq`, or `limit` bytes of its rows from the
                               cursor `marker`; answer: map_page. metadata_client asks this for CLUSTER. Voters of level 10: FORMAT */
    META_QRY_NODES,         /* like CLUSTER, with only the nodes */
    META_QRY_UPGRADES,      /* extents that await an upgrade, after `extent`; answer: meta_repair_reply. Voters of level 11: FORMAT */
    META_QRY_SPACE,         /* answer: meta_space_reply */
};

struct meta_query {
    uint8_t type;
    struct slice bucket;           /* name; or */
    uint64_t bucket_id;            /* when the name is empty */
    struct slice key;
    bool has_version;
    struct meta_version_ref version;
    bool want_body;                /* OBJECT: false = only the row */
    bool want_data;                /* OBJECT: inline bytes or extents of [range_first, range_first + range_length) */
    bool skips_twins;              /* answer with tiered extents even if they have twins. Voters of level 10 answer INVALID */
    uint64_t range_first, range_length; /* cut to the object's end */
    uint8_t upload_id[16];
    uint16_t part_number;          /* OBJECT: only this part's data, of a finished object from 1 on; LIST_PARTS: marker;
                                      BUCKET: 0 or META_BUCKET_WITHOUT_COUNTERS */
    struct slice prefix, delimiter, marker;
    bool marker_inclusive;         /* start at the marker itself (v2 tokens carry positions) */
    uint64_t marker_seq;           /* LIST_VERSIONS: continue after this version of `marker`, whose nonce is version.nonce if this is
                                      a replica's alias; 0: after all of it */
    uint32_t limit;                /* at most LIST_ROWS_MAX rows and common prefixes together */
    struct extent_id extent;
    struct slice ids;              /* EXTENTS_EXIST: n x 16 bytes; LIST, LIST_VERSIONS: meta_probe_append() */
    uint64_t from;                 /* GC, RETIRED, SESSIONS: first seq or id; GROUP_EXTENTS: the group; REPAIR: meta_repair_rank
                                      of the last extent seen, whose id is `extent` (zero: from the start) */
    struct slice name;             /* SETTING */
};

/* As the `part_number` of META_QRY_BUCKET: the caller does not use `objects` and `bytes`, which saves the only read that is not cached.
 * Voters of level 10 ignore it. */
#define META_BUCKET_WITHOUT_COUNTERS 1
/* As the `part_number` of META_QRY_SESSIONS: closed ones may be left out. Voters below level 12 ignore it. */
#define META_SESSIONS_ONLY_OPEN 1

/* What a reader has before it, behind its cursor and behind `after`; answer: meta_changes_reply. */
static inline struct meta_query meta_changes_query(uint64_t bucket_id, enum meta_reader_kind kind, struct slice name, uint64_t after,
                                                   uint32_t limit)
{
    return (struct meta_query){ .type = META_QRY_CHANGES, .bucket_id = bucket_id, .part_number = (uint16_t)kind, .name = name,
                                .from = after,
                                .limit = limit };
}

/* One answer struct for each kind. decode allocates arrays in the caller's arena (ERRC_LIMIT when full). */
struct meta_data_extent {          /* one reference, joined with its extent */
    struct extent extent;
    uint64_t offset;               /* in the extent, logical */
    uint64_t length;
    uint64_t object_offset;        /* where these bytes stand in the object */
    /* only of a sealed extent: what its key is bound to, and that key where the reference has one */
    uint16_t part_number;          /* as it was uploaded; 0: the object has no parts */
    uint64_t part_offset;          /* where that part begins, counted as object_offset is */
    struct wrapped_key key;
};
struct meta_object_reply {
    uint8_t outcome;
    uint64_t index;                /* applied index this was read at: hold it while reading extents */
    struct meta_bucket bucket;     /* counters are in BUCKET and BUCKETS replies only: zero in the others */
    struct meta_row row;           /* with NO_KEY because of a delete marker: the marker's. A version named by its id
                                      may be a marker: then OK, and the row says so */
    struct meta_body body;         /* with want_body; refs are not repeated, part list only its count and sizes when asked by part */
    uint16_t parts_count;          /* multipart: number of parts; else 0 */
    uint64_t part_offset, part_size; /* OBJECT with part_number: where the part stands */
    struct meta_checksum part_checksum;
    struct slice inline_bytes;     /* not empty: the wanted bytes from range_first to extents_until (then no extents) */
    uint32_t extent_count;         /* covers the range from its start; maybe not to its end */
    struct meta_data_extent *extents;
    /* A multipart version may mix parts in extents with inline ones: one answer holds only one kind. The range is
     * one of the object; with part_number it is cut to that part, and offsets stay those of the object. */
    /* Of a sealed version of up to INLINE_BYTES_MAX the answer has all bytes, whatever range was asked for: they may have one tag. */
    uint64_t extents_until;        /* first object offset not covered: ask EXTENTS from there (META_QRY_EXTENTS is the
                                      same query with version set and want_body false) */
    struct meta_attributes attributes; /* where row.has_attributes; not in an answer to EXTENTS */
};

struct meta_list_entry {
    bool is_prefix;                /* a common prefix: only `key` is set */
    struct slice key;
    struct meta_row row;
    bool latest;                   /* LIST_VERSIONS */
};
struct meta_list_reply {
    uint8_t outcome;
    struct meta_bucket bucket;
    uint32_t count;
    struct meta_list_entry *entries; /* in order; prefixes and keys interleaved */
    bool truncated;
    struct slice probes; /* of a migrating bucket: an enum meta_probe_state for each probe */
};

struct meta_upload {
    struct slice key;
    uint8_t upload_id[16];
    uint64_t initiated_ms;
    struct meta_row row;           /* storage class, owner, checksum algorithm and type; etag: canonical id of who began it, or empty;
                                      size: of its parts, once one has come at level 5 */
    struct slice headers, user_metadata;
    struct meta_attributes attributes; /* where row.has_attributes */
};
struct meta_uploads_reply {
    uint8_t outcome;
    struct meta_bucket bucket;
    uint32_t count;                /* UPLOAD: 1 */
    struct meta_upload *uploads;
    uint32_t prefix_count;
    struct slice *prefixes;        /* common prefixes, in order */
    bool truncated;
};
struct meta_part {
    uint16_t number;
    uint64_t size;
    uint64_t mtime_ms;
    struct slice etag_md5;
    struct meta_checksum checksum;
};
struct meta_parts_reply {
    uint8_t outcome;
    struct meta_upload upload;
    uint32_t count;
    struct meta_part *parts;
    bool truncated;
};
struct meta_buckets_reply { uint32_t count; struct meta_bucket *buckets; bool truncated; };
struct meta_documents_reply {
    uint8_t outcome;
    struct meta_bucket bucket;
    uint32_t count;
    struct meta_document *documents;
    bool truncated;
};
struct meta_extent_reply {         /* EXTENT */
    uint8_t outcome;
    struct extent extent;
};
struct meta_exist_reply { struct slice bitmap; }; /* bit i of byte i/8: id i has a record or waits in gc */
struct meta_gc_reply { uint32_t count; struct meta_gc_item *items; };
struct meta_repair_reply { uint32_t count; struct extent *extents; };
struct meta_session { uint64_t id; struct node_id node; bool open; uint64_t next_counter; };
struct meta_sessions_reply { uint32_t count; struct meta_session *sessions; };
struct meta_sweep { uint32_t group; uint8_t position; struct extent_id from; }; /* from: the cursor */
struct meta_cluster_reply {
    uint64_t revision;             /* grows with every change of the map */
    uint32_t disk_count;
    struct meta_disk *disks;
    uint32_t group_count;
    struct meta_group *groups;
    uint32_t sweep_count;
    struct meta_sweep *sweeps;     /* to be worked off with META_CMD_GROUP_SWEEP */
    uint32_t node_count;
    struct meta_node *nodes;
    struct map_copy *copy; /* that owns the arrays (map_copy.h); NULL in a map that was decoded or put together */
};
struct meta_inline_object { uint64_t seq; struct slice record; }; /* record: an encoded OBJECT_PUT, with the bytes */
struct meta_inline_reply {
    uint64_t bucket_id;            /* how far the walk came: ask on from here */
    struct slice key;
    uint64_t seq;
    bool more;                     /* there may be rows behind it */
    uint8_t class_k, class_m;      /* of the bucket, with objects */
    uint8_t class_medium;          /* likewise */
    uint32_t count;                /* all of bucket_id */
    struct meta_inline_object *objects;
    bool is_from_queue;    /* `queued_bytes` is set */
    uint64_t queued_bytes; /* added to the queue since this voter opened its state */
};
struct meta_setting_reply { uint8_t outcome; struct slice value; };
/* Answer of RPC_META_LEADER, and reply beside UNAVAILABLE of a voter that does not lead. */
struct meta_leader { struct node_id node; uint64_t term; struct slice address; }; /* node zero: none is known */
struct meta_token_use_state { struct meta_token token; bool used; uint8_t used_by[META_HASH_BYTES]; };
struct meta_tokens_reply { uint32_t count; struct meta_token_use_state *tokens; };
struct meta_status {
    uint64_t index;
    uint64_t buckets, objects, versions, bytes, uploads;
    uint64_t extents;              /* records of the extent index */
    uint64_t extents_full;         /* in their class, nothing missing */
    uint64_t extents_smaller;      /* wholly written, in a smaller code than their class */
    uint64_t extents_missing[CODE_M_MAX + 1]; /* [0]: one missing, ...; [m]: beyond repair for now is counted in `extents_lost` too */
    uint64_t extents_unreadable;   /* more missing than m */
    uint64_t stripes, stripes_degraded; /* the same in stripes */
    uint64_t gc_items;
    uint64_t sessions_open;
};

/* Order of the repair queue: shards that may still be lost; 255 when more than m are gone (then only their
 * return helps, so these stand last). */
uint8_t meta_repair_rank(const struct extent *extent);
/* NULL if the map does not list it. These four take logarithmic time in the arrays of a map_copy, and linear time in others. */
const struct meta_group *meta_cluster_group(const struct meta_cluster_reply *map, uint32_t id);
const struct meta_node *meta_cluster_node(const struct meta_cluster_reply *map, struct node_id id);
const struct meta_disk *meta_cluster_disk(const struct meta_cluster_reply *map, struct disk_id id);
/* Was it removed, and no group names it any more? The map keeps a row of every disk that there ever was. */
bool meta_disk_is_past(const struct meta_cluster_reply *map, const struct meta_disk *disk);
/* Bears fewer losses than its class asks for, or takes fewer disks; copies (k = 1) of full m do not count. */
bool meta_extent_smaller(const struct extent *extent);
uint64_t meta_extent_stripes(const struct extent *extent);

/* For each message M: void M_encode(struct enc *, const struct M *); MUST_CHECK enum errc M_decode(struct slice,
 * struct arena *, struct M *): CORRUPT unless the input is exactly one M, LIMIT when the arena is full. */
#define META_MESSAGES(X) X(meta_command) META_TABLES(X)
#define META_TABLES(X)                                                                         \
    X(meta_result) X(meta_query) X(meta_object_reply) X(meta_list_reply) X(meta_uploads_reply) \
    X(meta_parts_reply) X(meta_buckets_reply) X(meta_extent_reply) X(meta_exist_reply)         \
    X(meta_gc_reply) X(meta_repair_reply) X(meta_sessions_reply) X(meta_cluster_reply)         \
    X(meta_identities_reply) X(meta_setting_reply) X(meta_status) X(meta_leader)               \
    X(meta_tokens_reply) X(meta_documents_reply) X(meta_inline_reply) X(meta_jobs_reply)        \
    X(meta_quotas_reply) X(meta_usage_reply) X(meta_changes_reply) X(meta_journals_reply)     \
    X(meta_identity_find_reply) X(meta_tiers_reply) X(meta_tier_usage_reply)                  \
    X(meta_bundles_reply) X(meta_restores_reply) X(meta_tallies_reply) X(meta_space_reply)
#define X(message)                                                    \
    void message##_encode(struct enc *enc, const struct message *in); \
    MUST_CHECK enum errc message##_decode(struct slice bytes, struct arena *arena, struct message *ret);
META_MESSAGES(X)
#undef X

/* The level (common/base/level.h) that the cluster must be at before this encoded command may enter the log. */
unsigned meta_command_level(struct slice command);
/* Writes leader_ms into an encoded command that has a place for it; others stay as they are. */
void meta_command_stamp(uint8_t *command, size_t len, uint64_t leader_ms);

/* Parts of messages that are also records of the state machine (docs/formats/metadata.md): a change of
 * their bytes is a new record version. Decoders borrow the input and set dec->failed. */
#define META_PARTS(X)                                                                        \
    X(meta_row) X(meta_bucket) X(meta_attributes) X(meta_checksum) X(meta_disk) X(meta_node) \
    X(meta_token) X(meta_group) X(meta_part_ref) X(meta_upload) X(meta_part)               \
    X(meta_journal) X(meta_reader) X(meta_change) X(meta_lag) X(meta_replica)             \
    X(meta_bundle) X(meta_backup) X(meta_tier_total) X(meta_tier_usage) X(meta_restore)
#define X(part)                                                 \
    void part##_encode(struct enc *enc, const struct part *in); \
    void part##_decode(struct dec *dec, struct part *ret);
META_PARTS(X)
#undef X
/* The list reply in two steps, so that a long page is encoded as it is walked. */
void meta_list_entry_encode(struct enc *enc, const struct meta_list_entry *in);
void meta_list_reply_frame(struct enc *enc, const struct meta_list_reply *in, struct slice entries);

/* Name and value pairs (headers, user metadata) as one slice. */
struct meta_pair { struct slice name, value; };
void meta_pairs_append(struct enc *enc, struct slice name, struct slice value);
/* Walks: *at starts at 0; false at the end or when the bytes are not pairs. */
bool meta_pairs_next(struct slice pairs, size_t *at, struct meta_pair *ret);

#endif
