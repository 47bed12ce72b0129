#include "metadata/voter/stopped_voter.h"

#include "common/base/mem.h"
#include "metadata/voter/voter_start.h"

enum errc stopped_voter_open(const struct voter_config *config, struct stopped_voter *ret, struct error *e)
{
    struct start *start = start_create(start_voter_create(config), config->cluster);
    *ret = (struct stopped_voter){ .start = start };
    if (start_states_read(start, e) != ERRC_OK || start_install_finish(start, e) != ERRC_OK || start_logs_load(start, e) != ERRC_OK) {
        return e->code;
    }
    for (unsigned i = 0; i < start->voter->dirs.count; i++) {
        start_mirror_settle(start, i);
    }
    const struct log_contents *log = &start->logs[start->base];
    ret->index = start_log_last(log);
    ret->term = log->entries[log->count - 1].term;
    ret->members = start->states[start->best].members;
    ret->lacks_dirs = start_majority_check(start, NULL) != ERRC_OK;
    return ERRC_OK;
}

enum errc stopped_voter_replay(struct stopped_voter *stopped, struct machine **ret_machine, struct error *e)
{
    struct voter *voter = stopped->start->voter;
    struct log_contents log = start_log_whole(stopped->start);
    const enum errc rc = voter->stores.now != NULL ? ERRC_OK : voter_store_open(voter, &log, stopped->index, e);
    mem_free(log.entries);
    *ret_machine = rc == ERRC_OK ? voter->stores.now->machine : NULL;
    return rc;
}

void stopped_voter_close(struct stopped_voter *stopped)
{
    if (stopped->start != NULL) {
        struct voter *voter = stopped->start->voter;
        start_free(stopped->start);
        voter_free(voter);
        stopped->start = NULL;
    }
}
