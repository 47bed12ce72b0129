/*
 * speedtest_scratch - creates and removes the temporary bucket (features/service/speedtest_bucket.h). Thread: one that may block.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_SCRATCH_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_SCRATCH_H

#include "features/service/service_context.h"

/* UNSUPPORTED: this site takes no writes. */
MUST_CHECK enum errc speedtest_scratch_create(struct service_context *process, struct error *e);
/* *ret_id is 0 if there is none. */
MUST_CHECK enum errc speedtest_scratch_find(struct service_context *process, uint64_t *ret_id, struct error *e);
/* Removes it with its objects, if it exists. Fails if a gateway is still writing. */
MUST_CHECK enum errc speedtest_scratch_remove(struct service_context *process, struct error *e);

#endif
