/*
 * journal_keeper - the voter that leads holds the journals to their limits, and counts what waits in them, once a second.
 *
 *   ASKED (a page of journals) -> (the first page: ASKED, the limits) -> each that needs it: TRIMMED, while there is more -> next page
 *
 * Thread: its executor (serial); journal_keeper_figures() any.
 */
#ifndef FEATURES_JOURNAL_JOURNAL_KEEPER_H
#define FEATURES_JOURNAL_JOURNAL_KEEPER_H

#include "features/service/job_call.h"

struct journal_keeper;

struct journal_keeper_config {
    struct job_caller caller;
    unsigned (*level)(void *data); /* of the cluster while this voter leads; else 0 */
    void *data;
};

/* As of the last round; all but the last are zero where another voter leads. */
struct journal_figures {
    _Atomic uint64_t bytes, fullest_percent;
    _Atomic uint64_t readers, readers_behind; /* behind: have lost changes, and not gone on yet */
    _Atomic uint64_t waiting, oldest_s;
    _Atomic uint64_t missed;                  /* by the readers that there are, in all their time */
    _Atomic uint64_t dropped;                 /* by this process, of those that somebody had not read */
};

struct journal_keeper *journal_keeper_start(const struct journal_keeper_config *config);
const struct journal_figures *journal_keeper_figures(const struct journal_keeper *keeper);
/* Freed before done, which runs later. */
void journal_keeper_stop(struct journal_keeper *keeper, void (*done)(void *data), void *data);

#endif
