/*
 * supervisor - the state of `cairn server --cluster`, and how its threads meet (README.md).
 *
 * The main thread makes all decisions. Threads that serve other machines read what it has published, or hand it their request. Those that
 * work on the disks have only a copy of their job (dir_access.h).
 */
#ifndef SERVER_SUPERVISOR_SUPERVISOR_H
#define SERVER_SUPERVISOR_SUPERVISOR_H

#include "common/secrets/key_holders.h"
#include "server/cluster/machine_json.h"
#include "server/supervisor/decisions/round_state.h"
#include "server/supervisor/peers/peer_channel.h"
#include "server/supervisor/role_process.h"

#define SUPERVISOR_BUSY_MS 250 /* between rounds while something is starting */
#define SUPERVISOR_WAIT_MS 500 /* while other machines are missing */

#define SUPERVISOR_BUSY_TEXT "it is busy"

/* Beside each directory's facts. */
struct dir_slot {
    bool has_record; /* the current one */
    bool is_left_out; /* the storage node was started without it, because it hung */
    struct folder_advice advice; /* of the last plan */
    bool is_offered_to_voter;    /* since the voter's start */
    int claim_fd;    /* locked until the storage node takes over; else -1 */

    /* Of dir_access.c. */
    struct disk_call *call; /* NULL: none is running */
    uint64_t hung_at_ns;
    unsigned late_checks;
    unsigned long mount_id;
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
    struct machine_facts facts;
    struct round_state state;
    struct dir_slot slots[MACHINE_DIRS_MAX];
    unsigned mirrors_wanted;               /* of the last plan */
    char record_text[TEXT_FILE_BYTES_MAX]; /* as it was last saved */
    struct cluster_view *view;             /* owns that of the facts */
    struct error view_problem;             /* why a leader's answer was refused in this round, if so */
    struct server_address contact;         /* of the machine whose voter answered last; port 0: none */
    struct peer_hello hello;
    char wish[MACHINE_WISH_BYTES], root_keys_fingerprint[ID_HEX_BYTES]; /* the hello's */
    unsigned gateway_generation;                                        /* a gateway that was removed returns as the next one */
    struct machine_keys keys;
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
/* Publishes supervisor->hello. */
void supervisor_announce(struct supervisor *supervisor);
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
