#include "features/jobs/job_planner.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/jobs/inventory/usage_plan.h"
#include "features/jobs/job_prune.h"
#include "features/jobs/lifecycle/lifecycle_plan.h"
#include "features/jobs/lifecycle/restore_expiry.h"
#include "features/jobs/lifecycle/rule_clock.h"
#include "features/jobs/lifecycle/upload_expiry.h"
#include "features/jobs/repack_plan.h"
#include "features/jobs/schedule_plan.h"
#include "gateway/data/cluster_map_rewrite.h"

#define REST_MS 60000  /* where a test has made days short: some times a day */
#define SOON_MS 1000
#define MAY_MS 5000    /* between questions whether it is this process's to do */
#define LIVING_MAX 64  /* scheduled jobs that run */
#define LIVING_ROWS 1000
#define WALK_ROWS 500

static const struct job_plan *const plans[] = { &lifecycle_plan,      &schedule_plan,      &usage_plan, &job_prune_plan,
                                                &restore_expiry_plan, &upload_expiry_plan, &repack_plan };
#define PLAN_COUNT (sizeof(plans) / sizeof(plans[0]))

struct job_planner {
    struct job_planner_config config;
    struct timer timer;
    struct meta_call call;
    bool busy, soon, stopping;
    void (*stop_done)(void *data);
    void *stop_data;
    struct rule_clock clock;
    uint64_t wall_ms; /* at the beginning of the round */
    uint64_t resting_index; /* of the metadata, when the clock's save was last put off; 0: it has been saved since */
    _Atomic uint64_t day_waits_ms, rounds;
    struct job_round round;
    unsigned plan_at;
    void *states[PLAN_COUNT];
    unsigned living;
    bool has_begun;   /* a job, in this plan */
    struct job_rows job;
    enum meta_job_kind walks; /* a plan's rows, of which `call` has a page */
    uint32_t row_at;
    bool (*take)(struct job_round *round, const struct meta_job *row);
};

static unsigned level_of(const struct job_planner *planner)
{
    return planner->stopping ? 0 : planner->config.level(planner->config.data);
}

static void rest(struct job_planner *planner);

static void clock_save(struct job_planner *planner, void (*done)(struct meta_op *op))
{
    uint8_t value[RULE_CLOCK_BYTES];
    rule_clock_encode(&planner->clock, value);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(META_SETTING_RULE_CLOCK), slice_of(value, sizeof(value)) } };
    planner->resting_index = 0;
    job_call_propose(&planner->config.caller, &planner->call, &command, done, planner);
}

static void last_save_answered(struct meta_op *op)
{
    rest(op->data);
}

static void rest(struct job_planner *planner)
{
    uint64_t rest_ms = planner->config.day_ms / 4 < REST_MS ? planner->config.day_ms / 4 : REST_MS;
    uint64_t most_ms = planner->soon ? SOON_MS : level_of(planner) < META_JOB_STEP_LEVEL ? MAY_MS : rest_ms;
    meta_call_end(&planner->call);
    planner->busy = planner->soon = false;
    if (!planner->stopping) {
        timer_start(planner->config.caller.executor, &planner->timer, most_ms < rest_ms ? most_ms : rest_ms);
        return;
    }
    timer_stop(planner->config.caller.executor, &planner->timer);
    if (planner->resting_index != 0 && planner->config.ask_voters == NULL) {
        clock_save(planner, last_save_answered); /* or the idle hours would count as downtime, which no other voter could confirm */
        return;
    }
    void (*done)(void *data) = planner->stop_done;
    void *data = planner->stop_data;
    for (unsigned i = 0; i < PLAN_COUNT; i++) {
        mem_free(planner->states[i]);
    }
    mem_free(planner);
    done(data);
}

/* ---- plans ---- */

static void plan_begin(struct job_planner *planner)
{
    if (planner->plan_at == PLAN_COUNT) {
        (void)atomic_fetch_add(&planner->rounds, 1);
    }
    if (planner->plan_at == PLAN_COUNT || level_of(planner) < META_JOB_STEP_LEVEL) {
        rest(planner);
        return;
    }
    planner->round.state = planner->states[planner->plan_at];
    plans[planner->plan_at]->look(&planner->round);
}

unsigned job_round_level(struct job_round *round)
{
    return level_of(container_of(round, struct job_planner, round));
}

