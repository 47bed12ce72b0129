/* tier_forget - drops the records of a class's deleted data without asking its remote. Thread: an admin command's. */
#ifndef SERVER_ADMIN_CLUSTER_TIER_FORGET_H
#define SERVER_ADMIN_CLUSTER_TIER_FORGET_H

#include "common/base/storage_class.h"

struct service_context;

/*
 * Forgets a limited number of bundles, and none while a version or a pending salvage needs the class's data.
 * *ret_more: the caller should call again. CONFLICT: a move is writing a bundle.
 */
MUST_CHECK enum errc tier_forget_some(const struct service_context *process, const struct storage_class *class, bool *ret_more,
                                      struct error *e);

#endif
