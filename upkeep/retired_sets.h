/*
 * retired_sets - frees the shards that an extent's record named before a move or a change of code, or was to name and never did.
 *
 *   page by page:  SCANNING what was retired since the last look -> ASKING for the page -> FREEING -> REPORTING (GC_DONE)
 *
 * The metadata service remembers the sets (META_QRY_RETIRED), so that no end of a process forgets them, and says which of their
 * shards no record names at that moment. Two things make that answer safe to act on:
 *   - A rebuild may write a shard under the name of one that lay there before, or take that one back. So no rebuild of the extent
 *     runs from before the question until its shards are freed. That is why the gc worker does not do this.
 *   - A later move may have ended the naming, and a read may be older than that one. So a set waits until no read is older than the
 *     newest set of its extent.
 * Thread: the repair worker's executor.
 */
#ifndef UPKEEP_RETIRED_SETS_H
#define UPKEEP_RETIRED_SETS_H

#include "upkeep/rebuild_pool.h"

struct retired_sets;

struct retired_sets_config {
    struct data_store *store;
    struct executor *executor;
    struct rebuild_pool *pool;            /* whose `held` asks retired_sets_hold() */
    bool (*may)(void *data);              /* false: the run ends */
    void (*over)(void *data, bool waits); /* `waits`: a set does, for a read or a rebuild to end */
    void *data;
};

struct retired_sets *retired_sets_new(const struct retired_sets_config *config);
void retired_sets_free(struct retired_sets *sets); /* not during a run */
/* A bounded number of pages, from where the last run ended; over() once, later. */
void retired_sets_run(struct retired_sets *sets);
/* True: no rebuild of this extent may begin now. */
bool retired_sets_hold(const struct retired_sets *sets, struct extent_id extent);

#endif
