#include "features/backup/backup_keeper.h"

#include "common/base/daily_window.h"
#include "common/base/mem.h"
#include "features/backup/backup_run.h"
#include "features/service/cluster_duty.h"
#include "metadata/voter/voter.h"

#include <sys/param.h>

#define MS_NS     UINT64_C(1000000)
#define SECOND_NS UINT64_C(1000000000)

#define IDLE_MS          1000
#define BUSY_MS          200
#define BUSY_PIECE_BYTES (512u << 10) /* at this rate, a second of log would soon outgrow a piece */
#define CALL_STALL_MS    4000
#define APPEND_NS        (SECOND_NS / 2)  /* between pieces of the log, while other work runs without pauses */
#define STALL_NS         (10 * SECOND_NS) /* without progress, after which shards are freed regardless */
#define STARTING_NS      (20 * SECOND_NS)
#define OUTAGE_NS        (60 * SECOND_NS) /* that offline disks may take to return before their pieces are written again */
#define AUDIT_RETRY_NS   (10 * SECOND_NS)
#define AUDIT_SHARE      5 /* a listing is followed by a pause of so many times its duration */
#define REPORTS_MAX      64

#define CHECKPOINT_NS           (60 * SECOND_NS)
#define CHECKPOINT_RETRY_NS     (5 * SECOND_NS)
#define CHECKPOINT_BYTES_MIN    (256u << 10)
#define CHECKPOINT_PIECES       1800u
#define CHECKPOINT_COMMANDS     2000000u /* a restore applies them in about a minute */
#define STATE_BYTES_PER_COMMAND 4096     /* a large state gets a longer log, because its checkpoints cost more */
#define LOG_CAPACITY_SHARE      500

/* What starts over with each term of office. */
struct schedule {
    uint64_t lead_ns;     /* voter_lead_taken_ns(); 0: the voter does not lead */
    uint64_t progress_ns; /* when the log last advanced, or had nothing to store */
    uint64_t freed_index; /* up to which deletions may have freed shards, whether or not the backup has them */
    uint64_t append_ns, audit_ns, audit_earliest_ns, checkpoint_earliest_ns; /* when each is due next */
    uint64_t checkpoint_ns;                                                  /* when the last one ended */
    bool keeps_others;                                                       /* as of the last audit */
    uint64_t others_asked_ns;                                                /* when that was last confirmed */
    struct other_backup other;
    uint64_t outage_ns;                                                      /* since when disks are offline; 0: none is */
    uint64_t map_health;                                                     /* at the last listing */
    bool lacks_log;                                                          /* likewise */
    struct enc weak;                                                         /* the names of pieces to write again */
    struct loss_tolerance tolerance;
    double expansion; /* the average (k + m) / k of the pieces */
    struct error obstacle;
};

struct backup_keeper {
    struct backup_keeper_config config;
    struct cluster_duty duty;
    struct backup_run run;
    struct schedule schedule;

    pthread_mutex_t lock; /* guards the rest */
    struct backup_status shown;
    uint64_t shown_lead_ns, shown_covered_ns;
    struct node_shard_name reports[REPORTS_MAX];
    unsigned report_count;
};

static uint64_t now_ns(const struct backup_keeper *keeper)
{
    return env_now_ns(keeper->config.executor->env);
}

static bool may_write(const struct backup_keeper *keeper)
{
    return keeper->config.may(keeper->config.data) && voter_lead_taken_ns(keeper->config.voter) == keeper->schedule.lead_ns;
}

static bool awaits_disks(const struct backup_keeper *keeper)
{
    return keeper->schedule.outage_ns != 0 && now_ns(keeper) - keeper->schedule.outage_ns < OUTAGE_NS;
}

static uint64_t log_bytes(const struct backup_run *run)
{
    return run->end.log_bytes - run->catalog.checkpoint.log_bytes;
}

/* ---- audits: what the disks hold, compared with what they should ---- */

