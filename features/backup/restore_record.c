#include "features/backup/restore_record.h"

#include "features/service/json_set.h"

#include <string.h>

int backup_point_compare(struct backup_point a, struct backup_point b)
{
    if (a.term != b.term) {
        return a.term < b.term ? -1 : 1;
    }
    return (a.index > b.index) - (a.index < b.index);
}

bool restore_record_covers(const struct restore_record *record, struct backup_point point)
{
    for (unsigned i = 0; i < record->origin_count; i++) {
        if (terms_share_history(record->origins[i].term, point.term) && backup_point_compare(point, record->origins[i]) <= 0) {
            return true;
        }
    }
    return false;
}

void restore_record_add(struct restore_record *record, struct restore_origin origin)
{
    if (record->origin_count == RESTORE_ORIGINS_MAX) {
        memmove(record->origins, record->origins + 1, --record->origin_count * sizeof(*record->origins));
    }
    record->origins[record->origin_count++] = origin.point;
    if (record->needs_review) { /* the earlier gap is still to be reviewed */
        const bool is_unknown = record->gap_ms == RESTORE_GAP_UNKNOWN || origin.gap_ms == RESTORE_GAP_UNKNOWN;
        record->gap_ms = is_unknown ? RESTORE_GAP_UNKNOWN : record->gap_ms + origin.gap_ms;
        return;
    }
    record->moment_ms = origin.point.wall_ms;
    record->gap_ms = origin.gap_ms;
    record->needs_review = origin.gap_ms > REVIEW_GAP_MS;
}

static uint64_t number_get(const json_t *json, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json, name));
}

struct restore_record restore_record_parse(const json_t *json)
{
    const json_t *origins = json_object_get(json, "origins");
    struct restore_record record = { .moment_ms = number_get(json, "moment_ms"),
                                     .gap_ms = json_object_get(json, "gap_ms") != NULL ? number_get(json, "gap_ms") : RESTORE_GAP_UNKNOWN,
                                     .needs_review = json_is_true(json_object_get(json, "needs_review")) };
    for (; record.origin_count < RESTORE_ORIGINS_MAX && record.origin_count < json_array_size(origins); record.origin_count++) {
        const json_t *origin = json_array_get(origins, record.origin_count);
        record.origins[record.origin_count] =
            (struct backup_point){ .index = number_get(origin, "index"), .term = number_get(origin, "term") };
    }
    return record;
}

json_t *restore_record_json(const struct restore_record *record)
{
    json_t *origins = json_array(), *json = json_pack("{s:o,s:b}", "origins", origins, "needs_review", record->needs_review);
    for (unsigned i = 0; i < record->origin_count; i++) {
        (void)json_array_append_new(
            origins, json_pack("{s:I,s:I}", "term", (json_int_t)record->origins[i].term, "index", (json_int_t)record->origins[i].index));
    }
    json_number_set(json, "moment_ms", record->moment_ms);
    if (record->gap_ms != RESTORE_GAP_UNKNOWN) {
        json_number_set(json, "gap_ms", record->gap_ms);
    }
    return json;
}
