/*
 * bucket_walk - the threads of one migration job: one lists the keys, lanes process them, and one counts the source for the estimate.
 *
 * Thread: these functions are called on the job worker's executor, and do not block.
 */
#ifndef MIGRATION_COPY_BUCKET_WALK_H
#define MIGRATION_COPY_BUCKET_WALK_H

#include "migration/copy/key_work.h"

struct bucket_walk;

/* Continues from the range's position and outlook. It copies what it needs. */
struct bucket_walk *bucket_walk_start(struct copier *copier, uint64_t bucket_id, const struct key_order *order,
                                      const struct job_range *range, unsigned process_count);
void bucket_walk_share(struct bucket_walk *walk, unsigned process_count);
/* No further key is begun. */
void bucket_walk_drain(struct bucket_walk *walk);
/* It has finished every key, has failed, or is drained. */
bool bucket_walk_is_over(struct bucket_walk *walk);
/* Returns NULL, or why the job fails. The texts last until the next call. */
const char *bucket_walk_collect(struct bucket_walk *walk, struct job_feed *ret_feed, struct job_outlook *ret_outlook);
/* Cancels what is under way. The walk frees itself later, and copier_destroy() waits for that. */
void bucket_walk_release(struct bucket_walk *walk);

#endif
