#include "gateway/access/share_links.h"

#include "common/base/digest.h"
#include "common/base/hex.h"

struct slice share_links_name(const struct session_token *session, char ret_name[SHARE_LINKS_NAME_BYTES])
{
    const size_t prefix_bytes = strlen(SHARE_LINKS_NAME_PREFIX);
    uint8_t hash[SHA256_BYTES];
    session_owner_hash(session, hash);
    memcpy(ret_name, SHARE_LINKS_NAME_PREFIX, sizeof(SHARE_LINKS_NAME_PREFIX));
    hex_encode(hash, (SHARE_LINKS_NAME_BYTES - prefix_bytes - 1) / 2, ret_name + prefix_bytes);
    return slice_str(ret_name);
}

bool share_links_next(struct slice *rest, struct share_link *ret)
{
    struct dec dec = dec_of(*rest);
    ret->id = dec_bytes(&dec);
    ret->parent_key = dec_bytes(&dec);
    ret->bucket = dec_bytes(&dec);
    ret->key = dec_bytes(&dec);
    ret->version_id = dec_bytes(&dec);
    ret->created_ms = dec_uint(&dec);
    ret->expires_ms = dec_uint(&dec);
    *rest = dec.failed ? SLICE_EMPTY : slice_skip(*rest, rest->len - dec_left(&dec));
    return !dec.failed;
}

bool share_links_find(struct slice text, struct slice id, struct share_link *ret)
{
    while (share_links_next(&text, ret)) {
        if (slice_equal(ret->id, id)) {
            return true;
        }
    }
    return false;
}

void share_link_append(const struct share_link *link, struct enc *out)
{
    enc_bytes(out, link->id);
    enc_bytes(out, link->parent_key);
    enc_bytes(out, link->bucket);
    enc_bytes(out, link->key);
    enc_bytes(out, link->version_id);
    enc_uint(out, link->created_ms);
    enc_uint(out, link->expires_ms);
}

void share_links_copy(struct slice text, struct slice except_id, uint64_t after_ms, struct enc *out)
{
    for (struct share_link link; share_links_next(&text, &link);) {
        if (link.expires_ms > after_ms && !slice_equal(link.id, except_id)) {
            share_link_append(&link, out);
        }
    }
}
