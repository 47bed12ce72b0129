/*
 * voter_parts - what a voter consists of. Each part is written by the file that its comment names and by no other (`make check` looks:
 * tools/dev/check/check_parts.py); the others read it, or call that file's functions (voter_state.h).
 *
 * Thread: the voter's executor; atomics from any, and what a step at a mirror or the copier reads does not change until it has ended.
 */
#ifndef METADATA_VOTER_VOTER_PARTS_H
#define METADATA_VOTER_VOTER_PARTS_H

#include "common/base/sharded_lock.h"
#include "common/base/spin_lock.h"
#include "metadata/log/checkpoint_stage.h"
#include "metadata/log/log_reader.h"
#include "metadata/log/mirror.h"
#include "metadata/machine/machine_draft.h"
#include "metadata/voter/raft_core.h"
#include "metadata/voter/voter.h"
#include "metadata/voter/voter_session.h"
#include "metadata/voter/voter_window.h"

#include <stdatomic.h>

struct index_wait;
struct pipeline_run;
struct read_batch;
struct voter_send;
struct voter_store;

/* ---- one DIR ---- */

/* OUT: a DIR in service without the log. It holds the state file of every generation all the same, so that more than
 * half of the counted DIRs always know the newest one. */
enum voter_mirror_state { MIRROR_OUT, MIRROR_LIVE, MIRROR_JOINING, MIRROR_FAILED };

/* A step at a mirror, one at a time: a write of the log, or of a generation. Written by voter_log.c. */
struct voter_step {
    struct task task;
    enum errc rc;
    struct error error;
    bool makes_folder;             /* it may make DIR/metadata */
};

/* The mirror and the checkpoint that was made last. Written by voter_checkpoint.c. */
struct voter_copy {
    bool failed;                   /* the mirror could not take it */
    atomic_bool suspect;           /* it may have the damage of the mirror's state: the next one shares no file with it */
    struct error error;
};

/* Written by voter_dirs.c. */
struct voter_mirror {
    struct voter *voter;
    struct mirror mirror;
    char path[VOTER_PATH_BYTES];
    enum voter_mirror_state state;
    struct executor *executor;     /* its blocking work; NULL until first needed */
    bool condemned;                /* JOINING, and failed: leaves when its step ends */
    bool replaced;                 /* another DIR stands for it: it never comes back, and its place may be taken */
    bool holder;                   /* counted by the last durable generation */
    bool known;                    /* named by it: a DIR that was just added has no say in the next one */
    struct voter_step step;
    struct voter_copy copy;
};

struct voter_replacement {
    struct disk_id lost;           /* zeros: none */
    struct mirror_dir added;
};

/* ---- the parts ---- */

/* The DIRs, which of them are mirrors, and the generation that says so. Written by voter_dirs.c. */
struct voter_dirs {
    struct mirror_state state;     /* as durable on the live mirrors, or being made so */
    unsigned count;
    struct voter_mirror mirrors[VOTER_DIRS_MAX];
    bool fence_wanted;             /* a mirror left, or raft voted: a new generation before the next answer */
    unsigned holder_count;         /* DIRs that the last durable generation counts */
    unsigned known_count;          /* DIRs that it names */
    struct voter_replacement replacements[VOTER_DIRS_MAX]; /* asked for, in order, each until the voter is idle */
    unsigned replacement_count;
    unsigned wanted_least; /* mirrors, by voter_mirrors_want(); the next generation records it */
};

enum voter_phase {
    PHASE_IDLE,
    PHASE_WRITING,  /* entries are at the mirrors */
    PHASE_FENCING,  /* a new generation is at the mirrors */
    PHASE_COPYING,  /* a joining mirror takes the log; nothing is written */
};

/* What is at the mirrors, and what they have. Written by voter_log.c. */
struct voter_log {
    enum voter_phase phase;
    uint64_t phase_since_ns;       /* not IDLE: when the mirrors were given its step */
    unsigned waiting;              /* mirrors that have not answered this phase */
    uint64_t durable_index;        /* on all live mirrors; the window may have more */
    uint8_t last_type;             /* of the last record; a COMMAND must not stay the last (voter_log.c "seal") */

