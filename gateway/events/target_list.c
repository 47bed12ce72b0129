#include "gateway/events/target_list.h"

#include "gateway/s3/documents/s3_documents.h"

#define ARN_PARTS_MAX 7

/* 0: too many. */
static size_t arn_split(struct slice arn, struct slice parts[ARN_PARTS_MAX])
{
    for (size_t count = 0; count < ARN_PARTS_MAX; count++) {
        const uint8_t *colon = arn.len > 0 ? memchr(arn.data, ':', arn.len) : NULL;
        parts[count] = colon != NULL ? slice_of(arn.data, (size_t)(colon - arn.data)) : arn;
        if (colon == NULL) {
            return count + 1;
        }
        arn = slice_skip(arn, parts[count].len + 1);
    }
    return 0;
}

struct slice target_arn_name(struct slice arn, struct slice region, struct slice *ret_kind)
{
    *ret_kind = SLICE_EMPTY;
    struct slice parts[ARN_PARTS_MAX];
    size_t count = arn_split(arn, parts);
    if (count < 6 || !slice_equal_str(parts[0], "arn") || (parts[3].len > 0 && !slice_equal(parts[3], region))) {
        return SLICE_EMPTY;
    }
    bool is_queue = count == 6 && (slice_equal_str(parts[2], "sqs") || slice_equal_str(parts[2], "sns"));
    bool is_lambda = slice_equal_str(parts[2], "lambda");
    if (slice_equal_str(parts[1], "aws")) {
        return is_queue || (is_lambda && count == 7 && slice_equal_str(parts[5], "function")) ? parts[count - 1] : SLICE_EMPTY;
    }
    bool is_ours = (slice_equal_str(parts[1], "cairn") || slice_equal_str(parts[1], "minio")) && (is_queue || (is_lambda && count == 6));
    *ret_kind = parts[5];
    return is_ours && parts[5].len > 0 ? parts[4] : SLICE_EMPTY;
}

const struct target *target_list_find_arn(const struct target_list *list, struct slice arn, struct slice region)
{
    struct slice kind;
    const struct target *target = target_list_find(list, target_arn_name(arn, region, &kind));
    return target != NULL && (kind.len == 0 || slice_equal(target->kind, kind)) ? target : NULL;
}

bool target_name_valid(struct slice name)
{
    return s3_configuration_id_valid(name);
}
