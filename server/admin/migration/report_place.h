/*
 * report_place - where a migration's job writes its report. Both functions return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_MIGRATION_REPORT_PLACE_H
#define SERVER_ADMIN_MIGRATION_REPORT_PLACE_H

#include "server/admin/migration/migration_view.h"

/* Reads the "report" of a request, which may be NULL. The place borrows from it. */
unsigned report_place_read(struct server *server, json_t *report, struct job_place *ret, struct error *e);
/*
 * For a comparison that names no place: that of the previous one, or else the store's bucket for reports, which is created if necessary.
 * The place borrows from the view and from `name`.
 */
unsigned report_place_choose(const struct migration_view *view, char name[BUCKET_NAME_BYTES_MAX + 1], struct job_place *ret,
                             struct error *e);

#endif
