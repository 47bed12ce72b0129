#include "tools/cli/objects/object_url.h"

#define SCHEME "s3://"

bool object_url_has_scheme(const char *text)
{
    return slice_starts(slice_str(text), slice_str(SCHEME));
}

enum errc object_url_parse(const char *text, struct object_url *ret, struct error *e)
{
    const char *bucket = object_url_has_scheme(text) ? text + strlen(SCHEME) : text;
    const size_t len = strcspn(bucket, "/");
    memset(ret, 0, sizeof(*ret));
    if (!s3_bucket_name_valid(slice_of(bucket, len))) {
        return error_set(e, ERRC_INVALID, "'%.80s' has no valid bucket name: use 3 to 63 lowercase letters, digits, dots and hyphens",
                         text);
    }
    memcpy(ret->bucket, bucket, len);
    return bucket[len] == '/' ? object_url_append(ret, bucket + len + 1, e) : ERRC_OK;
}

enum errc object_url_parse_bucket(const char *text, struct object_url *ret, struct error *e)
{
    const enum errc rc = object_url_parse(text, ret, e);
    if (rc == ERRC_OK && ret->key[0] != '\0') {
        return error_set(e, ERRC_INVALID, "this command applies to a whole bucket, but '%.120s' has a key", text);
    }
    return rc;
}

enum errc object_url_parse_object(const char *text, struct object_url *ret, struct error *e)
{
    const enum errc rc = object_url_parse(text, ret, e);
    if (rc == ERRC_OK && ret->key[0] == '\0') {
        return error_set(e, ERRC_INVALID, "'%s' is a bucket: name an object as s3://BUCKET/KEY", text);
    }
    return rc;
}

enum errc object_url_append(struct object_url *url, const char *suffix, struct error *e)
{
    const size_t len = strlen(url->key), suffix_len = strlen(suffix);
    if (len + suffix_len > S3_KEY_BYTES_MAX || (suffix_len > 0 && !s3_key_valid(slice_str(suffix)))) {
        return error_set(e, ERRC_INVALID, "a key must be UTF-8 text of at most %d bytes", S3_KEY_BYTES_MAX);
    }
    memcpy(url->key + len, suffix, suffix_len + 1);
    return ERRC_OK;
}

void object_url_make_folder(struct object_url *url)
{
    if (!object_key_is_folder(url->key)) {
        memcpy(url->key + strlen(url->key), "/", sizeof("/"));
    }
}

bool object_key_is_folder(const char *key)
{
    return object_key_last_name(key)[0] == '\0';
}

const char *object_key_last_name(const char *key)
{
    const char *slash = strrchr(key, '/');
    return slash != NULL ? slash + 1 : key;
}

bool object_key_is_safe_path(const char *key)
{
    while (*key != '\0') {
        const struct slice name = slice_of(key, strcspn(key, "/"));
        if (name.len == 0 || slice_equal_str(name, ".") || slice_equal_str(name, "..")) {
            return false;
        }
        key += name.len + (key[name.len] == '/');
    }
    return true;
}

bool object_key_fits_xml(const char *key)
{
    for (const char *at = key; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ') {
            return false;
        }
    }
    return strstr(key, "\xef\xbf\xbe") == NULL && strstr(key, "\xef\xbf\xbf") == NULL; /* U+FFFE and U+FFFF */
}

const char *object_key_wildcard_hint(const char *key)
{
    return strpbrk(key, "*?") != NULL ? " ('*' and '?' are not wildcards here: see 'cairn find --help')" : "";
}
