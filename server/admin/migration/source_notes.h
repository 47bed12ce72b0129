/* source_notes - warns in a migration's plan about other accounts at the source. Thread: an admin command's. */
#ifndef SERVER_ADMIN_MIGRATION_SOURCE_NOTES_H
#define SERVER_ADMIN_MIGRATION_SOURCE_NOTES_H

#include "server/admin/migration/bucket_plan.h"

/* If they can reach the source through another remote, or may have written to the bucket. Returns the HTTP status. */
unsigned source_notes_add(struct bucket_plan *plan, struct error *e);

#endif
