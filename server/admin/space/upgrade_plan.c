#include "server/admin/space/upgrade_plan.h"

#include "common/base/amount_text.h"
#include "common/base/mem.h"
#include "features/jobs/upgrade_job.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/request/disk_room.h"
#include "server/admin/space/disk_survey.h"
#include "server/admin/space/weak_schemes.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/scheme_room.h"
#include "server/server.h"

#include <sys/param.h>

#define PAGE_ROWS 250

/* The estimate of the time assumes hard disks that also serve clients. */
#define DISK_BYTES_PER_S 20000000
#define ROWS_PER_S       300
#define START_S          5

struct planning {
    struct server *server;
    const struct census *census;
    const json_t *names;
    struct layout_class standard;
    json_t *jobs;        /* from a bucket's name to the number of its unfinished upgrade */
    uint64_t weak_bytes; /* weak_schemes_data_bytes() */
    struct upgrade_plan *plan;
    struct error *e;
};

static struct scheme scheme_of(struct layout_class class)
{
    return (struct scheme){ class.k, class.m };
}

static enum errc jobs_find(struct planning *planning)
{
    META_CALL(call);
    struct job_rows job = { .number = 0 };
    do {
        const struct meta_query query = job_rows_query(job.number, PAGE_ROWS);
        const enum errc rc = meta_call_query(&planning->server->context, &call, &query, planning->e);
        if (rc != ERRC_OK) {
            return rc;
        }
        for (uint32_t at = 0; job_rows_next(&call.op.jobs, &at, &job);) {
            if (job.status == ERRC_OK && job.head.kind == JOB_UPGRADE && job.head.state < JOB_DONE) {
                const struct slice name = job.head.source.bucket;
                (void)json_object_setn_new(planning->jobs, (const char *)name.data, name.len, json_integer((json_int_t)job.number));
            }
        }
    } while (call.op.jobs.truncated);
    return ERRC_OK;
}

/* ---- buckets ---- */

static struct scheme target_of(const struct meta_space_sum *sum, struct layout_class to)
{
    return (struct scheme){ sum->kind.is_small ? 1 : to.k, to.m };
}

static bool is_converted(const struct meta_space_sum *sum, struct layout_class to)
{
    return !sum->kind.has_own_class && sum->data_bytes > 0 &&
           upgrade_changes((struct scheme){ sum->kind.class_k, sum->kind.class_m }, target_of(sum, to));
}

/* The operator may have given the bucket a class for new objects only. Then older ones change only on request, or to gain parity. */
static bool has_data_to_convert(const struct planning *planning, const struct meta_bucket *bucket, struct layout_class to, bool is_named)
{
    const struct census_bucket counted = census_bucket_find(planning->census, bucket->id);
    for (size_t i = 0; i < counted.row_count; i++) {
        const struct meta_space_sum *sum = &planning->census->rows[counted.first_row + i].sum;
        if (is_converted(sum, to) && (is_named || !bucket->has_own_medium || sum->kind.class_m < to.m)) {
            return true;
        }
    }
    return counted.is_sampled && to.m > 0 && (is_named || planning->weak_bytes > 0); /* a sample can miss a few objects */
}

static void bucket_consider(struct planning *planning, const struct meta_bucket *bucket)
{
    struct upgrade_plan *plan = planning->plan;
    struct bucket_upgrade upgrade = { .id = bucket->id, .from = { bucket->class_k, bucket->class_m, bucket->class_medium } };
    memcpy(upgrade.name, bucket->name.data, MIN(bucket->name.len, BUCKET_NAME_BYTES_MAX));
    const bool is_named = json_object_get(planning->names, upgrade.name) != NULL;
    const bool switches = !bucket->has_own_medium && upgrade_changes(scheme_of(upgrade.from), scheme_of(planning->standard));
    upgrade.version_bytes = bucket->bytes;
    upgrade.is_requested = is_named || json_object_size(planning->names) == 0;
    upgrade.to = switches && upgrade.is_requested ? planning->standard : upgrade.from;
    if (!switches || !upgrade.is_requested) { /* a job does not return to the keys that it has passed */
        upgrade.job = (uint64_t)json_integer_value(json_object_get(planning->jobs, upgrade.name));
    }
    const bool has_work = upgrade.is_requested && (switches || has_data_to_convert(planning, bucket, upgrade.to, is_named));
    if (!has_work && upgrade.job == 0) {
        return;
    }
    if (meta_bucket_is_migrating(bucket) || plan->count == UPGRADE_BUCKETS_MAX) {
        plan->omitted_count++;
        return;
    }
    plan->buckets[plan->count++] = upgrade;
}

