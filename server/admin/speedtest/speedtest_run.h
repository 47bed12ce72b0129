/*
 * speedtest_run - the steps of one speed test at the leader: disks, rounds of links, PUTs, GETs, and the cleanup.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_RUN_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_RUN_H

#include "server/admin/live/survey.h"

struct speedtest_plan {
    bool has_disks, has_links, has_s3;
    uint64_t duration_ms, object_bytes, concurrency, space_bytes;
    uint64_t room_bytes; /* of the fullest disk that is online */
};

struct speedtest_run {
    struct server *server;
    struct speedtest_plan plan;
    json_t *report; /* begins with the scheme and a row for each disk. Only the run's thread may touch it */
    bool (*continues)(void *data);
    void (*on_step)(void *data); /* the report has changed */
    void *data;
};

/* Blocks. A measurement that fails is an "error" in its row. This function fails if the test cannot go on, or is stopped (CANCELED). */
MUST_CHECK enum errc speedtest_run(const struct speedtest_run *run, struct error *e);

#endif