    /* PHASE_WRITING, and a PHASE_FENCING that follows */
    bool write_under_way;
    struct enc records;
    uint64_t write_first, write_last; /* write_last falls when entries are replaced meanwhile */
    uint64_t written_index;        /* the mirrors' last record, under way included */
    uint32_t write_chain;          /* of the record before them */
    uint64_t write_cut;            /* not 0: the mirrors cut from here first */

    uint64_t cut_wanted;           /* not 0: for the next write */
    bool roll_wanted;              /* the next entry begins a segment */
    bool seal_now;
    atomic_bool probe_wanted; /* set by any thread */
    struct timer seal_timer;
    struct timer gather_timer; /* runs from each entry of commands: see commands_gather() */
};

/* What the live state has. Written by voter_apply.c. */
struct voter_applied {
    uint64_t index;
    struct task task;              /* the rest of a long row of entries */
    bool posted;
};

/* Committed entries that are being applied with the help of other threads. Written by voter_pipeline.c. */
struct voter_pipeline {
    struct executor *readers, *hasher, *writer;
    struct pipeline_run *first, *last; /* while there are any, the store stays and nothing is applied directly */
    unsigned run_count;
    bool is_stopping;       /* no run is begun or decided until all have ended */
    uint64_t decided_index; /* queries may see entries up to this one before they count as applied; 0: none */
    uint64_t progress_ns;   /* when `first` became the oldest */
    _Atomic unsigned threshold;
    _Atomic uint64_t entry_count;
};

/* The live state: queries hold a reference while they read, so it can be replaced under them. Written by voter_store.c. */
struct voter_stores {
    struct sharded_lock lock;      /* of `now`: held for a pointer copy only */
    struct voter_store *now;       /* NULL: none is open */
    struct voter_store *retired;   /* dropped, until the last query has let go of it */
    uint64_t unread_ns;            /* when a query first could not read `now`; 0: all can */
    uint64_t unread_moved_ns;      /* when it moved, or the lead, for that; 0: it did not, or a query was helped by it */
};

/* Another member, as seen from here. */
struct voter_peer {
    uint64_t id;                   /* raft's */
    uint64_t acked_ns;             /* when the latest message was sent that it took from this leader, in this term */
    uint64_t refuses_ns;           /* since when it refuses what stands behind an entry that it had confirmed; 0: it does not */
    uint64_t differs_ns;           /* when either side last refused a message for its history; 0: never */
    struct node_id refused_node;   /* its certificate's, because this voter's log may not know it */
    uint64_t bytes;                /* of messages under way to it */
    unsigned calls;
    enum voter_room room; /* as it said with its last answer, like the next */
    struct voter_spread spread;
};

enum voter_progress_state {
    PROGRESS_UNPROVEN, /* it has stored nothing in time since it began to answer, or stalled */
    PROGRESS_MADE,
    PROGRESS_STALLED,
};

/* Whether another member stores what the leader sends. Written by voter_condition.c. */
struct voter_progress {
    uint64_t id; /* raft's */
    uint64_t match_index;
    uint64_t since_ns; /* when it last stored an entry, lacked none, or did not answer */
    enum voter_progress_state state;
};

/* raft's core, what it decided, and the messages between voters. Written by voter_raft.c. */
struct voter_raft {
    struct raft_core *core;        /* NULL: not open */
    struct raft_core_update first_update; /* of the core when it was opened */
    uint64_t commit_index;
    uint64_t hard_term, hard_vote; /* to be durable before what raft says in them is sent; differ from the generation's until then */
    struct raft_core_members members; /* as committed; likewise */
    struct raft_core_member caller; /* the last leader that sent something here, by its certificate; id 0: none */
    struct raft_core_member candidate; /* likewise, the last one that asked for a vote */
    struct timer timer;
    uint64_t votes_from_ns;        /* after a start no vote is given before this: an older promise may still hold */
    struct voter_peer others[RAFT_MEMBERS_MAX];
    unsigned other_count;
    unsigned sends;                /* messages under way */
    struct voter_send *held_first, *held_last; /* messages that wait for hard_term and hard_vote */
};

