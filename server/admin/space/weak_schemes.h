/* weak_schemes - finds the buckets and data that have less parity than the default scheme. Thread: any that may block. */
#ifndef SERVER_ADMIN_SPACE_WEAK_SCHEMES_H
#define SERVER_ADMIN_SPACE_WEAK_SCHEMES_H

#include "common/cluster/layout.h"
#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

/* Sets "weak_buckets" and "weak_bucket_count". A bucket that was given a class has its scheme on purpose. */
MUST_CHECK enum errc weak_schemes_buckets_add(struct server *server, json_t *status, struct error *e);
/* Data with less parity than the default, in a scheme that no class or bucket has. It reads only tallies, and gives 0 without them. */
uint64_t weak_schemes_data_bytes(struct server *server, const struct meta_cluster_reply *map, struct layout_class standard);

#endif
