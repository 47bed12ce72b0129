/*
 * page_overlap - proves that nothing is missing between the pages of a listing of versions, or after the last one.
 *
 * For each page, a short listing starts just before its end. The entry that follows there must be on the next page.
 */
#ifndef FEATURES_MIGRATION_SOURCE_PAGE_OVERLAP_H
#define FEATURES_MIGRATION_SOURCE_PAGE_OVERLAP_H

#include "features/migration/source/source_list.h"

struct page_overlap {           /* zeroed at first */
    struct enc key, version_id; /* of the entry that the next page must have; empty: not known */
};

/* Takes each page in turn, with the listing that it answers. CONFLICT: the source contradicts itself. */
MUST_CHECK enum errc page_overlap_check(struct page_overlap *overlap, struct remote *source, const struct remote_listing *listing,
                                        const struct remote_page *page, struct error *e);
void page_overlap_end(struct page_overlap *overlap);

#endif
