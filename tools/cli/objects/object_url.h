/* object_url - s3://BUCKET/KEY as people type it, and the keys that are safe as local paths. Pure. */
#ifndef TOOLS_CLI_OBJECTS_OBJECT_URL_H
#define TOOLS_CLI_OBJECTS_OBJECT_URL_H

#include "common/base/error.h"
#include "gateway/s3/s3_name.h"

struct object_url {
    char bucket[S3_BUCKET_BYTES_MAX + 1];
    char key[S3_KEY_BYTES_MAX + 2]; /* with room for a folder's slash */
};

bool object_url_has_scheme(const char *text);
/* The scheme is optional. The key is taken literally, without percent-decoding. */
MUST_CHECK enum errc object_url_parse(const char *text, struct object_url *ret, struct error *e);
MUST_CHECK enum errc object_url_parse_bucket(const char *text, struct object_url *ret, struct error *e); /* refuses a key */
MUST_CHECK enum errc object_url_parse_object(const char *text, struct object_url *ret, struct error *e); /* requires a key */
MUST_CHECK enum errc object_url_append(struct object_url *url, const char *suffix, struct error *e);
/* Ends the key with a slash, so that as a prefix "photo" does not match "photos/". */
void object_url_make_folder(struct object_url *url);

bool object_key_is_folder(const char *key); /* empty, or ends with a slash */
const char *object_key_last_name(const char *key);
/* False if it begins with a slash, or has "//", "." or ".." among its names. */
bool object_key_is_safe_path(const char *key);
/* False if XML would turn it into another key. */
bool object_key_fits_xml(const char *key);
/* A remark for the end of a message about a missing key, or "". */
const char *object_key_wildcard_hint(const char *key);

#endif
