/* reader_walk - visits the readers of all journals. Thread: any that may block. */
#ifndef FEATURES_JOURNAL_READER_WALK_H
#define FEATURES_JOURNAL_READER_WALK_H

#include "features/service/job_call.h"

struct service_context;

/* Every reader of every bucket, until `visit` returns an error. None in a cluster that has no journals yet. */
enum errc journal_rows_visit(struct service_context *process,
                             enum errc (*visit)(void *data, const struct meta_reader_row *row, struct error *e), void *data,
                             struct error *e);

#endif
