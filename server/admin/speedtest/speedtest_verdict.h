/*
 * speedtest_verdict - finds the outliers and the bottlenecks in a report. Pure.
 *
 * The rules are in docs/reference/monitor.md, "How the verdict is reached", and the report is described in
 * server/admin/openapi/speedtest.yaml.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_VERDICT_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_VERDICT_H

#include <jansson.h>

/* Each returns a new array. The second needs a report of all parts. */
json_t *speedtest_outliers(const json_t *report);
json_t *speedtest_bottlenecks(const json_t *report);
json_t *speedtest_disks_in_use(const json_t *report); /* those that can hold the test's objects */

#endif
