/*
 * bucket_exposure - whether strangers can read, list, write or delete objects of a bucket, or grant themselves that, as the evaluator of
 * real requests decides it.
 *
 * This differs from AWS's meaning of "public", which ignores Deny statements and calls a grant to a range of addresses private.
 * The ACLs of single objects are not looked at. Thread: one that may wait.
 */
#ifndef SERVER_ADMIN_BUCKETS_BUCKET_EXPOSURE_H
#define SERVER_ADMIN_BUCKETS_BUCKET_EXPOSURE_H

#include "common/messages/metadata_messages.h"
#include "gateway/access/bucket_access.h"
#include "gateway/access/identity_set.h"

#define BUCKET_EXPOSURE_PRIVATE "private"

/*
 * "public": a client without keys can. "conditional": it can if its request meets conditions. "accounts": it cannot, but the users of every
 * account can. Otherwise "private".
 */
const char *bucket_exposure_of(struct identity_set *set, const struct meta_bucket *bucket, const struct bucket_access *access,
                               const struct public_access_block *account_block);

#endif
