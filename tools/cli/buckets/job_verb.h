/*
 * job_verb - `cairn job`, and what verbs that begin a job need of it.
 */
#ifndef TOOLS_CLI_BUCKETS_JOB_VERB_H
#define TOOLS_CLI_BUCKETS_JOB_VERB_H

#include "tools/cli/command/command_call.h"

#include <jansson.h>

/* Until the job has ended, with its progress on a terminal; then prints it. Exit status 0: it is done, and no row has failed. */
int job_wait(const struct command_call *call, long long id);
/* The same without printing the job. *ret_job, which the caller frees, is set unless the job could not be read. */
int job_await(const struct command_call *call, long long id, json_t **ret_job);

#endif