static bool reports_settle(struct backup_keeper *keeper)
{
    struct node_shard_name reports[REPORTS_MAX];
    (void)pthread_mutex_lock(&keeper->lock);
    const unsigned count = keeper->report_count;
    memcpy(reports, keeper->reports, count * sizeof(*reports));
    keeper->report_count = 0;
    (void)pthread_mutex_unlock(&keeper->lock);
    for (unsigned i = 0; i < count; i++) {
        disk_store_drop_damaged(keeper->run.disks, reports[i]);
    }
    return count > 0;
}

/* Returns whether every piece is as safe as the layout allows. */
static bool pieces_judge(struct backup_keeper *keeper, const bool *is_in_catalog)
{
    struct schedule *schedule = &keeper->schedule;
    const struct disk_store *disks = keeper->run.disks;
    const struct piece_place ideal = piece_place_among(&disks->roster, ROSTER_OFFLINE, 0);
    const unsigned ideal_grade = piece_place_grade(&ideal);
    struct loss_tolerance least = { CODE_SHARDS_MAX, CODE_SHARDS_MAX, CODE_SHARDS_MAX };
    size_t count = 0;
    double expansions = 0;
    for (size_t i = 0; i < disks->pieces.list.count; i++) {
        if (!is_in_catalog[i]) {
            continue;
        }
        const struct piece_name name = disks->pieces.list.entries[i].name;
        const struct piece_place place = disk_store_best_copy(disks, name).place;
        const struct loss_tolerance own = piece_place_tolerance(&place);
        least = (struct loss_tolerance){ MIN(least.disks, own.disks), MIN(least.nodes, own.nodes), MIN(least.zones, own.zones) };
        expansions += (double)piece_place_shards(&place) / place.scheme.k;
        count++;
        if (piece_place_grade(&place) < ideal_grade || own.disks < place.scheme.m) {
            enc_raw(&schedule->weak, &name, sizeof(name));
        }
    }
    schedule->tolerance = least;
    schedule->expansion = count > 0 ? expansions / (double)count : 1;
    return schedule->weak.len == 0;
}

/* If only one machine had room for the current backup, an earlier one may be all that would survive that machine. */
static void safer_pieces_mark(const struct backup_keeper *keeper, bool *is_needed)
{
    const struct disk_store *disks = keeper->run.disks;
    const struct piece_place next = piece_place_choose(&disks->roster, 0);
    if (keeper->schedule.tolerance.nodes > 0 || piece_place_tolerance(&next).nodes > 0) {
        return;
    }
    for (size_t i = 0; i < disks->pieces.list.count; i++) {
        const struct piece_place place = disk_store_best_copy(disks, disks->pieces.list.entries[i].name).place;
        is_needed[i] |= piece_place_tolerance(&place).nodes > 0;
    }
}

/* The voter still leads after the listing, so none of the listed pieces is a later leader's. */
static bool listing_settle(struct backup_keeper *keeper)
{
    struct backup_run *run = &keeper->run;
    const struct piece_list *list = &run->disks->pieces.list;
    bool *is_needed = mem_zalloc(list->count + 1);
    backup_run_check(run);
    keeper->schedule.lacks_log = !catalog_has_log(&run->catalog, list);
    catalog_mark(&run->catalog, list, is_needed);
    const bool is_safe = pieces_judge(keeper, is_needed);
    keeper->schedule.other = (struct other_backup){ .end.index = 0 };
    struct restore_record record;
    keeper->schedule.keeps_others = keeper->config.keeps_others(keeper->config.data, &record);
    if (keeper->schedule.keeps_others && run->state == RUN_APPENDING) {
        keeper->schedule.other = other_history_mark(&run->disks->pieces, run->end.term, run->writer.run, &record, is_needed);
    }
    backup_run_mark_others(run, is_needed);
    safer_pieces_mark(keeper, is_needed);
    const bool is_swept = may_write(keeper) && disk_store_sweep(run->disks, is_needed);
    mem_free(is_needed);
    return is_safe && is_swept && list->silent_disks == 0;
}

static uint64_t map_health(const struct backup_keeper *keeper)
{
    return cluster_map_health(keeper->config.store->map) + cluster_map_disk_returns(keeper->config.store->map);
}

