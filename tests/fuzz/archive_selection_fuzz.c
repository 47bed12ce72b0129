/* Fuzz target: the selection for an archive. Accepted names make valid keys, are in order, and do not overlap. */
#include "common/base/assert.h"
#include "gateway/handlers/archive_selection.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_uri.h"

#define ARENA_BYTES (32U << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void form_check(struct slice form, size_t prefix_bytes)
{
    struct arena arena;
    struct archive_selection selection;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    arena_init(&arena, ARENA_BYTES);
    const bool is_accepted = archive_selection_read(&arena, form, prefix_bytes, &selection, &err) == S3_ERROR_NONE;
    ASSERT(IMPLIES(is_accepted, selection.count > 0));
    for (size_t i = 0; is_accepted && i < selection.count; i++) {
        const struct slice name = selection.names[i];
        ASSERT(prefix_bytes + name.len > 0 && prefix_bytes + name.len <= S3_KEY_BYTES_MAX && s3_utf8_valid(name));
        for (size_t earlier = 0; earlier < i; earlier++) {
            ASSERT(slice_compare(selection.names[earlier], name) < 0);
            ASSERT(!archive_name_is_folder(selection.names[earlier]) || !slice_starts(name, selection.names[earlier]));
        }
    }
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    form_check(slice_of(data, len), 0);
    form_check(slice_of(data, len), S3_KEY_BYTES_MAX - 4);
    return 0;
}
