/* peer_survey - asks all other machines at once: those of the command line, and those that the record knows. Thread: main. */
#ifndef SERVER_SUPERVISOR_PEERS_PEER_SURVEY_H
#define SERVER_SUPERVISOR_PEERS_PEER_SURVEY_H

#include "server/supervisor/supervisor.h"

#define PEERS_MAX        (2 * MACHINES_MAX)
#define PEER_CALL_MS     5000
#define CLOCK_SKEW_S_MAX 300

#define FOREIGN_PEER_TEXT "it belongs to another cluster than this machine's disks: check the list, or empty the wrong disks"

struct peer_reply {
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    struct server_address address; /* of its supervisor */
    json_t *answer;                /* NULL: see the error */
    struct error error;
    int64_t ahead_s; /* its clock, if the answer has the time */
};

struct peer_survey {
    unsigned count;
    struct peer_reply replies[PEERS_MAX];
};

#define PEER_SURVEY(name) __attribute__((cleanup(peer_survey_done))) struct peer_survey name = { .count = 0 }

/* Fills in only the names and addresses. */
void peer_survey_list(const struct supervisor *supervisor, struct peer_survey *survey);
/* Asks those that have not answered yet, or all of them at the first call. */
void peer_survey_run(const struct supervisor *supervisor, struct peer_survey *survey, const struct peer_key *key, const char *op);
void peer_survey_done(struct peer_survey *survey);

/* Gives a machine that is reachable, but unfit, an error in place of its answer. */
__attribute__((format(printf, 2, 3))) void peer_reply_reject(struct peer_reply *reply, const char *format, ...);
/* Rejects a machine whose clock is too far from this one's. */
void peer_reply_check_clock(struct peer_reply *reply);
/* Says that the machine waits for those with an error, after `lead`. False, and nothing is said, if there are none. */
bool peer_survey_report(struct supervisor *supervisor, const struct peer_survey *survey, const char *lead);

/* The supervisor of a machine in the view. False: it has no storage node. */
bool peer_address_of(const json_t *machine, struct server_address *ret);
/* Whether all ports of the machine with this supervisor accept connections. Any thread. */
MUST_CHECK enum errc peer_ports_check(struct server_address address, struct error *e);

#endif