/* Who leads, and until when this voter may answer without asking. Written by voter_lead.c. */
struct voter_lead {
    bool leading;
    uint64_t term;
    uint64_t leader_id;            /* 0: not known */
    uint64_t ready_index;          /* a new leader serves once it has applied this */
    _Atomic uint64_t lease_until_ns; /* queries are answered before this; 0: not the leader. UINT64_MAX: alone */
    _Atomic uint64_t taken_ns;     /* when it began to lead, the last time */
    _Atomic uint64_t site_checked_ns; /* taken_ns of the last lead that has had voter_site_checked() */
    bool yields;                   /* hands over, or ends: takes no command and answers no query as a leader */
    uint64_t yield_by_ns;
    void (*yield_done)(void *data); /* of a hand-over that has begun */
    void *yield_data;
};

/* Queries that this voter answers for the leader, and what it tells others who do. Written by voter_read.c. */
struct voter_reads {
    struct spin_lock lock;         /* guards the next five */
    uint64_t index, term;          /* of the last entry that is applied whole */
    bool is_applying;              /* queries may see later ones */
    struct rpc_call *gathered;     /* queries that wait for the next question */
    bool is_busy;                  /* one is under way, or `task` is about to ask it */

    struct task task;
    struct read_batch *waiting;    /* have their index; oldest first */
    struct index_wait *index_waits;   /* questions of followers that wait for the pipeline */
    _Atomic uint64_t answered, asked; /* queries; questions to the leader */
};

/* A promotion that waits for proof that the stand-by is alive. Written by voter_member.c. */
struct voter_promotion {
    uint64_t id;
    uint64_t asked_ns;
};

/* The last measurement of free space. Written by voter_space.c. */
struct voter_space {
    struct voter_dir_space dirs[VOTER_DIRS_MAX];
    unsigned count;
    uint64_t state_bytes;
    uint64_t retained_bytes;  /* for readers, at that time */
    uint64_t accepted_bytes;  /* of the commands since then */
    enum voter_room majority; /* of the voters, if this one leads */
    enum voter_room logged;
    bool is_full[VOTER_DIRS_MAX];  /* each mirror, since a refusal or a measurement. Only a measurement ends that */
    bool was_full[VOTER_DIRS_MAX]; /* before the measurement */
    bool saw_checkpoint;           /* one was under way at the measurement */
    uint64_t probed_ns;            /* when a refusal last caused an empty entry */
};

/* Commands that wait for an entry. Written by voter_queue.c. */
struct voter_queue {
    struct rpc_call *first, *last;
    unsigned count;
    uint64_t bytes;
};

/* Commands on their way to the queue. Any thread, under the lock. Written by voter_inbox.c. */
struct voter_inbox {
    struct spin_lock lock;
    struct voter_queue commands;
    bool is_watched; /* the voter will soon advance anyway */
    bool is_posted;
    struct task task;
};

/* The log on disk, as read for each of raft.others. Written by voter_catchup.c. */
struct voter_catchup {
    struct log_reader readers[RAFT_MEMBERS_MAX];
    bool was_used[RAFT_MEMBERS_MAX];
};

#define VOTER_PINS_MAX 16

/* A lease on a checkpoint, shared by all its readers. */
struct voter_pin {
    uint64_t index;
    uint64_t until_ns;
    bool keeps_log; /* a reader goes on with the entries after it */
};

/* Old log and checkpoints that others still need. Written by voter_retention.c. */
struct voter_retention {
    struct voter_pin pins[VOTER_PINS_MAX]; /* by ascending index */
    unsigned pin_count;
    uint64_t member_index;  /* where the slowest member's log ends; a follower has it from the leader */
    uint64_t dropped_index; /* no log is kept for a member at or before this */
    uint64_t look_ns;       /* when readers are next updated */

    bool wants_sweep, is_sweeping, has_failed;
    uint64_t swept_index; /* the newest checkpoint at the last sweep, which measured the next two */
    struct log_archive archive;
    uint64_t bytes; /* of the archive and of the files that only pinned checkpoints have */
};

/* What the metadata backup needs of the log. It outlasts a restart in place. Written by voter_retention.c. */
struct voter_backup {
    _Atomic uint64_t needed_index; /* 0: this process makes no backup */
};

/* The log entry at a checkpoint's index, which the window does not keep for long enough. */
struct checkpoint_entry {
    uint8_t type; /* 0: not known */
    struct enc data;
};

