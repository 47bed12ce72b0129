/*
 * locked_versions - counts the versions that Object Lock protects and that cannot be read without one KMS key.
 *
 * No index leads from a key to its versions, so this walks the buckets that have Object Lock. It does one page for each request, which
 * lets other admin commands run in between. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_CLUSTER_LOCKED_VERSIONS_H
#define SERVER_ADMIN_CLUSTER_LOCKED_VERSIONS_H

#include "common/base/error.h"
#include "features/service/admin_query.h"

/* Answers {"locked_versions": those of this page, "next": the `after` of the next page, or null}. Returns the HTTP status. */
unsigned locked_versions_count(const struct admin_query *query, const char *key_arn, json_t **ret_json, struct error *e);

#endif
