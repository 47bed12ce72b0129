/* The recent requests, errors and bytes of all gateways together. */
#include "server/admin/admin_routes.h"
#include "server/admin/live/survey_topics.h"
#include "server/metrics/traffic_history.h"
#include "server/server.h"

#define STEP_SECONDS    2
#define DEFAULT_SECONDS 300
#define SAMPLING_MS     200 /* after the end of a step, gateways get this long to record it */
_Static_assert(STEP_SECONDS * 1000 == TRAFFIC_STEP_MS, "a point is one step");

static size_t steps_wanted(const json_t *params)
{
    return survey_count_param(params, "seconds", DEFAULT_SECONDS, (uint64_t)TRAFFIC_STEPS_MAX * STEP_SECONDS) / STEP_SECONDS;
}

static uint64_t newest_ms(uint64_t asked_ms)
{
    return (asked_ms - SAMPLING_MS) / TRAFFIC_STEP_MS * TRAFFIC_STEP_MS;
}

/* "counts" has TRAFFIC_COUNTS numbers for each step, newest first. */
static json_t *traffic_answer(struct server *server, const struct survey_question *question, struct error *e)
{
    struct traffic_step steps[TRAFFIC_STEPS_MAX];
    struct gateway_stats stats;
    const size_t count = traffic_history_read(server->s3.traffic, newest_ms(question->asked_ms), steps);
    const size_t wanted = steps_wanted(question->params);
    json_t *counts = json_array();
    (void)e;
    for (size_t age = 0; age < count && age < wanted; age++) {
        for (unsigned i = 0; i < TRAFFIC_COUNTS; i++) {
            (void)json_array_append_new(counts, json_integer((json_int_t)steps[age].counts[i]));
        }
    }
    gateway_stats(server->s3.gateway, &stats);
    return json_pack("{s:I,s:o}", "active", (json_int_t)stats.active, "counts", counts);
}

static json_t *point_json(const struct survey_result *result, size_t age)
{
    static const char *const names[TRAFFIC_COUNTS] = { "requests", "client_errors", "server_errors", "received_bytes", "sent_bytes" };
    json_t *point = json_pack("{s:I}", "time_ms", (json_int_t)(newest_ms(result->asked_ms) - age * TRAFFIC_STEP_MS));
    for (unsigned i = 0; i < TRAFFIC_COUNTS; i++) {
        double sum = 0;
        size_t index;
        json_t *answer;
        json_array_foreach(result->answers, index, answer)
        {
            sum += json_number_value(json_array_get(json_object_get(answer, "counts"), age * TRAFFIC_COUNTS + i));
        }
        (void)json_object_set_new(point, names[i], json_real(sum / STEP_SECONDS));
    }
    return point;
}

static json_t *traffic_merge(const struct admin_query *query, const struct survey_result *result)
{
    json_t *points = json_array(), *answer;
    size_t index, longest = 0;
    uint64_t active = 0;
    json_array_foreach(result->answers, index, answer)
    {
        const size_t count = json_array_size(json_object_get(answer, "counts")) / TRAFFIC_COUNTS;
        longest = count > longest ? count : longest;
        active += survey_number(answer, "active");
    }
    for (size_t age = steps_wanted(query->params); age-- > 0;) {
        if (age < longest) {
            (void)json_array_append_new(points, point_json(result, age));
        }
    }
    return json_pack("{s:i,s:I,s:I,s:o}", "step_seconds", STEP_SECONDS, "gateways", (json_int_t)json_array_size(result->answers), "active",
                     (json_int_t)active, "points", points);
}

const struct survey_topic traffic_topic = { .name = "traffic", .answer = traffic_answer, .merge = traffic_merge };

unsigned admin_traffic(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (steps_wanted(query->params) == 0) {
        return server_fail(e, 400, "'seconds' must be a number from 2 to 900");
    }
    return survey_run(&traffic_topic, query, ret_json, e);
}
