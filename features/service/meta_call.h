/*
 * meta_call - a metadata query or command that blocks until it is answered and owns the answer's memory.
 *
 * Thread: any that may block, which excludes the loops and process->completions.
 * Memory: an answer lives until the next call on the same struct, whose message may still borrow from it, or until meta_call_end().
 */
#ifndef FEATURES_SERVICE_META_CALL_H
#define FEATURES_SERVICE_META_CALL_H

#include "gateway/data/metadata_client.h"

struct service_context;

struct meta_call {
    struct meta_op op;  /* holds the answer */
    struct arena arena; /* the answer's arrays. The caller may allocate here what it derives from them */
};

/* Declares a call that ends with its scope. A zeroed struct is also ready for use. */
#define META_CALL(name) __attribute__((cleanup(meta_call_end))) struct meta_call name = { .op.client = NULL }
/* Stands in for `process` where the caller has a client or an executor of its own. */
#define META_VIA(client, executor) (&(const struct service_context){ .meta = (client), .completions = (executor) })

void meta_call_end(struct meta_call *call);
/* Prepares call->op, and returns the previous call, which is to be ended once the new message is encoded. Does not block. */
struct meta_call meta_call_begin(struct meta_call *call, struct executor *executor, void (*done)(struct meta_op *op), void *data);

/* ERRC_OK means that the service has answered. The answer has an outcome of its own. */
MUST_CHECK enum errc meta_call_query(const struct service_context *process, struct meta_call *call, const struct meta_query *query,
                                     struct error *e);
MUST_CHECK enum errc meta_call_propose(const struct service_context *process, struct meta_call *call, const struct meta_command *command,
                                       struct error *e);
MUST_CHECK enum errc meta_call_map(const struct service_context *process, struct meta_call *call, struct error *e);
MUST_CHECK enum errc meta_call_bucket(const struct service_context *process, struct meta_call *call, struct slice name, struct error *e);
/* call->op.setting.value is empty if the setting does not exist, and after an error. */
MUST_CHECK enum errc meta_call_setting(const struct service_context *process, struct meta_call *call, const char *name, struct error *e);

uint64_t meta_call_thread_bytes(void); /* of all the answers that this thread has waited for */

/* The rest keep no memory. *ret_outcome is META_OK after an error. */
MUST_CHECK enum errc meta_call_outcome(const struct service_context *process, const struct meta_command *command, uint8_t *ret_outcome,
                                       struct error *e);
/* Both return ERRC_CONFLICT for any outcome other than META_OK. `what` names the change in the error's text. */
MUST_CHECK enum errc meta_call_require(const struct service_context *process, const struct meta_command *command, const char *what,
                                       struct error *e);
MUST_CHECK enum errc meta_setting_write(const struct service_context *process, const char *name, struct slice value, struct error *e);
MUST_CHECK enum errc meta_level_read(const struct service_context *process, unsigned *ret_level, struct error *e);

/* Iterates over the pages of a query. The caller has seen every row only if `status` is ERRC_OK after the loop. */
struct meta_pages {
    struct meta_call call;   /* the current page */
    struct meta_query query; /* for the next page; the caller may move it */
    enum errc status;        /* the caller may set an error, which ends the loop */
    bool is_last;
};

/* Declares an iterator that ends with its scope. The arguments initialize the first query. */
#define META_PAGES(name, ...) __attribute__((cleanup(meta_pages_end))) struct meta_pages name = { .query = { __VA_ARGS__ } }

/* False after the last page, or after an error. Where an empty page marks the end, that page is delivered too. */
bool meta_pages_next(const struct service_context *process, struct meta_pages *pages, struct error *e);
void meta_pages_end(struct meta_pages *pages);

#endif
