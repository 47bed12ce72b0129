#include "features/migration/disks/s2_block.h"

enum s2_tag { TAG_LITERAL, TAG_COPY_1, TAG_COPY_2, TAG_COPY_4 };

#define LITERAL_LENGTH_DIRECT_MAX 59
#define REPEAT_LENGTH_DIRECT_MAX  4
#define COPY_1_LENGTH_MIN         4

static size_t little_endian_read(struct dec *input, unsigned bytes)
{
    size_t number = 0;
    for (unsigned i = 0; i < bytes; i++) {
        number |= (size_t)dec_u8(input) << 8 * i;
    }
    return number;
}

/* Returns the length. An offset of 0 in the shortest form repeats the last one, and then has longer lengths. */
static size_t copy_read(struct dec *input, uint8_t first, size_t *offset)
{
    static const size_t repeat_bases[] = { 4, 1u << 8, 1u << 16 };
    if ((first & 3) != TAG_COPY_1) {
        *offset = little_endian_read(input, (first & 3) == TAG_COPY_2 ? 2 : 4);
        return (size_t)(first >> 2) + 1;
    }
    const unsigned length = first >> 2 & 7;
    const size_t new_offset = (size_t)(first >> 5) << 8 | dec_u8(input);
    if (new_offset != 0) {
        *offset = new_offset;
    } else if (length > REPEAT_LENGTH_DIRECT_MAX) {
        const unsigned more_bytes = length - REPEAT_LENGTH_DIRECT_MAX;
        return little_endian_read(input, more_bytes) + repeat_bases[more_bytes - 1] + COPY_1_LENGTH_MIN;
    }
    return length + COPY_1_LENGTH_MIN;
}

/* Where the source overlaps the target it is a pattern, whose length doubles with each step. */
static void copy_run(uint8_t *target, size_t offset, size_t length)
{
    const uint8_t *source = target - offset;
    while (length > 0) {
        const size_t step = length < (size_t)(target - source) ? length : (size_t)(target - source);
        memcpy(target, source, step);
        target += step;
        length -= step;
    }
}

bool s2_block_decode(struct slice block, struct enc *out)
{
    struct dec input = dec_of(block);
    const uint64_t size = dec_uint(&input);
    enc_reset(out);
    if (size == 0 || size > S2_BLOCK_BYTES_MAX) {
        return size == 0 && dec_done(&input);
    }
    uint8_t *target = enc_reserve(out, size);
    size_t done = 0, offset = 0;
    while (dec_left(&input) > 0) {
        const uint8_t first = dec_u8(&input);
        size_t length = first >> 2;
        if ((first & 3) == TAG_LITERAL) {
            if (length > LITERAL_LENGTH_DIRECT_MAX) {
                length = little_endian_read(&input, (unsigned)length - LITERAL_LENGTH_DIRECT_MAX);
            }
            if (++length > size - done) {
                return false;
            }
            dec_copy(&input, target + done, length);
        } else {
            length = copy_read(&input, first, &offset);
            if (offset == 0 || offset > done || length > size - done) {
                return false;
            }
            copy_run(target + done, offset, length);
        }
        done += length;
    }
    return !input.failed && done == size;
}
