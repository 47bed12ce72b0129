#include "features/jobs/job_pace.h"

#define ROUND 32
#define SLACK_NS 1000000 /* what is faster than that troubles nobody */
#define FORGETS 64       /* best_ns rises by such a part in each round */
#define STEP 4

void job_pace_note(struct job_pace *pace, uint64_t took_ns)
{
    pace->sum_ns += took_ns;
    if (++pace->count < ROUND) {
        return;
    }
    uint64_t mean_ns = pace->sum_ns / ROUND + 1;
    uint64_t best_ns = pace->best_ns + pace->best_ns / FORGETS;
    pace->best_ns = best_ns == 0 || mean_ns < best_ns ? mean_ns : best_ns;
    unsigned window = mean_ns > 2 * pace->best_ns + SLACK_NS ? pace->window * 2 / 3 : pace->window + STEP;
    pace->window = window < JOB_WINDOW_MIN ? JOB_WINDOW_MIN : window > JOB_WINDOW_MAX ? JOB_WINDOW_MAX : window;
    pace->sum_ns = 0;
    pace->count = 0;
}
