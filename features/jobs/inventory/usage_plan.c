#include "features/jobs/inventory/usage_plan.h"

#include "features/jobs/inventory/usage_sample.h"
#include "features/jobs/job_schedule.h"

struct plan {
    uint64_t hour_end_ms; /* of the hour of the last sample */
};

static uint64_t hour_end_ms(const struct job_round *round)
{
    return job_schedule_next_ms(SCHEDULE_HOURLY, round->now_ms, round->day_ms);
}

static void sampled(void *data, uint32_t hour)
{
    struct job_round *round = data;
    ((struct plan *)round->state)->hour_end_ms = hour != 0 ? hour_end_ms(round) : 0; /* else in the next round */
    job_round_next(round);
}

static void plan_look(struct job_round *round)
{
    if (((struct plan *)round->state)->hour_end_ms == hour_end_ms(round)) {
        job_round_next(round);
    } else {
        usage_sample_begin(round->caller, sampled, round);
    }
}

static void plan_end(struct job_round *round)
{
    (void)round; /* a sample frees itself */
}

const struct job_plan usage_plan = { sizeof(struct plan), plan_look, plan_end };
