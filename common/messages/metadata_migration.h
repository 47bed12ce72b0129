/*
 * metadata_migration - buckets that move in from another S3 store, the source; part of metadata_messages.h.
 *
 * The state machine decides at commit between imports and changes made here. A change made here leaves a trace, which blocks the
 * import. A key has arrived once the copier says that all its versions are here. The rules: docs/formats/migration.md.
 *
 * The local answer about a key's current version is final if the key has arrived, if that version was written here, or, in a bucket
 * without versioning, if the key has a row or a trace. The answer about one version is final if it is here, has a trace, or its key has
 * arrived. Instead of an answer that is not final, META_QRY_OBJECT gives NOT_ARRIVED and the bucket.
 */
#ifndef COMMON_MESSAGES_METADATA_MIGRATION_H
#define COMMON_MESSAGES_METADATA_MIGRATION_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define META_MIGRATION_LEVEL            11u
#define META_MIGRATION_PROOF_LEVEL      12u /* expected keys, and version ids of any form */
#define META_FOREIGN_ID_BYTES_MAX       128
#define META_MIGRATION_DETAIL_BYTES_MAX (64u << 10)
#define META_ARRIVALS_MAX               1000
#define META_PROBES_MAX                 2002

enum meta_migration_phase {
    META_MIGRATION_PREPARING = 1, /* settings are being copied: reads, listings and writes of objects give MIGRATING */
    META_MIGRATION_LIVE,
    META_MIGRATION_FINISHED,
};

/* The document META_DOC_MIGRATION, which BUCKET_CREATE brings. Finishing turns it into META_DOC_MIGRATED. */
struct meta_migration {
    uint8_t phase; /* enum meta_migration_phase */
    struct slice remote, source_bucket;
    uint64_t started_ms, finished_ms;
    struct slice detail; /* opaque to the state machine */
};
void meta_migration_encode(struct enc *enc, const struct meta_migration *in);
MUST_CHECK enum errc meta_migration_decode(struct slice bytes, struct meta_migration *ret); /* borrows the bytes */

/* MIGRATION_PUT. NO_BUCKET; BUCKET_STATE: the bucket is not migrating. */
enum meta_migration_step {
    META_MIGRATION_OPEN,           /* the phase becomes LIVE */
    META_MIGRATION_NOTE,           /* replaces `detail` */
    META_MIGRATION_ARRIVED,        /* every version that the source has of these keys is here or was superseded */
    META_MIGRATION_FINISH,         /* enables the lifecycle rules and hands the traces to garbage collection */
    META_MIGRATION_EXPECT,         /* records those of these keys that have not arrived as expected, and forgets the others */
    META_MIGRATION_FINISH_CHECKED, /* like FINISH, but PRECONDITION while any key is expected */
};
#define META_LIST_EXPECTED 1 /* in `from` of a LIST of a migrating bucket: the entries are its expected keys, as common prefixes */
struct meta_migration_put {
    uint64_t bucket_id;
    uint8_t step;             /* enum meta_migration_step */
    struct slice detail;      /* OPEN and FINISH replace it too, unless this is empty */
    struct slice if_revision; /* of the record, as in meta_document_put */
    uint32_t key_count;
    const struct slice *keys;
};

/* A version's public id, as version_id_import() reads it. */
struct meta_version_id {
    uint64_t seq, nonce; /* as in meta_version_ref; 0 for the null version */
    bool null_version;
    struct slice foreign_id; /* the text, unless it has the form of Cairn's own ids */
};

/*
 * meta_command.import: the command copies from the source. It fires no event and applies no default retention.
 *
 * OBJECT_PUT, UPLOAD_COMPLETE     add a version with this id and place. Its time, ETag, checksum and attributes are those of the command
 *                                 or upload. A null version keeps the command's nonce, and replaces an older imported null version.
 * OBJECT_DELETE                   adds a delete marker likewise. With has_version, it removes an imported version that the source lost.
 * VERSION_SET                     with has_version, replaces those of the given parts that were not changed here.
 * UPLOAD_CREATE, _PART, _ABORT    need only `given`. Until the finish, LIST_UPLOADS shows such uploads only with want_data, and then no
 *                                 others.
 *
 * EXISTS: it is here already. SUPERSEDED: a change made here wins. BUCKET_STATE: the migration is not live, or the bucket lacks the
 * versioning or Object Lock that the version needs. LOCKED: it would weaken a compliance retention, or remove a version on hold.
 */
struct meta_import {
    bool given;
    bool completes_key; /* if the outcome is OK, the key has arrived */
    struct meta_version_id id;
    uint64_t place; /* meta_import_place() */
};

#define META_IMPORT_PLACE_END (UINT64_C(1) << 52) /* versions that are written here have a seq from this one on */
/* Orders a key's imports, which may then commit in any order. newer_place: of the version that the source lists before it, or 0. */
uint64_t meta_import_place(uint64_t mtime_ms, uint64_t newer_place);

/*
 * meta_command.source: what the gateway saw as the key's current object at the source. Conditions are evaluated against it if the local
 * answer is not final. Without it they give NOT_ARRIVED.
 *
 * Changing the attributes of a version of the source, renaming it, or deleting it by id gives NOT_ARRIVED until its key has arrived. So
 * the source's current object is the right answer wherever the local one is not final.
 */
struct meta_source_object {
    bool given, exists;
    struct slice etag;
    uint64_t size, mtime_ms;
};

/*
 * LIST and LIST_VERSIONS of a migrating bucket take probes in meta_query.ids, usually one for each row of the source's page. The reply
 * has a byte for each in `probes`, read from the same state as its entries. With `limit` 0 it has only those.
 * LIST leaves out current versions that are not final. LIST_VERSIONS shows all rows, and sets `latest` only where that is final.
 */
enum meta_probe_state {
    META_PROBE_CHANGED = 15,  /* enum meta_version_part: the attributes of the version that were changed here */
    META_PROBE_REMOVED = 16,  /* the version was deleted or overwritten here */
    META_PROBE_IMPORTED = 32, /* the version is here */
    META_PROBE_FINAL = 64,    /* the local answer about the key's current version is final */
    META_PROBE_ARRIVED = 128, /* the local answers about all versions of the key are final */
};
/* An id with seq 0 and this nonce makes the key a prefix. The state is FINAL if any row, trace or arrival begins with it, and else 0. */
#define META_PROBE_PREFIX_NONCE 1
struct meta_probe {
    struct slice key;
    struct meta_version_id id; /* all zero asks only about the key; foreign_id is not sent */
};
void meta_probe_append(struct enc *enc, const struct meta_probe *in);
bool meta_probe_next(struct dec *dec, struct meta_probe *ret); /* false at the end, or with dec->failed */

#endif
