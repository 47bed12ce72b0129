#include "server/admin/space/weak_schemes.h"

#include "server/cluster/class_codes.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"
#include "service/json_set.h"

#define BUCKETS_PAGE 1000
#define NAMES_MAX    100

static void on_class(void *parities, struct layout_class class)
{
    *(unsigned *)parities &= ~(1U << class.m);
}

enum errc weak_schemes_buckets_add(struct server *server, json_t *status, struct error *e)
{
    struct layout_class standard;
    json_t *names = json_object();
    uint64_t count = 0;
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = BUCKETS_PAGE);
    pages.status = class_code_standard(server, &standard, e);
    while (meta_pages_next(&server->context, &pages, e)) {
        for (uint32_t i = 0; i < pages.call.op.buckets.count; i++) {
            const struct meta_bucket *bucket = &pages.call.op.buckets.buckets[i];
            if (bucket->class_m < standard.m && !bucket->has_own_medium && count++ < NAMES_MAX) {
                (void)json_object_setn_new(names, (const char *)bucket->name.data, bucket->name.len,
                                           json_sprintf("%u+%u", bucket->class_k, bucket->class_m));
            }
        }
    }
    (void)json_object_set_new(status, "weak_buckets", names);
    json_number_set(status, "weak_bucket_count", count);
    return pages.status;
}

struct weak_data {
    unsigned parities; /* bit m: data with this parity is weak */
    uint64_t bytes;
};

static bool is_weak_group(void *data, const struct meta_group *group)
{
    return (((const struct weak_data *)data)->parities >> group->class_m & 1) != 0;
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *sample,
                     const struct meta_tally_amount *amount)
{
    struct weak_data *weak = data;
    (void)group;
    (void)up;
    if ((weak->parities >> sample->class_m & 1) != 0) {
        weak->bytes += amount->shard_bytes * sample->code.k;
    }
}

uint64_t weak_schemes_data_bytes(struct server *server, const struct meta_cluster_reply *map, struct layout_class standard)
{
    struct weak_data weak = { 0 };
    struct error e = ERROR_INIT;
    for (uint32_t i = 0; i < map->group_count; i++) {
        weak.parities |= (unsigned)(map->groups[i].class_m < standard.m) << map->groups[i].class_m;
    }
    const struct strength_survey survey = { map, is_weak_group, on_tally, .data = &weak, .never_walks = true };
    if (weak.parities == 0 || class_codes_walk(server, on_class, &weak.parities, &e) != ERRC_OK ||
        strength_tally(server, &survey, &e) != ERRC_OK) {
        return 0;
    }
    return weak.bytes;
}
