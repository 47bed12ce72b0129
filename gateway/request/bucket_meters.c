#include "gateway/request/bucket_meters.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/metric_text.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>

#define DOCUMENT_ARENA_BYTES (4u << 20)

enum figure { FIGURE_4XX = METERED_KINDS, FIGURE_5XX, FIGURE_RECEIVED, FIGURE_SENT, FIGURES }; /* before them: requests by kind */

struct meter {
    struct slice id, prefix, tags;
    bool is_of_objects;   /* it has a filter */
    uint64_t figures[FIGURES];
};

struct metered {
    struct enc text;      /* the name, then the filters: what slices borrow */
    struct slice name;
    uint64_t id, revision;
    uint64_t used;        /* when, by the table's clock */
    size_t count;
    struct meter *meters; /* in order of their ids */
};

struct bucket_meters {
    atomic_bool any;
    pthread_mutex_t lock;
    struct metered **buckets; /* in order of their names */
    size_t count;
    size_t meter_count, text_bytes; /* of all */
    uint64_t clock, evicted;
};

/* ---- filters ---- */

static void filter_write(struct enc *filters, struct slice id, const struct s3_xml_node *filter)
{
    const struct s3_xml_node *all = s3_xml_child(filter, "And") != NULL ? s3_xml_child(filter, "And") : filter;
    struct enc tags = ENC_INIT;
    if (s3_xml_child(all, "AccessPointArn") != NULL) {
        return;
    }
    for (const struct s3_xml_node *tag = s3_xml_child(all, "Tag"); tag != NULL; tag = s3_xml_again(tag)) {
        meta_pairs_append(&tags, s3_xml_child_text(tag, "Key"), s3_xml_child_text(tag, "Value"));
    }
    enc_bytes(filters, id);
    enc_u8(filters, filter != NULL);
    enc_bytes(filters, s3_xml_child_text(all, "Prefix"));
    enc_bytes(filters, enc_slice(&tags));
    enc_free(&tags);
}

void bucket_meters_filter(struct enc *filters, const struct meta_document *document)
{
    struct arena arena;
    struct s3_xml_node *root;
    arena_init(&arena, DOCUMENT_ARENA_BYTES);
    if (s3_document_read(&arena, document->value, META_DOCUMENT_BYTES_MAX, &s3_document_metrics, &root, NULL) == S3_ERROR_NONE) {
        filter_write(filters, document->name, s3_xml_child(root, "Filter"));
    }
    arena_done(&arena);
}

static bool tags_have(struct slice tags, const struct meta_pair *wanted)
{
    struct meta_pair tag;
    for (size_t at = 0; meta_pairs_next(tags, &at, &tag);) {
        if (slice_equal(tag.name, wanted->name)) {
            return slice_equal(tag.value, wanted->value);
        }
    }
    return false;
}

static bool meter_has_key(const struct meter *meter, struct slice key)
{
    return !meter->is_of_objects || (key.len > 0 && slice_starts(key, meter->prefix));
}

static bool meter_has(const struct meter *meter, const struct metered_request *request)
{
    struct meta_pair wanted;
    bool has = meter_has_key(meter, request->key);
    for (size_t at = 0; has && meta_pairs_next(meter->tags, &at, &wanted);) {
        has = tags_have(request->tags, &wanted);
    }
    return has;
}

/* ---- one bucket ---- */

static struct metered *metered_make(const struct meta_bucket *bucket, struct slice filters)
{
    struct metered *made = mem_zalloc(sizeof(*made));
    *made = (struct metered){ .id = bucket->id, .revision = bucket->revision };
    enc_raw(&made->text, bucket->name.data, bucket->name.len);
    enc_raw(&made->text, filters.data, filters.len);
    struct dec dec = dec_of(enc_slice(&made->text));
    made->name = dec_raw(&dec, bucket->name.len);
    while (dec_left(&dec) > 0) {
        made->meters = mem_realloc(made->meters, (made->count + 1) * sizeof(*made->meters));
        struct meter *meter = &made->meters[made->count++];
        *meter = (struct meter){ .id = dec_bytes(&dec) };
        meter->is_of_objects = dec_u8(&dec) != 0;
        meter->prefix = dec_bytes(&dec);
        meter->tags = dec_bytes(&dec);
    }
    ASSERT(dec_done(&dec)); /* filter_write() */
    return made;
}

static void metered_free(struct metered *bucket)
{
    enc_free(&bucket->text);
    mem_free(bucket->meters);
    mem_free(bucket);
}

static void metered_carry(struct metered *bucket, const struct metered *old)
{
    size_t at = 0;
    for (size_t i = 0; bucket->id == old->id && i < bucket->count; i++) {
        struct meter *meter = &bucket->meters[i];
        while (at < old->count && slice_compare(old->meters[at].id, meter->id) < 0) {
            at++;
        }
        const struct meter *was = at < old->count ? &old->meters[at] : NULL;
        if (was != NULL && slice_equal(was->id, meter->id) && was->is_of_objects == meter->is_of_objects &&
            slice_equal(was->prefix, meter->prefix) && slice_equal(was->tags, meter->tags)) {
            memcpy(meter->figures, was->figures, sizeof(meter->figures));
        }
    }
}

