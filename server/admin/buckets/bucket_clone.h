/*
 * bucket_clone - the empty bucket that a clone or a snapshot fills.
 *
 * It has the source's owner, user, code, ownership rule and public access block, and nothing else of its configuration: no versions, no
 * rules, nobody else's access. A snapshot has a policy that refuses all changes of objects. Thread: an admin command's; it waits.
 */
#ifndef SERVER_ADMIN_BUCKETS_BUCKET_CLONE_H
#define SERVER_ADMIN_BUCKETS_BUCKET_CLONE_H

#include "common/base/error.h"
#include "common/base/slice.h"

struct server;

/* An HTTP status; 409: the name is taken. */
unsigned bucket_clone_make(struct server *server, uint64_t source_id, struct slice name, bool read_only, uint64_t *ret_id, struct error *e);

#endif
