/*
 * metadata_journal - the ordered record of what changed in a bucket, and those who read it; part of metadata_messages.h.
 *
 * A change is written in the batch of what it tells of, while its bucket has an open reader. Its sequence comes from the counter that
 * numbers the bucket's versions: it grows, with gaps. A cursor says that all changes up to that sequence have been dealt with.
 * How the parts work together: features/journal/README.md.
 */
#ifndef COMMON_MESSAGES_METADATA_JOURNAL_H
#define COMMON_MESSAGES_METADATA_JOURNAL_H

#include "common/base/slice.h"
#include "common/messages/metadata_replication.h"

#include <stdbool.h>
#include <stdint.h>

#define META_JOURNAL_LEVEL 7
#define META_READERS_MAX 256 /* of one bucket */
#define META_GUEST_READERS_MAX     128 /* of those, for all other accounts together */
#define META_READERS_OF_GUEST_MAX  32  /* and for each of them */
#define META_READER_NAME_BYTES_MAX 64
#define META_FILTER_BYTES_MAX (256u << 10)
#define META_SUBSCRIPTIONS_MAX 100
#define META_CHANGES_MAX 1000 /* of one answer */
#define META_TRIM_MAX 2048    /* changes that one command removes */
#define META_ORIGIN_BYTES_MAX 128

/* What the state machine cannot see in a command. */
enum meta_way { META_WAY_PLAIN, META_WAY_FORM, META_WAY_COPY };
/* Who asked for a command. Sent for buckets that have META_DOC_JOURNAL. */
struct meta_origin {
    bool given;
    uint8_t way; /* enum meta_way */
    struct slice principal, address, request_id, host_id;
};

/*    name       number  word */
#define META_CHANGES(X)                                                                        \
    X(PUT,        1, "put")                                                                    \
    X(POST,       2, "post")                                                                   \
    X(COPY,       3, "copy")                                                                   \
    X(COMPLETE,   4, "complete")                                                               \
    X(DELETE,     5, "delete")    /* a version, or a delete marker, is gone for good */        \
    X(MARKER,     6, "marker")                                                                 \
    X(TAG,        7, "tag")                                                                    \
    X(UNTAG,      8, "untag")                                                                  \
    X(ACL,        9, "acl")                                                                    \
    X(RETENTION, 10, "retention")                                                              \
    X(HOLD,      11, "hold")                                                                   \
    X(CLASS,     12, "class")                                                                  \
    X(PART,      13, "part")                                                                   \
    X(PART_COPY, 14, "part-copy")                                                              \
    X(ABORT,     15, "abort")                                                                  \
    X(REBUILT,   16, "rebuilt")   /* the metadata came from a backup: changes are missing here */ \
    X(ENCRYPTION, 17, "encryption") /* its key is wrapped otherwise. From level 10 on */ \
    X(ABSENT,    18, "absent")    /* a delete found no such key. From level 11 on, like the rest */    \
    X(GET,       19, "get")                                                                    \
    X(HEAD,      20, "head")                                                                   \
    X(RESTORE_POST, 21, "restore-post")                                                        \
    X(RESTORED,  22, "restored")                                                               \
    X(RESTORE_EXPIRED, 23, "restore-expired")
enum meta_change_what {
#define X(name, number, word) META_CHANGE_##name = (number),
    META_CHANGES(X)
#undef X
    META_CHANGE_END,
};
enum meta_cause {
    META_CAUSE_CLIENT,
    META_CAUSE_RULE,
    META_CAUSE_JOB,
    META_CAUSE_SALVAGE,
    META_CAUSE_REPLICA,
    META_CAUSE_MIGRATION,
    META_CAUSE_END
};

struct meta_change {
    uint64_t sequence;
    uint64_t number;               /* how many the journal had been given before it */
    uint64_t time_ms;              /* of the voter that led */
    uint8_t what, cause;           /* enum meta_change_what, enum meta_cause */
    bool versioned;                /* it is of a version that has an id to show */
    bool null_version, delete_marker;
    uint16_t part_number;
    struct slice key;
    uint64_t version_seq, version_nonce; /* meta_row_public_seq() */
    uint64_t size;
    struct slice etag;             /* of a part: its 16 bytes */
    struct slice detail;           /* PART, PART_COPY, ABORT: the upload's id; CLASS and those of a restore: the class */
    struct slice principal, address, request_id, host_id;
    bool has_foreign_id;     /* from level 11 on */
    struct slice foreign_id; /* as in meta_row */
    uint64_t restored_until_ms; /* RESTORED */
};

/* Nothing has changed: the entry is there for notifications, and feeds and replication skip it. */
static inline bool meta_change_is_only_event(const struct meta_change *change)
{
    return change->what >= META_CHANGE_ABSENT && change->what <= META_CHANGE_RESTORE_EXPIRED;
}

/* Of one bucket; it outlives the bucket until its last change is gone. */
struct meta_journal {
    uint64_t bucket_id;
    struct slice bucket;
    bool records;                  /* it has an open reader, and the bucket META_DOC_JOURNAL */
    uint32_t readers;
    uint64_t readers_made;
    uint64_t written, trimmed;     /* counts of changes */
    uint64_t bytes;                /* of those that are kept */
    uint64_t begun, begun_ms;      /* changes up to this sequence came before it was last switched on */
    uint64_t floor, floor_ms;      /* those up to this one are gone */
    uint64_t last, last_ms;        /* the cursor that has nothing before it */
};

