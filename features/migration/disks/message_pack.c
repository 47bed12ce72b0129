#include "features/migration/disks/message_pack.h"

#include <mpack.h>

static mpack_token_t token_read(struct dec *input)
{
    mpack_tokbuf_t state;
    mpack_token_t token = { .type = MPACK_TOKEN_NIL };
    size_t left = dec_left(input);
    const char *at = left > 0 ? (const char *)input->data + input->at : NULL;
    mpack_tokbuf_init(&state);
    if (at == NULL || mpack_read(&state, &at, &left, &token) != MPACK_OK) {
        input->failed = true;
        return (mpack_token_t){ .type = MPACK_TOKEN_NIL };
    }
    input->at = input->len - left;
    return token;
}

static uint32_t length_read(struct dec *input, mpack_token_type_t type, mpack_token_type_t other_type)
{
    const mpack_token_t token = token_read(input);
    const bool is_expected = token.type == type || token.type == other_type;
    input->failed |= !is_expected && token.type != MPACK_TOKEN_NIL;
    return is_expected ? token.length : 0;
}

/* Each item takes at least a byte, so no count can ask for more work or memory than the input has bytes. */
static uint32_t count_read(struct dec *input, mpack_token_type_t type)
{
    const uint32_t count = length_read(input, type, type);
    input->failed |= count > dec_left(input);
    return input->failed ? 0 : count;
}

int64_t message_pack_integer(struct dec *input)
{
    const mpack_token_t token = token_read(input);
    const uint64_t bits = (uint64_t)token.data.value.hi << 32 | token.data.value.lo;
    if (token.type == MPACK_TOKEN_UINT && bits <= INT64_MAX) {
        return (int64_t)bits;
    }
    if (token.type == MPACK_TOKEN_SINT) {
        const uint64_t sign_bit = UINT64_C(1) << (8 * token.length - 1);
        return (int64_t)((bits ^ sign_bit) - sign_bit);
    }
    input->failed = true;
    return 0;
}

uint32_t message_pack_bytes_head(struct dec *input)
{
    return length_read(input, MPACK_TOKEN_STR, MPACK_TOKEN_BIN);
}

struct slice message_pack_bytes(struct dec *input)
{
    return dec_raw(input, message_pack_bytes_head(input));
}

uint32_t message_pack_array(struct dec *input)
{
    return count_read(input, MPACK_TOKEN_ARRAY);
}

uint32_t message_pack_map(struct dec *input)
{
    return count_read(input, MPACK_TOKEN_MAP);
}

uint32_t message_pack_map_head(struct dec *input)
{
    return length_read(input, MPACK_TOKEN_MAP, MPACK_TOKEN_MAP);
}

struct slice message_pack_value(struct dec *input)
{
    const size_t start = input->at;
    for (uint64_t pending = 1; pending > 0 && !input->failed; pending--) {
        const mpack_token_t token = token_read(input);
        if (token.type == MPACK_TOKEN_ARRAY) {
            pending += token.length;
        } else if (token.type == MPACK_TOKEN_MAP) {
            pending += 2 * (uint64_t)token.length;
        } else if (token.type == MPACK_TOKEN_STR || token.type == MPACK_TOKEN_BIN || token.type == MPACK_TOKEN_EXT) {
            (void)dec_raw(input, token.length);
        }
    }
    return input->failed ? SLICE_EMPTY : slice_of(input->data + start, input->at - start);
}

struct dec message_pack_member(struct dec *map, const char *name)
{
    struct dec rest = *map;
    struct slice found = SLICE_EMPTY;
    for (uint32_t left = message_pack_map(&rest); left > 0 && found.len == 0 && !rest.failed; left--) {
        const bool is_wanted = slice_equal_str(message_pack_bytes(&rest), name);
        const struct slice value = message_pack_value(&rest);
        found = is_wanted ? value : SLICE_EMPTY;
    }
    map->failed |= rest.failed;
    return dec_of(found);
}
