/*
 * speedtest_agent - makes one measurement at a time for the leader, which asks for it through surveys.
 *
 * The leader repeats a question {"id", "order"} until the answer {"is_busy", "result"} has the result. A new id cancels the earlier
 * measurement, so a question without an order stops the agent. There is one agent in a process.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_AGENT_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_AGENT_H

#include "server/admin/live/survey.h"

extern const struct survey_topic speedtest_topic;

/* Cancels the measurement and waits for it. The process must no longer be ready, so that no other begins. */
void speedtest_agent_stop(void);

#endif
