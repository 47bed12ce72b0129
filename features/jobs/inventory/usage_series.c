#include "features/jobs/inventory/usage_series.h"

void usage_series_write(struct enc *out, enum usage_by by, struct slice name)
{
    enc_u8(out, (uint8_t)by);
    enc_raw(out, name.data, name.len);
}

/* The first of them that is older than this hour. */
static size_t step_before(const struct usage_step *steps, size_t count, uint32_t hour)
{
    size_t low = 0;
    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if (steps[middle].hour < hour) {
            count = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

struct usage_span usage_span_of(const struct usage_step *steps, size_t count, uint32_t first, uint32_t end)
{
    size_t at = step_before(steps, count, end);
    struct usage_span span = { .last = at < count ? steps[at].amount : (struct meta_amount){ 0, 0 }, .is_empty = true };
    for (; at < count && end > first; at++) {
        const struct meta_amount *amount = &steps[at].amount;
        uint32_t from = steps[at].hour > first ? steps[at].hour : first;
        span.byte_hours += (double)amount->bytes * (end - from);
        span.peak_bytes = amount->bytes > span.peak_bytes ? amount->bytes : span.peak_bytes;
        span.is_empty = span.is_empty && amount->bytes == 0 && amount->objects == 0;
        end = from;
    }
    return span;
}
