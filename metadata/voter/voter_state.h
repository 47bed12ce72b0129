/* voter_state - the voter, put together of its parts (voter_parts.h), and what its files ask of one another. Shared by them only. */
#ifndef METADATA_VOTER_VOTER_STATE_H
#define METADATA_VOTER_VOTER_STATE_H

#include "metadata/voter/voter_parts.h"

/* The live state, in one mirror. Written by voter_store.c. */
struct voter_store {
    struct kv *kv;
    struct machine *machine;
    unsigned mirror;               /* index of the DIR that it lies in */
    atomic_uint references;
    atomic_bool retired;           /* an audit is to let go of it */
    bool unreadable;               /* it moves, though its DIR is a live mirror */
};

/* Beside its parts it has what its owner gave it, which stays as it is. Written by voter_start.c. */
struct voter {
    struct rpc_channel channel;
    struct env *env;
    struct kv_factory *kv_factory;
    struct kv_options kv_options;
    struct executor *executor;
    struct executor *query_pool;
    struct executor *copier;       /* serial: checkpoints, joins */
    void (*on_event)(void *data, const char *event, const char *path, const char *text);
    void *event_data;
    const struct voter_peers *peers; /* NULL: alone, now and later */
    void *peers_data;
    char node[RAFT_NODE_TEXT_BYTES]; /* this voter's name to others */
    uint64_t election_ms;
    uint64_t checkpoint_log_bytes;
    uint64_t log_segment_bytes;
    uint64_t retention_bytes; /* 0: by the size of the state */
    bool awaits_site_check;
    struct task start_task;

    struct voter_promotion promotions[RAFT_MEMBERS_MAX]; /* in the order of raft.others */
    struct voter_progress progress[RAFT_MEMBERS_MAX];    /* likewise */
    struct voter_inbox inbox;
    struct voter_queue queue;
    struct voter_space space;
    struct voter_raft raft;
    struct voter_lead lead;
    struct voter_reads reads;
    struct voter_window window;    /* entries that are not applied; with peers also older ones */
    struct voter_log log;
    struct voter_applied applied;
    struct voter_pipeline pipeline;
    struct voter_dirs dirs;
    struct voter_stores stores;
    struct voter_checkpoints checkpoints;
    struct voter_retention retention;
    struct voter_backup backup;
    struct voter_catchup catchup;
    struct voter_join join;
    struct voter_fetch fetch;
    struct voter_leases leases;    /* begin anew when this voter begins to lead */
    struct voter_compare compare;
    struct voter_history history;
    struct voter_life life;
    struct voter_closing closing;
    struct voter_shown shown;
};

/* voter_check.c: what must be so whenever nothing of the voter's own runs. */
void voter_check(const struct voter *voter);

/* voter_log.c */
void voter_advance(struct voter *voter); /* whatever can begin now: fence, join, next batch, checkpoint, close */
void voter_log_open(struct voter *voter, const struct log_contents *log); /* a start found it */
void voter_log_done(struct voter *voter);
bool voter_log_is_written(const struct voter *voter); /* the mirrors have all of the window */
void voter_log_pause(struct voter *voter); /* IDLE: nothing is written until it goes on */
void voter_log_go_on(struct voter *voter);
void voter_log_roll(struct voter *voter);  /* the next entry begins a segment, and a checkpoint follows */
/* What raft took: entries `received`, or `own` that was submitted. They may replace others that were not committed. */
void voter_log_take(struct voter *voter, const struct raft_core_update *update, const struct core_message *received, struct enc *own);

/* voter_dirs.c */
void voter_dirs_open(struct voter *voter, const struct voter_config *config);
void voter_dirs_done(struct voter *voter);
void voter_dirs_forget(struct voter *voter); /* a start in place looks at all of them anew */
void voter_mirror_drop(struct voter *voter, unsigned index, const char *reason);
void voter_mirror_become(struct voter *voter, unsigned index, enum voter_mirror_state state);
unsigned voter_live_count(const struct voter *voter);
unsigned voter_mirrors_wanted(const struct voter *voter);
struct voter_spread voter_own_spread(const struct voter *voter);
int voter_live_first(const struct voter *voter);
bool voter_mirror_counted(const struct voter_mirror *mirror); /* gets the state of the next generation */
void voter_mirrors_ready(struct voter *voter); /* each that may be written has an executor */
void voter_replace_apply(struct voter *voter); /* the oldest replacement */
/* Index of the disk's DIR in the list; dir_count: it is not there. */
uint32_t voter_state_place(const struct mirror_state *state, struct disk_id disk);
/* May the DIRs that are counted now decide on a generation? At least half of those that the last durable one names, and
 * half of those that it counts: then no set of DIRs that may start can miss it (metadata/README.md "Generations"). */
