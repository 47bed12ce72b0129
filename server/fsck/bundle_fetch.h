/*
 * bundle_fetch - reads and verifies bundles for fsck and salvage. Blocks.
 *
 * Results are those of struct tier_call. Only UNAVAILABLE and CANCELED, which say nothing about the bundle, set *outage.
 */
#ifndef SERVER_FSCK_BUNDLE_FETCH_H
#define SERVER_FSCK_BUNDLE_FETCH_H

#include "gateway/data/bundle.h"
#include "gateway/data/tier_io.h"

struct server;

struct bundle_fetch {
    /* The caller sets these, and zeroes the rest. */
    struct server *server;
    uint64_t tier;
    struct extent_id id;
    uint64_t size; /* nothing is read beyond it */
    struct error *outage;

    struct bundle_trailer trailer;
    struct enc index;
    struct enc window; /* the bytes that were read last */
    uint64_t window_offset;
    bool is_refused, is_forbidden; /* as in the last tier_call */
};

MUST_CHECK enum errc tier_call_wait(struct server *server, struct tier_call *call, struct error *outage);

/* Sets `trailer` and `index`. FORMAT: a newer release wrote it. */
MUST_CHECK enum errc bundle_fetch_index(struct bundle_fetch *fetch);
/* Verifies the index and every block. */
MUST_CHECK enum errc bundle_fetch_verify(struct bundle_fetch *fetch);
/* Verifies one of its extents, without the index. */
MUST_CHECK enum errc bundle_fetch_verify_blocks(struct bundle_fetch *fetch, const struct extent *extent);
void bundle_fetch_done(struct bundle_fetch *fetch);
/* Verifies the blocks of one tiered extent. */
MUST_CHECK enum errc bundle_fetch_verify_extent(struct server *server, const struct extent *extent, struct error *outage);

#endif
