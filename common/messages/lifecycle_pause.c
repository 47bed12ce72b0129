#include "common/messages/lifecycle_pause.h"

#include "common/base/digest.h"

#define HEAD_BYTES 14 /* the letter, and zeros for the kind and the account's number */

struct lifecycle_pause_term lifecycle_pause_term_of(struct slice owner)
{
    uint8_t text[HEAD_BYTES + META_ACCOUNT_ID_BYTES] = { 'p' }, hash[SHA256_BYTES];
    struct lifecycle_pause_term term;
    if (owner.len == META_ACCOUNT_ID_BYTES) {
        memcpy(text + HEAD_BYTES, owner.data, owner.len);
    }
    sha256_once(text, sizeof(text), hash);
    memcpy(term.bytes, hash, sizeof(term.bytes));
    return term;
}

struct meta_query lifecycle_pause_query(const struct lifecycle_pause_term *term)
{
    return (struct meta_query){ .type = META_QRY_IDENTITY_WALK, .ids = slice_of(term->bytes, sizeof(term->bytes)), .limit = 1 };
}
