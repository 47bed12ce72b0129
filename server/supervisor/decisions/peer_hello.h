/* peer_hello - what a supervisor says about its machine (docs/formats/supervisor.md), and the replies of a survey. Pure. */
#ifndef SERVER_SUPERVISOR_DECISIONS_PEER_HELLO_H
#define SERVER_SUPERVISOR_DECISIONS_PEER_HELLO_H

#include "server/cluster/cluster_view.h"
#include "server/config/machine_list.h"

#include <jansson.h>

#define PEERS_MAX        (2 * MACHINES_MAX)
#define CLOCK_SKEW_S_MAX 300

#define FOREIGN_PEER_TEXT "it belongs to another cluster than this machine's disks: check the list, or empty the wrong disks"

enum machine_stage {
    STAGE_EMPTY,
    STAGE_SINGLE, /* it has the data of a single server */
    STAGE_FOUNDING,
    STAGE_LOCKED, /* it has a cluster's data, but not its secret */
    STAGE_MEMBER,
};

/* Borrows its texts. */
struct peer_hello {
    const char *name, *list, *wish;
    const char *zone; /* NULL: its release is 0.10.0, which neither says its zone nor knows witnesses */
    bool is_witness;
    enum machine_stage stage;
    struct cluster_id cluster; /* zeros: its directories belong to none */
    bool has_key_file;
    bool agrees; /* to found a cluster with the listed machines */
    unsigned disk_count;
    uint64_t disk_bytes[SERVER_ALL_DIRS_MAX];

    /* Only a member's. */
    uint64_t epoch;
    const char *root_keys; /* a keyed fingerprint */
    const char *voter_needs; /* the disks without which its voter cannot start, as a sentence; NULL: none */
    bool is_forming, reaches_leader, lacks_voter;
};

struct peer_reply {
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    struct server_address address; /* of its supervisor */
    bool is_usable;                /* false: see the error */
    struct peer_hello hello;
    int64_t ahead_s; /* its clock */
    struct error error;
    json_t *answer; /* holds the texts */
};

struct peer_survey {
    unsigned count;
    struct peer_reply replies[PEERS_MAX];
};

json_t *peer_hello_json(const struct peer_hello *hello);
/* FORMAT: a member is missing or unknown. */
MUST_CHECK enum errc peer_hello_parse(json_t *json, struct peer_hello *ret, struct error *e);
bool peer_hello_has_cluster(const struct peer_hello *hello);

/* The supervisor of a machine in the view. False: it has no storage node. */
bool peer_address_of(const struct view_machine *machine, struct server_address *ret);

/* Gives a machine that is reachable, but unfit, an error in place of its answer. */
__attribute__((format(printf, 2, 3))) void peer_reply_reject(struct peer_reply *reply, const char *format, ...);
/* Rejects a machine whose clock is too far from this one's. */
void peer_reply_check_clock(struct peer_reply *reply);
/* Writes `lead`, and that the machine waits for those with an error. False, and nothing is written, if there are none. */
bool peer_survey_explain(const struct peer_survey *survey, const char *lead, char *ret_text, size_t capacity);

#endif
