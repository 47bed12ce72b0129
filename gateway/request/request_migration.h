/*
 * request_migration - completes a request's metadata calls with what is still at the source of a migrating bucket.
 *
 * The completed answer replaces the first one in the same op, so handlers go on as they do for any bucket. A failure of the source becomes
 * the op's status. These functions contact the source, so the caller authorizes the request first.
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_REQUEST_MIGRATION_H
#define GATEWAY_REQUEST_REQUEST_MIGRATION_H

#include "gateway/request/handler_request.h"
#include "gateway/request/migration_caller.h"

#define MIGRATION_PREPARING_TEXT "The bucket is being migrated, and its settings have not been copied yet."

/* Like meta_read(). A listing of r->bucket includes the rows of its source. */
void request_migration_read(struct request *r, struct meta_op *op, const struct meta_query *query);
/*
 * For r->calls, an answered META_QRY_OBJECT. True: the object has not arrived, and `again` runs when the call has its final answer.
 * version_id is the text of the query's version, if it has one.
 */
bool request_migration_awaits(struct request *r, enum migration_work work, struct slice version_id, request_step *again);
/*
 * For an answered command in r->bucket. True: it needs the source, and op->done runs again with the final result. If the status is then
 * UNAVAILABLE, the outcome is still NOT_ARRIVED, and the command was not applied.
 */
bool request_migration_recommits(struct request *r, struct meta_op *op);

/* Whether the bucket was created by a migration, finished or not. */
bool request_migration_created(const struct meta_bucket *bucket);
/* For an id that names no version in the bucket. True: the answer is InvalidArgument, because only a migration accepts its form. */
bool request_migration_id_is_invalid(const struct request *r, const struct meta_bucket *bucket, struct slice version_id);
/* The same, but true also means that the request has ended. */
bool request_migration_id_refused(struct request *r, const struct meta_bucket *bucket, struct slice version_id);

/* Logs the failure of an order or download, and returns it as a client may see it: without the source's address or words. */
struct error request_migration_error(struct request *r, const struct error *cause);

#endif
