/*
 * voter_pipeline - applies a backlog of committed entries with the help of other threads (metadata/README.md, "The apply pipeline").
 *
 * These functions let simulations, whose few clients rarely cause a backlog, use the pipeline and check that they did. Thread: any.
 */
#ifndef METADATA_VOTER_VOTER_PIPELINE_H
#define METADATA_VOTER_VOTER_PIPELINE_H

#include <stdint.h>

struct voter;

/* Fewer waiting commands than this are applied directly. With 1, none are. */
void voter_pipeline_set_threshold(struct voter *voter, unsigned command_count);
uint64_t voter_pipeline_entry_count(const struct voter *voter); /* that it has applied since the voter was opened */

#endif
