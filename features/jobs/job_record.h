/*
 * job_record - the bytes of a job's rows (docs/formats/jobs.md): its head, its ranges, the pieces of its list.
 *
 * While a job lives, its head and its ranges are rows of kind RANGE, side by side, so that one question shows all of it at one moment.
 * When it has ended there is its head alone, in a row of kind HEAD. Pure; thread: any. What is decoded borrows the bytes.
 */
#ifndef FEATURES_JOBS_JOB_RECORD_H
#define FEATURES_JOBS_JOB_RECORD_H

#include "common/messages/metadata_messages.h"

#define JOB_RANGES_MAX 24           /* of one job: with its head they fit one answer */
#define JOB_SAMPLES_BYTES_MAX 4096
#define JOB_LIST_PIECES_MAX 16384   /* of META_JOB_BYTES_MAX each */
#define JOB_LIST_PIECE_KEYS_MAX 1000
#define JOB_MEMO_COUNT 3

/* Stored: append only. */
enum job_kind_number {
    JOB_LIFECYCLE = 1,
    JOB_DELETE,
    JOB_COPY,
    JOB_TAG,
    JOB_RESTORE,
    JOB_CHANGE_CLASS,
    JOB_VERIFY,
    JOB_UNDO,
    JOB_CLONE,
    JOB_RENAME,
    JOB_INVENTORY,
    JOB_USAGE,
    JOB_REENCRYPT, /* from level 10 on */
    JOB_MIGRATE,   /* this and the next one from level 11 on */
    JOB_MIGRATE_VERIFY,
    JOB_REPACK,
    JOB_UPGRADE,
    JOB_COMPRESS,
    JOB_EXPAND,
    JOB_KIND_END,
};
#define JOB_REPACK_LEVEL 12u
#define JOB_UPGRADE_LEVEL 12u

/* Likewise. From JOB_DONE on nothing more is worked on; the job has ended when its head has ended_ms. */
enum job_state { JOB_PREPARING, JOB_RUNNING, JOB_PAUSED, JOB_DONE, JOB_FAILED, JOB_CANCELED };

/* What came of one row; likewise. From NO_KEY on they are of level 10, from DENIED on of 11, from SMALL on of 12, and from NO_ROOM on
 * of 13. AS_IS is counted as DONE, too. */
/* clang-format off */
/*    name          word            is a failure */
#define JOB_RESULTS(X)                     \
    X(DONE,         "done",         false) \
    X(CHANGED,      "changed",      false) \
    X(LOCKED,       "locked",       true)  \
    X(MISSING,      "missing",      true)  \
    X(NO_CLASS,     "no_class",     true)  \
    X(QUOTA,        "quota",        true)  \
    X(TOO_LARGE,    "too_large",    true)  \
    X(BAD_KEY,      "bad_key",      true)  \
    X(UNAVAILABLE,  "unavailable",  true)  \
    X(DAMAGED,      "damaged",      true)  \
    X(ERROR,        "error",        true)  \
    X(NO_KEY,       "no_key",       true)  \
    X(PLAIN,        "plain",        true)  \
    X(CUSTOMER_KEY, "customer_key", false) \
    X(AS_IS,        "as_is",        false) \
    X(DENIED,       "denied",       true)  \
    X(UNSUPPORTED,  "unsupported",  true)  \
    X(DIFFERS,      "differs",      true)  \
    X(EXTRA,        "extra",        true)  \
    X(ARCHIVED,     "archived",     true)  \
    X(SMALL,        "small",        false) \
    X(ENCRYPTED,    "encrypted",    false) \
    X(TIERED,       "tiered",       false) \
    X(SHARED,       "shared",       false) \
    X(INCOMPRESSIBLE, "incompressible", false) \
    X(NO_ROOM,      "no_room",      true)  \
    X(WEAKER,       "weaker",       true)
/* clang-format on */
enum job_result {
#define X(name, word, fails) ROW_##name,
    JOB_RESULTS(X)
#undef X
    ROW_RESULT_COUNT
};
const char *job_result_word(enum job_result result);
bool job_result_fails(enum job_result result);

struct job_counts {
    uint64_t seen;  /* rows that were looked at; most need nothing done */
    uint64_t bytes; /* of those that are ROW_DONE */
    uint64_t results[ROW_RESULT_COUNT];
};
void job_counts_add(struct job_counts *to, const struct job_counts *more);
void job_counts_subtract(struct job_counts *from, const struct job_counts *part);

struct job_lease {
    struct slice holder; /* the worker's name, for people; empty: free */
    uint64_t beat;       /* grows while he lives */
};

struct job_place { /* in a bucket */
    uint64_t bucket_id; /* 0: none */
    struct slice bucket, prefix;
};

