#include "server/fsck/tier_walk.h"

#include "common/base/mem.h"
#include "server/fsck/bundle_fetch.h"
#include "server/server.h"

struct listing {
    struct tier_page page;
    uint32_t at;
    struct extent_id last;
    bool has_ended;
};

static bool is_reachable(const struct tier_walk *walk)
{
    return walk->outage.code == ERRC_OK;
}

/* NULL at the end, and after an outage. */
static const struct tier_listed *listing_peek(struct tier_walk *walk, struct listing *listing)
{
    if (is_reachable(walk) && !listing->has_ended && listing->at == listing->page.count) {
        struct tier_call call = { .verb = TIER_LIST, .tier = walk->class->tier.id, .bundle = listing->last, .page = &listing->page };
        listing->has_ended = tier_call_wait(walk->server, &call, &walk->outage) != ERRC_OK || listing->page.count == 0;
        listing->at = 0;
    }
    return is_reachable(walk) && !listing->has_ended ? &listing->page.rows[listing->at] : NULL;
}

static void listing_advance(struct listing *listing)
{
    listing->last = listing->page.rows[listing->at++].bundle;
}

/* False after an outage. */
static bool presence_ask(struct tier_walk *walk, struct walked_bundle *bundle)
{
    struct tier_call call = { .verb = TIER_STAT, .tier = walk->class->tier.id, .bundle = bundle->id };
    bundle->is_present = tier_call_wait(walk->server, &call, &walk->outage) == ERRC_OK;
    bundle->size = call.size;
    bundle->is_refused = walk->visits_refused && call.is_refused && call.status == ERRC_UNAVAILABLE;
    if (bundle->is_refused) {
        error_clear(&walk->outage);
        bundle->is_present = true;
    }
    return is_reachable(walk);
}

static enum errc row_ask(struct tier_walk *walk, struct meta_call *call, struct walked_bundle *bundle)
{
    const struct meta_query query = { .type = META_QRY_BUNDLES, .from = META_BUNDLES_ONE, .extent = bundle->id, .limit = 1 };
    const enum errc rc = meta_call_query(&walk->server->context, call, &query, walk->e);
    bundle->row = rc == ERRC_OK && call->op.bundles.count > 0 ? call->op.bundles.bundles : NULL;
    return rc;
}

static bool is_needed(const struct meta_bundle *row)
{
    return row != NULL && (row->live_extents > 0 || row->awaits_salvage);
}

/* A row is made before its PUT and removed after its DELETE, so the metadata is asked first. */
static enum errc unrecorded_visit(struct tier_walk *walk, struct extent_id id)
{
    META_CALL(call);
    struct walked_bundle bundle = { .id = id };
    const enum errc rc = row_ask(walk, &call, &bundle);
    if (rc != ERRC_OK || bundle.row != NULL || !presence_ask(walk, &bundle) || !bundle.is_present) {
        return rc;
    }
    return walk->visit(walk, &bundle);
}

/* Visits what is listed before `end`; NULL: all the rest. */
static enum errc listing_pass(struct tier_walk *walk, struct listing *listing, const struct extent_id *end)
{
    enum errc rc = ERRC_OK;
    const struct tier_listed *listed;
    while (rc == ERRC_OK && (listed = listing_peek(walk, listing)) != NULL &&
           (end == NULL || memcmp(listed->bundle.bytes, end->bytes, ID_BYTES) < 0)) {
        rc = walk->skips_unknown ? ERRC_OK : unrecorded_visit(walk, listed->bundle);
        listing_advance(listing);
    }
    return rc;
}

/* Here the metadata is asked last: the bundle may have been deleted with good reason meanwhile. */
static enum errc doubtful_visit(struct tier_walk *walk, struct walked_bundle *bundle)
{
    META_CALL(call);
    if (!presence_ask(walk, bundle)) {
        return ERRC_OK;
    }
    const enum errc rc = row_ask(walk, &call, bundle);
    if (bundle->is_refused && bundle->row != NULL) {
        bundle->size = bundle->row->bytes;
    }
    return is_needed(bundle->row) ? walk->visit(walk, bundle) : rc;
}

static enum errc row_visit(struct tier_walk *walk, struct listing *listing, const struct meta_bundle *row)
{
    struct walked_bundle bundle = { .id = row->id, .row = row };
    const enum errc rc = listing_pass(walk, listing, &row->id);
    if (rc != ERRC_OK || !is_reachable(walk)) {
        return rc;
    }
    const struct tier_listed *listed = listing_peek(walk, listing);
    if (listed != NULL && extent_id_equal(listed->bundle, row->id)) {
        bundle.is_present = true;
        bundle.size = listed->size;
        listing_advance(listing);
    }
    if (!is_needed(row)) {
        return ERRC_OK;
    }
    return bundle.is_present && bundle.size == row->bytes ? walk->visit(walk, &bundle) : doubtful_visit(walk, &bundle);
}

enum errc tier_walk_one(struct tier_walk *walk, struct extent_id id)
{
    return doubtful_visit(walk, &(struct walked_bundle){ .id = id });
}

enum errc tier_walk_run(struct tier_walk *walk)
{
    META_PAGES(pages, .type = META_QRY_BUNDLES, .from = META_BUNDLES_ALL, .limit = LIST_ROWS_MAX);
    const struct meta_bundles_reply *page = &pages.call.op.bundles;
    struct listing *listing = mem_zalloc(sizeof(*listing));
    while (is_reachable(walk) && meta_pages_next(&walk->server->context, &pages, walk->e)) {
        for (uint32_t i = 0; i < page->count && pages.status == ERRC_OK; i++) {
            if (page->bundles[i].tier == walk->class->tier.id) {
                pages.status = row_visit(walk, listing, &page->bundles[i]);
            }
        }
    }
    if (pages.status == ERRC_OK) {
        pages.status = listing_pass(walk, listing, NULL);
    }
    mem_free(listing);
    if (pages.status == ERRC_OK && walk->outage.code == ERRC_CANCELED) {
        return error_set(walk->e, ERRC_CANCELED, "the server is stopping");
    }
    return pages.status;
}
