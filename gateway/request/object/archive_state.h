/*
 * archive_state - what clients see of an archived version and its restore (S3-SURFACE 4.31).
 *
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_OBJECT_ARCHIVE_STATE_H
#define GATEWAY_REQUEST_OBJECT_ARCHIVE_STATE_H

#include "gateway/request/handler_request.h"

/* For an authorized read of the version's bytes. True: it needs a restore, and the request has ended with InvalidObjectState. */
bool archive_state_forbids(struct request *r, const struct meta_row *row);
/* A version in GLACIER or DEEP_ARCHIVE that is not archived. It counts as restored, because clients would not read it otherwise. */
bool archive_state_is_nominal(const struct meta_row *row);
/* Whether the version has x-amz-restore and RestoreStatus. */
bool archive_state_has_restore(const struct meta_row *row);
void archive_state_headers(struct request *r, const struct meta_row *row);

#endif
