#include "storage-node/node_spans.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <string.h>

#define RANGE_BYTES_MAX (512u << 10) /* beside a longer transfer, a seek matters little */
#define GAP_BYTES_MAX   (512u << 10) /* a hard disk reads this in less time than a seek takes */
#define SPAN_BYTES_MAX  (4u << 20)   /* clients wait behind it */

static uint64_t end_of(struct span_range range)
{
    return range.offset + range.len;
}

static bool span_extend(struct spans *spans, struct span *span, struct span_range range)
{
    ASSERT(span->data == NULL);
    const uint64_t start = range.offset < span->range.offset ? range.offset : span->range.offset;
    const uint64_t end = end_of(range) > end_of(span->range) ? end_of(range) : end_of(span->range);
    const uint64_t growth = end - start - span->range.len;
    if (span->range.segment != range.segment || growth > range.len + GAP_BYTES_MAX || end - start > SPAN_BYTES_MAX ||
        spans->bytes + growth > SPANS_BYTES_MAX) {
        return false;
    }
    span->range = (struct span_range){ range.segment, start, end - start };
    spans->bytes += growth;
    return true;
}

void spans_plan(struct spans *spans, struct span_range range)
{
    if (range.len == 0 || range.len > RANGE_BYTES_MAX) {
        return;
    }
    for (unsigned i = 0; i < spans->count; i++) {
        if (span_extend(spans, &spans->all[i], range)) {
            return;
        }
    }
    if (spans->count < SPANS_MAX && spans->bytes + range.len <= SPANS_BYTES_MAX) {
        spans->all[spans->count++] = (struct span){ .range = range };
        spans->bytes += range.len;
    }
}

static struct span *span_find(struct spans *spans, struct span_range range)
{
    for (unsigned i = 0; i < spans->count; i++) {
        const struct span_range planned = spans->all[i].range;
        if (planned.segment == range.segment && planned.offset <= range.offset && end_of(range) <= end_of(planned)) {
            return &spans->all[i];
        }
    }
    return NULL;
}

bool spans_read(struct spans *spans, struct env *env, struct env_file *file, struct span_range range, void *target)
{
    struct span *span = span_find(spans, range);
    if (span == NULL) {
        return false;
    }
    if (span->data == NULL) {
        span->data = mem_alloc(span->range.len);
        if (env->vt->pread(env, file, span->data, span->range.len, span->range.offset, &span->data_len, NULL) != ERRC_OK) {
            span->data_len = 0;
        }
    }
    if (end_of(range) > span->range.offset + span->data_len) {
        return false;
    }
    memcpy(target, span->data + (range.offset - span->range.offset), range.len);
    return true;
}

void spans_free(struct spans *spans)
{
    for (unsigned i = 0; i < spans->count; i++) {
        mem_free(spans->all[i].data);
    }
}