bool voter_quorum(const struct voter *voter);
void voter_fence_ask(struct voter *voter);       /* a new generation before the next answer */
/* A start found this one; `reads[i]`: the DIR has a readable state. Its list takes in the DIRs that are here now. */
void voter_generation_open(struct voter *voter, const struct mirror_state *state, const bool *reads, unsigned wanted);
/* What the next generation says of raft. install_index: of a checkpoint that is to become the state; 0: none. */
void voter_generation_raft(struct voter *voter, uint64_t term, uint64_t vote, const struct raft_core_members *members,
                           uint64_t install_index);
void voter_generation_next(struct voter *voter); /* number, nonce and flags of the DIRs as they stand now */
void voter_generation_done(struct voter *voter); /* it is durable */

void voter_mirrors_let_go(struct voter *voter);                /* idle: closes the logs of those that failed */
void voter_mirror_retire(struct voter *voter, unsigned index); /* idle: the DIR stays in service, without the log */

/* voter_space.c */
enum voter_room voter_own_room(const struct voter *voter);                                          /* of its fullest mirror */
enum voter_room voter_room(const struct voter *voter);                                              /* and of a majority of the voters */
MUST_CHECK enum errc voter_space_admit(struct voter *voter, struct slice command, struct error *e); /* NO_SPACE */
unsigned voter_space_suitable_mirrors(const struct voter *voter);
unsigned voter_space_good_mirrors(const struct voter *voter); /* of a cluster's voter: those that are suitable, and have room */
bool voter_space_fits_mirror(const struct voter *voter, unsigned index, bool may_use_reserve);
void voter_space_relieve(struct voter *voter); /* a full mirror leaves once another one has taken its place */
uint64_t voter_space_retention_bytes(const struct voter *voter); /* that may be kept for readers now */
uint64_t voter_space_spare_bytes(const struct voter *voter);     /* that a compaction may write now */
bool voter_space_fits_checkpoint(const struct voter *voter);

/* voter_retention.c */
void voter_retention_open(struct voter *voter, const char *dir); /* raft was opened over the log in `dir` */
void voter_retention_look(struct voter *voter);
/* Takes or renews the lease on a checkpoint. False: it is no longer kept. */
bool voter_retention_pin(struct voter *voter, uint64_t index, bool keeps_log);
/* A single server has no sweeps. It keeps one older checkpoint for its backup, while there is room: this one, or 0. */
uint64_t voter_retention_single_pin(struct voter *voter);
uint64_t voter_retention_needed(const struct voter *voter);            /* the oldest entry that is kept for somebody */
void voter_retention_hear(struct voter *voter, uint64_t needed_index); /* the same, from the leader */

/* voter_catchup.c */
/* The entry borrows from the window or from `ret_data`. False: it cannot be sent to that member now. */
bool voter_catchup_entry(struct voter *voter, uint64_t to, uint64_t index, struct raft_core_entry *ret_entry, struct enc *ret_data);
/* From the disk, for a reader of the caller's. */
bool voter_catchup_read(struct voter *voter, struct log_reader *reader, uint64_t index, struct raft_core_entry *ret_entry,
                        struct enc *ret_data);
void voter_catchup_rest(struct voter *voter); /* closes the files that were not read since the last call */
void voter_catchup_close(struct voter *voter);

