#include "server/export/export_path.h"

#include "common/base/codec.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/mem.h"

#include <limits.h>
#include <string.h>

#define RENAMED       "renamed/"
#define HASH_BYTES    16
#define END_BYTES_MAX 64

static bool part_is_safe(struct slice part)
{
    return part.len > 0 && part.len <= NAME_MAX && !slice_equal_str(part, ".") && !slice_equal_str(part, "..") &&
           memchr(part.data, '\0', part.len) == NULL;
}

static bool path_is_safe(struct slice path)
{
    size_t start = 0;
    for (size_t at = 0; at <= path.len; at++) {
        if (at == path.len || path.data[at] == '/') {
            if (!part_is_safe(slice_of(path.data + start, at - start))) {
                return false;
            }
            start = at + 1;
        }
    }
    return path.len < PATH_MAX;
}

char *export_path_plain(const struct export_name *name)
{
    struct enc path = ENC_INIT;
    enc_format(&path, "%s/", name->is_current ? "objects" : "versions");
    enc_raw(&path, name->bucket.data, name->bucket.len);
    enc_u8(&path, '/');
    enc_raw(&path, name->key.data, name->key.len);
    if (!name->is_current) {
        enc_format(&path, "@%s", name->version_id);
    }
    char *text = path_is_safe(enc_slice(&path)) ? mem_strndup((const char *)path.data, path.len) : NULL;
    enc_free(&path);
    return text;
}

static bool is_harmless(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.';
}

char *export_path_renamed(const struct export_name *name)
{
    struct enc whole = ENC_INIT;
    uint8_t hash[SHA256_BYTES];
    char hex[2 * HASH_BYTES + 1], end[END_BYTES_MAX + 1] = "";
    enc_bytes(&whole, name->bucket);
    enc_bytes(&whole, name->key);
    enc_bytes(&whole, slice_str(name->version_id));
    sha256_once(whole.data, whole.len, hash);
    enc_free(&whole);
    hex_encode(hash, HASH_BYTES, hex);
    const size_t len = name->key.len < END_BYTES_MAX ? name->key.len : END_BYTES_MAX;
    for (size_t i = 0; i < len; i++) {
        const uint8_t c = name->key.data[name->key.len - len + i];
        const bool is_final_dot = c == '.' && i + 1 == len; /* Windows' file systems drop it */
        end[i] = (char)(is_harmless(c) && !is_final_dot ? c : '_');
    }
    return mem_format(RENAMED "%s-%s", hex, end);
}

bool export_path_is_renamed(const char *path)
{
    return strncmp(path, RENAMED, strlen(RENAMED)) == 0;
}

char *export_path_of_bucket(struct slice bucket)
{
    return path_is_safe(bucket) ? mem_format("objects/%.*s", (int)bucket.len, (const char *)bucket.data) : NULL;
}
