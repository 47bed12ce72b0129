/*
 * speedtest_desk - runs one speed test at a time at the leader, keeps its report, and sees to it that no test bucket remains.
 *
 * A test lives only in the leader's memory. It stops when nobody has asked for its report for a while, or when the voter no longer leads.
 * Each new leader looks for a bucket that was left behind. There is one desk in a process. Thread: admin_jobs, except for the first two.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_DESK_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_DESK_H

#include "server/admin/speedtest/speedtest_run.h"

void speedtest_desk_open(struct server *server);
void speedtest_desk_close(void); /* waits. The process must no longer be ready. It is fine if the desk was never opened */

/* Takes the report. Errors: CONFLICT, UNAVAILABLE. */
MUST_CHECK enum errc speedtest_desk_start(const struct speedtest_plan *plan, json_t *report, struct error *e);
/* Stops the test with this id, or any test if it is NULL. */
void speedtest_desk_stop(const char *id);
/* A copy of the current or last test's report. */
json_t *speedtest_desk_report(void);

#endif
