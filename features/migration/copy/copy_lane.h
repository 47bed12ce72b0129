/*
 * copy_lane - what one thread needs to copy or verify keys of a migrating bucket, and its rules for trying again.
 *
 * A function that takes a lane leaves its failure in lane->error. To the results of features/remote/pool/remote_pool.h it adds:
 *   TIMEOUT   this cluster cannot do it now: too few voters or disks, or a key service is offline
 *   NO_SPACE  the disks are full
 *   LIMIT     a quota is used up
 *   INVALID   this cluster refuses it, or cannot decode one of its records
 *   CANCELED  also if the migration has ended
 * Thread: the lane's, which blocks.
 */
#ifndef FEATURES_MIGRATION_COPY_COPY_LANE_H
#define FEATURES_MIGRATION_COPY_COPY_LANE_H

#include "common/base/leased_cache.h"
#include "common/base/storage_class.h"
#include "features/jobs/job_feed.h"
#include "features/migration/copy/copier.h"
#include "features/migration/source/source_list.h"
#include "features/migration/source/source_object.h"
#include "gateway/s3/s3_encryption.h"

/* Of import_room.c, in bytes of objects. */
struct room_ledger {
    pthread_mutex_t lock;
    unsigned holder_count;
    uint64_t claimed_bytes;
    uint64_t left_bytes, until_ns; /* by the last measurement, */
    bool frees;                    /* which was for such a job */
};

struct copier {
    struct room_ledger room;
    struct copier_config config;
    struct executor *reaper; /* waits for the threads of walks that have ended; NULL until there is one */
    _Atomic uint64_t pulls, waiting_jobs;
};

/* What the lanes of one job share. */
struct lane_crew {
    atomic_bool stops;
    atomic_bool has_ended;          /* the migration */
    _Atomic unsigned process_count; /* that share the remote's bandwidth */
    _Atomic uint64_t moving_bytes;  /* read for keys that are not handed in yet */
    pthread_mutex_t lock;           /* of the next two */
    unsigned waiting_count;
    char waiting[ERROR_TEXT_BYTES];
};

/* Borrows `call`. */
struct lane_bucket {
    struct meta_call call;
    struct leased_cache lease;
    struct meta_bucket record;
    struct meta_migration migration;
    struct s3_bucket_encryption encryption;
    struct storage_classes classes;
};

/* The caller sets the first five, and zeroes the rest. */
struct copy_lane {
    struct copier *copier;
    uint64_t bucket_id;
    const atomic_bool *stops;
    struct lane_crew *crew; /* NULL: a client is waiting, so nothing is throttled or waited out */
    bool only_lists;        /* it does not count towards the remote's `parallel` */

    struct lane_bucket bucket; /* this and the next one are valid within a step */
    struct remote *source;
    const struct local_source *local; /* as of the last step; NULL: the source is a service */
    struct error error;
    bool has_ended;    /* the migration */
    bool has_advanced; /* the step has stored something that the next attempt keeps */
    bool has_connected;
    bool is_waiting, was_throttled;
    uint64_t moved_bytes; /* its share of crew->moving_bytes */
};

#define lane_error(lane, code, ...) (error_clear(&(lane)->error), error_set(&(lane)->error, code, __VA_ARGS__))

typedef enum errc lane_step(struct copy_lane *lane, void *data);
/* Runs the step once. */
MUST_CHECK enum errc copy_lane_attempt(struct copy_lane *lane, lane_step *step, void *data);
/* Repeats the step for as long as the source or this cluster is in trouble, and a few times if only this object is. */
MUST_CHECK enum errc copy_lane_persist(struct copy_lane *lane, lane_step *step, void *data);
void copy_lane_end(struct copy_lane *lane);

MUST_CHECK enum errc copy_lane_query(struct copy_lane *lane, struct meta_call *call, const struct meta_query *query);
/* OK if the outcome is OK, EXISTS or SUPERSEDED. */
MUST_CHECK enum errc copy_lane_propose(struct copy_lane *lane, struct meta_call *call, const struct meta_command *command);
/* The same translation for the outcome of a query. */
MUST_CHECK enum errc copy_lane_outcome(struct copy_lane *lane, uint8_t outcome);
/* Counts bytes of the current key as progress. */
void copy_lane_moved(struct copy_lane *lane, uint64_t bytes);
/* Of a listed version. */
struct source_request copy_lane_request(const struct copy_lane *lane, const struct remote_entry *entry);
/* How a failure appears in a job's counts. */
enum job_result copy_lane_result(enum errc rc);

static inline struct env *copy_lane_env(const struct copy_lane *lane)
{
    return lane->copier->config.process->env;
}

/* Where the lane's readers, writers and key tasks live. */
static inline struct executor *copy_lane_executor(const struct copy_lane *lane)
{
    return lane->copier->config.process->completions;
}

#endif
