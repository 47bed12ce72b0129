/*
 * bucket_walk - every bucket, in order of names, for verbs that look for those of an account or a user.
 *
 * Cost: a question for each 1,000; with users one more for each bucket, BUCKET_WALK_ASKS at a time.
 * Thread: an admin command's; waits.
 */
#ifndef FEATURES_IDENTITY_IAM_BUCKET_WALK_H
#define FEATURES_IDENTITY_IAM_BUCKET_WALK_H

#include "common/base/error.h"
#include "common/messages/metadata_messages.h"

#define BUCKET_WALK_ASKS 50

struct service_context;

struct bucket_walk {
    bool with_users;
    /* user: whose quota it counts for; empty: nobody's, or not asked. May wait; an error ends the walk. */
    enum errc (*see)(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e);
    void *data;
};

MUST_CHECK enum errc bucket_walk_run(struct service_context *process, const struct bucket_walk *walk, struct error *e);

#endif
