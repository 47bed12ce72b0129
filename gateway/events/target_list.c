#include "gateway/events/target_list.h"

#include "common/messages/fields.h"
#include "gateway/s3/s3_documents.h"

#define LIST_VERSION 1
#define LIST_WITH_ACCOUNTS 2 /* from level 11 on, and only where some target has any */
#define ARN_PARTS_MAX 7

static FIELDS(target,
    UINT(target, id),
    BYTES(target, name, S3_CONFIGURATION_ID_MAX),
    BYTES(target, kind, BYTES_ANY),
    BYTES(target, place, BYTES_ANY),
    BYTES(target, box, BYTES_ANY),
    UINT(target, tests));
static FIELDS(target_list,
    UINT(target_list, ids_given),
    ARRAY(target_list, count, targets, TARGETS_MAX, target));
static FIELDS(owned_target, SAME(target), BYTES(target, accounts, BYTES_ANY));
static FIELDS(owned_list, UINT(target_list, ids_given), ARRAY_AS(target_list, count, targets, TARGETS_MAX, struct target, owned_target));

void target_list_encode(struct enc *out, const struct target_list *in)
{
    bool has_accounts = false;
    for (uint32_t i = 0; i < in->count; i++) {
        has_accounts = has_accounts || in->targets[i].accounts.len > 0;
    }
    enc_u8(out, has_accounts ? LIST_WITH_ACCOUNTS : LIST_VERSION);
    fields_encode(out, has_accounts ? &owned_list_fields : &target_list_fields, in);
}

enum errc target_list_decode(struct slice bytes, struct arena *arena, struct target_list *ret)
{
    *ret = (struct target_list){ .count = 0 };
    if (bytes.len > 0 && bytes.data[0] == LIST_WITH_ACCOUNTS) {
        return fields_decode(slice_skip(bytes, 1), arena, &owned_list_fields, ret, sizeof(*ret));
    }
    if (bytes.len == 0 || bytes.data[0] != LIST_VERSION) {
        return bytes.len == 0 ? ERRC_OK : ERRC_FORMAT;
    }
    return fields_decode(slice_skip(bytes, 1), arena, &target_list_fields, ret, sizeof(*ret));
}

struct target *target_list_find(const struct target_list *list, struct slice name)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (slice_equal(list->targets[i].name, name)) {
            return &list->targets[i];
        }
    }
    return NULL;
}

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

const struct target *target_list_find_arn(const struct target_list *list, struct slice arn, struct slice region)
{
    struct slice parts[ARN_PARTS_MAX];
    size_t count = arn_split(arn, parts);
    if (count < 6 || !slice_equal_str(parts[0], "arn") || (parts[3].len > 0 && !slice_equal(parts[3], region))) {
        return NULL;
    }
    bool is_queue = count == 6 && (slice_equal_str(parts[2], "sqs") || slice_equal_str(parts[2], "sns"));
    bool is_lambda = slice_equal_str(parts[2], "lambda");
    if (slice_equal_str(parts[1], "aws")) {
        return is_queue || (is_lambda && count == 7 && slice_equal_str(parts[5], "function")) ? target_list_find(list, parts[count - 1])
               : NULL;
    }
    bool is_ours = (slice_equal_str(parts[1], "cairn") || slice_equal_str(parts[1], "minio")) && (is_queue || (is_lambda && count == 6));
    const struct target *target = is_ours ? target_list_find(list, parts[4]) : NULL;
    return target != NULL && slice_equal(target->kind, parts[5]) ? target : NULL;
}

bool target_name_valid(struct slice name)
{
    return s3_configuration_id_valid(name);
}