bool job_round_goes_on(struct job_round *round)
{
    struct job_planner *planner = container_of(round, struct job_planner, round);
    planner->soon = planner->soon || planner->living >= LIVING_MAX;
    return planner->living < LIVING_MAX && level_of(planner) >= META_JOB_STEP_LEVEL;
}

void job_round_submit(struct job_round *round, struct job_submit *submit)
{
    struct job_planner *planner = container_of(round, struct job_planner, round);
    planner->living++;
    planner->has_begun = true;
    submit->caller = round->caller;
    submit->head.scheduled = true;
    submit->head.rules_ms = round->now_ms;
    submit->head.day_ms = round->day_ms;
    job_submit_begin(submit);
}

void job_round_next(struct job_round *round)
{
    struct job_planner *planner = container_of(round, struct job_planner, round);
    plans[planner->plan_at++]->end(round);
    if (planner->has_begun && planner->config.begun != NULL) {
        planner->config.begun(planner->config.data);
    }
    planner->has_begun = false;
    plan_begin(planner);
}

static void page_answered(struct meta_op *op)
{
    struct job_planner *planner = op->data;
    planner->row_at = 0;
    (op->status == ERRC_OK ? job_round_row_next : job_round_next)(&planner->round);
}

static void page_ask(struct job_planner *planner, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = planner->walks, .bucket_id = after, .limit = WALK_ROWS };
    job_call_query(&planner->config.caller, &planner->call, &query, page_answered, planner);
}

void job_round_walk(struct job_round *round, enum meta_job_kind kind, bool (*take)(struct job_round *round, const struct meta_job *row))
{
    struct job_planner *planner = container_of(round, struct job_planner, round);
    planner->walks = kind;
    planner->take = take;
    page_ask(planner, 0);
}

void job_round_row_next(struct job_round *round)
{
    struct job_planner *planner = container_of(round, struct job_planner, round);
    const struct meta_jobs_reply *page = &planner->call.op.jobs;
    while (planner->row_at < page->count && job_round_goes_on(round)) {
        if (planner->take(round, &page->jobs[planner->row_at++])) {
            return;
        }
    }
    if (page->truncated && page->count > 0 && job_round_goes_on(round)) {
        page_ask(planner, page->jobs[page->count - 1].id);
    } else {
        job_round_next(round);
    }
}

/* A job that only waits for remotes must not keep others from starting. */
static bool is_living(const struct job_rows *job)
{
    if (job->status != ERRC_OK || !job->head.scheduled || job->head.state != JOB_RUNNING) {
        return false;
    }
    for (unsigned i = 0; i < job->range_count; i++) {
        if (!job->ranges[i].done && !job->ranges[i].is_second_walk) {
            return true;
        }
    }
    return false;
}

static void living_answered(struct meta_op *op)
{
    struct job_planner *planner = op->data;
    if (op->status != ERRC_OK) {
        rest(planner);
        return;
    }
    planner->living = 0;
    planner->round.is_repacking = false;
    planner->round.is_short_of_space = planner->config.map != NULL && cluster_map_is_short_of_space(planner->config.map);
    for (uint32_t at = 0; job_rows_next(&op->jobs, &at, &planner->job);) {
        planner->living += is_living(&planner->job);
        planner->round.is_repacking |=
            planner->job.status == ERRC_OK && planner->job.head.scheduled && planner->job.head.kind == JOB_REPACK;
    }
    planner->plan_at = 0;
    plan_begin(planner);
}

static void living_ask(struct job_planner *planner)
{
    const struct meta_query query = job_rows_query(0, LIVING_ROWS);
    job_call_query(&planner->config.caller, &planner->call, &query, living_answered, planner);
}

/* ---- the day ---- */

static void clock_saved(struct meta_op *op)
{
    struct job_planner *planner = op->data;
    if (job_call_ok(op)) {
        rule_clock_saved(&planner->clock);
        living_ask(planner);
    } else {
        rest(planner); /* without it a restart may not know how late it was */
    }
}

/* A save costs nothing while other commands keep the disks awake. */
static void activity_answered(struct meta_op *op)
{
    struct job_planner *planner = op->data;
    if (op->status != ERRC_OK) {
        rest(planner);
    } else if (planner->resting_index != 0 && planner->resting_index != op->service_status.index) {
        clock_save(planner, clock_saved);
    } else {
        planner->resting_index = op->service_status.index;
        living_ask(planner);
    }
}

