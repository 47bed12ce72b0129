/* Fuzz target: a tier's record of ownership, its history, its findings, and the lifecycle rules of its bucket. */
#include "common/base/assert.h"
#include "features/remote/remote_answer.h"
#include "features/tiering/tier_damage.h"
#include "features/tiering/tier_owner.h"
#include "features/tiering/tier_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct slice input = slice_of(data, len);
    struct enc again = ENC_INIT;
    struct owner_record record;
    struct owner_history history;
    struct tier_damage damage;
    if (owner_record_decode(input, &record)) {
        owner_record_encode(&again, &record);
        ASSERT(slice_equal(enc_slice(&again), input));
    }
    if (owner_history_decode(input, &history) && len > 0) {
        enc_reset(&again);
        owner_history_encode(&again, &history);
        ASSERT(slice_equal(enc_slice(&again), input));
    }
    if (tier_damage_decode(input, &damage) && len > 0) {
        enc_reset(&again);
        tier_damage_encode(&again, &damage);
        ASSERT(again.len == len);
    }
    enc_free(&again);

    REMOTE_SCRATCH(arena);
    const struct s3_xml_node *root = remote_answer_tree(input, &arena);
    /* The whole bucket is at least as exposed as a part of it. */
    ASSERT(tier_rules_judge(root, SLICE_EMPTY).risk >= tier_rules_judge(root, slice_str("cold/")).risk);
    ASSERT(tier_rules_judge_archives(root, SLICE_EMPTY) >= tier_rules_judge_archives(root, slice_str("cold/")));
    return 0;
}
