/* The traces of all gateways as one. A gateway's position is its instance and the number of its last line. */
#include "server/admin/admin_routes.h"
#include "server/admin/live/survey_topics.h"
#include "server/metrics/trace.h"
#include "server/server.h"

static enum errc filter_read(const json_t *params, struct trace_filter *ret, struct error *e)
{
    *ret = (struct trace_filter){ survey_text(params, "bucket"), survey_text(params, "status") };
    if (ret->status != NULL && !trace_status_valid(ret->status)) {
        return error_set(e, ERRC_INVALID, "a status must be three digits, or one digit and xx: 404, 5xx");
    }
    return ERRC_OK;
}

static json_t *lines_answer(struct server *server, const struct survey_question *question, struct error *e)
{
    struct trace_filter filter;
    json_int_t instance = 0, last = 0;
    if (filter_read(question->params, &filter, e) != ERRC_OK) {
        return NULL;
    }
    const bool has_position = json_unpack(question->position, "[II]", &instance, &last) == 0;
    const bool has_restarted = (uint64_t)instance != trace_instance(server->s3.trace);
    return trace_answer_within(server->s3.trace, has_position, has_restarted ? 0 : (uint64_t)last, &filter, question->bytes_max);
}

/* Returns the lines of both by time, and keeps the order within each. Takes `before`. */
static json_t *lines_interleave(json_t *before, const json_t *answer)
{
    json_t *merged = json_array(), *line;
    size_t index, at = 0;
    json_array_foreach(json_object_get(answer, "lines"), index, line)
    {
        while (at < json_array_size(before) && survey_number(json_array_get(before, at), "time_ms") <= survey_number(line, "time_ms")) {
            (void)json_array_append(merged, json_array_get(before, at++));
        }
        (void)json_object_set(line, "node", json_object_get(answer, "node"));
        (void)json_array_append(merged, line);
    }
    while (at < json_array_size(before)) {
        (void)json_array_append(merged, json_array_get(before, at++));
    }
    json_decref(before);
    return merged;
}

/* A silent gateway keeps its position, so that its lines are delivered or counted as dropped when it returns. */
static json_t *lines_merge(const struct admin_query *query, const struct survey_result *result)
{
    json_t *cursor = result->cursor != NULL ? json_copy(result->cursor) : json_object();
    json_t *lines = json_array(), *answer;
    uint64_t dropped = 0;
    bool has_more = false;
    size_t index;
    json_array_foreach(result->answers, index, answer)
    {
        lines = lines_interleave(lines, answer);
        dropped += survey_number(answer, "dropped");
        has_more = has_more || json_is_true(json_object_get(answer, "more"));
        (void)json_object_set_new(cursor, survey_text(answer, "member"),
                                  json_pack("[OO]", json_object_get(answer, "instance"), json_object_get(answer, "last")));
    }
    json_t *response = json_pack("{s:o,s:b,s:I,s:o}", "cursor", survey_cursor_text(query->server, cursor), "more", has_more, "dropped",
                                 (json_int_t)dropped, "lines", lines);
    json_decref(cursor);
    return response;
}

const struct survey_topic trace_topic = { .name = "trace", .answer = lines_answer, .merge = lines_merge };

unsigned admin_trace_all(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct trace_filter filter;
    return filter_read(query->params, &filter, e) == ERRC_OK ? survey_run(&trace_topic, query, ret_json, e) : 400;
}
