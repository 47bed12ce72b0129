#include "server/admin/live/survey_topics.h"

#include "server/admin/space/disk_survey.h"
#include "server/admin/speedtest/speedtest_agent.h"
#include "server/cluster/clone_watch.h"
#include "server/cluster/file_identity.h"
#include "server/fsck/fsck.h"
#include "server/server.h"

#include <stdlib.h>

static json_t *fsck_respond(struct server *server, const struct survey_question *question, struct error *e)
{
    if (server->proof.fsck == NULL) {
        (void)error_set(e, ERRC_UNSUPPORTED, "it is not a voter");
        return NULL;
    }
    return fsck_leader_answer(server->proof.fsck, json_is_true(json_object_get(question->params, "begin")));
}

static const struct survey_topic fsck_topic = { .name = FSCK_SURVEY_TOPIC, .asks_voters = true, .answer = fsck_respond };

static json_t *identity_respond(struct server *server, const struct survey_question *question, struct error *e)
{
    (void)question;
    if (server->cluster == NULL || server->voter == NULL) {
        (void)error_set(e, ERRC_UNSUPPORTED, "it is not a voter");
        return NULL;
    }
    return json_pack("{s:o}", "identities", file_identities_read(server));
}

static const struct survey_topic identity_topic = { .name = FILE_IDENTITY_SURVEY_TOPIC, .asks_voters = true, .answer = identity_respond };

static json_t *claims_respond(struct server *server, const struct survey_question *question, struct error *e)
{
    (void)question;
    if (server->cluster == NULL || server->voter == NULL) {
        (void)error_set(e, ERRC_UNSUPPORTED, "it is not a voter");
        return NULL;
    }
    return json_pack("{s:o}", "claims", clone_watch_claims_json(server));
}

static const struct survey_topic clone_topic = { .name = CLONE_SURVEY_TOPIC, .asks_voters = true, .answer = claims_respond };

static const struct survey_topic *topic_find(const char *name)
{
    static const struct survey_topic *const topics[] = { &traffic_topic,     &trace_topic,     &audit_topic, &fsck_topic, &identity_topic,
                                                         &voter_space_topic, &speedtest_topic, &clone_topic, NULL };
    for (size_t i = 0; name != NULL && topics[i] != NULL; i++) {
        if (strcmp(name, topics[i]->name) == 0) {
            return topics[i];
        }
    }
    return NULL;
}

static json_t *error_json(const char *text)
{
    return json_pack("{s:s}", "error", text);
}

static json_t *answer_make(struct server *server, const json_t *json)
{
    const struct survey_topic *topic = topic_find(survey_text(json, "topic"));
    const struct survey_question question = { json_object_get(json, "params"), json_object_get(json, "position"),
                                              survey_number(json, "asked_ms"), survey_number(json, "bytes_max") };
    struct error e = ERROR_INIT;
    if (!atomic_load(&server->context.ready)) {
        return error_json("it is starting or stopping");
    }
    if (topic == NULL || (!topic->asks_voters && server->s3.gateway == NULL)) {
        return error_json("it does not support this request");
    }
    json_t *answer = topic->answer(server, &question, &e);
    return answer != NULL ? answer : error_json(e.text);
}

void survey_topics_respond(void *data, struct slice question, struct enc *ret_answer)
{
    json_t *json = json_loadb((const char *)question.data, question.len, JSON_ALLOW_NUL, NULL);
    json_t *answer = answer_make(data, json);
    char *text = json_dumps(answer, JSON_COMPACT);
    if (text != NULL) {
        enc_raw(ret_answer, text, strlen(text));
    }
    free(text);
    json_decref(answer);
    json_decref(json);
}
