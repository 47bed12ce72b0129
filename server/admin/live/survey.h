/*
 * survey - an admin command that puts one question to all gateways, and merges their answers.
 *
 * The command repeats on a timer until everybody has answered or the time is up, so the admin thread serves others meanwhile.
 * A cursor, in the parameter `after`, is a JSON object with a position for each process.
 */
#ifndef SERVER_ADMIN_LIVE_SURVEY_H
#define SERVER_ADMIN_LIVE_SURVEY_H

#include "common/base/error.h"
#include "features/service/admin_query.h"

struct survey_question {
    json_t *params;    /* of the admin request */
    json_t *position;  /* this process's part of the cursor, or NULL. It comes from the client */
    uint64_t asked_ms; /* by the leader's clock */
    size_t bytes_max;  /* this process's share of the response, which one item may exceed */
};

struct survey_result {
    uint64_t asked_ms;
    json_t *cursor;  /* as it was received, or NULL */
    json_t *answers; /* each also has the name of its process as "node", and its key in cursors as "member" */
};

struct survey_topic {
    const char *name;
    bool asks_voters;
    bool is_finite; /* a process that is missing from the cursor has finished, and is not asked again */
    /* In each process, on the thread `survey`. Returns an object, or NULL with an error. */
    json_t *(*answer)(struct server *server, const struct survey_question *question, struct error *e);
    /* At the leader. Returns the response, to which "silent" is added. */
    json_t *(*merge)(const struct admin_query *query, const struct survey_result *result);
};

unsigned survey_run(const struct survey_topic *topic, const struct admin_query *query, json_t **ret_json, struct error *e);

json_t *survey_cursor_text(struct server *server, const json_t *cursor);
/* The reverse. NULL if the text is malformed, or names a long cursor that this process does not keep. */
json_t *survey_cursor_read(struct server *server, const char *after);
const char *survey_text(const json_t *json, const char *name); /* NULL if it is missing */
uint64_t survey_number(const json_t *json, const char *name);  /* 0 if it is missing */
uint64_t survey_available_bytes(const json_t *disk);           /* of a disk of the status: common/base/disk_space.h */
/* A parameter from 1 to `most`, or the fallback if it is missing. Returns 0 for anything else. */
uint64_t survey_count_param(const json_t *params, const char *name, uint64_t fallback, uint64_t most);

#endif
