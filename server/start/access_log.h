/*
 * access_log - a line of the log for each request to S3. Lines of one loop are written together, at most ACCESS_LOG_DELAY_MS late: a
 * write for each would be a tenth of what a small GET costs. A process that dies takes its last ones along.
 *
 * Thread: access_log_add on the loop that the request ran on.
 */
#ifndef SERVER_START_ACCESS_LOG_H
#define SERVER_START_ACCESS_LOG_H

#include "common/io/loop.h"
#include "gateway/request/handlers.h"

#define ACCESS_LOG_DELAY_MS 20

struct access_log;

struct access_log *access_log_create(struct loop *const *loops, size_t loop_count);
void access_log_destroy(struct access_log *log); /* when the loops have ended; NULL is fine */
void access_log_add(struct access_log *log, const struct gateway_access *access);

#endif
