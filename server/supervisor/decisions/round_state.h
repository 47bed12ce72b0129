/*
 * round_state - what a supervisor carries from one round to the next, and the plan that a round makes. Pure.
 *
 * Only the record survives a restart. The rest begins as zeros, and losing it merely delays a step.
 */
#ifndef SERVER_SUPERVISOR_DECISIONS_ROUND_STATE_H
#define SERVER_SUPERVISOR_DECISIONS_ROUND_STATE_H

#include "server/supervisor/decisions/machine_facts.h"

#define ROUND_ACTIONS_MAX (2 * MACHINE_DIRS_MAX)
#define NS_PER_SECOND     UINT64_C(1000000000)

enum voter_stage { VOTER_NONE, VOTER_JOINING, VOTER_MEMBER };

struct own_voter {
    enum voter_stage stage;
    unsigned dir;      /* the index of one of its directories, unless NONE: one with its log, if there is any */
    struct node_id id; /* MEMBER */
};

/* When something was first seen of a process. */
struct node_times {
    unsigned count;
    struct node_time {
        struct node_id id;
        uint64_t at_ns;
    } of[MACHINES_MAX];
};

/* What the last view said of a data disk. */
enum disk_verdict { VERDICT_FIT, VERDICT_SLOW, VERDICT_UNFIT };

/* As in struct supervision_folder. */
struct folder_advice {
    bool is_present, is_wanted, may_mirror;
};

struct round_state {
    struct machine_record record;
    struct own_voter voter;
    struct node_id given_up_voter; /* the last one that was broken */
    struct node_id stranded_voter; /* the last one that could not start with the folders here */
    unsigned stranded_folder_count;
    uint64_t give_up_due_ns, declines_until_ns;
    uint64_t replace_due_ns[SERVER_ALL_DIRS_MAX];
    enum disk_verdict disk_verdicts[SERVER_ALL_DIRS_MAX];
    bool had_voter_folder[MACHINE_DIRS_MAX]; /* since the voter's start */
    uint64_t viewed_ns;                      /* when there last was a view */
    bool may_spread;                         /* by the last view's format level */
    uint64_t busy_until_ns;
    uint64_t leave_at_ns; /* when a machine that is being removed may stop; 0: it is not empty */
    bool was_listed, has_served;

    /* While this machine's voter leads. */
    struct node_times offline_voters;
    struct node_times refusals; /* the last time that each storage node's machine declined to run a voter */
};

enum action_kind {
    ACTION_START_ROLE,
    ACTION_STOP_ROLE,
    ACTION_KILL_ROLE,
    ACTION_RENEW_GATEWAY_ID,
    ACTION_FORMAT_DIR,
    ACTION_MAKE_VOTER_FOLDER,
    ACTION_SET_VOTER_ASIDE,
    ACTION_ARCHIVE_VOTER, /* for good: it may have a lost history. So may the next */
    ACTION_ARCHIVE_REMOVED_VOTER,
    /* The rest are requests to the leader or another machine. */
    ACTION_REPLACE_DISK,
    ACTION_SET_SCHEME,
    ACTION_INVITE_VOTER, /* on the machine of a storage node */
    ACTION_PROMOTE_VOTER,
    ACTION_REMOVE_PROCESS,
    ACTION_KEEP_STORAGE,
};

struct action {
    enum action_kind kind;
    union {
        enum child_role role;
        unsigned dir;
        struct scheme scheme;
        const struct view_disk *disk;
        const struct view_process *process;
    };
};

enum round_outcome { ROUND_CONTINUES, ROUND_HAS_LEFT, ROUND_WAS_REMOVED };

/* The record is saved before the actions run, in their order. Each may fail or be cut off, and the next round starts from the facts. */
struct round_plan {
    enum round_outcome outcome;
    unsigned action_count;
    struct action actions[ROUND_ACTIONS_MAX];
    struct folder_advice folders[MACHINE_DIRS_MAX]; /* for the voter, by directory */
    unsigned mirrors_wanted;                        /* 0: there is no advice */
    char waiting[MACHINE_TEXT_BYTES]; /* why the machine does not serve; may be empty */
    struct error scheme_problem;      /* why the scheme option cannot be applied, if so */
    bool is_in_service;               /* it has a view, and its place in the cluster */
    bool leads, has_lost_voter;
    bool is_starting; /* the next round should follow soon */
};

/* What the parts of a round share. */
struct round {
    const struct machine_facts *facts;
    struct round_state *state;
    struct round_plan *plan;
    const struct cluster_view *view; /* that of the facts, unless its epoch is over */
};

/* If the plan is full, the action is left to the next round. */
void round_add(struct round *round, struct action action);
__attribute__((format(printf, 2, 3))) void round_wait(struct round *round, const char *format, ...);
/* If it is higher than the record's, the roles restart with it. */
void round_epoch_learn(struct round *round, uint64_t epoch);

/* NULL: there is none. */
const struct node_time *node_times_find(const struct node_times *times, struct node_id id);
/* Does nothing if the table is full. */
void node_times_set(struct node_times *times, struct node_id id, uint64_t at_ns);

#endif
