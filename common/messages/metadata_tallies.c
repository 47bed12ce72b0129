#include "common/messages/metadata_messages.h"

struct meta_tally meta_tally_of(const struct extent *extent)
{
    const struct extent_code *code = &extent->code;
    struct meta_tally tally = {
        .group = extent->group,
        .matrix = code->matrix,
        .k = code->k,
        .m = code->m,
        .class_k = extent->class_k,
        .class_m = extent->class_m,
        .is_stopgap = extent->is_stopgap,
        .amount = { 1, meta_extent_stripes(extent), (extent->stored_bytes + code->k - 1) / code->k },
    };
    for (unsigned i = 0; i < (unsigned)code->k + code->m; i++) {
        uint64_t *positions = (extent->missing >> i & 1) != 0 ? &tally.missing : &tally.present;
        *positions |= UINT64_C(1) << extent->position[i] % GROUP_DISKS_MAX;
    }
    return tally;
}

struct extent meta_tally_sample(const struct meta_tally *tally)
{
    struct extent extent = {
        .code = { .matrix = tally->matrix, .k = tally->k, .m = tally->m, .cell_bytes = 1 },
        .group = tally->group,
        .class_k = tally->class_k,
        .class_m = tally->class_m,
        .is_stopgap = tally->is_stopgap,
    };
    memset(extent.id.bytes, UINT8_MAX, ID_BYTES);
    uint64_t left = tally->present | tally->missing;
    for (unsigned i = 0; left != 0 && i < CODE_SHARDS_MAX; i++, left &= left - 1) {
        extent.position[i] = (uint8_t)__builtin_ctzll(left);
        extent.missing |= (uint32_t)(tally->missing >> extent.position[i] & 1) << i;
    }
    return extent;
}
