/* peer_survey - asks all other machines at once: those of the command line, and those that the record knows. Thread: main. */
#ifndef SERVER_SUPERVISOR_PEERS_PEER_SURVEY_H
#define SERVER_SUPERVISOR_PEERS_PEER_SURVEY_H

#include "server/supervisor/supervisor.h"

#define PEER_CALL_MS 5000

#define PEER_SURVEY(name) __attribute__((cleanup(peer_survey_done))) struct peer_survey name = { .count = 0 }

/* Fills in only the names and addresses. */
void peer_survey_list(const struct supervisor *supervisor, struct peer_survey *survey);
/* Asks those that have not answered yet, or all of them at the first call. */
void peer_survey_run(const struct supervisor *supervisor, struct peer_survey *survey, const struct peer_key *key, const char *op);
void peer_survey_done(struct peer_survey *survey);

/* Whether all ports of the machine with this supervisor accept connections. Any thread. */
MUST_CHECK enum errc peer_ports_check(struct server_address address, struct error *e);

#endif
