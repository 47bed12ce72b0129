#include "server/admin/space/space_report.h"

#include "common/base/amount_text.h"
#include "features/backup/backup_keeper.h"
#include "features/service/json_set.h"
#include "server/admin/admin_routes.h"
#include "server/admin/space/capacity.h"
#include "server/admin/space/census_keeper.h"
#include "server/admin/space/disk_survey.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#include <sys/param.h>

#define SHARD_OVERHEAD_BYTES_MAX 5000 /* a header, and the padding of a large or rebuilt shard to a block */
#define ADVICE_SHARE             100  /* less than this fraction of the used space is not worth advice */
#define LISTED_BUCKETS_MAX       20
#define LARGEST_BUCKETS_MAX      5
#define SECOND_NS                UINT64_C(1000000000)
#define ADVICE_KEPT_NS           (30 * SECOND_NS)

enum part {
    PART_CURRENT,
    PART_OLD_VERSIONS,
    PART_UPLOADS,
    PART_RESTORED,
    PART_UNCOUNTED,
    PART_PARITY,
    PART_DELETED,
    PART_DEAD_IN_PACKS,
    PART_PARTLY_USED,
    PART_BACKUP,
    PART_DATABASES,
    PART_SHARD_HEADERS,
    PART_OPEN_SEGMENTS,
    PART_OTHER_FILES,
    PART_RESERVE,
    PART_DEAD_IN_SEGMENTS,
    PART_FREE,
    PART_COUNT,
};

static const struct part_text {
    const char *id, *group, *label;
    const char *subject, *remedy; /* of the advice, for a part that can be freed */
} texts[PART_COUNT] = {
    [PART_CURRENT] = { "current", "current", .label = "Current objects" },
    [PART_OLD_VERSIONS] = { "old_versions", "old_versions", "Old versions", "Old versions",
                            "They may be the only copies of deleted files. A rule can expire those that are not locked: see "
                            "'cairn lifecycle add'." },
    [PART_UPLOADS] = { "uploads", "uploads", "Unfinished uploads", "Unfinished uploads",
                       "Abort the abandoned ones with a rule: see 'cairn lifecycle add'." },
    [PART_RESTORED] = { "restored", "current", "Restored copies of archived objects", "Restored copies of archived objects",
                        "They are freed when their restores expire." },
    [PART_UNCOUNTED] = { "uncounted", "current", .label = "Objects that are still being counted" },
    [PART_PARITY] = { "parity", "parity", .label = "Parity" },
    [PART_DELETED] = { "deleted", "waiting", "Waiting to be freed: deleted or moved", "Deleted or moved shards",
                       "They are freed once older downloads have ended, if their disks are online and repair is not paused. "
                       "An emptied packed extent also waits while a backup needs it." },
    [PART_DEAD_IN_PACKS] = { "dead_in_packs", "waiting", "Waiting to be freed: in packed extents", "Deleted small objects",
                             "A packed extent is freed once half of its objects are deleted." },
    [PART_PARTLY_USED] = { "partly_used", "waiting", "Waiting to be freed: partly used extents", "The unused parts of extents",
                           "Free them with 'cairn batch repack', which also starts by itself when space is short." },
    [PART_BACKUP] = { "metadata_backup", "metadata", .label = "Backup of the metadata" },
    [PART_DATABASES] = { "databases", "metadata", .label = "Metadata, indexes and inline objects" },
    [PART_SHARD_HEADERS] = { "shard_headers", "metadata", .label = "Shard headers and padding" },
    [PART_OPEN_SEGMENTS] = { "open_segments", "reserve", .label = "Allocated ahead in segment files" },
    [PART_OTHER_FILES] = { "other_files", "other_files", "Other files and file system overhead",
                           "Other files and the file systems' overhead", "Remove what other programs store there." },
    [PART_RESERVE] = { "reserve", "reserve", .label = "Reserve" },
    [PART_DEAD_IN_SEGMENTS] = { "dead_in_segments", "free", .label = "Free: reclaimed when new data needs it" },
    [PART_FREE] = { "free", "free", .label = "Free" },
};

