#include "server/admin/cluster/tier_forget.h"

#include "features/service/meta_call.h"
#include "server/metrics/tier_watch.h"

#define BUNDLES_PER_CALL 100 /* each is a commit, and other admin commands wait meanwhile */

/* A refusal means that the row has changed since it was listed. The class cannot be removed while any row is left. */
static enum errc step_propose(const struct service_context *process, const struct meta_bundle *bundle, uint8_t step, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_BUNDLE_PUT,
                                          .bundle_put = { .step = step, .id = bundle->id, .is_unsure = true } };
    uint8_t outcome;
    return meta_call_outcome(process, &command, &outcome, e);
}

static enum errc bundle_forget(const struct service_context *process, const struct meta_bundle *bundle, struct error *e)
{
    if (bundle->state == META_BUNDLE_OPEN && !bundle->awaits_salvage) {
        return error_set(e, ERRC_CONFLICT, "a move to this class has not ended yet: see 'cairn job list', and try again");
    }
    /* A salvage leaves the bundles of an unreachable remote open. */
    if (bundle->state == META_BUNDLE_OPEN && step_propose(process, bundle, META_BUNDLE_CLOSE, e) != ERRC_OK) {
        return e->code;
    }
    return step_propose(process, bundle, META_BUNDLE_FORGET, e);
}

static enum errc idle_forget(const struct service_context *process, uint64_t tier, bool *ret_more, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUNDLES, .from = META_BUNDLES_IDLE);
    const struct meta_bundles_reply *page = &pages.call.op.bundles;
    unsigned count = 0;
    while (count < BUNDLES_PER_CALL && meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; pages.status == ERRC_OK && count < BUNDLES_PER_CALL && i < page->count; i++) {
            if (page->bundles[i].tier == tier) {
                pages.status = bundle_forget(process, &page->bundles[i], e);
                count++;
            }
        }
    }
    *ret_more = count == BUNDLES_PER_CALL;
    return pages.status;
}

enum errc tier_forget_some(const struct service_context *process, const struct storage_class *class, bool *ret_more, struct error *e)
{
    META_CALL(call);
    *ret_more = false;
    const enum errc rc = meta_call_query(process, &call, &(const struct meta_query){ .type = META_QRY_TIERS }, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct tier_figures figures = tier_figures_of(&call.op.tiers, class);
    if (call.op.tiers.awaits_salvage || figures.usage.versions > 0 || figures.total.live_extents > 0) {
        return ERRC_OK;
    }
    return idle_forget(process, class->tier.id, ret_more, e);
}
