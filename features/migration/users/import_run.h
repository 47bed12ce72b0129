/* import_run - takes an archive's steps in order, and writes their records. Thread: one that may wait. */
#ifndef FEATURES_MIGRATION_USERS_IMPORT_RUN_H
#define FEATURES_MIGRATION_USERS_IMPORT_RUN_H

#include "features/migration/users/import_step.h"

struct service_context;

/* False: stop before this step. */
typedef bool import_visit(void *data, import_decide *decide, const char *name);
/* Visits the steps from *position on, each after those that it depends on, and advances *position. True: none is left. Pure. */
bool import_run_walk(const struct iam_archive *archive, size_t *position, import_visit *visit, void *data);

/*
 * Takes steps for a short time, so that other commands get their turn, and gives {"items": [...], "next": position or null}.
 * Errors   those of users_change_make(). What was written stays, and a repetition finds it.
 */
MUST_CHECK enum errc import_run_page(struct service_context *process, const struct import_options *options, size_t position,
                                     json_t **ret_page, struct error *e);

#endif
