/*
 * The life of a command, on the voter's executor but for the writes:
 *
 *   queue -> entry -> [mirrors: write + fdatasync] -> (fence?) -> durable here -> committed -> applied -> answered
 *                  -> [other voters, the same]                -> durable there /
 *
 * One write is at the mirrors at a time; commands that arrive meanwhile make the next entry. Entries are applied while
 * later ones are being written. A mirror that fails leaves, and the generation that says so is durable on all others
 * before the write counts. What a follower takes from its leader goes the same way, and nobody is answered.
 *
 * Seal: a damaged last record can't be told from a torn write, so a record with commands does not stay the last one: a
 * barrier follows when the leader has been idle for a moment, and when a voter that is alone closes.
 */
#include "metadata/voter/voter_state.h"

#include "common/base/assert.h"
#include "common/base/list.h"

#define UNCOMMITTED_MAX 32 /* entries that other voters have not confirmed; libraft has no more on their way */
#define UNAPPLIED_MAX   64
#define SEAL_IDLE_MS    200
#define GATHER_MS             4
#define GATHER_AFTER_COMMANDS 4 /* in the log and not applied: fewer show that there is little to gather */

/* ---- writing ---- */

static void mirror_written(struct task *task);

static void mirror_write(struct task *task)
{
    struct voter_mirror *mirror = container_of(task, struct voter_mirror, step.task);
    struct voter_step *step = &mirror->step;
    const struct voter_log *log = &mirror->voter->log; /* does not change while PHASE_WRITING */
    error_clear(&step->error);
    step->rc = log->write_cut != 0 ? mirror_truncate(&mirror->mirror, log->write_cut, &step->error) : ERRC_OK;
    if (step->rc == ERRC_OK) {
        step->rc = mirror_append(&mirror->mirror, enc_slice(&log->records), log->write_first, log->write_chain, &step->error);
    }
    task->run = mirror_written;
    executor_post(mirror->voter->executor, task);
}

static void mirror_state_save(struct task *task)
{
    struct voter_mirror *mirror = container_of(task, struct voter_mirror, step.task);
    error_clear(&mirror->step.error);
    /* A live mirror's folder is there, or it vanished; the others get one for the state alone. */
    mirror->step.rc = mirror->step.makes_folder ? mirror_create(&mirror->mirror, &mirror->step.error) : ERRC_OK;
    if (mirror->step.rc == ERRC_OK) {
        mirror->step.rc = mirror_state_write(&mirror->mirror, &mirror->voter->dirs.state, &mirror->step.error);
    }
    task->run = mirror_written;
    executor_post(mirror->voter->executor, task);
}

/* Gives one step to every live mirror; a new generation goes to the other DIRs in service too. */
static void mirrors_run(struct voter *voter, enum voter_phase phase, void (*run)(struct task *task))
{
    bool takes[VOTER_DIRS_MAX] = { false };
    voter->log.phase = phase;
    voter->log.phase_since_ns = env_now_ns(voter->env);
    voter->log.waiting = 0;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        takes[i] = phase == PHASE_FENCING ? voter_mirror_counted(mirror) : mirror->state == MIRROR_LIVE;
        if (takes[i]) {
            voter->log.waiting++;
            mirror->step.task.run = run;
            mirror->step.makes_folder = mirror->state != MIRROR_LIVE;
        }
    }
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (takes[i]) {
            executor_post(voter->dirs.mirrors[i].executor, &voter->dirs.mirrors[i].step.task);
        }
    }
}

/* The new set of mirrors, term, vote and members, under a generation of its own. */
static void fence_begin(struct voter *voter)
{
    if (voter_live_count(voter) == 0 || !voter_quorum(voter)) {
        voter->log.phase = PHASE_IDLE;
        voter->log.write_under_way = false;
        enc_free(&voter->log.records);
        voter_die(voter, voter_live_count(voter) == 0 ? "no metadata mirror is left"
                                                      : "too few directories are left to agree on the metadata");
        return;
    }
    voter_generation_raft(voter, voter->raft.hard_term, voter->raft.hard_vote, &voter->raft.members, 0);
    voter_generation_next(voter);
    mirrors_run(voter, PHASE_FENCING, mirror_state_save);
}

