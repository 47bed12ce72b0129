/*
 * folder_order - complete listings in byte order from SeaweedFS.
 *
 * SeaweedFS fills a page in the order of its folders, and sorts it only then. The folder "d" comes before "d-1", and a versioned key "d"
 * is stored as "d.versions". So a truncated page may lack keys that sort before its last one, and no later page has them.
 *
 * Such a key is a beginning of the last key, or leaves it at a slash with a lower character. Each of these places is listed separately,
 * and the page ends with the first one that has any keys.
 */
#ifndef FEATURES_MIGRATION_SOURCE_FOLDER_ORDER_H
#define FEATURES_MIGRATION_SOURCE_FOLDER_ORDER_H

#include "features/migration/source/source_list.h"

/* Corrects the page that the source has answered for the listing. */
MUST_CHECK enum errc folder_order_repair(struct remote *source, const struct remote_listing *listing, struct arena *arena,
                                         struct remote_page *page, struct error *e);

#endif