static enum errc buckets_choose(struct planning *planning)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE_ROWS);
    while (meta_pages_next(&planning->server->context, &pages, planning->e)) {
        for (uint32_t i = 0; i < pages.call.op.buckets.count; i++) {
            bucket_consider(planning, &pages.call.op.buckets.buckets[i]);
        }
    }
    return pages.status;
}

/* ---- sizes ---- */

/* A shared extent is converted as a whole. This is the most that versions outside the plan can add to it. */
static uint64_t outside_shared_bytes(const struct planning *planning)
{
    const struct census *census = planning->census;
    uint64_t bytes = 0;
    for (size_t i = 0; i < census->row_count; i++) {
        bytes += census->rows[i].sum.shared_bytes;
    }
    for (unsigned i = 0; i < planning->plan->count; i++) {
        const struct census_bucket counted = census_bucket_find(census, planning->plan->buckets[i].id);
        for (size_t row = 0; row < counted.row_count; row++) {
            bytes -= census->rows[counted.first_row + row].sum.shared_bytes;
        }
    }
    return bytes;
}

static void bucket_measure(const struct census *census, struct bucket_upgrade *upgrade, uint64_t *outside_bytes)
{
    const struct census_bucket counted = census_bucket_find(census, upgrade->id);
    upgrade->rows = counted.rows;
    for (size_t i = 0; i < counted.row_count; i++) {
        const struct meta_space_sum *sum = &census->rows[counted.first_row + i].sum;
        if (!is_converted(sum, upgrade->to)) {
            continue;
        }
        const struct scheme to = target_of(sum, upgrade->to);
        const uint64_t foreign_bytes = MIN(sum->foreign_bytes, *outside_bytes), data_bytes = sum->data_bytes + foreign_bytes;
        *outside_bytes -= foreign_bytes;
        upgrade->before_bytes += data_bytes + (uint64_t)((double)data_bytes * (double)sum->parity_bytes / (double)sum->data_bytes);
        upgrade->after_bytes += data_bytes + data_bytes / to.k * to.m;
    }
}

/* Inline objects are packed once the bucket has several data shards. They are at most the bytes that the census found in no extent. */
static uint64_t new_pack_bytes(const struct planning *planning, const struct bucket_upgrade *upgrade)
{
    if (upgrade->from.k > 1 || upgrade->to.k == 1) {
        return 0;
    }
    const struct census_bucket counted = census_bucket_find(planning->census, upgrade->id);
    uint64_t bytes = upgrade->version_bytes;
    for (size_t i = 0; i < counted.row_count; i++) {
        const struct census_row *row = &planning->census->rows[counted.first_row + i];
        if (row->holder != META_SPACE_UPLOADS) {
            bytes -= MIN(bytes, row->sum.data_bytes + row->sum.foreign_bytes - row->sum.dead_bytes);
        }
    }
    bytes = MIN(bytes, counted.rows * planning->server->store.config.inline_bytes_max);
    return bytes + bytes / upgrade->to.k * upgrade->to.m;
}

static void sizes_add(struct planning *planning, unsigned disk_count)
{
    struct upgrade_plan *plan = planning->plan;
    uint64_t outside_bytes = outside_shared_bytes(planning), rows = 0;
    for (unsigned i = 0; i < plan->count; i++) {
        bucket_measure(planning->census, &plan->buckets[i], &outside_bytes);
        plan->buckets[i].after_bytes += new_pack_bytes(planning, &plan->buckets[i]);
        plan->before_bytes += plan->buckets[i].before_bytes;
        plan->after_bytes += plan->buckets[i].after_bytes;
        rows += plan->buckets[i].rows;
    }
    const uint64_t moved_bytes = plan->before_bytes + 2 * plan->after_bytes; /* new shards are read back */
    plan->eta_s = START_S + rows / ROWS_PER_S + moved_bytes / DISK_BYTES_PER_S / MAX(1, disk_count);
}