/* The records are durable everywhere here: raft counts them, unless another leader's came in their place meanwhile. */
static void write_done(struct voter *voter)
{
    struct voter_log *log = &voter->log;
    ASSERT(!voter->dirs.fence_wanted); /* the durable generation names the mirrors that have them, and no other */
    log->write_under_way = false;
    log->phase = PHASE_IDLE;
    voter_checkpoint_log(voter, log->records.len);
    enc_reset(&log->records);
    if (log->write_last > log->durable_index && !voter->life.dead) {
        log->durable_index = log->write_last;
        log->last_type = window_at(&voter->window, log->durable_index)->type;
        voter_entries_durable(voter, log->durable_index);
    }
}

static void phase_end(struct voter *voter)
{
    if (voter->log.phase == PHASE_FENCING && !voter->dirs.fence_wanted) {
        voter_generation_done(voter);
    }
    if (voter_live_count(voter) == 0 || voter->dirs.fence_wanted) {
        fence_begin(voter);
    } else if (voter->log.write_under_way) {
        write_done(voter);
    } else {
        voter->log.phase = PHASE_IDLE;
    }
    voter_messages_flush(voter); /* term and vote may be durable now */
    voter_advance(voter);
}

static void mirror_written(struct task *task)
{
    struct voter_mirror *mirror = container_of(task, struct voter_mirror, step.task);
    struct voter *voter = mirror->voter;
    if (mirror->step.rc != ERRC_OK) { /* also if it did not get the state: then the generation is not the one it says */
        voter_mirror_drop(voter, (unsigned)(mirror - voter->dirs.mirrors), mirror->step.error.text);
    }
    ASSERT(voter->log.waiting > 0);
    if (--voter->log.waiting == 0) {
        phase_end(voter);
    }
}

/* ---- entries ---- */

static void on_gather_timer(struct task *task)
{
    voter_advance(container_of(task, struct voter, log.gather_timer.task));
}

/* With commands from the queue, or without. */
static void entry_make(struct voter *voter, bool commands)
{
    struct enc data = ENC_INIT;
    struct error e = ERROR_INIT;
    struct rpc_call *calls = NULL;
    uint64_t index = voter->window.next;
    unsigned count = commands ? voter_queue_gather(voter, &data, &calls) : 0;
    voter_entry_note_commit(voter, &data);
    voter->log.seal_now = false;
    atomic_store_explicit(&voter->log.probe_wanted, false, memory_order_relaxed);
    enum errc rc = voter_submit(voter, commands ? RAFT_CORE_COMMAND : RAFT_CORE_BARRIER, &data, &e);
    enc_free(&data);
    if (rc != ERRC_OK) {
        voter_calls_fail(calls, ERRC_UNAVAILABLE, e.text);
        if (rc != ERRC_UNAVAILABLE || voter->peers == NULL) {
            voter_die(voter, e.text);
        }
        return;
    }
    window_calls_put(&voter->window, index, calls, count);
    if (commands && voter->peers != NULL) {
        voter->log.gather_timer.task.run = on_gather_timer;
        timer_start(voter->executor, &voter->log.gather_timer, GATHER_MS);
    }
}

/* A log is damaged somewhere: this entry begins a new segment everywhere, and the checkpoint after it cuts what was
 * before. The mirrors' executors are idle. */
static void segments_roll(struct voter *voter)
{
    voter->log.roll_wanted = false;
    voter_checkpoint_at(voter, voter->log.durable_index + 1);
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].state == MIRROR_LIVE) {
            mirror_roll(&voter->dirs.mirrors[i].mirror);
        }
    }
}

/* The entries that the mirrors do not have yet, as many as a segment may take at once. */
static void records_write(struct voter *voter)
{
    struct voter_log *log = &voter->log;
    uint64_t index = log->durable_index;
    if (log->roll_wanted) {
        segments_roll(voter);
    }
    log->write_first = index + 1;
    log->write_chain = window_chain(&voter->window, index);
    log->write_cut = log->cut_wanted;
    log->cut_wanted = 0;
    uint32_t chain = log->write_chain;
    for (index++; index < voter->window.next; index++) {
        const struct voter_entry *entry = window_at(&voter->window, index);
        if (log->records.len > 0 && log->records.len + LOG_RECORD_HEADER_BYTES + entry->data.len > LOG_ENTRY_BYTES_MAX) {
            break;
        }
        chain = log_record_encode(&log->records, voter->dirs.state.cluster, index, entry->term, entry->type, log->write_first, chain,
                                  enc_slice(&entry->data));
        window_chain_set(&voter->window, index, chain);
    }
    log->write_last = index - 1;
    log->written_index = log->write_last;
    log->write_under_way = true;
    mirrors_run(voter, PHASE_WRITING, mirror_write);
}

