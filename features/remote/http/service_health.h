/*
 * service_health - the last error of each failing service that keeps no state of its own: the collector, issuers and transforms.
 *
 * Thread: any. One table for the process.
 */
#ifndef FEATURES_REMOTE_HTTP_SERVICE_HEALTH_H
#define FEATURES_REMOTE_HTTP_SERVICE_HEALTH_H

#include "common/base/slice.h"

#include <jansson.h>

/* Records how a call has ended. kind: a literal. error NULL: it has succeeded. */
void service_health_note(const char *kind, struct slice name, const char *error);
/* [{kind, name, error, seconds_ago}] of the services whose last call has failed. The caller owns it. */
json_t *service_health_failing(void);

#endif
