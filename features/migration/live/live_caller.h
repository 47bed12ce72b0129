/*
 * live_caller - serves a gateway's requests for what has not arrived (gateway/request/migration_caller.h).
 *
 * Its threads start with the first such request. The last three functions accept NULL.
 */
#ifndef FEATURES_MIGRATION_LIVE_LIVE_CALLER_H
#define FEATURES_MIGRATION_LIVE_LIVE_CALLER_H

struct migration_caller;
struct service_context;

struct migration_caller *live_caller_create(struct service_context *process);
/* Everything that waits for a source fails within a second. */
void live_caller_stop(struct migration_caller *caller);
/* After the loops have stopped, and before the process's sources and copier are destroyed. Blocks. */
void live_caller_join(struct migration_caller *caller);
/* After the loops have run their last tasks. */
void live_caller_destroy(struct migration_caller *caller);

#endif
