/*
 * batch_inventory - an inventory in CSV as the list of a job: its files are fetched through the admin port, and checked against their MD5s.
 *
 * Whoever may write where the manifest lies chooses its key and its content. So it counts only for the bucket that its key names, and,
 * unless `trusts_source`, only if an inventory of that bucket is delivered there. Memory: one file at a time.
 */
#ifndef TOOLS_CLI_BUCKETS_BATCH_INVENTORY_H
#define TOOLS_CLI_BUCKETS_BATCH_INVENTORY_H

#include "tools/cli/buckets/batch_list.h"

enum inventory_take {
    TAKE_CURRENT,          /* the keys that had a current version, whatever that is now */
    TAKE_CURRENT_VERSIONS, /* those versions, where it has their ids */
    TAKE_ALL_VERSIONS,
};

/* BUCKET/KEY that ends with /manifest.json */
bool batch_inventory_named(const char *place);
/* The bucket that a manifest in this place lists; empty: no inventory has such a key. */
struct slice batch_inventory_source(const char *place);
MUST_CHECK enum errc batch_inventory_read(struct batch_list *list, const char *place, enum inventory_take take, bool trusts_source,
                                          struct error *e);

#endif