struct part_size {
    uint64_t bytes;
    uint64_t freeable_bytes; /* with parity, and without what other versions share */
    uint64_t top_bucket, top_bucket_bytes;
};

struct report {
    struct server *server;
    struct disk_survey survey;
    struct census_view view;
    uint64_t size_bytes, used_bytes, system_reserve_bytes;
    uint64_t shard_count, live_bytes;
    uint64_t tallied_data_bytes, tallied_parity_bytes; /* on the surveyed disks */
    struct part_size parts[PART_COUNT];
    json_t *partly_used; /* the buckets with the most of that part, the largest first */
    json_t *largest_buckets, *capacity;
    struct {
        uint64_t original_bytes, stored_bytes; /* without parity */
        uint64_t saved_bytes;                  /* with parity */
    } compression;                             /* it is no part: what it saves is not on the disks */
};

/* ---- measuring ---- */

static void freeable_add(struct report *report, enum part part, uint64_t bytes)
{
    report->parts[part].bytes += bytes;
    report->parts[part].freeable_bytes += bytes;
}

static void disks_add(struct report *report)
{
    for (uint32_t i = 0; i < report->survey.disks.count; i++) {
        const struct surveyed_disk *disk = id_table_at(&report->survey.disks, i);
        report->shard_count += disk->shard_count;
        report->live_bytes += disk->live_bytes;
        report->parts[PART_OPEN_SEGMENTS].bytes += disk->open_bytes;
        report->parts[PART_DEAD_IN_SEGMENTS].bytes += disk->dead_bytes;
    }
    for (uint32_t i = 0; i < report->survey.filesystems.count; i++) {
        const struct surveyed_filesystem *filesystem = id_table_at(&report->survey.filesystems, i);
        const uint64_t own_bytes = filesystem->database_bytes + filesystem->segment_bytes;
        report->size_bytes += filesystem->size_bytes;
        report->used_bytes += filesystem->used_bytes;
        report->system_reserve_bytes += filesystem->system_reserve_bytes;
        report->parts[PART_DATABASES].bytes += filesystem->database_bytes;
        report->parts[PART_FREE].bytes += filesystem->free_bytes;
        report->parts[PART_RESERVE].bytes += filesystem->size_bytes - filesystem->used_bytes - filesystem->free_bytes;
        freeable_add(report, PART_OTHER_FILES, filesystem->used_bytes - MIN(filesystem->used_bytes, own_bytes));
    }
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *sample,
                     const struct meta_tally_amount *amount)
{
    struct report *report = data;
    const unsigned width = (unsigned)sample->code.k + sample->code.m;
    (void)up;
    for (unsigned i = 0; i < width; i++) {
        if ((sample->missing >> i & 1) == 0 && id_table_find(&report->survey.disks, group->disks[sample->position[i]].bytes) != NULL) {
            report->tallied_data_bytes += amount->shard_bytes * sample->code.k / width;
            report->tallied_parity_bytes += amount->shard_bytes * sample->code.m / width;
        }
    }
}

static void row_add(struct report *report, const struct census_row *row, double data_scale, double parity_scale)
{
    static const enum part parts[] = { [META_SPACE_CURRENT] = PART_CURRENT,
                                       [META_SPACE_NONCURRENT] = PART_OLD_VERSIONS,
                                       [META_SPACE_UPLOADS] = PART_UPLOADS,
                                       [META_SPACE_RESTORED] = PART_RESTORED };
    const struct meta_space_sum *sum = &row->sum;
    struct part_size *part = &report->parts[parts[row->holder]];
    const double data_bytes = data_scale * (double)sum->data_bytes, parity_bytes = parity_scale * (double)sum->parity_bytes;
    const double dead = (double)sum->dead_bytes / (double)sum->data_bytes, shared = (double)sum->shared_bytes / (double)sum->data_bytes;
    const uint64_t freeable_bytes = (uint64_t)((data_bytes + parity_bytes) * MAX(0, 1 - dead - shared));
    part->bytes += (uint64_t)(data_bytes * (1 - dead));
    part->freeable_bytes += freeable_bytes;
    report->parts[PART_PARITY].bytes += (uint64_t)(parity_bytes * (1 - dead));
    freeable_add(report, PART_DEAD_IN_PACKS, (uint64_t)((data_bytes + parity_bytes) * dead));
    if (freeable_bytes > part->top_bucket_bytes) {
        part->top_bucket = row->bucket_id;
        part->top_bucket_bytes = freeable_bytes;
    }
}

