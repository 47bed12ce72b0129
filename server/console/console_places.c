/*
 * Finds the buckets and folders that a user may use, for those who cannot list their way there.
 *
 * The policies suggest where to look, and the evaluator decides about each suggestion. The buckets of other accounts are never
 * enumerated, and their policies suggest nothing.
 */
#include "common/base/mem.h"
#include "gateway/access/policy/policy_samples.h"
#include "gateway/access/text_list.h"
#include "server/console/bucket_probe.h"
#include "server/console/console_actions.h"

#include <stdlib.h>

#define PAGE_BUCKETS  1000
#define SUGGESTED_MAX 20000 /* in one call; each bucket counts as at least one */
#define PLACES_MAX    1000

struct places {
    struct query_call *call;
    json_t *found;
    size_t suggested_count;
    bool is_truncated;
};

typedef bool place_test(struct bucket_probe *probe, struct slice prefix);

static void prefixes_suggest(const struct bucket_probe *probe, struct enc *prefixes)
{
    const struct principal *principal = probe->call->principal;
    const struct slice bucket = probe->trial.bucket;
    enc_bytes(prefixes, SLICE_EMPTY);
    if (bucket_probe_is_own(probe)) {
        policy_sample_prefixes(probe->trial.documents->policy, principal, bucket, prefixes);
    }
    for (size_t i = 0; i < principal->policy_count; i++) {
        policy_sample_prefixes(principal->policies[i], principal, bucket, prefixes);
    }
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        for (size_t i = 0; i < principal->limits[kind].count; i++) {
            policy_sample_prefixes(principal->limits[kind].policies[i], principal, bucket, prefixes);
        }
    }
}

static bool has_usable_files(struct bucket_probe *probe, struct slice prefix)
{
    return bucket_probe_may_list(probe, prefix) &&
           (bucket_probe_may_use(probe, "s3:GetObject", prefix) || bucket_probe_may_use(probe, "s3:PutObject", prefix));
}

static bool takes_uploads(struct bucket_probe *probe, struct slice prefix)
{
    return bucket_probe_may_use(probe, "s3:PutObject", prefix);
}

static int prefixes_compare(const void *left, const void *right)
{
    return slice_compare(*(const struct slice *)left, *(const struct slice *)right);
}

/* Adds the outermost of the sorted prefixes that pass the test. Returns whether there was one. */
static bool places_add(struct places *places, struct bucket_probe *probe, const struct slice *prefixes, size_t count, place_test *passes)
{
    const struct slice bucket = probe->trial.bucket, *added = NULL;
    for (const struct slice *prefix = prefixes; prefix < prefixes + count && !places->is_truncated; prefix++) {
        if (added != NULL && slice_starts(*prefix, *added)) {
            continue;
        }
        places->is_truncated = ++places->suggested_count > SUGGESTED_MAX || json_array_size(places->found) == PLACES_MAX;
        if (!places->is_truncated && passes(probe, *prefix)) {
            const char *text = prefix->len > 0 ? (const char *)prefix->data : "";
            (void)json_array_append_new(places->found,
                                        json_pack("{s:s%,s:s%}", "bucket", bucket.data, bucket.len, "prefix", text, prefix->len));
            added = prefix;
        }
    }
    return added != NULL;
}

/* Many policies let a user list the folders above their own. Those count only if there is nothing better. */
static void bucket_search(struct places *places, struct bucket_probe *probe)
{
    static place_test *const tests[] = { has_usable_files, takes_uploads, bucket_probe_may_list };
    struct enc list = ENC_INIT;
    prefixes_suggest(probe, &list);
    struct slice rest = enc_slice(&list);
    const size_t count = text_list_count(rest);
    struct slice *prefixes = mem_zalloc(count * sizeof(*prefixes));
    for (size_t i = 0; i < count; i++) {
        (void)text_list_next(&rest, &prefixes[i]);
    }
    qsort(prefixes, count, sizeof(*prefixes), prefixes_compare);
    for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++) {
        if (places_add(places, probe, prefixes, count, tests[i])) {
            break;
        }
    }
    mem_free(prefixes);
    enc_free(&list);
}

/* A bucket that does not exist has no places. */
static bool bucket_visit(struct places *places, struct slice bucket)
{
    struct bucket_probe probe;
    const unsigned status = bucket_probe_open(&probe, places->call, bucket);
    if (status == 200) {
        bucket_search(places, &probe);
    }
    const bool ok = status == 200 || status == 404 || console_fail(places->call, status, &probe.error);
    bucket_probe_close(&probe);
    return ok;
}

/* This reveals the names of buckets as ListBuckets does, so an explicit Deny of that applies. */
static bool account_may_be_searched(struct query_call *call)
{
    const struct policy_request request = query_request(call, "s3:ListAllMyBuckets", slice_str(ACCESS_TRIAL_ARN_PREFIX "*"));
    return !access_is_denied(&request) || query_deny(call, "s3:ListAllMyBuckets", request.resource, "a policy denies it explicitly");
}

static bool account_visit(struct places *places)
{
    struct query_call *call = places->call;
    const struct slice owner = call->principal->account.canonical_id;
    struct error e = ERROR_INIT;
    META_PAGES(pages, .type = META_QRY_BUCKETS, .name = owner, .limit = PAGE_BUCKETS);
    while (!places->is_truncated && meta_pages_next(call->process, &pages, &e)) {
        const struct meta_buckets_reply *page = &pages.call.op.buckets;
        for (uint32_t i = 0; i < page->count && !places->is_truncated; i++) {
            if (slice_equal(page->buckets[i].owner, owner) && (!query_has_client(call) || !bucket_visit(places, page->buckets[i].name))) {
                return false;
            }
        }
    }
    return pages.status == ERRC_OK || query_fail_unavailable(call, &e);
}

static bool places_find(struct places *places)
{
    const char *bucket;
    if (query_text(places->call, "Bucket") == NULL) {
        return account_may_be_searched(places->call) && account_visit(places);
    }
    return query_text_check(places->call, "Bucket", 1, BUCKET_NAME_BYTES_MAX, "._-", &bucket) && bucket_visit(places, slice_str(bucket));
}

bool console_places_list(struct query_call *call, struct identity_set *set)
{
    struct places places = { .call = call, .found = json_array() };
    const bool ok =
        places_find(&places) && console_answer(call, json_pack("{s:O,s:b}", "places", places.found, "is_truncated", places.is_truncated));
    (void)set;
    json_decref(places.found);
    return ok;
}