static enum errc audit(struct backup_keeper *keeper, struct error *e)
{
    struct schedule *schedule = &keeper->schedule;
    struct backup_run *run = &keeper->run;
    struct piece_store *store = &run->disks->pieces;
    const uint64_t began_ns = now_ns(keeper);
    schedule->map_health = map_health(keeper);
    enc_reset(&schedule->weak);
    enum errc rc = store->vt->list(store, e);
    if (store->list.silent_disks == 0 || schedule->outage_ns == 0) {
        schedule->outage_ns = store->list.silent_disks > 0 ? began_ns : 0;
    }
    /* Disks that have returned may make a backup whole that could not be continued before. */
    if (rc == ERRC_OK && run->state != RUN_APPENDING &&
        (run->upload.state == UPLOAD_IDLE || (schedule->lacks_log && catalog_has_log(&run->catalog, &store->list)))) {
        rc = backup_run_open(run, e);
        if (rc == ERRC_OK && run->state == RUN_APPENDING) {
            rc = store->vt->list(store, e);
        }
    }
    const bool is_settled = rc == ERRC_OK && listing_settle(keeper);
    const uint64_t ended_ns = now_ns(keeper);
    schedule->audit_ns = ended_ns + (is_settled ? daily_window_in_ns(env_wall_ms(keeper->config.executor->env)) : AUDIT_RETRY_NS);
    schedule->audit_earliest_ns = ended_ns + MIN(AUDIT_SHARE * (ended_ns - began_ns) + SECOND_NS / 2, 3 * SECOND_NS);
    return rc;
}

/* Other histories may be kept for weeks, so the disks are not listed again until that has ended. */
static bool others_were_discarded(struct backup_keeper *keeper)
{
    struct schedule *schedule = &keeper->schedule;
    if (!schedule->keeps_others || now_ns(keeper) - schedule->others_asked_ns < AUDIT_RETRY_NS) {
        return false;
    }
    schedule->others_asked_ns = now_ns(keeper);
    struct restore_record record;
    return !keeper->config.keeps_others(keeper->config.data, &record);
}

static bool audit_is_due(struct backup_keeper *keeper)
{
    const struct schedule *schedule = &keeper->schedule;
    if (now_ns(keeper) < schedule->audit_earliest_ns) {
        return false;
    }
    return reports_settle(keeper) || keeper->run.state == RUN_UNOPENED || now_ns(keeper) >= schedule->audit_ns ||
           map_health(keeper) != schedule->map_health || others_were_discarded(keeper);
}

/* Writes another copy of one weak piece, if that is an improvement. The next audit frees the old one, or tries again. */
static void piece_strengthen(struct backup_keeper *keeper)
{
    struct schedule *schedule = &keeper->schedule;
    struct disk_store *disks = keeper->run.disks;
    struct piece_name name;
    schedule->weak.len -= sizeof(name);
    memcpy(&name, schedule->weak.data + schedule->weak.len, sizeof(name));
    const struct piece_place place = disk_store_best_copy(disks, name).place;
    const bool has_lost_shards = piece_place_tolerance(&place).disks < place.scheme.m;
    if (disk_store_grade(disks, name) + has_lost_shards <= piece_place_grade(&place)) {
        return;
    }
    struct error e = ERROR_INIT;
    struct enc text = ENC_INIT;
    if (piece_get(&disks->pieces, name, &text, &e) == ERRC_OK && piece_put(&disks->pieces, name, enc_slice(&text), &e) == ERRC_OK) {
        schedule->audit_ns = MIN(schedule->audit_ns, now_ns(keeper) + SECOND_NS);
    }
    enc_free(&text);
}

/* ---- checkpoints ---- */

/* With the next checkpoint beside it, the backup then stays within three times the database. */
static bool is_oversized(const struct backup_keeper *keeper, uint64_t checkpoint_bytes)
{
    const uint64_t bytes = checkpoint_bytes + log_bytes(&keeper->run);
    struct kv_sizes sizes;
    if (bytes < CHECKPOINT_BYTES_MIN) {
        return false;
    }
    voter_sizes(keeper->config.voter, &sizes);
    return bytes > sizes.disk_bytes / 4 * 7;
}

