/* compression_saving - what compression saves in each bucket or account, from the census. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SPACE_COMPRESSION_SAVING_H
#define SERVER_ADMIN_SPACE_COMPRESSION_SAVING_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct server;

/*
 * Gives an object that maps the names of buckets, or the canonical ids of their owners, to the bytes that their versions save before
 * parity. Those that save nothing are absent. NULL: there is no census yet, or it cannot be taken now.
 * The age is the time since that census began, or 0 if it was taken for this call.
 */
json_t *compression_savings(struct server *server, bool by_owner, uint64_t *ret_age_seconds);

#endif
