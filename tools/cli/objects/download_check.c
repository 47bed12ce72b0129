#include "tools/cli/objects/download_check.h"

#include "common/base/assert.h"
#include "features/remote/remote_answer.h"
#include "tools/cli/objects/s3_session.h"

#include <sys/param.h>

#define PARTS_MAX 10000

/* Removes "-N" from the text. False if N is not a number of parts. */
static bool part_count_take(struct slice *text, uint32_t *ret_count)
{
    const uint8_t *dash = text->len > 0 ? memchr(text->data, '-', text->len) : NULL;
    *ret_count = 0;
    if (dash == NULL) {
        return true;
    }
    const size_t len = (size_t)(dash - text->data);
    uint64_t count;
    if (!remote_answer_number(slice_skip(*text, len + 1), &count) || count == 0 || count > PARTS_MAX) {
        return false;
    }
    text->len = len;
    *ret_count = (uint32_t)count;
    return true;
}

static bool checksum_find(const struct s3_call *answer, struct checksum_value *ret)
{
    for (enum checksum_kind kind = CHECKSUM_NONE + 1; kind < CHECKSUM_KIND_COUNT; kind++) {
        struct slice text = s3_call_answer_header(answer, checksum_header(kind));
        uint32_t part_count;
        if (text.len > 0 && part_count_take(&text, &part_count) && checksum_parse(kind, text, ret)) {
            ret->part_count = part_count;
            return true;
        }
    }
    return false;
}

void download_check_init(struct download_check *check, const struct s3_call *answer)
{
    *check = (struct download_check){ .part_left_bytes = UINT64_MAX };
    if (!checksum_find(answer, &check->expected)) {
        check->expected = (struct checksum_value){ .kind = CHECKSUM_NONE };
        return;
    }
    checksum_init(&check->part_sum, check->expected.kind);
    if (check->expected.part_count > 0) {
        checksum_init(&check->sum_of_parts, check->expected.kind);
        check->part_left_bytes = 0;
    }
}

static void part_end(struct download_check *check)
{
    uint8_t digest[CHECKSUM_BYTES_MAX];
    checksum_final(&check->part_sum, digest);
    checksum_update(&check->sum_of_parts, digest, checksum_bytes(check->expected.kind));
}

void download_check_begin_part(struct download_check *check, uint64_t size_bytes)
{
    ASSERT(check->expected.part_count > 0);
    if (check->part_number++ > 0) {
        part_end(check);
    }
    check->part_left_bytes = size_bytes;
}

struct slice download_check_feed(struct download_check *check, struct slice bytes)
{
    const size_t len = MIN(bytes.len, check->part_left_bytes);
    if (check->expected.kind != CHECKSUM_NONE) {
        checksum_update(&check->part_sum, bytes.data, len);
    }
    check->part_left_bytes -= len;
    return slice_skip(bytes, len);
}

enum errc download_check_verify(struct download_check *check, struct error *e)
{
    struct checksum_value found = { .kind = check->expected.kind };
    if (found.kind == CHECKSUM_NONE) {
        return ERRC_OK;
    }
    if (check->part_number < check->expected.part_count) { /* the last part may be empty */
        download_check_begin_part(check, 0);
    }
    if (check->expected.part_count > 0) {
        part_end(check);
        checksum_final(&check->sum_of_parts, found.bytes);
    } else {
        checksum_final(&check->part_sum, found.bytes);
    }
    if (!checksum_equal(&found, &check->expected)) {
        return error_set(e, ERRC_CORRUPT, "the downloaded data does not match the object's %s checksum", checksum_name(found.kind));
    }
    return ERRC_OK;
}

void download_check_done(struct download_check *check)
{
    checksum_done(&check->part_sum);
    checksum_done(&check->sum_of_parts);
}
