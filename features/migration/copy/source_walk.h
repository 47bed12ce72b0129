/*
 * source_walk - the threads of one migration job: one lists the keys, lanes process them, and one counts the source for the estimate.
 *
 * Thread: these functions are called on the job worker's executor, and do not block.
 */
#ifndef FEATURES_MIGRATION_COPY_SOURCE_WALK_H
#define FEATURES_MIGRATION_COPY_SOURCE_WALK_H

#include "features/migration/copy/key_work.h"

struct source_walk;

/* Continues from the range's position and outlook. It copies what it needs. */
struct source_walk *source_walk_start(struct copier *copier, uint64_t bucket_id, const struct key_order *order,
                                      const struct job_range *range, unsigned process_count);
void source_walk_share(struct source_walk *walk, unsigned process_count);
/* No further key is begun. */
void source_walk_drain(struct source_walk *walk);
/* It has finished every key, has failed, or is drained. */
bool source_walk_is_over(struct source_walk *walk);
/* Returns NULL, or why the job fails. The texts last until the next call. */
const char *source_walk_collect(struct source_walk *walk, struct job_feed *ret_feed, struct job_outlook *ret_outlook);
/* Cancels what is under way. The walk frees itself later, and copier_destroy() waits for that. */
void source_walk_release(struct source_walk *walk);

#endif
