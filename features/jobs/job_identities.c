#include "features/jobs/job_identities.h"

#include "common/base/assert.h"
#include "features/jobs/job_run.h"

static void answered(struct task *task)
{
    const struct job_identities *identities = container_of(task, struct job_identities, answered);
    struct job_act *act = identities->act;
    if (identities->status != ERRC_OK) {
        run_lose(run_of(act->run));
        job_act_end(act, ROW_UNAVAILABLE);
        return;
    }
    act->next(act);
}

void job_identities_ask(struct job_act *act, struct job_identities *identities, job_step *next)
{
    const struct job_directory *directory = &act->run->shop->directory;
    ASSERT(directory->look_up != NULL && identities->act == NULL);
    act->next = next;
    identities->act = act;
    identities->answered.run = answered;
    directory->look_up(directory->data, identities);
}

void job_identities_end(struct job_identities *identities)
{
    author_close(&identities->author);
    for (unsigned side = 0; side < JOB_SIDES; side++) {
        principal_unref(identities->owners[side]);
    }
}
