/* gzip - bytes to and from the format of RFC 1952, by ISA-L's igzip. Thread: a writer has one owner. */
#ifndef COMMON_BASE_GZIP_H
#define COMMON_BASE_GZIP_H

#include "common/base/codec.h"

struct gzip_writer; /* about half a MiB */

struct gzip_writer *gzip_writer_create(void);
void gzip_writer_destroy(struct gzip_writer *writer); /* NULL is fine */
/* Appends to `out` what is ready. is_last: that is the rest of one member, and the next bytes begin another. */
void gzip_writer_add(struct gzip_writer *writer, struct slice bytes, bool is_last, struct enc *out);

/* All members, in pieces of 64 KiB at most. False: they are damaged or cut off, or `take` has said false. */
bool gzip_unpack(struct slice packed, bool (*take)(void *data, struct slice bytes), void *data);

#endif
