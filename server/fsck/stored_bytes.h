/* stored_bytes - reads a part of an extent into memory. Thread: any that may block. */
#ifndef SERVER_FSCK_STORED_BYTES_H
#define SERVER_FSCK_STORED_BYTES_H

#include "features/service/service_context.h"

/* Appends the bytes of one reference to an extent that is not encrypted as a whole. */
MUST_CHECK enum errc stored_bytes_read(struct service_context *process, const struct meta_data_extent *reference, struct enc *ret_bytes);

#endif
