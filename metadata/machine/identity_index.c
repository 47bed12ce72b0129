#include "metadata/machine/identity_index.h"

enum errc identity_revision_decode(struct slice row, uint64_t *ret_revision)
{
    struct slice value = SLICE_EMPTY;
    enum errc rc = record_bytes_decode(row, &value);
    struct dec dec = dec_of(value);
    *ret_revision = dec_uint(&dec);
    return rc != ERRC_OK || dec_done(&dec) ? rc : ERRC_CORRUPT;
}

enum errc identity_index_decode(struct slice row, struct identity_index *ret)
{
    struct slice value = SLICE_EMPTY;
    enum errc rc = record_bytes_decode(row, &value);
    struct dec dec = dec_of(value);
    ret->through = dec_uint(&dec);
    ret->since = dec_uint(&dec);
    ret->changes = dec_raw(&dec, dec_left(&dec));
    return rc != ERRC_OK || (dec_done(&dec) && ret->changes.len % IDENTITY_CHANGE_BYTES == 0) ? rc : ERRC_CORRUPT;
}

void key_identity_term(struct key *key, const uint8_t *term, struct slice name)
{
    key_table_raw(key, TABLE_IDENTITY_TERM, term, META_IDENTITY_TERM_BYTES);
    key_raw(key, name.data, name.len);
}
