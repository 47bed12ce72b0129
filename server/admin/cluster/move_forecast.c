#include "server/admin/cluster/move_forecast.h"

#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

/* Scores of a layout's groups, in its order. Those that take no data score zero. */
struct scores {
    struct layout_score *of;
    unsigned count;
};

static struct scores scores_take(const struct cluster_layout *layout)
{
    const struct layout_input input = cluster_layout_input(layout);
    const struct scores scores = { layout_scores(&input, &layout->groups), layout->groups.count };
    for (unsigned i = 0; i < scores.count; i++) {
        if (!layout->groups.at[i].taken) {
            scores.of[i] = (struct layout_score){ .exposed = 0 };
        }
    }
    return scores;
}

struct level_effect {
    unsigned exposed_before, exposed_after; /* groups that do not bear the loss of one domain */
    unsigned most_before, most_after;       /* shards of one extent in one domain, of any group */
    unsigned worse, better;                 /* groups with more, and fewer, in one domain than before */
};

static struct level_effect level_effect(const struct scores *before, const struct scores *after, unsigned level)
{
    struct level_effect effect = { 0 };
    for (unsigned i = 0; i < after->count; i++) {
        unsigned now = i < before->count ? before->of[i].most[level] : 0; /* 0: a new group */
        unsigned then = after->of[i].most[level];
        effect.exposed_before += now > 0 ? before->of[i].exposed >> level & 1 : 0;
        effect.exposed_after += then > 0 ? after->of[i].exposed >> level & 1 : 0;
        effect.most_before = now > effect.most_before ? now : effect.most_before;
        effect.most_after = then > effect.most_after ? then : effect.most_after;
        effect.worse += now > 0 && then > now ? 1 : 0;
        effect.better += now > 0 && then > 0 && then < now ? 1 : 0;
    }
    return effect;
}

static json_t *effect_json(const struct scores *before, const struct scores *after)
{
    static const char *const names[SPREAD_LEVELS] = { [SPREAD_ZONE] = "zone", [SPREAD_RACK] = "rack", [SPREAD_NODE] = "node" };
    json_t *json = json_object();
    json_t *strengthens = json_array();
    json_t *breaks = json_array();
    json_number_set(json, "groups", after->count);
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        const struct level_effect effect = level_effect(before, after, level);
        (void)json_object_set_new(json, names[level],
                                  json_pack("{s:i,s:i,s:i,s:i,s:i,s:i}", "exposed_before", effect.exposed_before, "exposed_after",
                                            effect.exposed_after, "most_before", effect.most_before, "most_after", effect.most_after,
                                            "groups_worse", effect.worse, "groups_better", effect.better));
        if (effect.exposed_after > effect.exposed_before || effect.worse > 0) {
            (void)json_array_append_new(breaks, json_string(names[level]));
        }
        if (effect.exposed_after < effect.exposed_before || effect.better > 0) {
            (void)json_array_append_new(strengthens, json_string(names[level]));
        }
    }
    (void)json_object_set_new(json, "strengthens", strengthens);
    (void)json_object_set_new(json, "breaks", breaks);
    return json;
}

/* Plans without the disks that leave. NULL: no plan can be made. */
static json_t *plan_effect(struct cluster_layout *layout, const struct disk_id *leaving, unsigned count, struct error *e)
{
    const struct scores before = scores_take(layout);
    struct layout_report report;
    json_t *json = NULL;
    for (unsigned i = 0; i < count; i++) {
        struct layout_disk *disk = cluster_layout_disk(layout, leaving[i]);
        if (disk != NULL) {
            disk->standing = LAYOUT_LEAVES;
        }
    }
    if (cluster_layout_plan(layout, &report, e) == ERRC_OK) {
        const struct scores after = scores_take(layout);
        json = effect_json(&before, &after);
        mem_free(after.of);
    }
    mem_free(before.of);
    return json;
}

json_t *move_forecast_domains(struct server *server, const struct meta_cluster_reply *map, const struct disk_id *leaving, unsigned count)
{
    if (server->cluster == NULL) {
        return json_null();
    }
    struct cluster_layout layout;
    struct error e = ERROR_INIT;
    json_t *json = cluster_layout_init(&layout, server, map, &e) == ERRC_OK ? plan_effect(&layout, leaving, count, &e) : NULL;
    cluster_layout_done(&layout);
    return json != NULL ? json : json_null();
}

void move_forecast_add(struct server *server, const struct meta_cluster_reply *map, const struct disk_id *leaving, unsigned count,
                  uint64_t bytes, json_t *json)
{
    struct server_background *background = atomic_load(&server->background);
    struct background_progress progress = { .moved_bytes_per_second_seen = 0 };
    if (background != NULL) {
        background_progress(background, &progress);
    }
    (void)json_object_set_new(json, "eta_seconds", json_eta(bytes, progress.moved_bytes_per_second_seen));
    (void)json_object_set_new(json, "failure_domains", count > 0 ? move_forecast_domains(server, map, leaving, count) : json_null());
}

/* ---- one more disk ---- */

struct leaving {
    const struct cluster_layout *layout;
    uint64_t shards, bytes;
};

/* The primary positions of the map's group that are no longer primary in the plan. */
static uint64_t places_left(const struct leaving *leaving, const struct meta_group *group)
{
    const struct layout_group *planned = cluster_layout_group(leaving->layout, group->id);
    return planned != NULL ? group->primary & ~planned->primary : 0;
}

static bool group_changes(void *data, const struct meta_group *group)
{
    return places_left(data, group) != 0;
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *sample,
                     const struct meta_tally_amount *amount)
{
    struct leaving *leaving = data;
    uint64_t places = places_left(leaving, group);
    (void)up;
    for (unsigned i = 0; i < (unsigned)sample->code.k + sample->code.m; i++) {
        if ((places >> sample->position[i] & 1) != 0 && (sample->missing >> i & 1) == 0) {
            leaving->shards += amount->extents;
            leaving->bytes += amount->shard_bytes;
        }
    }
}

static enum errc arrival_describe(struct server *server, struct cluster_layout *layout, json_t *json, struct error *e)
{
    struct leaving leaving = { .layout = layout };
    const struct strength_survey survey = { .map = layout->map, .wants_group = group_changes, .see = on_tally, .data = &leaving };
    cluster_layout_weigh(layout, server);
    json_t *effect = plan_effect(layout, NULL, 0, e);
    enum errc rc = effect != NULL ? strength_tally(server, &survey, e) : e->code;
    if (rc == ERRC_OK) {
        json_number_set(json, "shards_to_move", leaving.shards);
        json_number_set(json, "bytes_to_move", leaving.bytes);
        move_forecast_add(server, layout->map, NULL, 0, leaving.bytes, json);
        (void)json_object_set(json, "failure_domains", server->cluster != NULL ? effect : json_null());
    }
    json_decref(effect);
    return rc;
}

enum errc move_forecast_arrival(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk, json_t *json,
                                struct error *e)
{
    struct cluster_layout layout;
    enum errc rc = cluster_layout_init(&layout, server, map, e);
    if (rc == ERRC_OK) {
        cluster_layout_disk_add(&layout, server, disk);
        rc = arrival_describe(server, &layout, json, e);
    }
    cluster_layout_done(&layout);
    return rc;
}
