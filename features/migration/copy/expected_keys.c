#include "features/migration/copy/expected_keys.h"

#include "common/base/assert.h"

#define PAGE_KEYS 500

static enum errc page_read(const struct service_context *process, struct meta_query query, struct meta_call *call, struct error *e)
{
    unsigned level = 0;
    enum errc rc = meta_level_read(process, &level, e);
    if (rc == ERRC_OK && level >= META_MIGRATION_PROOF_LEVEL) {
        query.type = META_QRY_LIST;
        query.from = META_LIST_EXPECTED;
        rc = meta_call_query(process, call, &query, e);
    }
    if (rc != ERRC_OK || level < META_MIGRATION_PROOF_LEVEL || !meta_bucket_is_migrating(&call->op.list.bucket)) {
        call->op.list = (struct meta_list_reply){ .outcome = META_OK };
    }
    return rc;
}

enum errc expected_keys_put(const struct service_context *process, uint64_t bucket_id, const struct slice *keys, uint32_t count,
                            struct error *e)
{
    ASSERT(count <= META_ARRIVALS_MAX);
    const struct meta_command command = {
        .type = META_CMD_MIGRATION_PUT,
        .migration_put = { .bucket_id = bucket_id, .step = META_MIGRATION_EXPECT, .key_count = count, .keys = keys },
    };
    unsigned level = 0;
    enum errc rc = count > 0 ? meta_level_read(process, &level, e) : ERRC_OK;
    if (rc != ERRC_OK || level < META_MIGRATION_PROOF_LEVEL) {
        return rc;
    }
    uint8_t outcome = META_OK;
    rc = meta_call_outcome(process, &command, &outcome, e);
    return rc == ERRC_OK && outcome != META_OK ? error_set(e, ERRC_CANCELED, "the bucket is no longer migrating") : rc;
}

enum errc expected_keys_add(const struct service_context *process, uint64_t bucket_id, struct slice key, struct error *e)
{
    META_CALL(call);
    ASSERT(key.len > 0);
    const struct meta_query query = { .bucket_id = bucket_id, .marker = key, .marker_inclusive = true, .limit = 1 };
    const enum errc rc = page_read(process, query, &call, e);
    if (rc != ERRC_OK || (call.op.list.count > 0 && slice_equal(call.op.list.entries[0].key, key))) {
        return rc;
    }
    return expected_keys_put(process, bucket_id, &key, 1, e);
}

enum errc expected_keys_take(const struct service_context *process, uint64_t bucket_id, struct slice after, struct meta_call *call,
                             struct error *e)
{
    struct slice keys[PAGE_KEYS];
    uint32_t count = 0;
    const enum errc rc = page_read(process, (struct meta_query){ .bucket_id = bucket_id, .marker = after, .limit = PAGE_KEYS }, call, e);
    for (; count < call->op.list.count && count < PAGE_KEYS; count++) {
        keys[count] = call->op.list.entries[count].key;
    }
    return rc == ERRC_OK ? expected_keys_put(process, bucket_id, keys, count, e) : rc;
}

enum errc expected_keys_first(const struct service_context *process, uint64_t bucket_id, struct meta_call *call, struct slice *ret_key,
                              struct error *e)
{
    enum errc rc = expected_keys_take(process, bucket_id, SLICE_EMPTY, call, e);
    if (rc == ERRC_OK) {
        rc = page_read(process, (struct meta_query){ .bucket_id = bucket_id, .limit = 1 }, call, e);
    }
    *ret_key = call->op.list.count > 0 ? call->op.list.entries[0].key : SLICE_EMPTY;
    return rc;
}
