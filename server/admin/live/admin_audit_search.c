/*
 * A search of the audit files of all gateways and voters, newest first.
 *
 * Each process answers with marks: one before each record that it found, and one where it stopped. The leader takes the newest mark
 * until the page is full or that mark has no record, because its process may then have newer records than the others. Each process's
 * first remaining mark is its position for the next page.
 */
#include "features/service/json_set.h"
#include "features/telemetry/search/audit_scan.h"
#include "server/admin/admin_routes.h"
#include "server/admin/live/survey_topics.h"
#include "server/server.h"

#define DEFAULT_RECORDS 100
#define RECORDS_MAX     500

struct search {
    struct audit_scan scan;
    size_t limit, bytes, bytes_max;
    json_t *marks;
};

static size_t limit_of(const json_t *params)
{
    return survey_count_param(params, "limit", DEFAULT_RECORDS, RECORDS_MAX);
}

static enum errc filter_read(const json_t *params, struct audit_filter *ret, struct error *e)
{
    const char *refused = survey_text(params, "refused");
    *ret = (struct audit_filter){ .bucket = survey_text(params, "bucket"),
                                  .key = survey_text(params, "key"),
                                  .prefix = survey_text(params, "prefix"),
                                  .user = survey_text(params, "user"),
                                  .operation = survey_text(params, "operation"),
                                  .since = survey_text(params, "since"),
                                  .until = survey_text(params, "until"),
                                  .refused = refused != NULL && strcmp(refused, "true") == 0 };
    if (refused != NULL && !ret->refused && strcmp(refused, "false") != 0) {
        return error_set(e, ERRC_INVALID, "'refused' must be true or false");
    }
    if (!audit_filter_has_valid_times(ret)) {
        return error_set(e, ERRC_INVALID, "'since' and 'until' must be times in UTC, such as 2026-11-23 or 2026-11-23T03:20:00Z");
    }
    return limit_of(params) > 0 ? ERRC_OK : error_set(e, ERRC_INVALID, "'limit' must be a number from 1 to %d", RECORDS_MAX);
}

/* ---- in each process ---- */

static void mark_add(struct search *search, json_t *record)
{
    const struct audit_scan *scan = &search->scan;
    json_t *position = scan->is_finished ? NULL : json_pack("[II]", (json_int_t)scan->inode, (json_int_t)scan->offset);
    json_t *mark = json_pack("{s:s,s:o*,s:O*}", "time", scan->reached, "position", position, "record", record);
    json_number_set(mark, "lost", scan->lost_count);
    json_number_set(mark, "unreadable", scan->unreadable_count);
    json_number_set(mark, "skipped_files", scan->skipped_file_count);
    (void)json_array_append_new(search->marks, mark);
}

static bool on_found(struct audit_scan *scan, json_t *record, size_t bytes)
{
    struct search *search = container_of(scan, struct search, scan);
    mark_add(search, record);
    search->bytes += bytes;
    return json_array_size(search->marks) < search->limit && search->bytes < search->bytes_max;
}

static json_t *search_answer(struct server *server, const struct survey_question *question, struct error *e)
{
    json_int_t inode = 0, offset = 0;
    if (server->options.audit_file == NULL) {
        return json_object();
    }
    if (server->options.supervision != NULL && server->voter != NULL) {
        return json_pack("{s:[{}]}", "marks"); /* the machine's gateway searches the same file */
    }
    (void)json_unpack(question->position, "[II]", &inode, &offset); /* without one, the search begins */
    struct search search = { .scan = { .found = on_found, .inode = (uint64_t)inode, .offset = (uint64_t)offset },
                             .limit = limit_of(question->params),
                             .bytes_max = question->bytes_max,
                             .marks = json_array() };
    if (filter_read(question->params, &search.scan.filter, e) != ERRC_OK ||
        audit_scan_run(&search.scan, server->options.audit_file, e) != ERRC_OK) {
        json_decref(search.marks);
        return NULL;
    }
    mark_add(&search, NULL);
    return json_pack("{s:o}", "marks", search.marks);
}

/* ---- at the leader ---- */

/* NULL: all processes have finished. */
static json_t *newest_marks(const json_t *answers)
{
    json_t *newest = NULL, *answer;
    size_t index;
    json_array_foreach(answers, index, answer)
    {
        json_t *marks = json_object_get(answer, "marks"), *mark = json_array_get(marks, 0);
        if (json_object_get(mark, "position") == NULL) {
            continue;
        }
        const char *time = audit_record_text(mark, "time");
        if (*time == '\0') {
            return marks; /* it has seen no record, so its next one may have any time */
        }
        if (newest == NULL || strcmp(time, audit_record_text(json_array_get(newest, 0), "time")) > 0) {
            newest = marks;
        }
    }
    return newest;
}

static json_t *records_take(const json_t *answers, size_t limit)
{
    json_t *records = json_array();
    while (json_array_size(records) < limit) {
        json_t *marks = newest_marks(answers), *record = json_object_get(json_array_get(marks, 0), "record");
        if (record == NULL) {
            break;
        }
        (void)json_array_append(records, record);
        (void)json_array_remove(marks, 0);
    }
    return records;
}

static void total_set(json_t *response, const json_t *answers, const char *name)
{
    uint64_t total = 0;
    size_t index;
    json_t *answer;
    json_array_foreach(answers, index, answer)
    {
        total += survey_number(json_array_get(json_object_get(answer, "marks"), 0), name);
    }
    json_number_set(response, name, total);
}

static json_t *search_merge(const struct admin_query *query, const struct survey_result *result)
{
    json_t *records = records_take(result->answers, limit_of(query->params));
    json_t *cursor = json_object(), *unaudited = json_array(), *answer;
    size_t index;
    json_array_foreach(result->answers, index, answer)
    {
        json_t *mark = json_array_get(json_object_get(answer, "marks"), 0), *position = json_object_get(mark, "position");
        if (mark == NULL) {
            (void)json_array_append(unaudited, json_object_get(answer, "node"));
        } else if (position != NULL) {
            (void)json_object_set(cursor, survey_text(answer, "member"), position);
        }
    }
    json_t *next = json_object_size(cursor) > 0 ? survey_cursor_text(query->server, cursor) : json_null();
    const size_t searched = json_array_size(result->answers) - json_array_size(unaudited);
    json_t *response =
        json_pack("{s:o,s:o,s:I,s:o}", "records", records, "next", next, "searched", (json_int_t)searched, "unaudited", unaudited);
    total_set(response, result->answers, "lost");
    total_set(response, result->answers, "unreadable");
    total_set(response, result->answers, "skipped_files");
    json_decref(cursor);
    return response;
}

const struct survey_topic audit_topic = {
    .name = "audit", .asks_voters = true, .is_finite = true, .answer = search_answer, .merge = search_merge
};

unsigned admin_audit_search(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct audit_filter filter;
    return filter_read(query->params, &filter, e) == ERRC_OK ? survey_run(&audit_topic, query, ret_json, e) : 400;
}
