#include "features/tiering/bundle_collector.h"

#include "common/base/mem.h"
#include "common/base/storage_class.h"
#include "features/jobs/lifecycle/rule_clock.h"
#include "features/tiering/bundle_sweep.h"

#define LOOK_MS          1000
#define WITHOUT_TIERS_MS 5000
#define REST_ROW_MS      5 /* for each row that a sweep has read, because most of them wait for days */
#define REST_FAILED_MS   10000
#define REST_MS_MAX      3600000

struct tier_turn {
    struct bundle_collector *collector;
    uint64_t tier;
    struct bundle_sweep *sweep; /* NULL: it rests until due_ns */
    uint64_t due_ns;
};

struct bundle_collector {
    struct bundle_collector_config config;
    struct job_caller caller;
    struct timer timer;
    struct meta_call tiers, setting;
    struct rule_clock clock; /* follows the setting that the job planner keeps */
    struct storage_classes classes;
    struct tier_turn turns[STORAGE_CLASSES_MAX];
    unsigned pending_count;        /* its own look, and the sweeps */
    void (*stop_done)(void *data); /* not NULL: it stops */
    void *stop_data;
    _Atomic uint64_t sweep_count;
};

static void pending_end(struct bundle_collector *collector)
{
    if (--collector->pending_count > 0 || collector->stop_done == NULL) {
        return;
    }
    void (*done)(void *data) = collector->stop_done;
    void *data = collector->stop_data;
    mem_free(collector);
    done(data);
}

static void look_end(struct bundle_collector *collector, uint64_t rest_ms)
{
    meta_call_end(&collector->tiers);
    meta_call_end(&collector->setting);
    if (collector->stop_done == NULL) {
        timer_start(collector->caller.executor, &collector->timer, rest_ms);
    }
    pending_end(collector);
}

static void sweep_ended(void *data, uint64_t row_count, bool has_failed)
{
    struct tier_turn *turn = data;
    const uint64_t rest_ms = row_count * REST_ROW_MS + (has_failed ? REST_FAILED_MS : 0);
    turn->sweep = NULL;
    turn->due_ns = env_now_ns(turn->collector->caller.env) + (rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX) * 1000000u;
    atomic_fetch_add(&turn->collector->sweep_count, 1);
    pending_end(turn->collector);
}

/* NULL: the tier's sweep runs or rests. */
static struct tier_turn *turn_find(struct bundle_collector *collector, uint64_t tier)
{
    const uint64_t now_ns = env_now_ns(collector->caller.env);
    struct tier_turn *unused = NULL;
    for (unsigned i = 0; i < STORAGE_CLASSES_MAX; i++) {
        struct tier_turn *turn = &collector->turns[i];
        if (turn->sweep == NULL && turn->due_ns <= now_ns) {
            unused = turn;
        } else if (turn->tier == tier) {
            return NULL;
        }
    }
    return unused;
}

static void tier_consider(struct bundle_collector *collector, const struct meta_tier_total *total, uint64_t now_ms)
{
    const struct storage_class *class = storage_classes_find_tier(&collector->classes, total->tier);
    struct tier_turn *turn = turn_find(collector, total->tier);
    if (class == NULL || turn == NULL || total->open_bundles + total->dead_bundles == 0) {
        return;
    }
    /* A date that is too early would shorten the delay: the wall clock may be behind, and so is a rule clock that waits. */
    const struct bundle_sweep_params params = { .store = collector->config.store,
                                                .caller = collector->caller,
                                                .class = *class,
                                                .holds = bundle_holds_of(&collector->tiers.op.tiers, class->tier.keep_deleted_ms, now_ms),
                                                .date_ms = collector->clock.waits ? 0 : collector->clock.furthest_ms,
                                                .late_put_ms = collector->config.late_put_ms,
                                                .done = sweep_ended,
                                                .data = turn };
    *turn = (struct tier_turn){ .collector = collector, .tier = total->tier };
    collector->pending_count++;
    turn->sweep = bundle_sweep_begin(&params);
}

static void clock_answered(struct meta_op *op)
{
    struct bundle_collector *collector = op->data;
    const struct meta_tiers_reply *tiers = &collector->tiers.op.tiers;
    struct env *env = collector->caller.env;
    if (op->status == ERRC_OK && collector->stop_done == NULL) {
        const struct slice setting = op->setting.outcome == META_OK ? op->setting.value : SLICE_EMPTY;
        const uint64_t now_ms = rule_clock_tell(&collector->clock, setting, env_wall_ms(env), env_now_ns(env));
        for (uint32_t i = 0; i < tiers->total_count; i++) {
            tier_consider(collector, &tiers->totals[i], now_ms);
        }
    }
    look_end(collector, LOOK_MS);
}

static void tiers_answered(struct meta_op *op)
{
    struct bundle_collector *collector = op->data;
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_RULE_CLOCK) };
    if (op->status != ERRC_OK || op->tiers.total_count == 0 || collector->stop_done != NULL ||
        storage_classes_decode(op->tiers.classes, &collector->classes) != ERRC_OK) {
        look_end(collector, WITHOUT_TIERS_MS);
        return;
    }
    job_call_query(&collector->caller, &collector->setting, &query, clock_answered, collector);
}

static void sweeps_cancel(struct bundle_collector *collector)
{
    for (unsigned i = 0; i < STORAGE_CLASSES_MAX; i++) {
        if (collector->turns[i].sweep != NULL) {
            bundle_sweep_cancel(collector->turns[i].sweep);
        }
    }
}

static void look(struct task *task)
{
    struct bundle_collector *collector = container_of(task, struct bundle_collector, timer.task);
    const struct meta_query query = { .type = META_QRY_TIERS, .want_body = true };
    collector->pending_count++;
    if (collector->config.may(collector->config.may_data)) {
        job_call_query(&collector->caller, &collector->tiers, &query, tiers_answered, collector);
    } else {
        sweeps_cancel(collector);
        look_end(collector, LOOK_MS);
    }
}

struct bundle_collector *bundle_collector_start(const struct bundle_collector_config *config)
{
    struct bundle_collector *collector = mem_zalloc(sizeof(*collector));
    collector->config = *config;
    collector->caller = (struct job_caller){ config->store->meta, config->store->env, config->executor };
    collector->timer.task.run = look;
    timer_start(config->executor, &collector->timer, LOOK_MS);
    return collector;
}

void bundle_collector_stop(struct bundle_collector *collector, void (*done)(void *data), void *data)
{
    collector->stop_done = done;
    collector->stop_data = data;
    collector->pending_count++;
    timer_stop(collector->caller.executor, &collector->timer);
    sweeps_cancel(collector);
    pending_end(collector);
}

uint64_t bundle_collector_sweeps(const struct bundle_collector *collector)
{
    return atomic_load(&collector->sweep_count);
}
