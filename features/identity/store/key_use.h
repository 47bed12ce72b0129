/*
 * key_use - when an access key or a role was last used: one setting for each (docs/formats/identities.md), from level 9 on.
 *
 * A process notes a use at most once an hour, in memory, and a thread of its own writes it unless another process has within the hour: so
 * a time may be two hours behind. The revision of the identities stays as it is. A request counts once its key has been looked up,
 * whatever its signature and its answer.
 * Thread: one that may wait, but for key_use_note().
 */
#ifndef FEATURES_IDENTITY_STORE_KEY_USE_H
#define FEATURES_IDENTITY_STORE_KEY_USE_H

#include "gateway/access/identity_term.h"

#define KEY_USE_EVERY_MS UINT64_C(3600000)
#define KEY_USE_SERVICE_BYTES 8

struct service_context;
struct key_use;

/* Of identity_term_key(), or of a role's identity_term_name(). *ret_ms 0: never seen. */
MUST_CHECK enum errc key_use_read(struct service_context *process, struct identity_term term, uint64_t *ret_ms, struct error *e);
/* Also the service that this request was signed for; empty if an earlier release noted it. */
MUST_CHECK enum errc key_use_read_service(struct service_context *process, struct identity_term term, uint64_t *ret_ms,
                                          char ret_service[KEY_USE_SERVICE_BYTES], struct error *e);
/* Since when uses are noted at all. *ret_ms 0: not yet. */
MUST_CHECK enum errc key_use_since(struct service_context *process, uint64_t *ret_ms, struct error *e);
/* At level 9: from now on, unless they are already. */
MUST_CHECK enum errc key_use_begin(struct service_context *process, struct error *e);
/* After a change of a record: the times of the keys, or of the role, that `before` has and `after` (NULL: removed) has not. */
void key_use_forget(struct service_context *process, const struct identity *before, const struct identity *after);

struct key_use *key_use_create(struct service_context *process);
/* What is not written yet is dropped. Nobody notes any more. */
void key_use_destroy(struct key_use *use);
/* Any thread; does not wait. `service` is static. False: too many are to be written, and this one is not. */
bool key_use_note(struct key_use *use, struct identity_term term, const char *service);

#endif