static bool checkpoint_is_due(const struct backup_keeper *keeper)
{
    const struct backup_run *run = &keeper->run;
    if (run->state == RUN_UNOPENED || now_ns(keeper) < keeper->schedule.checkpoint_earliest_ns) {
        return false;
    }
    if (run->state != RUN_APPENDING) {
        return !awaits_disks(keeper) || run->state == RUN_BROKEN || run->disks->pieces.list.count == 0;
    }
    const uint64_t bytes = catalog_checkpoint_bytes(&run->catalog);
    if (catalog_log_pieces(&run->catalog) > keeper->config.checkpoint_pieces + 4 * (bytes / PIECE_BYTES_MAX) ||
        run->catalog.log_count > CATALOG_LOG_SPANS_MAX / 2 ||
        run->end.log_commands - run->catalog.checkpoint.log_commands > MAX(CHECKPOINT_COMMANDS, bytes / STATE_BYTES_PER_COMMAND)) {
        return true;
    }
    /* Small objects pass through the log, which can outgrow a small database every few seconds. */
    const bool has_waited = now_ns(keeper) - keeper->schedule.checkpoint_ns >= CHECKPOINT_NS ||
                            log_bytes(run) > run->disks->roster.capacity_bytes / LOG_CAPACITY_SHARE;
    return has_waited && log_bytes(run) > 0 && is_oversized(keeper, bytes);
}

static enum errc checkpoint_advance(struct backup_keeper *keeper, struct error *e)
{
    struct schedule *schedule = &keeper->schedule;
    struct backup_run *run = &keeper->run;
    if (run->upload.state == UPLOAD_IDLE) {
        return disk_store_check_room(run->disks, PIECE_FILE, e) == ERRC_OK ? backup_run_checkpoint_begin(run, e) : e->code;
    }
    const enum errc rc = backup_run_checkpoint_step(run, e);
    const bool is_full = rc == ERRC_NO_SPACE && disk_store_check_room(run->disks, PIECE_FILE, NULL) == ERRC_NO_SPACE;
    if (is_full) {
        checkpoint_upload_end(&run->upload); /* clients need its space */
    }
    if (run->upload.state == UPLOAD_IDLE) {
        schedule->checkpoint_ns = now_ns(keeper);
        schedule->checkpoint_earliest_ns = now_ns(keeper) + (is_full || rc == ERRC_CORRUPT ? CHECKPOINT_NS : CHECKPOINT_RETRY_NS);
        schedule->audit_ns = schedule->audit_earliest_ns = schedule->append_ns = 0;
    }
    return rc;
}

/* ---- rounds ---- */

/* Each of the next two returns the milliseconds until it has more to do. */
static uint64_t log_work(struct backup_keeper *keeper, struct error *e)
{
    struct schedule *schedule = &keeper->schedule;
    struct backup_run *run = &keeper->run;
    const uint64_t began_ns = now_ns(keeper), bytes_before = run->end.log_bytes;
    if (run->state != RUN_APPENDING || began_ns < schedule->append_ns) {
        return IDLE_MS;
    }
    if (backup_run_append(run, e) != ERRC_OK) {
        return began_ns - schedule->progress_ns < STALL_NS ? BUSY_MS : IDLE_MS;
    }
    schedule->progress_ns = now_ns(keeper);
    if (run->covered_ns < began_ns) {
        return 0;
    }
    if (run->end.log_bytes - bytes_before >= BUSY_PIECE_BYTES) {
        return BUSY_MS;
    }
    schedule->append_ns = began_ns + APPEND_NS;
    return IDLE_MS;
}

static uint64_t other_work(struct backup_keeper *keeper, struct error *e)
{
    struct schedule *schedule = &keeper->schedule;
    if (keeper->run.disks->wants_listing) {
        schedule->audit_ns = MIN(schedule->audit_ns, now_ns(keeper) + AUDIT_RETRY_NS);
    }
    if (audit_is_due(keeper)) {
        return audit(keeper, e) == ERRC_OK ? 0 : IDLE_MS;
    }
    if (schedule->weak.len > 0 && !awaits_disks(keeper)) {
        piece_strengthen(keeper);
        return 0;
    }
    if (keeper->run.upload.state == UPLOAD_IDLE && !checkpoint_is_due(keeper)) {
        return IDLE_MS;
    }
    if (checkpoint_advance(keeper, e) == ERRC_WOULD_BLOCK) {
        error_clear(e);
        return BUSY_MS;
    }
    return e->code == ERRC_OK ? 0 : IDLE_MS;
}

