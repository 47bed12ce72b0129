/*
 * users_write - one record of the identities into the metadata, with its terms where the cluster knows of them.
 *
 * The first change at level 9 gives every record its terms:
 *   1. IDENTITY_SET, INDEX, for each record     a crash leaves some with terms; readers go on reading all, and the next change begins again
 *   2. IDENTITY_SET, INDEXED                    from here on they read what they need
 * Both are refused if another process has changed a record since the first page was read.
 * Thread: one that may wait.
 */
#ifndef FEATURES_IDENTITY_STORE_USERS_WRITE_H
#define FEATURES_IDENTITY_STORE_USERS_WRITE_H

#include "common/messages/metadata_messages.h"
#include "gateway/access/identity_term.h"

struct service_context;

/* At level 9. *ret_outcome: OK or STALE. */
MUST_CHECK enum errc users_index_build(struct service_context *process, uint64_t revision, uint8_t *ret_outcome, struct error *e);
/* Step 1 for one record, which was read at that revision. */
MUST_CHECK enum errc users_record_index(struct service_context *process, const struct meta_identity *record, uint64_t revision,
                                        uint8_t *ret_outcome, struct error *e);

/*
 * The command that puts this sealed record, or with an empty one removes it; it borrows all arguments. Unchecked.
 * terms   room for them; NULL: the cluster is below level 9
 */
struct meta_command users_write_command(struct service_context *process, struct slice name, struct slice record,
                                        struct identity_terms *terms);

#endif
