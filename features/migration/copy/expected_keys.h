/*
 * expected_keys - keys that the source is known to have, because it has served them or shown them in a second listing.
 *
 * The jobs visit them even if the listing of versions does not, and a migration does not finish before they have arrived. Below
 * META_MIGRATION_PROOF_LEVEL, there are none. Thread: any that may block.
 */
#ifndef FEATURES_MIGRATION_COPY_EXPECTED_KEYS_H
#define FEATURES_MIGRATION_COPY_EXPECTED_KEYS_H

#include "features/service/service_context.h"

/* Those that have arrived are forgotten instead. CANCELED: the bucket is no longer migrating. */
MUST_CHECK enum errc expected_keys_put(const struct service_context *process, uint64_t bucket_id, const struct slice *keys, uint32_t count,
                                       struct error *e);
/* The same for one key, without a commit if it is expected already. */
MUST_CHECK enum errc expected_keys_add(const struct service_context *process, uint64_t bucket_id, struct slice key, struct error *e);
/* Reads a page into call->op.list, and forgets those of its keys that have arrived. */
MUST_CHECK enum errc expected_keys_take(const struct service_context *process, uint64_t bucket_id, struct slice after,
                                        struct meta_call *call, struct error *e);
/* The first key that has not arrived, or an empty one. It borrows the call. */
MUST_CHECK enum errc expected_keys_first(const struct service_context *process, uint64_t bucket_id, struct meta_call *call,
                                         struct slice *ret_key, struct error *e);

#endif
