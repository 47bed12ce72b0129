/*
 * limits_end - quotas and rates end with their user or key, whichever door has deleted him.
 *
 * For users_change.afterwards, and not before: a user whose deletion fails must not be left without his limits.
 */
#ifndef SERVER_ADMIN_BUCKETS_LIMITS_END_H
#define SERVER_ADMIN_BUCKETS_LIMITS_END_H

#include "features/identity/store/users_change.h"

enum errc limits_end_of_user(const struct users_change *change); /* the target */
enum errc limits_end_of_key(const struct users_change *change);  /* change->access_key */

#endif
