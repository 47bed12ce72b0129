/* Tells whether planned writes fit the quotas, so that a page does not begin what it cannot finish. */
#include "features/service/meta_call.h"
#include "server/console/bucket_probe.h"
#include "server/console/console_actions.h"

#include <stdlib.h>

#define AMOUNT_DIGITS_MAX 18

static bool amount_read(struct query_call *call, const char *name, uint64_t *ret)
{
    const char *text = query_text(call, name);
    if (text == NULL || text[0] == '\0' || strlen(text) > AMOUNT_DIGITS_MAX || text[strspn(text, "0123456789")] != '\0') {
        return query_fail(call, 400, "ValidationError", "%s must be a number of at most %d digits.", name, AMOUNT_DIGITS_MAX);
    }
    *ret = strtoull(text, NULL, 10);
    return true;
}

static bool has_room(uint64_t used, uint64_t added, uint64_t most)
{
    return added == 0 || (used <= most && added <= most - used);
}

static bool fit_answer(struct query_call *call, struct slice bucket, struct meta_amount added)
{
    struct error e = ERROR_INIT;
    META_CALL(found);
    META_CALL(asked);
    if (meta_call_bucket(call->process, &found, bucket, &e) != ERRC_OK) {
        return query_fail_unavailable(call, &e);
    }
    if (found.op.buckets.count == 0) {
        return query_fail(call, 404, "NoSuchBucket", "This bucket does not exist.");
    }
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = found.op.buckets.buckets[0].id };
    if (meta_call_query(call->process, &asked, &query, &e) != ERRC_OK) {
        return query_fail_unavailable(call, &e);
    }
    bool fits = true;
    for (uint32_t i = 0; i < asked.op.quotas.count && fits; i++) {
        const struct meta_quota *quota = &asked.op.quotas.quotas[i];
        fits = has_room(quota->used.bytes, added.bytes, quota->most.bytes) &&
               has_room(quota->used.objects, added.objects, quota->most.objects);
    }
    return console_answer(call, json_pack("{s:b}", "fits", fits));
}

/* It answers only those whom a refused write would tell the figures: root, and writers in the bucket's own account. */
bool console_quota_check(struct query_call *call, struct identity_set *set)
{
    const char *bucket, *key;
    struct meta_amount added = { 0 };
    struct bucket_probe probe;
    (void)set;
    if (!query_text_check(call, "Bucket", 3, BUCKET_NAME_BYTES_MAX, ".-", &bucket) ||
        !query_text_check(call, "Key", 0, KEY_BYTES_MAX, NULL, &key) || !amount_read(call, "Bytes", &added.bytes) ||
        !amount_read(call, "Objects", &added.objects)) {
        return false;
    }
    const unsigned status = bucket_probe_open(&probe, call, slice_str(bucket));
    const bool may_know = status == 200 && (call->principal->kind == PRINCIPAL_ROOT || bucket_probe_is_own(&probe)) &&
                          bucket_probe_may_use(&probe, "s3:PutObject", slice_str(key != NULL ? key : ""));
    const struct error e = probe.error;
    bucket_probe_close(&probe);
    if (status != 200 && status != 404) {
        return console_fail(call, status, &e);
    }
    return may_know ? fit_answer(call, slice_str(bucket), added) : console_answer(call, json_pack("{s:n}", "fits"));
}