static uint64_t leader_work(struct backup_keeper *keeper)
{
    struct schedule *schedule = &keeper->schedule;
    struct error of_log = ERROR_INIT, of_others = ERROR_INIT;
    const uint64_t written_before = keeper->run.disks->written_bytes;
    const uint64_t log_ms = log_work(keeper, &of_log), others_ms = other_work(keeper, &of_others);
    if (of_log.code != ERRC_OK || of_others.code != ERRC_OK || keeper->run.disks->written_bytes != written_before) {
        schedule->obstacle = of_log.code != ERRC_OK ? of_log : of_others;
    }
    /* On full disks, deleting is the only way forward, for the backup too. */
    const bool is_blocked = of_log.code != ERRC_OK || keeper->run.state != RUN_APPENDING;
    const enum piece_kind needed = keeper->run.state == RUN_APPENDING ? PIECE_LOG : PIECE_FILE;
    if (is_blocked &&
        (now_ns(keeper) - schedule->progress_ns >= STALL_NS || disk_store_check_room(keeper->run.disks, needed, NULL) == ERRC_NO_SPACE)) {
        schedule->freed_index = voter_tail_applied(keeper->config.voter);
    }
    if (keeper->run.state != RUN_UNOPENED) {
        voter_tail_keep(keeper->config.voter, backup_run_needed_index(&keeper->run));
    }
    return MIN(log_ms, others_ms);
}

static void status_publish(struct backup_keeper *keeper)
{
    const struct schedule *schedule = &keeper->schedule;
    const struct backup_run *run = &keeper->run;
    struct backup_status status = { .state = BACKUP_MISSING, .written_bytes = run->disks->written_bytes, .obstacle = schedule->obstacle };
    if (run->state != RUN_EMPTY && run->end.index != 0) {
        status.lacks_frees = run->end.index < schedule->freed_index;
        status.state = run->state == RUN_APPENDING && run->covered_ns != 0 && !status.lacks_frees ? BACKUP_CURRENT : BACKUP_BEHIND;
        status.index = run->end.index;
        status.wall_ms = run->end.wall_ms;
        status.tolerance = schedule->tolerance;
        status.checkpoint_bytes = catalog_checkpoint_bytes(&run->catalog);
        status.log_bytes = log_bytes(run);
    }
    status.other = schedule->other;
    status.disk_bytes = (uint64_t)((double)(status.checkpoint_bytes + status.log_bytes + run->upload.sent_bytes) * schedule->expansion);
    (void)pthread_mutex_lock(&keeper->lock);
    keeper->shown = status;
    keeper->shown_lead_ns = schedule->lead_ns;
    keeper->shown_covered_ns = status.state != BACKUP_MISSING ? run->covered_ns : 0;
    (void)pthread_mutex_unlock(&keeper->lock);
}

static bool has_no_backup(const struct backup_keeper *keeper)
{
    return keeper->run.state == RUN_EMPTY && keeper->run.disks->pieces.list.silent_disks == 0;
}

/* The status comes first, so that it never says "current" after a free that the backup lacks. */
static void horizon_publish(struct backup_keeper *keeper)
{
    const uint64_t stored_index = keeper->run.state == RUN_APPENDING ? keeper->run.end.index : 0;
    const uint64_t deleted_index = MAX(stored_index, keeper->schedule.freed_index);
    status_publish(keeper);
    session_horizon_limit(keeper->config.store->session, (has_no_backup(keeper) ? deleted_index : stored_index) + 1, deleted_index + 1);
}

static void term_begin(struct backup_keeper *keeper, uint64_t lead_ns)
{
    backup_run_close(&keeper->run);
    enc_free(&keeper->schedule.weak);
    keeper->schedule = (struct schedule){ .lead_ns = lead_ns, .progress_ns = now_ns(keeper), .checkpoint_ns = now_ns(keeper) };
}

