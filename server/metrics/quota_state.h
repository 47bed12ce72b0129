/* quota_state - how full a quota is and what it is called, for the metrics and the admin API. Pure. */
#ifndef SERVER_METRICS_QUOTA_STATE_H
#define SERVER_METRICS_QUOTA_STATE_H

#include "common/messages/metadata_messages.h"
#include "gateway/access/identity_login.h"

enum quota_state {
    QUOTA_OK,
    QUOTA_SOFT, /* beyond a soft limit */
    QUOTA_FULL, /* at a limit, or beyond */
};

enum quota_state quota_state_of(const struct meta_quota *quota);
const char *quota_state_text(enum quota_state state);
bool quota_has_limits(const struct meta_quota *quota);
/* For people: of an account its user's, or root; its canonical id where the set knows none. Borrowed from both. */
struct slice quota_name(const struct meta_quota *quota, struct identity_set *set);
struct slice limit_account_name(const struct principal *owner); /* the owner's name, or root */

/* Where a walk over all quotas is. */
struct quota_cursor {
    uint8_t scope; /* 0: before the first */
    char name[META_QUOTA_NAME_BYTES_MAX + 1];
    bool at_end;
};
struct meta_query quota_cursor_query(const struct quota_cursor *cursor); /* borrows the cursor */
void quota_cursor_pass(struct quota_cursor *cursor, const struct meta_quotas_reply *page);

#endif
