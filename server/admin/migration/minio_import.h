/*
 * minio_import - how the import from MinIO's drives stands as a whole, and the rules that only such a migration has.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_MIGRATION_MINIO_IMPORT_H
#define SERVER_ADMIN_MIGRATION_MINIO_IMPORT_H

#include "server/admin/migration/migration_view.h"

/* The sum of the import's buckets. Zeroed at first. */
struct import_tally {
    unsigned by_state[MIGRATION_ABANDONED + 1];
    unsigned open_count, freeing_count, uncounted_count;
    uint64_t needed_bytes, weaker_count, no_room_count;
    uint64_t compared_ms; /* when the oldest comparison of a verified bucket began */
    uint64_t finished_ms; /* when the first bucket was finished or abandoned */
};

void minio_import_tally_add(struct import_tally *tally, const struct migration_view *view);
/* `record` is SETTING_MINIO_DRIVES. It looks at the drives only while a bucket is open, and does not hang with them. */
MUST_CHECK enum errc minio_import_status_add(struct server *server, const json_t *record, const struct import_tally *tally, json_t *json,
                                             struct error *e);

bool minio_import_has(const struct migration_view *view);
/* False for any other migration. Without the drives the record tells, and true stands for unknown. */
bool minio_import_is_being_freed(const struct migration_view *view);
/* 409 if MinIO may have written after the view's comparison began. */
unsigned minio_import_comparison_check(const struct migration_view *view, struct error *e);

#endif
