/*
 * listing_merge - one page of a migrating bucket's listing, made of the local rows and those that are still at the source.
 *
 * Each round reads a page of the source, and then the local rows together with the state of each of the source's rows. These two come from
 * one state of the metadata, so a key that arrives meanwhile appears exactly once. Memory does not depend on the number of rounds.
 * Thread: any that may block.
 */
#ifndef FEATURES_MIGRATION_LIVE_LISTING_MERGE_H
#define FEATURES_MIGRATION_LIVE_LISTING_MERGE_H

#include "features/migration/source/source_list.h"
#include "features/service/meta_call.h"

struct block_cipher;

struct listing_sides {
    /* Like source_list(), but the listing names no bucket. */
    enum errc (*source)(void *data, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret, struct error *e);
    /* Like meta_call_query(). */
    enum errc (*local)(void *data, const struct meta_query *query, struct meta_call *call, struct error *e);
    void *data;
    const struct block_cipher *cipher;
    const struct meta_bucket *bucket;
    struct enc *source_key; /* unless NULL, receives the first key that only the source has provided */
};

/*
 * Answers META_QRY_LIST or META_QRY_LIST_VERSIONS with an encoded meta_list_reply. The page is full unless it is the last.
 * With version.null_version, the marker is the null version of its key.
 */
MUST_CHECK enum errc listing_merge(const struct listing_sides *sides, const struct meta_query *query, struct enc *ret_reply,
                                   struct error *e);

#endif