/* Written by voter_checkpoint.c. */
struct voter_checkpoints {
    uint64_t pinned_index;         /* of a single server: it outlasts the checkpoint that is under way */
    struct checkpoint_info newest; /* on all live mirrors */
    struct checkpoint_entry newest_entry;
    uint64_t log_bytes;            /* since then */
    uint64_t full_log_bytes;       /* logged without room, since the last flush began */
    bool is_flush_due;             /* whatever the log holds, because space may be waiting to be freed */
    uint64_t absorbed_bytes;       /* of log, by the checkpoint that began last */
    uint64_t wanted;               /* one as soon as this index is applied; 0: none */
    struct timer timer;            /* armed: the log is worth one, if it goes on so slowly */
    bool flushed;                  /* its first half is done (old_log_look) */
    bool is_reclaiming;            /* and the compactions after it were still at work when the copier last looked */
    bool is_interrupted;           /* a checkpoint came before their end, so it holds files that they replace */
    unsigned reclaim_steps;        /* how often it has looked since the flush */
    bool is_space_needed;          /* enough to copy live values for it: the voter was full before that flush */
    uint64_t spare_bytes;          /* for the compaction that the copier's step may start */

    bool under_way;
    struct checkpoint_info next;
    struct checkpoint_entry next_entry;
    struct voter_store *store;
    bool target[VOTER_DIRS_MAX];   /* mirrors that it goes to */
    struct task task;              /* its step at the copier */
    enum errc rc;
    struct error error;
};

/* A DIR that becomes a mirror. Written by voter_join.c. */
struct voter_join {
    int mirror;                    /* its index, or -1 */
    int base;                      /* mirror that it is copied from */
    bool tried[VOTER_DIRS_MAX];    /* mirrors that it was already copied from, in vain */
    bool ready;                    /* its checkpoint is there: take the log as soon as no write is under way */
    struct task task;              /* its step at the copier */
    enum errc rc;
    struct error error;
    uint64_t last_index;           /* of the log when the round began. A checkpoint beyond it is another voter's */
    struct checkpoint_round round; /* a large checkpoint is copied in rounds */
    int paused;                    /* the DIR whose copy goes on after a checkpoint, or -1 */
    bool rests;                    /* joins and moves of the live state wait for rest_timer: their source failed */
    struct timer rest_timer;
};

/* Checkpoints between voters: another's for this one, and when one last read this one's. Written by voter_snapshot.c. */
struct voter_fetch {
    bool under_way;
    struct rpc_channel *channel;
    const char *folder;            /* a mirror's: the live state may move meanwhile */
    struct task task;
    enum errc rc;
    struct error error;
    uint64_t index, term;
    struct raft_core_members members;
    uint64_t not_before_ns;
    uint64_t install_wanted;       /* index of the published checkpoint; 0: none */
    atomic_bool is_canceled;
    uint64_t read_ns; /* on a full disk, a new one of this voter's own waits */
};

/* The state's chain hash after an entry. */
struct voter_sample {
    uint64_t index;                /* 0: none */
    uint8_t chain[MACHINE_CHAIN_BYTES];
};

#define VOTER_SAMPLES 64u

/* Are the voters' states the same? Written by voter_compare.c. */
struct voter_compare {
    struct voter_sample samples[VOTER_SAMPLES];
    uint64_t newest;               /* index of the last sample */
    struct timer timer;
    uint64_t index;                /* that the others were asked about last */
    unsigned voters, waiting;      /* of the members then; answers under way */
    uint8_t chains[RAFT_MEMBERS_MAX][MACHINE_CHAIN_BYTES]; /* of `count` voters, this one included if it votes */
    unsigned count;
};

/* Of the current lead. Written by voter_history.c. */
struct voter_history {
    uint64_t lead_nonce; /* 0: it is not proposed yet */
    struct voter_fork_proof proof;
};

/* Written by voter_install.c. */
struct voter_life {
    bool dead;                     /* no mirror, or the state can't be applied: only queries are answered */
    bool quiet;                    /* it looks for DIRs that came back, every two seconds the same: no events */
    struct timer timer;
};

/* Written by voter_close.c. */
struct voter_closing {
    bool begun, posted;
    struct task task;
    struct timer timer;
    void (*done)(void *data);
    void *data;
    atomic_uint queries;           /* on the query pool: the end waits for them */
};

/* What voter_status() tells. Written by voter.c. */
struct voter_shown {
    struct spin_lock lock;
    atomic_bool pack_overflows;
    _Atomic unsigned level;        /* as status has it */
    struct voter_status status;    /* guarded by `lock` */
};

#endif