enum meta_reader_kind {
    META_READER_FEED = 1,          /* somebody's own */
    META_READER_WATCH,             /* of one connection: it goes when it has not been heard of */
    META_READER_TARGET,            /* of a bucket's notification configuration, named after the target */
    META_READER_REPLICA,           /* of a destination (metadata_replication.h). From level 8 on */
};
struct meta_reader {
    uint8_t kind;                  /* enum meta_reader_kind */
    struct slice name;
    uint64_t id;                   /* of those with one name the lowest is meant: the others follow it */
    bool closed;                   /* it ends at `until`: other rules hold from there on, or the bucket is gone */
    bool greets;                   /* its target is owed a test message, its destination a walk */
    uint64_t cursor, passed;       /* passed: the number of the first change behind the cursor */
    uint64_t until, until_number;
    uint64_t dropped;              /* changes that it went on without */
    uint64_t seen_ms;              /* of its last command */
    bool has_account, is_operators; /* of a feed or a watch that was made at level 11 or later */
    struct slice account;           /* canonical id of who made it */
};

static inline uint64_t meta_reader_end(const struct meta_journal *journal, const struct meta_reader *reader)
{
    return reader->closed ? reader->until : journal->last;
}
/* Changes that went by the journal's limits before the reader had them, and that it has not gone past yet. */
static inline uint64_t meta_reader_lost(const struct meta_journal *journal, const struct meta_reader *reader)
{
    uint64_t gone = reader->closed && reader->until_number < journal->trimmed ? reader->until_number : journal->trimmed;
    return gone > reader->passed ? gone - reader->passed : 0;
}
static inline uint64_t meta_reader_waiting(const struct meta_journal *journal, const struct meta_reader *reader)
{
    return (reader->closed ? reader->until_number : journal->written) - reader->passed - meta_reader_lost(journal, reader);
}

/*
 * READER_PUT. Result `value`: the reader's cursor.
 * NO_BUCKET; NO_KEY: ACK or REMOVE of one that is not there; TOO_LARGE: META_READERS_MAX; BUCKET_STATE: REMOVE of a target's open one;
 * PRECONDITION: the cursor is beyond the last change, whose sequence is `seq`; STALE: a SEEK to before what is kept, which is all from the
 * sequence `seq` and the time `mtime_ms` on (0: nothing).
 */
enum meta_reader_action {
    META_READER_OPEN,              /* makes it, with nothing to read, unless it is there */
    META_READER_SEEK,              /* makes or moves it: `cursor` is the first sequence that it is to have; 0: the oldest that is kept */
    META_READER_SEEK_TIME,         /* likewise, with a time */
    META_READER_ACK,               /* moves it forward */
    META_READER_REMOVE,            /* with those that follow it */
};
struct meta_reader_put {
    uint64_t bucket_id;
    uint8_t kind, action;          /* enum meta_reader_kind, enum meta_reader_action */
    struct slice name;
    uint64_t id;                   /* ACK: NO_KEY unless it is this one; 0: whichever */
    uint64_t cursor;
    uint64_t dropped;              /* ACK: how many of those that it passes it has not had */
    bool greeted;                  /* ACK: the test message is sent */
    struct slice account; /* of who asks; FOREIGN where the reader is another's. Empty: not checked. From level 11 on, like the next */
    bool is_operator;     /* may use any reader, and has no limit */
};

/* NOTIFICATION_PUT: the document, and a reader for each target that it names. A reader whose filter changes is closed, and followed by a
 * new one: each change is judged by the rules of its own time. TOO_LARGE: META_READERS_MAX. */
struct meta_subscription { struct slice target, filter; }; /* filter: gateway/events/event_filter.h */
struct meta_notification_put {
    uint64_t bucket_id;
    struct slice document;         /* empty: none from now on */
    bool greets;
    uint32_t count;
    const struct meta_subscription *subscriptions; /* each target once */
    struct slice if_revision;                      /* as in meta_document_put */
};

/* JOURNAL_TRIM: removes what all have read, and the oldest of what is beyond the limits; and watches that are not heard of. Ages go by the
 * time that ends retention, which a wrong clock does not push ahead. Result `value`: changes that somebody had not read; `detail`: 1 if
 * there is more to remove. NO_KEY: there is no journal. */
struct meta_journal_trim { uint64_t bucket_id, keep_bytes, keep_ms, watch_ms; };

/* JOURNAL_READS: appends GET and HEAD entries, and gives them their sequence, number and time. NO_BUCKET; INVALID: another kind. */
#define META_READS_MAX 128
struct meta_journal_reads {
    uint64_t bucket_id;
    uint32_t count;
    const struct meta_change *reads;
};

/* Answer to META_QRY_CHANGES. */
struct meta_changes_reply {
    uint8_t outcome;               /* NO_KEY: no such reader */
    struct meta_journal journal;
    struct meta_reader reader;
    struct slice filter;
    bool has_gap;                  /* changes between the place that was asked for and these are gone */
    uint64_t through;              /* the cursor behind these */
    uint32_t count;
    struct meta_change *changes;
    struct meta_destination destination; /* this and the next one: of META_READER_REPLICA; none where the bucket is gone. They may be
                                            newer than the reader */
    struct meta_lag lag;
};

/* Answer to META_QRY_JOURNALS: a row for each reader, or one with the kind 0 for a journal without any. A page has whole journals. */
struct meta_reader_row {
    struct meta_journal journal;
    struct meta_reader reader;
    uint64_t oldest_ms;            /* with want_body: of the first change that waits for it; 0: none does */
};
struct meta_journals_reply {
    uint64_t stamp;                /* changes with every change of a journal or a reader; never 0 */
    bool unchanged;                /* it is the one that was asked with: there are no rows */
    bool truncated;
    uint32_t count;
    struct meta_reader_row *rows;
};

#endif