struct job_head {
    struct job_lease lease; /* of its closing */
    uint8_t kind;           /* enum job_kind_number */
    uint8_t state;          /* enum job_state */
    bool scheduled;         /* by a bucket's document; else an operator asked for it */
    bool dry_run;
    bool versions;          /* it looks at all versions, not only the current ones */
    bool from_list;         /* of keys, in rows of kind LIST; else it walks `source` */
    struct job_place source, target, report;
    struct slice text;      /* the kind's: a class, tags, a document */
    uint64_t number;        /* likewise: a generation, a time */
    uint64_t rules_ms, day_ms; /* of a scheduled one: the rules' time when it began, and how long a day is */
    uint64_t below_seq;     /* versions from this one on came after it began */
    uint64_t target_below_seq; /* likewise, of the bucket that it copies to; 0: that is the source's */
    uint64_t total;         /* rows that it will see, roughly; 0: not known */
    uint64_t pieces;        /* of its list */
    uint64_t rate;          /* rows a second at most; 0: as the foreground allows */
    uint64_t secret;        /* random: the same step done again makes a version with the same nonce */
    uint64_t created_ms, ended_ms;
    struct slice why;         /* it failed, or was paused for lack of rights */
    bool has_author;          /* from level 11 on, unless root started it */
    struct slice author;      /* gateway/access/author.h */
    struct job_counts counts; /* once it has ended; until then its ranges have them */
    struct slice samples;   /* likewise: the first lines of its report that tell of failures, or of a dry run */

    /* Not stored: job_rows_head() takes them from a range's outlook. */
    uint64_t total_bytes, passed_bytes;
    struct slice waiting;
};

/* What a job that reads another store knows about its remaining work. Other jobs have only `waiting`. From level 11 on. */
struct job_outlook {
    bool is_counted;
    uint64_t rows, bytes; /* at the source, up to and including counted_key */
    struct slice counted_key;
    uint64_t passed_bytes; /* of the rows that were seen, whatever their result */
    uint64_t moving_bytes; /* read for rows that are not counted yet */
    struct slice waiting;  /* why it makes no progress; empty: it does */
};

/* The keys behind `key` up to `last`. Of a list, a key is the number of a piece: 8 bytes, big-endian. */
struct job_range {
    struct job_lease lease;
    bool done;
    bool at_uploads;                /* its versions are done; key and upload_id are those of an upload */
    bool has_deferred;              /* a second walk is to follow. From level 11 on, like the next two */
    bool is_second_walk;
    uint64_t second_walk_until_ms;  /* 0: it has not begun */
    struct slice first;             /* `key` at its beginning */
    struct slice last;              /* empty: no end */
    struct slice key;               /* empty: at the very beginning */
    uint64_t seq;                   /* of the last version of `key` that is done; 0: all are. Of a list: keys done of the next piece */
    uint8_t upload_id[16];
    uint64_t memo[JOB_MEMO_COUNT];  /* what the kind remembers of `key`'s newer versions */
    uint64_t files;                 /* of the report, so far */
    struct job_counts counts;
    struct slice samples;
    struct slice tally;             /* the kind's own counts: `uint` each */
    bool has_outlook;
    struct job_outlook outlook;
    bool has_broken_page;          /* from level 13 on */
    struct job_counts broken_page; /* what was done behind `key`. It counts until the page is repeated */
};

static inline bool job_changes_compression(enum job_kind_number kind)
{
    return kind == JOB_COMPRESS || kind == JOB_EXPAND;
}

/* Whether the range rewrites data or moves it between classes, and so may take long or wait for a remote. */
static inline bool job_range_moves_data(const struct job_head *head, const struct job_range *range)
{
    return head->kind == JOB_CHANGE_CLASS || head->kind == JOB_REPACK || head->kind == JOB_UPGRADE || job_changes_compression(head->kind) ||
           range->is_second_walk;
}

/* Ids of rows. Index 0 is the head. */
static inline uint64_t job_range_id(uint64_t job, unsigned index)
{
    return job << 8 | index;
}
static inline uint64_t job_of_range(uint64_t id)
{
    return id >> 8;
}
static inline unsigned job_range_index(uint64_t id)
{
    return id & 0xff;
}
static inline uint64_t job_piece_id(uint64_t job, uint64_t piece)
{
    return job << 24 | piece;
}

void job_head_encode(struct enc *enc, const struct job_head *in);
void job_range_encode(struct enc *enc, const struct job_range *in);
/* CORRUPT; FORMAT: of a newer release. */
MUST_CHECK enum errc job_head_decode(struct slice bytes, struct job_head *ret);
MUST_CHECK enum errc job_range_decode(struct slice bytes, struct job_range *ret);
/* A head or a range that decodes, with another lease. */
void job_lease_replace(struct enc *enc, struct slice bytes, const struct job_lease *lease);

/* A job that lives, as one answer shows it. */
struct job_rows {
    uint64_t number;
    const struct meta_job *rows; /* the head, then `range_count` ranges */
    unsigned range_count;
    enum errc status;            /* of decoding them: if not OK, nothing below counts */
    struct job_head head;
    struct job_range ranges[JOB_RANGES_MAX];
};
/* The job whose rows begin at *at of a page of kind RANGE; moves *at behind them. False: the page has no more that are surely whole. */
bool job_rows_next(const struct meta_jobs_reply *page, uint32_t *at, struct job_rows *ret);
struct meta_query job_rows_query(uint64_t after_job, uint32_t limit);
/* Of all ranges together. Samples are appended. */
void job_rows_sum(const struct job_rows *job, struct job_counts *ret_counts, struct enc *samples);
/* The head with the progress of all ranges, for job_json(). It borrows `samples`. */
struct job_head job_rows_head(const struct job_rows *job, struct enc *samples);

struct job_entry { /* of a list */
    struct slice key;
    bool has_version;
    struct meta_version_ref version;
    struct slice foreign_id; /* as in meta_row; from level 11 on */
};
void job_entry_append(struct enc *piece, const struct job_entry *in);
bool job_entry_next(struct dec *piece, struct job_entry *ret); /* false: at the end, or piece->failed */

#endif
