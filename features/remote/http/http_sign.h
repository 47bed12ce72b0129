/*
 * http_sign - the headers that sign a call with Signature Version 4.
 */
#ifndef FEATURES_REMOTE_HTTP_HTTP_SIGN_H
#define FEATURES_REMOTE_HTTP_HTTP_SIGN_H

#include "features/remote/http/http_client.h"

/* `headers` has the form of http_call.headers. All of them are signed, and the signature's own are appended. */
bool http_sign(const struct http_call *call, uint64_t wall_ms, struct enc *headers);
/* The URL with a signature in its query, or NULL if it cannot be signed. The caller frees it. A session token must already be in it. */
char *http_presign(const struct aws_keys *keys, const char *method, const char *url, uint32_t seconds, uint64_t wall_ms);

#endif
