#include "server/metrics/traffic_history.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/service/cluster_duty.h"

#include <pthread.h>

#define LATE_STEPS_MAX 3 /* that may end while a question is on its way */
#define RING_STEPS     (TRAFFIC_STEPS_MAX + LATE_STEPS_MAX)
#define EARLY_MS       50 /* timers do not follow the wall clock exactly */
#define STEP_NS        (TRAFFIC_STEP_MS * UINT64_C(1000000))

struct traffic_history {
    struct env *env;
    struct gateway *gateway;
    struct cluster_duty duty;
    struct traffic_step totals; /* of all steps so far */
    uint64_t sampled_ns;
    pthread_mutex_t lock; /* for the rest */
    uint64_t step_count, newest_ms;
    struct traffic_step ring[RING_STEPS];
};

static struct traffic_step totals_read(struct gateway *gateway)
{
    struct gateway_stats stats;
    gateway_stats(gateway, &stats);
    struct traffic_step totals = { { [TRAFFIC_RECEIVED] = stats.received_bytes, [TRAFFIC_SENT] = stats.sent_bytes } };
    for (unsigned operation = 0; operation < S3_OPERATION_COUNT; operation++) {
        struct gateway_operation_stats counted;
        gateway_operation_stats(gateway, (enum s3_operation)operation, &counted);
        totals.counts[TRAFFIC_REQUESTS] += counted.requests;
        totals.counts[TRAFFIC_CLIENT_ERRORS] += counted.by_status[3];
        totals.counts[TRAFFIC_SERVER_ERRORS] += counted.by_status[4];
    }
    return totals;
}

/* After a late timer, the increase is spread over the steps that have passed. */
static void steps_append(struct traffic_history *history, const struct traffic_step *totals, uint64_t count)
{
    for (uint64_t left = count < RING_STEPS ? count : RING_STEPS; left > 0; left--) {
        struct traffic_step *step = &history->ring[history->step_count++ % RING_STEPS];
        for (unsigned i = 0; i < TRAFFIC_COUNTS; i++) {
            step->counts[i] = (totals->counts[i] - history->totals.counts[i]) / left;
            history->totals.counts[i] += step->counts[i];
        }
    }
}

static void sample_take(struct cluster_duty *duty)
{
    struct traffic_history *history = container_of(duty, struct traffic_history, duty);
    const struct traffic_step totals = totals_read(history->gateway);
    const uint64_t now_ns = env_now_ns(history->env), wall_ms = env_wall_ms(history->env);
    const uint64_t passed = (now_ns - history->sampled_ns + STEP_NS / 2) / STEP_NS;
    history->sampled_ns = now_ns;
    (void)pthread_mutex_lock(&history->lock);
    steps_append(history, &totals, passed > 0 ? passed : 1);
    history->newest_ms = (wall_ms + EARLY_MS) / TRAFFIC_STEP_MS * TRAFFIC_STEP_MS;
    (void)pthread_mutex_unlock(&history->lock);
    cluster_duty_sleep(duty, history->newest_ms + TRAFFIC_STEP_MS - wall_ms);
}

size_t traffic_history_read(struct traffic_history *history, uint64_t until_ms, struct traffic_step ret_steps[TRAFFIC_STEPS_MAX])
{
    size_t count = 0;
    (void)pthread_mutex_lock(&history->lock);
    const uint64_t late = history->newest_ms > until_ms ? (history->newest_ms - until_ms) / TRAFFIC_STEP_MS : 0;
    for (uint64_t age = late <= LATE_STEPS_MAX ? late : 0; age < history->step_count && count < TRAFFIC_STEPS_MAX; age++) {
        ret_steps[count++] = history->ring[(history->step_count - 1 - age) % RING_STEPS];
    }
    (void)pthread_mutex_unlock(&history->lock);
    return count;
}

struct traffic_history *traffic_history_start(struct env *env, struct executor *executor, struct gateway *gateway)
{
    struct traffic_history *history = mem_zalloc(sizeof(*history));
    history->env = env;
    history->gateway = gateway;
    history->sampled_ns = env_now_ns(env);
    (void)pthread_mutex_init(&history->lock, NULL);
    cluster_duty_init(&history->duty, executor, sample_take);
    cluster_duty_begin(&history->duty);
    return history;
}

void traffic_history_stop(struct traffic_history *history)
{
    if (history != NULL) {
        cluster_duty_stop(&history->duty);
        (void)pthread_mutex_destroy(&history->lock);
        mem_free(history);
    }
}
