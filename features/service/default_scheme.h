/*
 * default_scheme - the erasure scheme of new buckets.
 *
 * It can change while the process runs, so every decision reads it from the metadata. Metrics must not wait, and use the last value seen.
 */
#ifndef FEATURES_SERVICE_DEFAULT_SCHEME_H
#define FEATURES_SERVICE_DEFAULT_SCHEME_H

#include "common/messages/scheme_setting.h"
#include "features/service/service_context.h"

/* Blocks. After a failure, *ret is the last value seen. */
MUST_CHECK enum errc default_scheme_read(const struct service_context *process, struct scheme *ret, struct error *e);
/* Reads it into a bucket that is about to be created. Blocks. */
MUST_CHECK enum errc default_scheme_assign(const struct service_context *process, struct meta_bucket *bucket, struct error *e);

/* Takes the reply to a query for SCHEME_SETTING. Any thread, like the next. */
void default_scheme_remember(struct service_context *process, const struct meta_setting_reply *reply);
struct scheme default_scheme_last_seen(const struct service_context *process);

#endif
