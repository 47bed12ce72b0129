/*
 * name_lookup - getaddrinfo() on a pool of ours. libuv's pool never shrinks, and aborts if one of its threads does not start.
 *
 * Thread: the caller's serial executor, which must last until `done` or the cancellation.
 */
#ifndef COMMON_IO_NAME_LOOKUP_H
#define COMMON_IO_NAME_LOOKUP_H

#include "common/base/env.h"

#include <netdb.h>

struct name_lookup;

/* `status` is that of getaddrinfo(). The lookup and `found` are freed afterwards. */
typedef void name_lookup_done(void *data, int status, const struct addrinfo *found);

struct name_lookup *name_lookup_start(struct executor *executor, const char *host, const char *port, name_lookup_done *done, void *data);
/* `done` will not run. Does not wait for the resolver. */
void name_lookup_cancel(struct name_lookup *lookup);

#endif