void voter_log_pause(struct voter *voter)
{
    ASSERT(voter->log.phase == PHASE_IDLE && !voter->log.write_under_way);
    voter->log.phase = PHASE_COPYING;
}

void voter_log_go_on(struct voter *voter)
{
    ASSERT(voter->log.phase == PHASE_COPYING);
    voter->log.phase = PHASE_IDLE;
}

void voter_log_roll(struct voter *voter)
{
    voter->log.roll_wanted = true;
}

/* ---- what the log has ---- */

/* With peers what one of them may lack, too. Alone all of it is committed, and replayed from the files. */
static void window_fill(struct voter *voter, const struct log_contents *log)
{
    window_done(&voter->window);
    if (voter->peers == NULL) {
        window_init(&voter->window, log->first_index + log->count, log->entries[log->count - 1].term, log->chain);
        return;
    }
    window_init(&voter->window, log->first_index, 0, 0);
    for (size_t i = 0; i < log->count; i++) {
        const struct log_entry *from = &log->entries[i];
        window_push(&voter->window, from->term, from->type, from->data);
        window_chain_set(&voter->window, from->index, from->chain);
    }
}

void voter_log_open(struct voter *voter, const struct log_contents *log)
{
    uint64_t last = log->first_index + log->count - 1;
    window_fill(voter, log);
    voter->log.durable_index = last;
    voter->log.written_index = last;
    voter->log.write_last = last;
    voter->log.cut_wanted = 0;
    voter->log.last_type = log->entries[log->count - 1].type;
    voter_checkpoint_log(voter, log->byte_count);
}

void voter_log_done(struct voter *voter)
{
    window_done(&voter->window);
    enc_free(&voter->log.records);
}

static void entries_cut(struct voter *voter, uint64_t index)
{
    struct voter_log *log = &voter->log;
    ASSERT(index > voter->raft.commit_index && index > voter->applied.index);
    window_drop_back(&voter->window, index);
    log->durable_index = log->durable_index < index ? log->durable_index : index - 1;
    log->write_last = log->write_last < index ? log->write_last : index - 1;
    if (index <= log->written_index) {
        log->cut_wanted = log->cut_wanted != 0 && log->cut_wanted < index ? log->cut_wanted : index;
    }
}

void voter_log_take(struct voter *voter, const struct raft_core_update *update, const struct core_message *received, struct enc *own)
{
    if (update->append_index < voter->window.next) {
        entries_cut(voter, update->append_index);
    }
    ASSERT(update->append_index == voter->window.next);
    for (unsigned i = 0; i < update->append_count; i++) {
        const struct raft_core_entry *from = update->append_received ? &received->entries[update->append_skip + i] : NULL;
        if (from != NULL) {
            window_push(&voter->window, from->term, from->type, from->data);
        } else {
            struct enc none = ENC_INIT; /* for an entry that Raft has made itself */
            window_adopt(&voter->window, update->append_term, update->append_type, own != NULL ? own : &none);
        }
    }
}

/* ---- what can begin ---- */

bool voter_log_is_written(const struct voter *voter)
{
    return voter->log.durable_index + 1 == voter->window.next;
}

static void on_seal_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct voter *voter = container_of(timer, struct voter, log.seal_timer);
    voter->log.seal_now = true;
    voter_advance(voter);
}

/* A leader whose log ends with commands, and nothing comes. */
static void seal_look(struct voter *voter)
{
    bool unsealed = voter->lead.leading && voter->log.last_type == RAFT_CORE_COMMAND && voter_log_is_written(voter);
    if (!unsealed) {
        return;
    }
    if (voter->log.seal_now || (voter->closing.begun && voter->peers == NULL)) {
        entry_make(voter, false);
    } else if (!voter->log.seal_timer.armed && !(voter->closing.begun && voter->peers != NULL)) {
        voter->log.seal_timer.task.run = on_seal_timer;
        timer_start(voter->executor, &voter->log.seal_timer, SEAL_IDLE_MS);
    }
}

/* Commands then stay in the queue, which has a limit. */
static bool pipeline_lags(const struct voter *voter)
{
    return voter->pipeline.first != NULL && voter->window.next - 1 - voter->applied.index >= UNAPPLIED_MAX && voter_term_is_open(voter);
}

