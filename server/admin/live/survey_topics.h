/*
 * survey_topics - the questions that a process can answer for the leader.
 */
#ifndef SERVER_ADMIN_LIVE_SURVEY_TOPICS_H
#define SERVER_ADMIN_LIVE_SURVEY_TOPICS_H

#include "common/base/codec.h"
#include "server/admin/live/survey.h"

extern const struct survey_topic traffic_topic, trace_topic, audit_topic;

/* The survey_respond of server/cluster/survey_desk.h. `data` is the server. */
void survey_topics_respond(void *data, struct slice question, struct enc *ret_answer);

#endif
