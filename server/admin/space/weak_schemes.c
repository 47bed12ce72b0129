#include "server/admin/space/weak_schemes.h"

#include "features/service/json_set.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#define BUCKETS_PAGE 1000
#define NAMES_MAX    100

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
    uint8_t standard_m;
    struct code_set in_use;
    uint64_t bytes;
};

/* Whole copies belong to the scheme of their group. The group of a converted server has neither a scheme nor a medium. */
static bool is_weak(const struct weak_data *weak, const struct meta_group *group, struct scheme scheme)
{
    const uint8_t k = scheme.k == 1 && scheme.m > 0 ? group->class_k : scheme.k;
    for (unsigned i = 0; i < weak->in_use.count; i++) {
        const struct layout_class class = weak->in_use.at[i];
        if (class.m == scheme.m && (k == 0 || class.k == k) && (group->class_k == 0 || class.medium == group->medium)) {
            return false;
        }
    }
    return scheme.m < weak->standard_m;
}

static bool is_weak_group(void *weak, const struct meta_group *group)
{
    return group->class_k == 0 || is_weak(weak, group, (struct scheme){ group->class_k, group->class_m });
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *sample,
                     const struct meta_tally_amount *amount)
{
    struct weak_data *weak = data;
    (void)up;
    if (is_weak(weak, group, (struct scheme){ sample->class_k, sample->class_m })) {
        weak->bytes += amount->shard_bytes * sample->code.k;
    }
}

uint64_t weak_schemes_data_bytes(struct server *server, const struct meta_cluster_reply *map, struct layout_class standard)
{
    struct weak_data weak = { .standard_m = standard.m };
    bool has_less_parity = false;
    struct error e = ERROR_INIT;
    for (uint32_t i = 0; i < map->group_count; i++) {
        has_less_parity |= map->groups[i].class_m < standard.m;
    }
    const struct strength_survey survey = { map, is_weak_group, on_tally, .data = &weak, .never_walks = true };
    if (!has_less_parity || class_codes_in_use(server, &weak.in_use, &e) != ERRC_OK || strength_tally(server, &survey, &e) != ERRC_OK) {
        return 0;
    }
    return weak.bytes;
}
