/*
 * remote_self - finds out whether a remote is this store. Addresses cannot show that, but a new object in our own metadata does.
 *
 * Thread: any that may block.
 */
#ifndef FEATURES_REMOTE_POOL_REMOTE_SELF_H
#define FEATURES_REMOTE_POOL_REMOTE_SELF_H

#include "features/remote/pool/remote_pool.h"

/* INVALID: it is. Only if this store has a bucket of that name, a test object is written below the prefix, and deleted. */
MUST_CHECK enum errc remote_self_refuse(const struct service_context *process, struct remote *remote, struct slice bucket,
                                        struct slice prefix, struct error *e);
/* The same for a place that is known to hold this key. It writes nothing unless this store has the key too. */
MUST_CHECK enum errc remote_self_refuse_by_key(const struct service_context *process, struct remote *remote, struct slice bucket,
                                               struct slice key, struct error *e);

#endif