/* Raft's timer makes the voter advance, so nothing needs to be posted. */
void voter_probe(struct voter *voter)
{
    atomic_store(&voter->log.probe_wanted, true);
}

static bool log_is_crowded(const struct voter *voter)
{
    unsigned count = 0;
    for (uint64_t index = voter->applied.index + 1; index < voter->window.next && count < GATHER_AFTER_COMMANDS; index++) {
        count += window_at(&voter->window, index)->call_count;
    }
    return count >= GATHER_AFTER_COMMANDS;
}

/*
 * An entry costs each voter a sync and several messages, however few commands it has. So under load, commands wait until the entries
 * before them are applied, unless they are a full run already. Between distant voters, the timer keeps several entries on their way.
 */
static bool commands_gather(const struct voter *voter)
{
    return voter->log.gather_timer.armed && !voter_queue_has_run(&voter->queue) && log_is_crowded(voter);
}

/* Entries of this voter's own. */
static void entries_make(struct voter *voter)
{
    if (commands_gather(voter)) {
        return;
    }
    bool may = voter->lead.leading && !voter->lead.yields && voter_log_is_written(voter) &&
               voter->window.next - 1 - voter->raft.commit_index < UNCOMMITTED_MAX && !pipeline_lags(voter);
    if (may) {
        voter_history_lead_record(voter);
    }
    if (may &&
        (voter->queue.first != NULL || voter->log.roll_wanted || atomic_load(&voter->log.probe_wanted) || !voter_term_is_open(voter))) {
        entry_make(voter, voter->queue.first != NULL);
    } else if (may) {
        seal_look(voter);
    }
}

/* Idle, alive: the next thing that goes to the mirrors. */
static void write_begin(struct voter *voter)
{
    bool may_replace = voter->join.mirror < 0 && !voter->checkpoints.under_way;
    if (may_replace) {
        voter_mirrors_let_go(voter);
    }
    while (may_replace && voter->dirs.replacement_count > 0 && !voter->dirs.fence_wanted) { /* what changes something wants a generation */
        voter_replace_apply(voter);
    }
    if (!voter->dirs.fence_wanted) {
        voter_store_follow(voter);
    }
    if (!voter->dirs.fence_wanted && !voter->join.ready) {
        entries_make(voter);
    }
    if (voter->life.dead) {
        return;
    }
    if (voter->dirs.fence_wanted) {
        fence_begin(voter);
    } else if (voter->join.ready) {
        voter_join_copy_log(voter);
    } else if (!voter_log_is_written(voter)) {
        records_write(voter);
    }
}

/* Whether a new command could only wait now, for an event that makes the voter advance. */
static bool commands_wait(const struct voter *voter)
{
    const bool accepts = voter->lead.leading && !voter->lead.yields && !voter->life.dead && !voter->closing.begun;
    return accepts && (voter->log.phase == PHASE_WRITING || commands_gather(voter));
}

void voter_advance(struct voter *voter)
{
    voter_inbox_take(voter);
    voter_pipeline_advance(voter); /* first: an install, a move of the store or the next entry may be waiting for it */
    if (voter->fetch.install_wanted != 0 && voter_idle(voter) && !voter->closing.begun) {
        voter_install(voter);
    }
    voter_space_relieve(voter);
    voter_read_commit(voter);
    const bool was_gathering = commands_gather(voter);
    if (voter->log.phase == PHASE_IDLE && !voter->life.dead) {
        write_begin(voter);
    }
    voter_apply(voter);
    if (was_gathering && voter->log.phase == PHASE_IDLE && !voter->life.dead) {
        write_begin(voter); /* the entries that it waited for may be applied now */
    }
    voter_read_answer(voter);
    if (voter->log.phase == PHASE_IDLE && !voter->life.dead && voter->dirs.fence_wanted) {
        fence_begin(voter); /* applying made a mirror leave, or changed the members */
    }
    if (voter->life.dead && voter->join.ready) {
        voter_join_abort(voter);
    }
    voter_retention_look(voter);
    if (!voter->life.dead && !voter->closing.begun) {
        voter_join_begin(voter);
        voter_checkpoint_begin(voter);
    }
    voter_check(voter);
    voter_status_publish(voter);
    voter_hand_over_look(voter);
    voter_inbox_watch(voter, commands_wait(voter));
    voter_close_look(voter);
}