static void round_run(struct cluster_duty *duty)
{
    struct backup_keeper *keeper = container_of(duty, struct backup_keeper, duty);
    struct voter *voter = keeper->config.voter;
    if (voter_level(voter) < BACKUP_LEVEL) {
        voter_tail_keep(voter, VOTER_TAIL_NONE);
        cluster_duty_repeat(duty, IDLE_MS);
        return;
    }
    if (voter_lead_taken_ns(voter) != keeper->schedule.lead_ns) {
        term_begin(keeper, voter_lead_taken_ns(voter));
    }
    const uint64_t pause_ms = may_write(keeper) ? leader_work(keeper) : IDLE_MS;
    horizon_publish(keeper);
    cluster_duty_repeat(duty, pause_ms);
}

/* ---- interface ---- */

static struct map_roster roster_take(void *map)
{
    return cluster_map_roster(map);
}

struct backup_keeper *backup_keeper_start(const struct backup_keeper_config *config)
{
    const struct disk_store_config disks = { config->completions, config->credentials, roster_take, config->store->map, CALL_STALL_MS };
    struct backup_keeper *keeper = mem_zalloc(sizeof(*keeper));
    keeper->config = *config;
    if (config->checkpoint_pieces == 0) {
        keeper->config.checkpoint_pieces = CHECKPOINT_PIECES;
    }
    keeper->run.disks = disk_store_create(&disks);
    keeper->run.writer =
        (struct backup_writer){ .store = &keeper->run.disks->pieces, .voter = config->voter, .completions = config->completions };
    (void)pthread_mutex_init(&keeper->lock, NULL);
    voter_tail_keep(config->voter, VOTER_TAIL_NONE);
    cluster_duty_init(&keeper->duty, config->executor, round_run);
    cluster_duty_begin(&keeper->duty);
    return keeper;
}

void backup_keeper_stop(struct backup_keeper *keeper)
{
    cluster_duty_stop(&keeper->duty);
    term_begin(keeper, 0);
    disk_store_destroy(keeper->run.disks);
    (void)pthread_mutex_destroy(&keeper->lock);
    mem_free(keeper);
}

/* The age is computed here, because the keeper's thread may be waiting for a disk. */
struct backup_status backup_keeper_status(struct backup_keeper *keeper)
{
    if (keeper == NULL || !voter_leads(keeper->config.voter) || voter_level(keeper->config.voter) < BACKUP_LEVEL) {
        return (struct backup_status){ .state = BACKUP_INACTIVE };
    }
    const uint64_t lead_ns = voter_lead_taken_ns(keeper->config.voter);
    (void)pthread_mutex_lock(&keeper->lock);
    struct backup_status status = keeper->shown;
    const bool is_of_this_term = keeper->shown_lead_ns == lead_ns;
    const uint64_t covered_ns = keeper->shown_covered_ns;
    (void)pthread_mutex_unlock(&keeper->lock);
    if (!is_of_this_term) {
        return (struct backup_status){ .state = BACKUP_STARTING, .written_bytes = status.written_bytes };
    }
    const uint64_t wall_ms = env_wall_ms(keeper->config.executor->env);
    status.age_ms = (now_ns(keeper) - MAX(covered_ns, lead_ns)) / MS_NS;
    if (covered_ns == 0 && status.wall_ms != 0 && status.wall_ms < wall_ms) {
        status.age_ms = wall_ms - status.wall_ms;
    }
    if (status.state == BACKUP_CURRENT && status.age_ms > BACKUP_CURRENT_MS) {
        status.state = BACKUP_BEHIND;
    }
    if (covered_ns == 0 && now_ns(keeper) - lead_ns < STARTING_NS) {
        status.state = BACKUP_STARTING;
    }
    return status;
}

bool backup_keeper_report(struct backup_keeper *keeper, struct node_shard_name shard)
{
    (void)pthread_mutex_lock(&keeper->lock);
    const bool has_room = keeper->report_count < REPORTS_MAX;
    if (has_room) {
        keeper->reports[keeper->report_count++] = shard;
    }
    (void)pthread_mutex_unlock(&keeper->lock);
    return has_room;
}
