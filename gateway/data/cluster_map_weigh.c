/* Keeps the weights by which the groups of a class are drawn up to date. Only classes that are written to are weighed. */
#include "common/base/mem.h"
#include "common/cluster/group_weights.h"
#include "gateway/data/cluster_map_parts.h"

#define RENEW_NS           UINT64_C(1000000000)
#define RENEW_NS_PER_GROUP UINT64_C(200000) /* so that weighing takes well under 1% of a core */
#define DRAWS_PER_GROUP    4                /* after so many, news of the disks is worth weighing early */
#define INLINE_COUNT_MAX   1024             /* with more groups or disks, no request waits for it */
#define AMPLE_FREE         0.12f            /* of a disk, with its dead bytes */
#define TIGHT_FREE         0.08f
#define TIGHT_WEIGHT       0.01f

struct weighing {
    struct task task;
    struct cluster_map *map;
    struct map_view *view;
    struct map_view_class *class;
};

/* A nearly full disk makes writers wait for its compaction, so it gets almost nothing while others have room. */
static float weighed_free_bytes(const struct disk_health *health)
{
    const float free_bytes = (float)atomic_load(&health->free_bytes) + 1;
    const float share = (free_bytes / (float)atomic_load(&health->total_bytes) - TIGHT_FREE) / (AMPLE_FREE - TIGHT_FREE);
    if (share >= 1) {
        return free_bytes;
    }
    return free_bytes * (share > TIGHT_WEIGHT ? share : TIGHT_WEIGHT);
}

/* A disk of unknown size counts as an average one for each of its groups. Give back by mem_free(). */
static float *free_bytes_read(const struct map_view *view)
{
    float *bytes = mem_zalloc((view->disk_count + 1) * sizeof(*bytes));
    double known_bytes = 0, known_groups = 0;
    for (unsigned i = 0; i < view->disk_count; i++) {
        const struct map_view_disk *disk = &view->disks[i];
        if (disk->group_count > 0 && atomic_load(&disk->health->total_bytes) > 0) {
            bytes[i] = weighed_free_bytes(disk->health);
            known_bytes += (double)bytes[i];
            known_groups += disk->group_count;
        }
    }
    const double bytes_per_group = known_groups > 0 ? known_bytes / known_groups : 1;
    for (unsigned i = 0; i < view->disk_count; i++) {
        if (bytes[i] <= 0) {
            bytes[i] = (float)(bytes_per_group * view->disks[i].group_count);
        }
    }
    return bytes;
}

/* Give back by mem_free(). */
static float *total_bytes_read(const struct map_view *view)
{
    float *bytes = mem_alloc((view->disk_count + 1) * sizeof(*bytes));
    for (unsigned i = 0; i < view->disk_count; i++) {
        bytes[i] = (float)atomic_load(&view->disks[i].health->total_bytes);
    }
    return bytes;
}

static unsigned larger(unsigned a, unsigned b)
{
    return a > b ? a : b;
}

/* Give back by mem_free(). */
static struct group_offer *offers_read(const struct offer_terms *terms, struct map_view_class *class, unsigned *ret_best_grade)
{
    struct group_offer *offers = mem_alloc(class->group_count * sizeof(*offers));
    unsigned with_away = 0, with_full = 0;
    *ret_best_grade = 0;
    for (uint32_t g = 0; g < class->group_count; g++) {
        offers[g] = group_offer_for_write(terms, &class->groups[g]);
        *ret_best_grade = larger(*ret_best_grade, group_offer_grade(&offers[g], &class->groups[g], class->k + class->m));
        with_away = larger(with_away, group_offer_width(terms, &class->groups[g], offers[g].usable | offers[g].away));
        with_full = larger(with_full, group_offer_width(terms, &class->groups[g], offers[g].usable | offers[g].full));
    }
    atomic_store(&class->weights.most_with_away, with_away);
    atomic_store(&class->weights.most_with_full, with_full);
    return offers;
}

/* Give back by mem_free(). */
static float *weights_fit(const struct map_view *view, const struct map_view_class *class, const struct group_offer *offers, unsigned grade)
{
    float *weights = mem_zalloc(class->group_count * sizeof(*weights));
    uint32_t *starts = mem_zalloc((class->group_count + 1) * sizeof(*starts));
    struct enc members = ENC_INIT;
    for (uint32_t g = 0; g < class->group_count; g++) {
        const struct map_view_group *group = &class->groups[g];
        const bool is_best = group_offer_grade(&offers[g], group, class->k + class->m) == grade;
        const bool has_room = is_best && group_offer_has_room(&offers[g], group);
        for (uint64_t left = has_room ? offers[g].usable & group->primary : 0; left != 0; left &= left - 1) {
            enc_raw(&members, &group->disks[__builtin_ctzll(left)], sizeof(uint32_t));
        }
        starts[g + 1] = (uint32_t)(members.len / sizeof(uint32_t));
        weights[g] = is_best ? 1 : 0; /* this stays if none has room */
    }
    if (members.len > 0) {
        float *total_bytes = total_bytes_read(view);
        float *free_bytes = free_bytes_read(view);
        const struct group_weights_input input = { view->disk_count, class->group_count, free_bytes, (void *)members.data,
                                                   starts,           total_bytes };
        group_weights_fit(&input, weights);
        mem_free(free_bytes);
        mem_free(total_bytes);
    }
    enc_free(&members);
    mem_free(starts);
    return weights;
}

