/* copy_batch - what the files of one copy command share: options, workers, totals and the progress line. Thread: any. */
#ifndef TOOLS_CLI_OBJECTS_COPY_BATCH_H
#define TOOLS_CLI_OBJECTS_COPY_BATCH_H

#include "tools/cli/objects/task_pool.h"

#include <pthread.h>

struct copy_options {
    unsigned worker_count;
    uint64_t part_bytes;
    const char *content_type, *storage_class, *version_id; /* NULL: not given */
    bool shows_progress;
};

struct copy_batch {
    struct copy_options options;
    struct s3_session *main_session;
    struct task_pool *pool;
    atomic_bool is_abandoned; /* after an error that the remaining files would meet too */
    _Atomic uint64_t copied_count, copied_bytes, failed_count, skipped_count, unverified_count;
    _Atomic uint64_t expected_bytes, moved_bytes; /* for the progress line; 0 expected: unknown */

    pthread_mutex_t screen_lock;
    uint64_t started_ns, next_draw_ns;
};

void copy_batch_begin(struct copy_batch *batch, struct s3_session *main_session, const struct copy_options *options);
void copy_batch_wait(struct copy_batch *batch);
/* CANCELED if no further file should be started. */
MUST_CHECK enum errc copy_batch_check(const struct copy_batch *batch, struct error *e);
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

#endif