static void day_take(struct job_planner *planner, uint64_t now_ms, uint64_t waits_ms)
{
    if (waits_ms > 0 && atomic_load(&planner->day_waits_ms) == 0) {
        LOG_WARN(log_event("lifecycle_day_waits"), log_u64("jump_seconds", waits_ms / 1000),
                 log_text("note", "the clock has jumped by more than a day, or the store was down that long: lifecycle rules keep using "
                                  "the earlier date until you run 'cairn lifecycle confirm-day'"));
    }
    atomic_store(&planner->day_waits_ms, waits_ms);
    planner->round.now_ms = now_ms;
    planner->round.today_ms = now_ms / planner->round.day_ms * planner->round.day_ms;
    if (level_of(planner) == 0) {
        rest(planner);
    } else if (!rule_clock_must_save(&planner->clock)) {
        planner->resting_index = 0;
        living_ask(planner);
    } else if (level_of(planner) >= META_CLOCK_RESTS_LEVEL && rule_clock_may_rest(&planner->clock, planner->round.day_ms)) {
        const struct meta_query query = { .type = META_QRY_STATUS };
        job_call_query(&planner->config.caller, &planner->call, &query, activity_answered, planner);
    } else {
        clock_save(planner, clock_saved);
    }
}

void job_planner_agreed(struct job_planner *planner, bool agreed)
{
    if (agreed) {
        LOG_INFO(log_event("lifecycle_day_agreed"), log_u64("ms", planner->wall_ms));
        rule_clock_confirm(&planner->clock, planner->wall_ms);
    }
    day_take(planner, planner->clock.furthest_ms, planner->wall_ms - planner->clock.furthest_ms);
}

static void clock_answered(struct meta_op *op)
{
    struct job_planner *planner = op->data;
    struct env *env = planner->config.caller.env;
    if (op->status != ERRC_OK) {
        rest(planner);
        return;
    }
    planner->wall_ms = env_wall_ms(env);
    uint64_t now_ms = rule_clock_tell(&planner->clock, op->setting.outcome == META_OK ? op->setting.value : SLICE_EMPTY, planner->wall_ms,
                                      env_now_ns(env));
    if (planner->clock.waits && planner->config.ask_voters != NULL && level_of(planner) >= META_JOB_STEP_LEVEL) {
        planner->config.ask_voters(planner->config.data, planner->wall_ms);
    } else {
        day_take(planner, now_ms, planner->wall_ms - now_ms);
    }
}

static void timer_run(struct task *task)
{
    struct job_planner *planner = container_of(container_of(task, struct timer, task), struct job_planner, timer);
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_RULE_CLOCK) };
    planner->busy = true;
    if (level_of(planner) >= META_JOB_LEVEL) {
        job_call_query(&planner->config.caller, &planner->call, &query, clock_answered, planner);
    } else {
        rest(planner);
    }
}

/* ---- doors ---- */

struct job_planner *job_planner_start(const struct job_planner_config *config)
{
    struct job_planner *planner = mem_zalloc(sizeof(*planner));
    planner->config = *config;
    planner->round = (struct job_round){ .caller = &planner->config.caller, .day_ms = config->day_ms };
    for (unsigned i = 0; i < PLAN_COUNT; i++) {
        planner->states[i] = mem_zalloc(plans[i]->state_bytes);
    }
    planner->timer.task.run = timer_run;
    timer_start(config->caller.executor, &planner->timer, 0);
    return planner;
}

void job_planner_kick(struct job_planner *planner)
{
    planner->soon = planner->busy;
    if (!planner->busy && !planner->stopping) {
        timer_start(planner->config.caller.executor, &planner->timer, 0);
    }
}

void job_planner_stop(struct job_planner *planner, void (*done)(void *data), void *data)
{
    planner->stop_done = done;
    planner->stop_data = data;
    planner->stopping = true;
    if (!planner->busy) {
        rest(planner);
    }
}

uint64_t job_planner_day_waits_ms(const struct job_planner *planner)
{
    return atomic_load(&planner->day_waits_ms);
}

uint64_t job_planner_rounds(const struct job_planner *planner)
{
    return atomic_load(&planner->rounds);
}
