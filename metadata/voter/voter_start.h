/*
 * voter_start - the start of a voter, shared by its files: which generation counts (voter_census.c), which log (voter_start.c),
 * a checkpoint in place of both, a start in place (voter_install.c), alone from now on (voter_recover.c).
 *
 * Thread: the caller's of voter_open; of a start in place the voter's executor.
 */
#ifndef METADATA_VOTER_VOTER_START_H
#define METADATA_VOTER_VOTER_START_H

#include "metadata/voter/voter_state.h"

/* What start-up learns of the DIRs; freed at its end. */
struct start {
    struct voter *voter;
    struct cluster_id cluster;
    unsigned mirrors_wanted;
    unsigned start_without_count;
    const char *const *start_without;
    const char *node;                            /* of a bootstrap */
    struct mirror_state *states;                 /* by DIR */
    enum errc state_rc[VOTER_DIRS_MAX];
    struct log_contents logs[VOTER_DIRS_MAX];
    bool loaded[VOTER_DIRS_MAX];
    int best;                                    /* DIR whose state has the generation that counts */
    int base;                                    /* DIR whose log counts */
    bool forced;                                 /* the operator gave DIRs up */
    struct error last;                           /* why the last unusable mirror is unusable */
};

static inline uint64_t start_log_last(const struct log_contents *log)
{
    return log->first_index + log->count - 1;
}

/* voter_start.c */
struct voter *start_voter_create(const struct voter_config *config);
struct start *start_create(struct voter *voter, struct cluster_id cluster);
void start_free(struct start *start);
MUST_CHECK enum errc start_logs_load(struct start *start, struct error *e);
void start_mirror_settle(struct start *start, unsigned i);
struct log_contents start_log_whole(const struct start *start);
void start_state_compose(struct start *start);
MUST_CHECK enum errc start_generation_publish(struct start *start, struct error *e);
MUST_CHECK enum errc start_finish(struct start *start, struct error *e);

enum errc start_mirror_clear(struct voter *voter, struct mirror *mirror, struct error *e); /* leaves only its state file */

/* voter_rescue.c */
MUST_CHECK enum errc start_rescue(struct voter *voter, struct cluster_id cluster, struct error *e);

/* voter_census.c */
int start_dir(const struct voter *voter, struct disk_id disk); /* -1: not given */
MUST_CHECK enum errc start_states_read(struct start *start, struct error *e);
MUST_CHECK enum errc start_majority_check(struct start *start, struct error *e);
/* By --start-without. */
bool start_given_up(const struct start *start, const struct mirror_dir *dir);
bool start_is_current(const struct start *start, unsigned i);

/* voter_install.c */
MUST_CHECK enum errc start_install_finish(struct start *start, struct error *e);

#endif
