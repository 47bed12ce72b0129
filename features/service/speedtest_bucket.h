/*
 * speedtest_bucket - recognizes the temporary bucket of `cairn speedtest`.
 *
 * Its name derives from the cluster's secret, so a tenant cannot guess it. It has no region, unlike every bucket that a client creates, so
 * a user's bucket of the same name is never mistaken for it.
 */
#ifndef FEATURES_SERVICE_SPEEDTEST_BUCKET_H
#define FEATURES_SERVICE_SPEEDTEST_BUCKET_H

#include "features/service/service_context.h"

#define SPEEDTEST_BUCKET_BYTES 40

struct meta_bucket;

void speedtest_bucket_name(const struct service_context *process, char ret_name[SPEEDTEST_BUCKET_BYTES]);
bool speedtest_bucket_is(const struct service_context *process, const struct meta_bucket *bucket);

#endif
