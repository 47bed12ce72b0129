/* `cairn durability`: how many stripes stand at which strength, where, and when they were last verified; each class by itself. */
#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/admin/cluster/steady_report.h"
#include "server/cluster/placement_judge.h"
#include "server/cluster/safety/stripe_judge.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#include <stdio.h>

#define CLASSES_MAX (CODE_K_MAX * (CODE_M_MAX + 1))

struct class_count {
    uint8_t k, m;
    struct strength strength;
    uint64_t stripes_degraded_placement, stripes_crowded;
};

struct durability_counts {
    const struct meta_cluster_reply *map;
    struct placement_judge judge;
    struct stripe_judge stripes;
    struct class_count all;
    struct class_count classes[CLASSES_MAX];
    unsigned class_count;
};

static struct class_count *class_find(struct durability_counts *d, const struct extent *extent)
{
    for (unsigned i = 0; i < d->class_count; i++) {
        if (d->classes[i].k == extent->class_k && d->classes[i].m == extent->class_m) {
            return &d->classes[i];
        }
    }
    if (d->class_count == CLASSES_MAX) {
        return NULL; /* more than there are codes: cannot be */
    }
    struct class_count *added = &d->classes[d->class_count++];
    *added = (struct class_count){ .k = extent->class_k, .m = extent->class_m };
    return added;
}

static void class_add(struct class_count *count, struct durability_counts *d, const struct meta_group *group, uint64_t up,
                      const struct extent *extent, const struct meta_tally_amount *amount)
{
    const uint64_t stripes = amount->stripes;
    const enum placement_verdict verdict = stripe_judge_placement(&d->stripes, &d->judge, group, extent);
    strength_add(&count->strength, d->map, up, extent, stripe_judge_is_narrow(&d->stripes, group, extent), amount);
    count->stripes_degraded_placement += verdict != PLACEMENT_GOOD ? stripes : 0;
    count->stripes_crowded += verdict == PLACEMENT_CROWDED ? stripes : 0;
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent,
                     const struct meta_tally_amount *amount)
{
    struct durability_counts *d = data;
    struct class_count *class = class_find(d, extent);
    class_add(&d->all, d, group, up, extent, amount);
    if (class != NULL) {
        class_add(class, d, group, up, extent, amount);
    }
}

static bool is_up(void *server, struct disk_id disk)
{
    return strength_disk_up(server, disk);
}

static enum errc count_all(struct server *server, struct durability_counts *d, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_map(&server->context, &call, e);
    if (rc == ERRC_OK) {
        d->map = &call.op.cluster;
        d->stripes.map = server->map;
        placement_judge_init(&d->judge, &call.op.cluster, is_up, server);
        rc = strength_tally(server, &(struct strength_survey){ .map = d->map, .see = on_tally, .data = d }, e);
        placement_judge_done(&d->judge);
        d->map = NULL;
    }
    return rc;
}

static void class_json(const struct class_count *count, json_t *json)
{
    json_number_set(json, "extents", count->strength.extents);
    json_number_set(json, "stripes", count->strength.stripes);
    json_number_set(json, "degraded_stripes", count->strength.stripes - count->strength.stripes_full);
    (void)json_object_set_new(json, "stripes_by_strength", strength_json(&count->strength));
    json_number_set(json, "degraded_placement_stripes", count->stripes_degraded_placement);
    json_number_set(json, "crowded_stripes", count->stripes_crowded);
    json_number_set(json, "narrow_stripes", count->strength.stripes_narrow);
}

/* The oldest of the disks' last complete scrub passes; null while one has none, since then nothing is known of it. */
static void verification_json(const json_t *disks, json_t *json)
{
    json_int_t oldest = -1;
    uint64_t away = 0;
    uint64_t never = 0;
    size_t index;
    json_t *disk;
    json_array_foreach(disks, index, disk) {
        const char *state = json_string_value(json_object_get(disk, "state"));
        json_t *age = json_object_get(disk, "scrub_age_seconds");
        if (state == NULL || (strcmp(state, "online") != 0 && strcmp(state, "full") != 0)) {
            away++;
        } else if (!json_is_integer(age)) {
            never++;
        } else if (json_integer_value(age) > oldest) {
            oldest = json_integer_value(age);
        }
    }
    json_number_set(json, "disks", json_array_size(disks));
    json_number_set(json, "disks_away", away);
    json_number_set(json, "disks_never_verified", never);
    (void)json_object_set_new(json, "oldest_verification_seconds",
                              never > 0 || away > 0 || oldest < 0 ? json_null() : json_integer(oldest));
}

static json_t *durability_json(const struct durability_counts *d)
{
    json_t *json = json_object();
    json_t *classes = json_array();
    const struct strength *all = &d->all.strength;
    bool whole = all->stripes == all->stripes_full && d->all.stripes_crowded == 0;
    (void)json_object_set_new(json, "state", json_string(all->stripes_unreadable > 0 ? "unreadable data"
                                                         : whole                     ? "ok"
                                                                                     : "degraded"));
    class_json(&d->all, json);
    for (unsigned i = 0; i < d->class_count; i++) {
        char name[16];
        json_t *class = json_object();
        (void)snprintf(name, sizeof(name), "%u+%u", d->classes[i].k, d->classes[i].m);
        (void)json_object_set_new(class, "class", json_string(name));
        class_json(&d->classes[i], class);
        (void)json_array_append_new(classes, class);
    }
    (void)json_object_set_new(json, "classes", classes);
    return json;
}

static unsigned durability_report(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct durability_counts *d = mem_zalloc(sizeof(*d));
    json_t *disks = NULL;
    enum errc rc = count_all(query->server, d, e);
    unsigned status = rc == ERRC_OK ? admin_disks(query, &disks, e) : 503;
    if (status == 200) {
        *ret_json = durability_json(d);
        verification_json(json_object_get(disks, "disks"), *ret_json);
    }
    json_decref(disks);
    mem_free(d);
    return status;
}

unsigned admin_durability(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return steady_report(durability_report, query, ret_json, e);
}
