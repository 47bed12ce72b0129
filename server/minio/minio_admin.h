/*
 * minio_admin - the admin API of MinIO as `mc admin` and scripts speak it, on the S3 port below /minio/admin/v3/.
 *
 * Each call becomes the verb of Cairn's own admin API that does the same (minio_verbs.h), so that both doors show and change the
 * same users. What has none is refused with a sentence that names Cairn's command. Who may ask: server/admin/admin_gate.h; a
 * stranger gets the same 403 for every path. Bodies are sealed with the secret key that has signed.
 *
 *   request -> may he? -> whole body -> [admin_jobs: body opened, verb run, answer sealed] -> answered
 *
 * Thread: the loops of the S3 port; verbs beside the admin thread (server/admin/admin_turn.h).
 */
#ifndef SERVER_MINIO_MINIO_ADMIN_H
#define SERVER_MINIO_MINIO_ADMIN_H

#include "common/base/slice.h"

#include <stdbool.h>

struct http_request;
struct server;

/* Is the target (path and query) of this API, in any version? */
bool minio_admin_is(struct slice target);
/* Answers the request, whatever it asks. */
void minio_admin_request(struct server *server, struct http_request *http);

#endif