/* Ids of buckets are given in order. */
static bool metered_is_older(const struct metered *bucket, const struct meta_bucket *record)
{
    return bucket->id != record->id ? bucket->id < record->id : bucket->revision < record->revision;
}

static bool metered_needs_tags(const struct metered *bucket, struct slice key)
{
    bool needs = false;
    for (size_t i = 0; i < bucket->count && !needs; i++) {
        needs = bucket->meters[i].tags.len > 0 && meter_has_key(&bucket->meters[i], key);
    }
    return needs;
}

/* One whose configurations count nothing takes a place as well. */
static size_t metered_weight(const struct metered *bucket)
{
    return bucket->count > 0 ? bucket->count : 1;
}

/* ---- the table; under the lock ---- */

/* NULL: not here. *ret_at: where it stands, or would. */
static struct metered *find(const struct bucket_meters *meters, struct slice name, size_t *ret_at)
{
    size_t low = 0, high = meters->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (slice_compare(meters->buckets[middle]->name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *ret_at = low;
    return low < meters->count && slice_equal(meters->buckets[low]->name, name) ? meters->buckets[low] : NULL;
}

static void drop(struct bucket_meters *meters, size_t at)
{
    meters->meter_count -= metered_weight(meters->buckets[at]);
    meters->text_bytes -= meters->buckets[at]->text.len;
    metered_free(meters->buckets[at]);
    meters->count--;
    memmove(&meters->buckets[at], &meters->buckets[at + 1], (meters->count - at) * sizeof(struct metered *));
    atomic_store(&meters->any, meters->count > 0);
}

static void room_make(struct bucket_meters *meters, const struct metered *bucket)
{
    while (meters->count > 0 && (meters->meter_count + metered_weight(bucket) > BUCKET_METERS_MAX ||
                                 meters->text_bytes + bucket->text.len > BUCKET_METERS_BYTES_MAX)) {
        size_t oldest = 0;
        for (size_t i = 1; i < meters->count; i++) {
            oldest = meters->buckets[i]->used < meters->buckets[oldest]->used ? i : oldest;
        }
        drop(meters, oldest);
        meters->evicted++;
    }
}

static void insert(struct bucket_meters *meters, struct metered *bucket)
{
    size_t at;
    room_make(meters, bucket);
    (void)find(meters, bucket->name, &at); /* it is not there */
    meters->buckets = mem_realloc(meters->buckets, (meters->count + 1) * sizeof(struct metered *));
    memmove(&meters->buckets[at + 1], &meters->buckets[at], (meters->count - at) * sizeof(struct metered *));
    meters->buckets[at] = bucket;
    meters->count++;
    meters->meter_count += metered_weight(bucket);
    meters->text_bytes += bucket->text.len;
    bucket->used = ++meters->clock;
    atomic_store(&meters->any, true);
}

/* ---- the doors ---- */

struct bucket_meters *bucket_meters_create(void)
{
    struct bucket_meters *meters = mem_zalloc(sizeof(*meters));
    (void)pthread_mutex_init(&meters->lock, NULL);
    return meters;
}

void bucket_meters_destroy(struct bucket_meters *meters)
{
    while (meters->count > 0) {
        drop(meters, meters->count - 1);
    }
    (void)pthread_mutex_destroy(&meters->lock);
    mem_free(meters->buckets);
    mem_free(meters);
}

bool bucket_meters_any(const struct bucket_meters *meters)
{
    return atomic_load_explicit(&meters->any, memory_order_relaxed);
}

enum bucket_meters_need bucket_meters_look(struct bucket_meters *meters, const struct meta_bucket *bucket, struct slice key)
{
    size_t at;
    bool has_any = (bucket->documents & META_DOC_BIT(META_DOC_METRICS)) != 0;
    enum bucket_meters_need need = has_any ? METERS_NEED_FILTERS : METERS_NEED_NOTHING;
    if (!has_any && !bucket_meters_any(meters)) {
        return need;
    }
    (void)pthread_mutex_lock(&meters->lock);
    const struct metered *here = find(meters, bucket->name, &at);
    if (here != NULL && !metered_is_older(here, bucket)) {
        need = metered_needs_tags(here, key) ? METERS_NEED_TAGS : METERS_NEED_NOTHING;
    } else if (here != NULL && (!has_any || here->id != bucket->id)) {
        drop(meters, at);
    }
    (void)pthread_mutex_unlock(&meters->lock);
    return need;
}

void bucket_meters_put(struct bucket_meters *meters, const struct meta_bucket *bucket, struct slice filters)
{
    size_t at;
    struct metered *made = metered_make(bucket, filters);
    (void)pthread_mutex_lock(&meters->lock);
    const struct metered *old = find(meters, bucket->name, &at);
    bool is_new = old == NULL || metered_is_older(old, bucket);
    if (old != NULL && is_new) {
        metered_carry(made, old);
        drop(meters, at);
    }
    if (is_new) {
        insert(meters, made);
    } else {
        metered_free(made);
    }
    (void)pthread_mutex_unlock(&meters->lock);
}

void bucket_meters_forget(struct bucket_meters *meters, struct slice bucket)
{
    size_t at;
    (void)pthread_mutex_lock(&meters->lock);
    if (find(meters, bucket, &at) != NULL) {
        drop(meters, at);
    }
    (void)pthread_mutex_unlock(&meters->lock);
}

static void meter_count(struct meter *meter, const struct metered_request *request)
{
    meter->figures[request->kind]++;
    meter->figures[FIGURE_4XX] += request->status / 100 == 4;
    meter->figures[FIGURE_5XX] += request->status / 100 == 5;
    meter->figures[FIGURE_RECEIVED] += request->received_bytes;
    meter->figures[FIGURE_SENT] += request->sent_bytes;
}

void bucket_meters_count(struct bucket_meters *meters, const struct metered_request *request)
{
    size_t at;
    (void)pthread_mutex_lock(&meters->lock);
    struct metered *bucket = find(meters, request->bucket, &at);
    for (size_t i = 0; bucket != NULL && i < bucket->count; i++) {
        if (meter_has(&bucket->meters[i], request)) {
            meter_count(&bucket->meters[i], request);
        }
    }
    if (bucket != NULL) {
        bucket->used = ++meters->clock;
    }
    (void)pthread_mutex_unlock(&meters->lock);
}

/* ---- /metrics ---- */

static const struct family {
    const char *name, *help;
    unsigned first, end; /* its figures */
} families[] = {
    { "cairn_bucket_requests_total", "Requests matching a bucket's metrics configuration, by kind.", 0, METERED_KINDS },
    { "cairn_bucket_errors_total", "4xx and 5xx responses, per metrics configuration.", FIGURE_4XX, FIGURE_RECEIVED },
    { "cairn_bucket_received_bytes_total", "Request body bytes, per metrics configuration.", FIGURE_RECEIVED, FIGURE_SENT },
    { "cairn_bucket_sent_bytes_total", "Response body bytes, per metrics configuration.", FIGURE_SENT, FIGURES },
};

static const char *const labels[FIGURES] = {
    ",kind=\"get\"", ",kind=\"put\"", ",kind=\"delete\"", ",kind=\"head\"", ",kind=\"post\"", ",kind=\"list\"", ",kind=\"other\"",
    ",status=\"4xx\"", ",status=\"5xx\"", "", "",
};

static void family_write(const struct family *family, struct slice copy, struct enc *out)
{
    metric_text_family(out, family->name, "counter", family->help);
    for (struct dec dec = dec_of(copy); dec_left(&dec) > 0;) {
        uint64_t figures[FIGURES];
        struct slice bucket = dec_bytes(&dec);
        struct slice id = dec_bytes(&dec);
        dec_copy(&dec, figures, sizeof(figures));
        for (unsigned i = family->first; i < family->end; i++) { /* neither name has a character that a label cannot have */
            enc_format(out, "%s{bucket=\"%.*s\",id=\"%.*s\"%s} %" PRIu64 "\n", family->name, (int)bucket.len, (const char *)bucket.data,
                       (int)id.len, (const char *)id.data, labels[i], figures[i]);
        }
    }
}

/* From a copy: requests do not wait for the text. */
void bucket_meters_write(struct bucket_meters *meters, struct enc *out)
{
    struct enc copy = ENC_INIT;
    (void)pthread_mutex_lock(&meters->lock);
    uint64_t evicted = meters->evicted;
    bool ever = meters->clock > 0;
    for (size_t at = 0; at < meters->count; at++) {
        const struct metered *bucket = meters->buckets[at];
        for (size_t i = 0; i < bucket->count; i++) {
            enc_bytes(&copy, bucket->name);
            enc_bytes(&copy, bucket->meters[i].id);
            enc_raw(&copy, bucket->meters[i].figures, sizeof(bucket->meters[i].figures));
        }
    }
    (void)pthread_mutex_unlock(&meters->lock);
    for (size_t i = 0; ever && i < sizeof(families) / sizeof(families[0]); i++) {
        family_write(&families[i], enc_slice(&copy), out);
    }
    if (ever) {
        metric_text_family(out, "cairn_bucket_metrics_evicted_total", "counter", "Buckets whose request counters were evicted.");
        enc_format(out, "cairn_bucket_metrics_evicted_total %" PRIu64 "\n", evicted);
    }
    enc_free(&copy);
}
