#include "features/identity/store/limits_walk.h"

#include "common/base/level.h"
#include "features/service/service_context.h"

enum errc limits_walk(struct service_context *process, limits_visit *visit, void *data, struct error *e)
{
    unsigned level = 0;
    enum errc rc = meta_level_read(process, &level, e);
    if (rc != ERRC_OK || level < LEVEL_TENANTS) {
        return rc;
    }
    META_PAGES(pages, .type = META_QRY_LIMITS);
    const struct meta_identities_reply *page = &pages.call.op.identities;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            struct meta_limits limits;
            if (!meta_limits_decode(page->identities[i].record, &limits)) {
                return error_set(e, ERRC_CORRUPT, "an account's limits cannot be read");
            }
            visit(data, page->identities[i].access_key, &limits);
        }
    }
    return pages.status;
}