/* ---- room ---- */

static bool reaches(const struct planning *planning, struct layout_class class, enum durability level)
{
    return class.m > 0 && cluster_map_goal(planning->server->map, scheme_of(class), class.medium).wanted >= level;
}

/* Each file system gets back its dead bytes and its share of the old shards. Its disks divide that room. */
static uint64_t room_of(const struct planning *planning, const struct meta_cluster_reply *map, const struct disk_survey *survey,
                        struct layout_class class)
{
    struct disk_room *rooms = mem_zalloc((survey->disks.count + 1) * sizeof(*rooms));
    uint64_t live_bytes = 1;
    size_t count = 0;
    for (uint32_t i = 0; i < survey->disks.count; i++) {
        live_bytes += ((const struct surveyed_disk *)id_table_at(&survey->disks, i))->live_bytes;
    }
    const double kept = 1 - MIN(1, (double)planning->plan->before_bytes / (double)live_bytes);
    for (uint32_t i = 0; i < survey->disks.count; i++) {
        const struct surveyed_disk *disk = id_table_at(&survey->disks, i);
        const struct surveyed_filesystem *filesystem = id_table_find(&survey->filesystems, disk->filesystem);
        const struct meta_disk *known = meta_cluster_disk(map, disk->id);
        const uint64_t own_bytes = filesystem->free_bytes + filesystem->size_bytes / DISK_ROOM_RESERVE_DIVISOR + filesystem->segment_bytes;
        const uint64_t usable_bytes = own_bytes - MIN(own_bytes, filesystem->size_bytes / 100 * DISK_LOW_PERCENT);
        const uint64_t bytes = usable_bytes - MIN(usable_bytes, (uint64_t)(kept * (double)filesystem->live_bytes));
        if (medium_fits(class.medium, known->medium) && cluster_layout_standing(planning->server, map, known) == LAYOUT_TAKES) {
            rooms[count++] = (struct disk_room){ known->node, bytes / filesystem->disk_count };
        }
    }
    const unsigned width = (unsigned)class.k + class.m;
    const uint64_t bytes = scheme_room_bytes(rooms, count, width, reaches(planning, class, DURABILITY_NODE) ? class.m : width);
    mem_free(rooms);
    return bytes;
}

/* The new shards of all buckets that may use the same disks count against the room. */
static enum errc room_check(struct planning *planning, struct layout_class class, uint64_t room_bytes)
{
    struct upgrade_plan *plan = planning->plan;
    uint64_t before_bytes = 0, after_bytes = 0;
    for (unsigned i = 0; i < plan->count; i++) {
        if (medium_fits(class.medium, plan->buckets[i].to.medium)) {
            before_bytes += plan->buckets[i].before_bytes;
            after_bytes += plan->buckets[i].after_bytes;
        }
    }
    plan->room_bytes = MAX(plan->room_bytes, room_bytes);
    /* The last extent exists twice for a moment. If the data shrinks, that may take the space that is kept for clients. */
    const uint64_t twice_bytes = MIN(before_bytes, (uint64_t)EXTENT_BYTES_MAX / class.k * (class.k + class.m));
    const bool shrinks = after_bytes < before_bytes - before_bytes / 100;
    const uint64_t peak_bytes = after_bytes + (shrinks ? 0 : twice_bytes);
    if (peak_bytes <= room_bytes) {
        return ERRC_OK;
    }
    char before[AMOUNT_TEXT_BYTES], after[AMOUNT_TEXT_BYTES], peak[AMOUNT_TEXT_BYTES], room[AMOUNT_TEXT_BYTES];
    return error_set(planning->e, ERRC_CONFLICT,
                     "the data would not fit: it takes %s now, %s in %u+%u and up to %s meanwhile, and the disks have room for %s in "
                     "that scheme. Add disks, name fewer buckets, or see 'cairn space'",
                     amount_text_size(before_bytes, before), amount_text_size(after_bytes, after), class.k, class.m,
                     amount_text_size(peak_bytes, peak), amount_text_size(room_bytes, room));
}