static uint64_t part_take(struct part_size *part, double bytes)
{
    const uint64_t taken_bytes = MIN(part->bytes, (uint64_t)bytes);
    part->bytes -= taken_bytes;
    return taken_bytes;
}

/* The list is ordered by "bytes", the largest first. */
static void ordered_insert(json_t *list, json_t *item)
{
    size_t at = 0;
    while (at < json_array_size(list) && survey_number(json_array_get(list, at), "bytes") >= survey_number(item, "bytes")) {
        at++;
    }
    (void)json_array_insert_new(list, at, item);
}

/* The rows have counted these bytes with the versions that hold them. */
static void partly_used_add(struct report *report, const struct census_bucket *bucket, double data_scale, double parity_scale)
{
    struct part_size *part = &report->parts[PART_PARTLY_USED];
    uint64_t bytes = 0;
    for (unsigned holder = META_SPACE_CURRENT; holder <= META_SPACE_NONCURRENT; holder++) {
        const struct meta_space_unused *unused = &bucket->unused[holder];
        bytes += part_take(&report->parts[holder == META_SPACE_CURRENT ? PART_CURRENT : PART_OLD_VERSIONS],
                           data_scale * (double)unused->data_bytes);
        bytes += part_take(&report->parts[PART_PARITY], parity_scale * (double)unused->parity_bytes);
    }
    if (bytes == 0) {
        return;
    }
    freeable_add(report, PART_PARTLY_USED, bytes);
    if (bytes > part->top_bucket_bytes) {
        part->top_bucket = bucket->id;
        part->top_bucket_bytes = bytes;
    }
    ordered_insert(report->partly_used, json_pack("{s:s,s:I}", "bucket", bucket->name, "bytes", (json_int_t)bytes));
    (void)json_array_remove(report->partly_used, LISTED_BUCKETS_MAX); /* it fails while the list is shorter */
}

static void compression_add(struct report *report, const struct meta_space_sum *sum, double scale)
{
    const double with_parity = (double)(sum->data_bytes + sum->parity_bytes) / (double)sum->data_bytes;
    report->compression.original_bytes += (uint64_t)(scale * (double)(sum->compressed_bytes + sum->saved_bytes));
    report->compression.stored_bytes += (uint64_t)(scale * (double)sum->compressed_bytes);
    report->compression.saved_bytes += (uint64_t)(scale * with_parity * (double)sum->saved_bytes);
}

static bool is_garbage(const struct census_row *row)
{
    return row->holder >= META_SPACE_DELETED;
}

static void bucket_add(struct report *report, const struct census *census, const struct census_bucket *bucket, double scale)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < bucket->row_count; i++) {
        const struct census_row *row = &census->rows[bucket->first_row + i];
        bytes += is_garbage(row) ? 0 : row->sum.data_bytes + row->sum.parity_bytes;
    }
    if (bytes > 0) {
        ordered_insert(report->largest_buckets,
                       json_pack("{s:s,s:I}", "bucket", bucket->name, "bytes", (json_int_t)(scale * (double)bytes)));
        (void)json_array_remove(report->largest_buckets, LARGEST_BUCKETS_MAX); /* it fails while the list is shorter */
    }
}

static bool is_census_exact(const struct report *report)
{
    return report->view.census != NULL && report->view.is_fresh && !report->view.census->is_sampled && report->survey.missing_count == 0;
}

/* What the disks' live shards take beyond the contents that are counted so far. */
static uint64_t surplus_bytes(const struct report *report)
{
    uint64_t contents_bytes = 0;
    for (unsigned part = PART_CURRENT; part <= PART_BACKUP; part++) {
        contents_bytes += report->parts[part].bytes;
    }
    return report->live_bytes - MIN(report->live_bytes, contents_bytes);
}

