/*
 * supervisor - the state of `cairn server --cluster`, and how its threads meet (README.md).
 *
 * The main thread makes all decisions and does all work on the disks. Threads that serve other machines read what it has published, or
 * hand it their request.
 */
#ifndef SERVER_SUPERVISOR_SUPERVISOR_H
#define SERVER_SUPERVISOR_SUPERVISOR_H

#include "common/secrets/key_holders.h"
#include "server/cluster/machine_json.h"
#include "server/config/machine_list.h"
#include "server/datadir/data_dir.h"
#include "server/supervisor/peers/peer_channel.h"
#include "server/supervisor/role_process.h"

/* What other machines are told that this one is. */
#define STAGE_EMPTY    "empty"
#define STAGE_SINGLE   "single" /* it has the data of a single server */
#define STAGE_FOUNDING "founding"
#define STAGE_LOCKED   "locked" /* it has a cluster's data, but not its secret */
#define STAGE_MEMBER   "member"

#define SUPERVISOR_BUSY_MS 250 /* between rounds while something is starting */
#define SUPERVISOR_WAIT_MS 500 /* while other machines are missing */

#define SUPERVISOR_BUSY_TEXT "it is busy"

struct machine_dir {
    struct data_dir found; /* KNOWN only for a disk of this cluster */
    bool has_record;       /* the current one */
    unsigned empty_scans;  /* in a row */
    int claim_fd;          /* locked until the storage node takes over; else -1 */
};

/* The state of machine_keys.c and share_dealer.c. Whoever sees the disks or the machines change clears settle_due_ns. */
struct machine_keys {
    bool has_file_key;
    struct master_key file_key;
    struct key_standing standing; /* of this machine's directories */
    uint64_t settle_due_ns;       /* 0: now */
    bool wants_rotation;
    bool machines_agree; /* as the leader last saw them: every machine has finished the same change of its key */
    uint64_t deal_due_ns;
    uint32_t dealt_to; /* a checksum of the machines that were running then */
};

struct handed_request;
struct waiting_page;

struct supervisor {
    /* These do not change once other machines can connect. */
    struct server_options *options;
    const struct listed_machine *self;
    struct server_address listen; /* the S3 port, on the interface for other machines */
    struct credentials root;      /* only the root keys */
    struct peer_key root_key;
    struct peer_tls *tls;

    /* These do not change once is_member is set. */
    struct credentials credentials;
    struct peer_key member_key;
    atomic_bool is_member;
    atomic_bool has_ready_voter;

    /* The main thread's. */
    struct role_processes roles;
    struct machine_dir dirs[SERVER_ALL_DIRS_MAX];
    unsigned dir_count;
    char *metadata_dir;            /* without links; NULL: not given */
    struct cluster_id cluster;     /* zeros: the directories belong to none */
    json_t *record;                /* machine_file.h; NULL: there is none yet */
    json_t *view;                  /* machine_json.h; NULL: no leader answered in this round */
    struct server_address contact; /* of the machine whose voter answered last; port 0: none */
    struct machine_keys keys;
    char *voter_data;            /* NULL: this machine has no voter */
    char voter_id[ID_HEX_BYTES]; /* empty until it has joined */
    uint64_t voter_epoch;        /* valid with voter_id */
    json_t *timers;
    struct waiting_page *waiting_page;
    uint64_t quiet_until_ns; /* the current wait is not logged before */

    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    bool is_woken;
    json_t *published;
    struct handed_request *handed;
};

void supervisor_init(struct supervisor *supervisor, struct server_options *options, int argc, char **argv);

/* Takes the value. Names: "hello", "view" (the last one), "shares" and "waiting". */
void supervisor_publish(struct supervisor *supervisor, const char *name, json_t *value);
/* Takes the facts, and adds them to "hello". */
void supervisor_announce(struct supervisor *supervisor, json_t *facts);
/* Gives a copy, or NULL. Any thread, like the next two. */
json_t *supervisor_published(struct supervisor *supervisor, const char *name);
void supervisor_wake(struct supervisor *supervisor);

/* Gives the answer; NULL: *e is set. */
typedef json_t *supervisor_handler(struct supervisor *supervisor, const json_t *request, struct error *e);
/* Has the main thread run the handler during its next pause. */
json_t *supervisor_hand_over(struct supervisor *supervisor, supervisor_handler *handler, const json_t *request, struct error *e);
/* Returns early after supervisor_wake(). */
void supervisor_pause(struct supervisor *supervisor, unsigned ms);

/* True at the first call for a subject, and then once in each period. */
bool supervisor_is_due(struct supervisor *supervisor, const char *subject, unsigned period_ms);
/* Whether a message has not been logged in the last minute. */
bool supervisor_is_news(struct supervisor *supervisor, const char *text);

#endif
