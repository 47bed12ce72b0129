#include "upkeep/swept_sessions.h"

#include "common/base/mem.h"

#define SETTING_VERSION 1

/* The index of the first range that ends after `session`. */
static size_t range_index(const struct swept_sessions *swept, uint64_t session)
{
    size_t low = 0;
    size_t high = swept->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (swept->ranges[middle].end <= session) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t swept_sessions_skip(const struct swept_sessions *swept, uint64_t session)
{
    const size_t at = range_index(swept, session);
    return at < swept->count && swept->ranges[at].first <= session ? swept->ranges[at].end : session;
}

static void range_append(struct swept_sessions *swept, uint64_t first, uint64_t end)
{
    if (first >= end) {
        return;
    }
    if (swept->count > 0 && swept->ranges[swept->count - 1].end == first) {
        swept->ranges[swept->count - 1].end = end;
    } else {
        swept->ranges[swept->count++] = (struct session_range){ first, end };
    }
}

static void range_set(struct swept_sessions *swept, struct session_range range, bool is_marked)
{
    struct swept_sessions next = { .ranges = mem_alloc((swept->count + 2) * sizeof(*next.ranges)) };
    for (size_t i = 0; i < swept->count; i++) {
        range_append(&next, swept->ranges[i].first, swept->ranges[i].end < range.first ? swept->ranges[i].end : range.first);
    }
    if (is_marked) {
        range_append(&next, range.first, range.end);
    }
    for (size_t i = 0; i < swept->count; i++) {
        range_append(&next, swept->ranges[i].first > range.end ? swept->ranges[i].first : range.end, swept->ranges[i].end);
    }
    mem_free(swept->ranges);
    *swept = next;
}

void swept_sessions_add(struct swept_sessions *swept, struct session_range range)
{
    range_set(swept, range, true);
}

void swept_sessions_remove(struct swept_sessions *swept, struct session_range range)
{
    range_set(swept, range, false);
}

void swept_sessions_free(struct swept_sessions *swept)
{
    mem_free(swept->ranges);
    *swept = (struct swept_sessions){ .count = 0 };
}

void swept_sessions_encode(struct enc *enc, const struct swept_sessions *swept)
{
    enc_u8(enc, SETTING_VERSION);
    for (size_t i = 0; i < swept->count; i++) {
        enc_uint(enc, swept->ranges[i].first);
        enc_uint(enc, swept->ranges[i].end);
    }
}

void swept_sessions_decode(struct swept_sessions *swept, struct slice value)
{
    struct dec dec = dec_of(value);
    bool is_valid = dec_u8(&dec) == SETTING_VERSION;
    swept_sessions_free(swept);
    swept->ranges = mem_alloc((value.len / 2 + 1) * sizeof(*swept->ranges)); /* a range takes at least two bytes */
    while (is_valid && dec_left(&dec) > 0) {
        const uint64_t first = dec_uint(&dec);
        const uint64_t end = dec_uint(&dec);
        is_valid = !dec.failed && first < end && (swept->count == 0 || first > swept->ranges[swept->count - 1].end);
        swept->ranges[swept->count++] = (struct session_range){ first, end };
    }
    if (!is_valid) {
        swept_sessions_free(swept);
    }
}