/* Unless the census is exact, it gives only the proportions, and the tallies give the amounts. */
static void census_add(struct report *report, const struct census *census)
{
    uint64_t data_bytes = 0, parity_bytes = 0, garbage_bytes = 0;
    for (size_t i = 0; i < census->row_count; i++) {
        const struct meta_space_sum *sum = &census->rows[i].sum;
        if (is_garbage(&census->rows[i])) {
            garbage_bytes += sum->data_bytes + sum->parity_bytes;
        } else {
            data_bytes += sum->data_bytes;
            parity_bytes += sum->parity_bytes;
        }
    }
    report->parts[PART_UNCOUNTED].bytes = data_bytes == 0 ? report->tallied_data_bytes : 0;
    report->parts[PART_PARITY].bytes = parity_bytes == 0 ? report->tallied_parity_bytes : 0;
    const double data_scale = is_census_exact(report) ? 1 : (double)report->tallied_data_bytes / (double)MAX(1, data_bytes);
    const double parity_scale = is_census_exact(report) ? 1 : (double)report->tallied_parity_bytes / (double)MAX(1, parity_bytes);
    for (size_t i = 0; i < census->row_count; i++) {
        if (!is_garbage(&census->rows[i]) && census->rows[i].sum.data_bytes > 0) {
            row_add(report, &census->rows[i], data_scale, parity_scale);
            compression_add(report, &census->rows[i].sum, data_scale);
        }
    }
    for (size_t i = 0; i < census->bucket_count; i++) {
        partly_used_add(report, &census->buckets[i], data_scale, parity_scale);
        bucket_add(report, census, &census->buckets[i], data_scale);
    }
    freeable_add(report, PART_DELETED, MIN(garbage_bytes, surplus_bytes(report))); /* some may have been freed since the census */
}

static enum errc capacity_add(struct report *report, const struct meta_cluster_reply *map, struct error *e)
{
    struct disk_reports reports;
    if (disk_survey_reports(report->server, &reports, e) == ERRC_OK) {
        report->capacity = capacity_json(report->server, map, &reports, e);
    }
    disk_reports_free(&reports);
    return report->capacity != NULL ? ERRC_OK : e->code;
}

static enum errc report_measure(struct report *report, struct error *e)
{
    struct server *server = report->server;
    META_CALL(map);
    if (meta_call_map(&server->context, &map, e) != ERRC_OK || census_keeper_get(server, CENSUS_ANY, &report->view, e) != ERRC_OK) {
        return e->code;
    }
    if (disk_survey_take(server, &map.op.cluster, &report->survey, e) != ERRC_OK || capacity_add(report, &map.op.cluster, e) != ERRC_OK) {
        return e->code;
    }
    const struct strength_survey tallies = {
        .map = &map.op.cluster, .see = on_tally, .data = report, .never_walks = !report->view.is_fresh
    };
    const enum errc rc = is_census_exact(report) ? ERRC_OK : strength_tally(server, &tallies, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    disks_add(report);
    report->parts[PART_BACKUP].bytes = backup_keeper_status(background_backup(atomic_load(&server->background))).disk_bytes;
    census_add(report, report->view.census != NULL ? report->view.census : &(struct census){ 0 });
    report->parts[PART_SHARD_HEADERS].bytes = MIN(surplus_bytes(report), report->shard_count * SHARD_OVERHEAD_BYTES_MAX);
    return ERRC_OK;
}

/* ---- the answer ---- */

static json_t *advice_json(const struct report *report, enum part part)
{
    const struct part_size *size = &report->parts[part];
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = size->top_bucket };
    char amount[AMOUNT_TEXT_BYTES], place[2 * BUCKET_NAME_BYTES_MAX] = "";
    struct error ignored = ERROR_INIT;
    META_CALL(call);
    if (size->top_bucket != 0 && meta_call_query(&report->server->context, &call, &query, &ignored) == ERRC_OK &&
        call.op.buckets.count == 1) {
        const struct slice name = call.op.buckets.buckets[0].name;
        (void)snprintf(place, sizeof(place), " Start with the bucket %.*s.", (int)name.len, (const char *)name.data);
    }
    json_t *text = json_sprintf("%s take %s on the disks. %s%s", texts[part].subject, amount_text_size(size->freeable_bytes, amount),
                                texts[part].remedy, place);
    return json_pack("{s:s,s:I,s:o}", "part", texts[part].id, "bytes", (json_int_t)size->freeable_bytes, "text", text);
}

