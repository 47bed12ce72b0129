/*
 * top_sample - what the processes of --admin say at one moment: status and jobs from the first that knows, counters from each gateway.
 *
 * One that fails or hangs costs a few seconds, and is named.
 */
#ifndef TOOLS_CLI_TOP_TOP_SAMPLE_H
#define TOOLS_CLI_TOP_TOP_SAMPLE_H

#include "tools/cli/admin_http.h"

/*
 * Gives {status (null: nobody knew), jobs (those not ended), silent: {ADDRESS: why}, gateways: {ADDRESS: counters}};
 * the counters are those of top_counters_read() with `ms`, a monotonic time.
 * Errors  DENIED: no process takes the keys
 */
MUST_CHECK enum errc top_sample_take(const struct connection *connection, json_t **ret_sample, struct error *e);

/* Gives {active, received_bytes, sent_bytes, operations: {NAME: {statuses: {CLASS: count}, seconds, buckets: {BOUND: count}}}} of a
 * text of /metrics; NULL for that of a process that serves no S3. Lines that make no sense are passed over. */
json_t *top_counters_read(struct slice metrics);

#endif