/* voter_queue.c */
void voter_inbox_put(struct voter *voter, struct rpc_call *call); /* META_PROPOSE, on any thread */
void voter_inbox_take(struct voter *voter);
/* While it is watched, a command does not wake the executor, because an event that makes the voter advance is certain to come. */
void voter_inbox_watch(struct voter *voter, bool is_watched);
void voter_on_propose(struct rpc_call *call); /* from the inbox: queues the command, or refuses it */
void voter_queue_append(struct voter_queue *queue, struct rpc_call *call);
struct rpc_call *voter_queue_take_all(struct voter_queue *queue); /* linked by `next` */
bool voter_queue_has_run(const struct voter_queue *queue);        /* so many commands that waiting for more would gain nothing */
/* Commands from the queue, as one entry's data; its calls in *ret_calls. */
unsigned voter_queue_gather(struct voter *voter, struct enc *data, struct rpc_call **ret_calls);
/* A META_PROPOSE of the voter's own, which frees itself. Nobody learns its outcome. */
struct rpc_call *voter_own_proposal(struct voter *voter, const struct meta_command *command);
void voter_queue_put_first(struct voter *voter, struct rpc_call *call); /* it leads; no limit applies */
void voter_queue_refuse(struct voter *voter); /* this voter does not lead */
void voter_queue_fail(struct voter *voter, const char *text);

/* voter_apply.c */
void voter_apply(struct voter *voter); /* what is committed and durable */
/* A start opened the live state: where does it go on? CONFLICT: this voter leads alone, and the state goes beyond its log. */
MUST_CHECK enum errc voter_applied_find(struct voter *voter, struct error *e);
void voter_calls_fail(struct rpc_call *call, enum errc status, const char *text);
void voter_entries_abandon(struct voter *voter, const char *text); /* who waits for one hears TIMEOUT: it may come to be */
bool voter_may_apply(const struct voter *voter, uint64_t index);   /* it is committed and durable here, and there is a state */
/* The next entry is in the store. Its commands' results begin at `offset` and end at `ends`. */
void voter_entry_applied(struct voter *voter, uint64_t index, const struct enc *results, size_t offset, const size_t *ends);
/* The pipeline failed and is empty: opens the state elsewhere and applies up to `until` directly, or lets the voter die. */
void voter_apply_again(struct voter *voter, uint64_t until, const struct error *why);

/* voter_pipeline.c */
void voter_pipeline_open(struct voter *voter);
void voter_pipeline_done(struct voter *voter);
void voter_pipeline_advance(struct voter *voter); /* decides and answers what other threads have returned */
bool voter_pipeline_fill(struct voter *voter);    /* false: it is empty, and leaves the next entry to the caller */

/* voter_raft.c */
MUST_CHECK enum errc voter_raft_open(struct voter *voter, const struct raft_core_start *start, struct error *e);
void voter_raft_close(struct voter *voter);
void voter_raft_begin(struct voter *voter);     /* the core is open: its time runs, and its first update is taken */
void voter_raft_end(struct voter *voter);       /* its time stops */
/* What raft decided: entries into the window, messages, who leads. `received`: the APPEND that it was about, or NULL;
 * `own`: data of an entry that was submitted. */
void voter_core_take(struct voter *voter, const struct raft_core_update *update, const struct core_message *received, struct enc *own);
/* The entry is at the window's end, and not durable yet. */
MUST_CHECK enum errc voter_submit(struct voter *voter, uint8_t type, struct enc *data, struct error *e); /* may empty `data` */
void voter_entries_durable(struct voter *voter, uint64_t index); /* raft counts them */
void voter_change_applied(struct voter *voter, uint64_t index);  /* a change of the members */
void voter_change_settle(struct voter *voter);
void voter_messages_flush(struct voter *voter); /* those that wait, once they may be sent */
void voter_on_message(struct rpc_call *call);   /* RAFT_MESSAGE, on the voter's executor */
void voter_commit_hear(struct voter *voter, uint64_t index); /* the leader has applied this entry of its term, which is here */
void voter_commit_assume(struct voter *voter); /* its whole log counts as committed: only for a voter that has been left behind */
const struct voter_peer *voter_peer_find(struct voter *voter, uint64_t id); /* NULL: nothing was sent to it yet */
void voter_peers_forget(struct voter *voter);   /* what they took from this leader: it begins to lead */
/* The member's name; NULL: it is none. It points into `members`. */
const char *voter_member_node(const struct voter *voter, uint64_t id, struct raft_core_members *members);
/* Likewise, or that of a leader whom the members lack, as far as this voter's log has come. */
const char *voter_node_of(const struct voter *voter, uint64_t id, struct raft_core_members *members);

