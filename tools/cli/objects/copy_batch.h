/* copy_batch - what the files of one copy command share: options, workers, totals and the progress line. Thread: any. */
#ifndef TOOLS_CLI_OBJECTS_COPY_BATCH_H
#define TOOLS_CLI_OBJECTS_COPY_BATCH_H

#include "tools/cli/objects/local_file.h"
#include "tools/cli/objects/task_pool.h"

#include <jansson.h>
#include <pthread.h>

struct copy_options {
    unsigned worker_count;
    uint64_t part_bytes;
    const char *content_type, *storage_class, *version_id; /* NULL: not given */
    bool shows_progress;
    bool is_move, keeps_existing, uses_default_encryption;
    const char *local_root; /* the folder that is uploaded, or NULL */
};

/* How the destination encrypts an object that asks for nothing. */
enum copy_default { COPY_DEFAULT_UNKNOWN, COPY_DEFAULT_KMS, COPY_DEFAULT_OTHER };

struct copy_batch {
    struct copy_options options;
    struct s3_session *main_session;
    struct task_pool *pool;
    atomic_bool is_abandoned; /* after an error that the remaining files would meet too */
    _Atomic uint64_t copied_count, copied_bytes, failed_count, skipped_count, unverified_count;
    _Atomic uint64_t stopped_count;               /* of the failed files, those that an interrupt or another file's error has stopped */
    _Atomic uint64_t expected_bytes, moved_bytes; /* for the progress line; 0 expected: unknown */
    _Atomic enum copy_default default_encryption;

    pthread_mutex_t screen_lock; /* of what follows */
    uint64_t started_ns, next_draw_ns;
    json_t *not_moved; /* the first failures of a move */
};

void copy_batch_begin(struct copy_batch *batch, struct s3_session *main_session, const struct copy_options *options);
void copy_batch_wait(struct copy_batch *batch);
void copy_batch_done(struct copy_batch *batch);
/* CANCELED if no further file should be transferred. */
MUST_CHECK enum errc copy_batch_check(const struct copy_batch *batch, struct error *e);
/* The same, but a move goes on for a limited number of files. Each of them fails at once, and so is listed as not moved. */
MUST_CHECK enum errc copy_batch_walk_check(const struct copy_batch *batch, struct error *e);
void copy_batch_progress(struct copy_batch *batch, int64_t bytes); /* negative before a request is repeated */
void copy_batch_warn(struct copy_batch *batch, const char *name, const char *text);
void copy_batch_fail(struct copy_batch *batch, const char *name, const struct error *e);

/* One file or object. Each of its tasks holds a reference, and so does the thread that submits them. */
struct copy_item {
    struct copy_batch *batch;
    char *name;
    atomic_uint reference_count;
    atomic_bool has_failed;
    struct error error; /* the first; read it only after the last release */
};

void copy_item_init(struct copy_item *item, struct copy_batch *batch, char *name); /* takes the name */
void copy_item_submit(struct copy_item *item, struct s3_session *caller, task_fn task, void *data);
void copy_item_fail(struct copy_item *item, const struct error *e);
bool copy_item_goes_on(struct copy_item *item); /* false after a failure or an interrupt */
bool copy_item_release(struct copy_item *item); /* true for the last reference */
void copy_item_end(struct copy_item *item, uint64_t size_bytes);
/* Makes the request that commits an object fail if the name is taken and must be kept. */
void copy_item_guard(const struct copy_item *item, struct s3_call *request);
/* Rewrites the error of a failed condition: EXISTS for the guard, CONFLICT for the source. */
void copy_refusal_explain(const struct s3_call *request, struct error *e);

#endif
