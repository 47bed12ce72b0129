/* listing_metadata - adds each object's tags and headers to a listing with metadata=true (docs/reference/minio-extensions.md). */
#ifndef GATEWAY_HANDLERS_LISTING_METADATA_H
#define GATEWAY_HANDLERS_LISTING_METADATA_H

#include "gateway/request/handler_request.h"

struct listing_metadata;

/*
 * For the page in r->calls. True: its objects have to be read first. Then `again` runs with *metadata set, or the request fails.
 * The page is shortened if the reads take too long.
 */
bool listing_metadata_await(struct request *r, struct listing_metadata **metadata, request_step *again);
/* Completes the page's entries, removes those that were deleted meanwhile, and returns how many are left. metadata may be NULL. */
size_t listing_metadata_apply(const struct listing_metadata *metadata, struct s3_list_entry *entries, size_t count);

#endif
