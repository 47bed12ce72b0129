/*
 * version_etag - whether a stored version's ETag is the MD5 of its bytes.
 */
#ifndef GATEWAY_KEYS_VERSION_ETAG_H
#define GATEWAY_KEYS_VERSION_ETAG_H

#include "common/messages/metadata_messages.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/s3/s3_etag.h"

/* Other stores give encrypted objects ETags that only look like an MD5. A migration keeps them, and so do clones and renames. */
static inline bool version_etag_is_md5(const struct meta_row *row, enum sse_mode mode)
{
    return s3_etag_is_md5(row->etag) && !sse_hides_md5(mode) && (mode == SSE_NONE || !row->is_imported);
}

#endif
