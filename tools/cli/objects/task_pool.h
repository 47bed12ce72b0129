/* task_pool - worker threads with one S3 session each. Tasks start in the order in which they were submitted. */
#ifndef TOOLS_CLI_OBJECTS_TASK_POOL_H
#define TOOLS_CLI_OBJECTS_TASK_POOL_H

#include "tools/cli/objects/s3_session.h"

#define TASK_POOL_WORKERS_MAX 64

struct task_pool;
typedef void (*task_fn)(struct s3_session *session, void *data);

struct task_pool *task_pool_create(const struct s3_session *main_session, unsigned worker_count);
/* `caller` is the calling thread's session. The main thread waits until a worker has taken the task; a worker runs it itself. */
void task_pool_submit(struct task_pool *pool, struct s3_session *caller, task_fn task, void *data);
void task_pool_destroy(struct task_pool *pool); /* waits for all tasks */

#endif