static enum errc class_check(struct planning *planning, const struct meta_cluster_reply *map, const struct disk_survey *survey,
                             struct layout_class class)
{
    static const struct extent_id any;
    const uint8_t width = (uint8_t)(class.k + class.m);
    const uint64_t room_bytes = room_of(planning, map, survey, class);
    struct cluster_map_placement placed;
    const enum errc rc = cluster_map_place(planning->server->map, any, class.k, class.m, width, class.medium, NULL, 0, &placed);
    const bool has_disks = rc == ERRC_OK && !placed.smaller;
    if ((room_bytes > 0 || has_disks) && room_check(planning, class, room_bytes) != ERRC_OK) {
        return ERRC_CONFLICT;
    }
    if (!has_disks) {
        return error_set(planning->e, ERRC_CONFLICT,
                         "%u+%u needs %u disks that are online and not full, on enough machines: see 'cairn disk list' and "
                         "'cairn rebalance status'",
                         class.k, class.m, width);
    }
    return ERRC_OK;
}

/* Finds a scheme that the upgrade replaces and that survives a machine. The census does not know the media, so any counts. */
static bool safe_source_find(const struct planning *planning, const struct bucket_upgrade *upgrade, enum durability level,
                             struct layout_class *ret)
{
    const struct census_bucket counted = census_bucket_find(planning->census, upgrade->id);
    for (size_t i = 0; i < counted.row_count; i++) {
        const struct meta_space_sum *sum = &planning->census->rows[counted.first_row + i].sum;
        for (unsigned medium = 0; medium < MEDIUM_COUNT; medium++) {
            *ret = (struct layout_class){ sum->kind.class_k, sum->kind.class_m, (uint8_t)medium };
            if (is_converted(sum, upgrade->to) && reaches(planning, *ret, level)) {
                return true;
            }
        }
    }
    *ret = upgrade->from;
    return reaches(planning, *ret, level);
}

static enum errc plan_check(struct planning *planning, const struct meta_cluster_reply *map, const struct disk_survey *survey)
{
    struct code_set checked = { .count = 0 };
    for (unsigned i = 0; i < planning->plan->count; i++) {
        const struct bucket_upgrade *upgrade = &planning->plan->buckets[i];
        struct layout_class safe;
        const enum durability level = reaches(planning, upgrade->to, DURABILITY_NODE) ? DURABILITY_ZONE : DURABILITY_NODE;
        if (!reaches(planning, upgrade->to, level) && safe_source_find(planning, upgrade, level, &safe)) {
            return error_set(planning->e, ERRC_CONFLICT, "the bucket %s survives the loss of a %s in %u+%u, and would not in %u+%u",
                             upgrade->name, level == DURABILITY_ZONE ? "zone" : "machine", safe.k, safe.m, upgrade->to.k, upgrade->to.m);
        }
        const enum errc rc = code_set_add(&checked, upgrade->to) ? class_check(planning, map, survey, upgrade->to) : ERRC_OK;
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

enum errc upgrade_plan_make(struct server *server, const struct census *census, const json_t *names, struct upgrade_plan *ret,
                            struct error *e)
{
    json_auto_t *jobs = json_object();
    struct planning planning = { .server = server, .census = census, .names = names, .jobs = jobs, .plan = ret, .e = e };
    struct disk_survey survey;
    META_CALL(map);
    if (class_code_standard(server, &planning.standard, e) != ERRC_OK || meta_call_map(&server->context, &map, e) != ERRC_OK) {
        return e->code;
    }
    planning.weak_bytes = weak_schemes_data_bytes(server, &map.op.cluster, planning.standard);
    if (jobs_find(&planning) != ERRC_OK || buckets_choose(&planning) != ERRC_OK) {
        return e->code;
    }
    if (disk_survey_take(server, &map.op.cluster, &survey, e) != ERRC_OK) {
        return e->code;
    }
    sizes_add(&planning, survey.disks.count);
    const enum errc rc = plan_check(&planning, &map.op.cluster, &survey);
    disk_survey_free(&survey);
    return rc;
}
