#include "server/admin/buckets/limits_end.h"

#include "server/admin/buckets/admin_quota.h"
#include "server/admin/buckets/admin_rate.h"
#include "server/admin/security/account_limits.h"
#include "server/server.h"

enum errc limits_end_of_user(const struct users_change *change)
{
    if (admin_rate_user_end(server_of(change->process), &change->target, change->e) == ERRC_OK &&
        admin_quota_user_end(server_of(change->process), &change->target, change->e) == ERRC_OK && account_limits_follow(change) == 200) {
        return ERRC_OK;
    }
    (void)error_wrap(change->e, "the user is deleted, but some of its limits may remain ('cairn quota list', 'cairn rate list')");
    return ERRC_UNAVAILABLE;
}

enum errc limits_end_of_key(const struct users_change *change)
{
    if (admin_rate_key_end(server_of(change->process), slice_str(change->access_key), change->e) == ERRC_OK) {
        return ERRC_OK;
    }
    (void)error_wrap(change->e, "the key is deleted, but its rate limit may remain ('cairn rate list')");
    return ERRC_UNAVAILABLE;
}