/* voter_lead.c */
uint64_t voter_lease_clock_ns(struct voter *voter); /* nobody sets it, and it runs while the machine sleeps */
void voter_lease_update(struct voter *voter);
void voter_lead_let_go(struct voter *voter, const struct raft_core_update *update); /* of its entries, if its lead ends */
void voter_lead_follow(struct voter *voter, const struct raft_core_update *update);
void voter_lead_open(struct voter *voter);      /* raft was opened anew */
void voter_lead_end(struct voter *voter);
bool voter_term_is_open(const struct voter *voter); /* it leads: has the log an entry of its term? Alone it needs none */
void voter_leader_fill(struct voter *voter, struct enc *reply); /* a meta_leader */
void voter_refuse(struct voter *voter, struct rpc_call *call);  /* UNAVAILABLE, and who leads */
bool voter_yield(struct voter *voter); /* begins to hand over; false: it does not lead, or nobody else votes */
bool voter_yields_to_disks(struct voter *voter); /* they hang: it yields */
void voter_yield_for_good(struct voter *voter);  /* this voter ends */
void voter_hand_over_look(struct voter *voter); /* is it done? */
bool voter_peer_answers(struct voter *voter, uint64_t id); /* another member has lately taken what this leader sent */
uint64_t voter_hang_ns(const struct voter *voter);         /* a disk that takes this long hangs */

/* voter_condition.c */
void voter_progress_follow(struct voter *voter); /* after each of raft's decisions */
/* Does the member answer, and has it nearly all that is committed? */
bool voter_peer_is_current(struct voter *voter, uint64_t id, uint64_t match_index);
enum voter_condition voter_member_condition(struct voter *voter, uint64_t id);

/* voter_read.c */
void voter_on_read(struct rpc_call *call);       /* META_READ at a voter without the lease, on any thread */
void voter_on_read_index(struct rpc_call *call); /* RAFT_READ_INDEX, on any thread */
void voter_read_applying(struct voter *voter);   /* before an entry */
void voter_read_applied(struct voter *voter);    /* after it, whatever came of it */
void voter_read_commit(struct voter *voter);     /* what the leader has named is committed */
void voter_read_answer(struct voter *voter);     /* those whose index is applied */

/* voter_compare.c */
void voter_compare_begin(struct voter *voter);
void voter_compare_end(struct voter *voter);
bool voter_compare_wants(uint64_t index);       /* the chain after this entry */
void voter_compare_note(struct voter *voter);   /* an entry was applied */
void voter_on_chain(struct rpc_call *call);     /* RAFT_CHAIN, on the voter's executor */
/* CONFLICT: this voter has left because its state was wrong. */
MUST_CHECK enum errc voter_compare_check(struct voter *voter, struct error *e);

/* voter_history.c */
#define VOTER_COMMIT_NOTE_BYTES 8
struct history_mark voter_history_mark(const struct voter *voter);
void voter_history_lead_taken(struct voter *voter);
void voter_history_lead_record(struct voter *voter); /* it leads: queues that command, once */
void voter_history_publish(const struct voter *voter, struct voter_status *status);
bool voter_history_refuses(const struct voter *voter, const struct core_message *message);
bool voter_peer_differs(struct voter *voter, uint64_t id);
bool voter_history_is_contested(struct voter *voter); /* some peer differs, so its state may be evidence and not damage */
void voter_on_history_check(struct rpc_call *call);   /* META_HISTORY_CHECK, on the voter's executor */
void voter_on_log_read(struct rpc_call *call);        /* RAFT_LOG_READ, likewise (voter_tail.c) */
void voter_on_kept_query(struct rpc_call *call);      /* RAFT_KEPT_QUERY, likewise */
/* Ends a new entry with the commit index, by which a start knows more of its log to be committed than its state has. */
void voter_entry_note_commit(const struct voter *voter, struct enc *data);
uint64_t voter_log_noted_commit(const struct log_contents *log);
/* After the last command of an entry. */
static inline bool voter_entry_has_ended(const struct dec *dec)
{
    return !dec->failed && (dec_left(dec) == 0 || dec_left(dec) == VOTER_COMMIT_NOTE_BYTES);
}

/* voter_snapshot.c */
void voter_on_snapshot_read(struct voter *voter, struct rpc_call *call);
void voter_fetch_begin(struct voter *voter, const char *node); /* that leads; NULL: not known */
void voter_fetch_cancel(struct voter *voter);                  /* for good */
bool voter_fetch_is_needed(const struct voter *voter); /* its log does not have the last entry of the checkpoint that it has fetched */
void voter_fetch_settled(struct voter *voter); /* what it brought is installed, or not wanted any more */

