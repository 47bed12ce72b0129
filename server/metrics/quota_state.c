#include "server/metrics/quota_state.h"

#include <stdio.h>

struct slice limit_account_name(const struct principal *owner)
{
    return owner->name.len > 0 ? owner->name : slice_str(ACCOUNT_ROOT_NAME);
}

enum quota_state quota_state_of(const struct meta_quota *quota)
{
    if (quota->used.bytes >= quota->most.bytes || quota->used.objects >= quota->most.objects) {
        return QUOTA_FULL;
    }
    return quota->used.bytes > quota->soft.bytes || quota->used.objects > quota->soft.objects ? QUOTA_SOFT : QUOTA_OK;
}

const char *quota_state_text(enum quota_state state)
{
    static const char *const words[] = { [QUOTA_OK] = "ok", [QUOTA_SOFT] = "soft", [QUOTA_FULL] = "full" };
    return words[state];
}

bool quota_has_limits(const struct meta_quota *quota)
{
    return (quota->most.bytes & quota->most.objects & quota->soft.bytes & quota->soft.objects) != META_QUOTA_NONE;
}

struct slice quota_name(const struct meta_quota *quota, struct identity_set *set)
{
    struct principal *owner =
        quota->scope == META_QUOTA_ACCOUNT && set != NULL ? identity_account(set, ACCOUNT_BY_CANONICAL_ID, quota->name) : NULL;
    struct slice name = owner != NULL ? limit_account_name(owner) : quota->name;
    return name;
}

struct meta_query quota_cursor_query(const struct quota_cursor *cursor)
{
    return (struct meta_query){ .type = META_QRY_QUOTAS, .from = cursor->scope, .name = slice_str(cursor->name) };
}

void quota_cursor_pass(struct quota_cursor *cursor, const struct meta_quotas_reply *page)
{
    cursor->at_end = !page->truncated || page->count == 0;
    if (page->count > 0) {
        const struct meta_quota *last = &page->quotas[page->count - 1];
        cursor->scope = last->scope;
        (void)snprintf(cursor->name, sizeof(cursor->name), "%.*s", (int)last->name.len, (const char *)last->name.data);
    }
}