static void slots_store(struct map_view_class *class, const float *weights)
{
    uint64_t *slots = mem_alloc(class->group_count * sizeof(*slots));
    group_weights_slots(weights, class->group_count, slots);
    for (uint32_t g = 0; g < class->group_count; g++) {
        atomic_store_explicit(&class->weights.slots[g], slots[g], memory_order_relaxed);
    }
    mem_free(slots);
}

static void class_weigh(struct cluster_map *map, const struct map_view *view, struct map_view_class *class)
{
    const struct offer_terms terms = { .view = view,
                                       .now_ns = env_now_ns(map->config.env),
                                       .avoid_links = LINK_PROBATION,
                                       .goal = cluster_map_class_goal(map, view, class),
                                       .m = class->m };
    const uint64_t health = atomic_load(&map->health), fill = atomic_load(&map->fill);
    unsigned grade;
    struct group_offer *offers = offers_read(&terms, class, &grade);
    float *weights = weights_fit(view, class, offers, grade);
    slots_store(class, weights);
    mem_free(weights);
    mem_free(offers);
    atomic_store(&class->weights.best_grade, grade);
    atomic_store(&class->weights.health, health);
    atomic_store(&class->weights.fill, fill);
    atomic_store(&class->weights.made_ns, terms.now_ns);
    atomic_store(&class->weights.draw_count, 0);
    atomic_store(&class->weights.is_made, true);
    atomic_store(&class->weights.is_busy, false);
}

static void weighing_run(struct task *task)
{
    struct weighing *weighing = container_of(task, struct weighing, task);
    struct cluster_map *map = weighing->map;
    class_weigh(map, weighing->view, weighing->class);
    map_view_unref(weighing->view);
    mem_free(weighing);
    cluster_map_pending_end(map);
}

/* False if the map is ending. */
static bool weighing_post(struct cluster_map *map, struct map_view *view, struct map_view_class *class)
{
    const bool posts = cluster_map_pending_begin(map);
    if (posts) {
        struct weighing *weighing = mem_alloc(sizeof(*weighing));
        *weighing = (struct weighing){ .task.run = weighing_run, .map = map, .view = map_view_ref(view), .class = class };
        executor_post(map->config.executor, &weighing->task);
    }
    return posts;
}

void cluster_map_weigh(struct cluster_map *map, struct map_view *view, struct map_view_class *class)
{
    const bool is_large = class->group_count > INLINE_COUNT_MAX || view->disk_count > INLINE_COUNT_MAX;
    if (atomic_exchange(&class->weights.is_busy, true)) {
        return;
    }
    if (!is_large || map->config.executor == NULL || !weighing_post(map, view, class)) {
        class_weigh(map, view, class);
    }
}

bool cluster_map_weights_hold(struct cluster_map *map, const struct map_view_class *class, uint64_t now_ns)
{
    const struct map_view_weights *weights = &class->weights;
    return atomic_load(&weights->is_made) && atomic_load(&weights->health) == atomic_load(&map->health) &&
           now_ns < atomic_load(&weights->made_ns) + 2 * RENEW_NS;
}

static bool weights_are_due(struct cluster_map *map, struct map_view_class *class, uint64_t now_ns)
{
    struct map_view_weights *weights = &class->weights;
    const bool is_degraded = atomic_load(&weights->best_grade) < group_offer_top_grade(class->k + class->m);
    const bool health_changed = atomic_load(&weights->health) != atomic_load(&map->health);
    const uint64_t life_ns = RENEW_NS + (is_degraded || health_changed ? 0 : class->group_count * RENEW_NS_PER_GROUP);
    if (!atomic_load(&weights->is_made) || now_ns >= atomic_load(&weights->made_ns) + life_ns) {
        return true;
    }
    if (atomic_load(&weights->draw_count) < class->group_count * DRAWS_PER_GROUP) {
        atomic_fetch_add_explicit(&weights->draw_count, 1, memory_order_relaxed);
        return false;
    }
    return health_changed || atomic_load(&weights->fill) != atomic_load(&map->fill);
}

void cluster_map_weigh_if_due(struct cluster_map *map, struct map_view *view, struct map_view_class *class, uint64_t now_ns)
{
    if (weights_are_due(map, class, now_ns)) {
        cluster_map_weigh(map, view, class);
    }
}