/* voter_member.c */
void voter_on_member(struct rpc_call *call); /* RAFT_MEMBER, on the voter's executor */

/* voter_install.c */
#define VOTER_AHEAD_TEXT "this voter cannot continue alone: its database is ahead of the log that it had received from the leader"
#define VOTER_AWAY_TEXT  "too few of the metadata directories are responding"
void voter_die(struct voter *voter, const char *text);
void voter_install(struct voter *voter); /* idle: the checkpoint install_wanted becomes the state */
void voter_event(struct voter *voter, const char *event, const char *path, const char *text);

/* voter_store.c */
struct voter_store *voter_store_acquire(struct voter *voter);
void voter_store_release(struct voter_store *store);
/* Opens or restores the state in one of the live mirrors and replays up to `until`. */
MUST_CHECK enum errc voter_store_open(struct voter *voter, const struct log_contents *log, uint64_t until,
                                      struct error *e);
/* Queries get UNAVAILABLE from here on. False: one still reads; ask again later. */
bool voter_store_drop(struct voter *voter);
void voter_stores_done(struct voter *voter);
/* Before a start: has a live mirror a state that goes beyond the log, whose last index this is? */
MUST_CHECK enum errc voter_store_check_not_ahead(struct voter *voter, uint64_t last, struct error *e);
/* The active DIR is gone: the same elsewhere, reading the log from a live mirror. */
MUST_CHECK enum errc voter_store_move(struct voter *voter, uint64_t until, struct error *e);
bool voter_store_must_move(const struct voter *voter); /* it is unreadable, or its DIR is no longer a mirror */
/* Moves such a store, unless a checkpoint or the pipeline is using it. */
void voter_store_follow(struct voter *voter);
void voter_store_unread(struct voter *voter, enum errc rc, const char *text); /* a query could not read it, and waits */
void voter_store_was_read(struct voter *voter);  /* by a query that had waited */
uint64_t voter_store_position(const struct voter_store *store); /* index of the last command applied */
MUST_CHECK enum errc voter_entry_apply(struct voter_store *store, uint64_t index, uint8_t type, struct slice data,
                                       struct enc *results, size_t *result_ends, size_t limit, struct error *e);

/* voter_checkpoint.c */
void voter_checkpoints_open(struct voter *voter);  /* a start begins: nothing is known */
/* The newest up to `last` in that mirror; index 0: there is none. */
MUST_CHECK enum errc voter_checkpoint_find(struct voter *voter, unsigned mirror, uint64_t last, struct error *e);
void voter_checkpoint_entry_find(struct voter *voter); /* a start has filled the window */
void voter_checkpoints_done(struct voter *voter);
void voter_checkpoint_begin(struct voter *voter); /* if one is due */
void voter_checkpoint_at(struct voter *voter, uint64_t index); /* one as soon as this is applied */
void voter_checkpoint_ask(struct voter *voter);                /* one soon, though the log is short */
void voter_checkpoint_now(struct voter *voter); /* a mirror has none that it can use */
void voter_checkpoint_log(struct voter *voter, uint64_t bytes); /* the log grew */
void voter_checkpoint_full(struct voter *voter);                /* the voter has become full */
/* The state in this mirror is damaged, and what its newest checkpoint shares with it: a new one that shares nothing. */
void voter_checkpoint_doubt(struct voter *voter, struct voter_mirror *mirror);
void voter_checkpoint_trust(struct voter_mirror *mirror); /* it was copied anew */

/* voter_join.c */
void voter_join_open(struct voter *voter);
void voter_join_begin(struct voter *voter);
void voter_join_copy_log(struct voter *voter);
void voter_join_abort(struct voter *voter);
void voter_rest(struct voter *voter);

/* voter_close.c */
bool voter_idle(const struct voter *voter);
void voter_close_look(struct voter *voter);  /* can it end? */
void voter_reads_begin(struct voter *voter); /* something on the query pool, from any thread */
void voter_reads_end(struct voter *voter);   /* the voter may be gone after this */
void voter_free(struct voter *voter);

/* voter.c */
void voter_channel_init(struct rpc_channel *channel);
void voter_level_publish(struct voter *voter);
void voter_status_publish(struct voter *voter);

#endif
