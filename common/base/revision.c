#include "common/base/revision.h"

#include "common/base/digest.h"
#include "common/base/hex.h"

#define ABSENT "none"

struct revision revision_of(struct slice document)
{
    struct revision revision = { ABSENT };
    uint8_t hash[SHA256_BYTES];
    if (document.len > 0) {
        sha256_once(document.data, document.len, hash);
        hex_encode(hash, sizeof(hash), revision.text);
    }
    return revision;
}

bool revision_matches(struct slice revision, struct slice document)
{
    const struct revision current = revision_of(document);
    return slice_equal_str(revision, current.text);
}

bool revision_is_valid(struct slice revision)
{
    uint8_t hash[SHA256_BYTES];
    return slice_equal_str(revision, ABSENT) ||
           (revision.len == REVISION_BYTES_MAX && hex_decode((const char *)revision.data, revision.len, hash));
}