/* The largest part comes first. */
static json_t *advice_list(const struct report *report)
{
    json_t *list = json_array();
    for (unsigned part = 0; part < PART_COUNT; part++) {
        const uint64_t bytes = report->parts[part].freeable_bytes;
        if (texts[part].remedy != NULL && bytes > report->used_bytes / ADVICE_SHARE) {
            ordered_insert(list, advice_json(report, part));
        }
    }
    return list;
}

static json_t *compression_json(const struct report *report)
{
    if (report->view.census == NULL) {
        return json_null();
    }
    json_t *json = json_object();
    json_number_set(json, "original_bytes", report->compression.original_bytes);
    json_number_set(json, "stored_bytes", report->compression.stored_bytes);
    json_number_set(json, "saved_bytes", report->compression.saved_bytes);
    return json;
}

static json_t *report_json(const struct report *report)
{
    const struct census *census = report->view.census;
    json_t *parts = json_array(), *age = NULL;
    json_int_t unexplained_bytes = (json_int_t)report->size_bytes;
    for (unsigned part = 0; part < PART_COUNT; part++) {
        const json_int_t bytes = (json_int_t)report->parts[part].bytes;
        unexplained_bytes -= bytes;
        (void)json_array_append_new(parts, json_pack("{s:s,s:s,s:s,s:I}", "id", texts[part].id, "group", texts[part].group, "label",
                                                     texts[part].label, "bytes", bytes));
    }
    if (census != NULL && !report->view.is_fresh) {
        age = json_integer((json_int_t)((env_now_ns(report->server->env) - census->ended_ns) / SECOND_NS));
    }
    json_t *json =
        json_pack("{s:o,s:I,s:o,s:b,s:b,s:o?}", "parts", parts, "unexplained_bytes", unexplained_bytes, "advice", advice_list(report),
                  "counting", report->view.is_counting, "sampled", census != NULL && census->is_sampled, "count_age_seconds", age);
    json_number_set(json, "size_bytes", report->size_bytes);
    json_number_set(json, "used_bytes", report->used_bytes);
    json_number_set(json, "filesystems", report->survey.filesystems.count);
    json_number_set(json, "disks", report->survey.disks.count);
    json_number_set(json, "disks_missing", report->survey.missing_count);
    (void)json_object_set_new(json, "compression", compression_json(report));
    (void)json_object_set(json, "partly_used", report->partly_used);
    (void)json_object_set(json, "largest_buckets", report->largest_buckets);
    (void)json_object_set(json, "capacity", report->capacity);
    (void)json_object_set(json, "limits", report->survey.limits);
    json_number_set(json, "system_reserve_bytes", report->system_reserve_bytes);
    return json;
}

/* NULL with an error. */
static json_t *space_report_make(struct server *server, struct error *e)
{
    json_auto_t *partly_used = json_array(), *largest_buckets = json_array();
    struct report report = { .server = server, .partly_used = partly_used, .largest_buckets = largest_buckets };
    json_t *json = report_measure(&report, e) == ERRC_OK ? report_json(&report) : NULL;
    json_decref(report.capacity);
    disk_survey_free(&report.survey);
    census_view_end(&report.view);
    return json;
}

void space_report_advise(struct server *server, json_t *status)
{
    struct kept_advice *kept = census_keeper_advice(server);
    if (env_now_ns(server->env) >= kept->expires_ns) {
        struct error ignored = ERROR_INIT;
        json_auto_t *report = space_report_make(server, &ignored);
        json_decref(kept->members);
        kept->members = json_pack("{s:O?,s:O*}", "space_advice", json_array_get(json_object_get(report, "advice"), 0), "space_limits",
                                  json_object_get(report, "limits"));
        kept->expires_ns = env_now_ns(server->env) + ADVICE_KEPT_NS;
    }
    (void)json_object_update_new(status, json_deep_copy(kept->members));
}

unsigned admin_space(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    *ret_json = space_report_make(query->server, e);
    return *ret_json != NULL ? 200 : 503;
}
