/* restore_sources - finds the copies of the metadata that a restore could take, and loads the best. Thread: main; blocks. */
#ifndef SERVER_RECOVERY_RESTORE_SOURCES_H
#define SERVER_RECOVERY_RESTORE_SOURCES_H

#include "server/recovery/restore_session.h"
#include "server/recovery/source_choice.h"

#define SOURCES_MAX 512

struct restore_sources {
    struct restore_session *session;
    struct restore_source list[SOURCES_MAX];
    struct source_facts facts; /* of the list */
    bool is_truncated;         /* some did not fit. The last place is kept for the named one */
    struct restore_source *loaded;
    const char *wanted; /* the name that --backup gives, unless it is one at --from */
    uint32_t surveyed_disk_count;
    struct scheduled_remote *remote; /* NULL: none is known yet */
};

struct restore_sources *restore_sources_create(struct restore_session *session);
void restore_sources_destroy(struct restore_sources *sources);
/*
 * Leaves the preferred source open in the folder. Each database names further voters, storage nodes and a remote, so this may load
 * several in turn. NOT_FOUND: no source can be read, or not the named one.
 */
MUST_CHECK enum errc restore_sources_load(struct restore_sources *sources, const char *folder, struct error *e);
/* The steps of that, for a caller that finds and loads voters in another way. */
struct restore_source restore_sources_make(const struct restore_sources *sources, enum source_kind kind, const char *name,
                                           const char *place);
void restore_sources_put(struct restore_sources *sources, struct restore_source source);
void restore_sources_add_disks(struct restore_sources *sources);
MUST_CHECK enum errc restore_sources_load_disks(struct restore_session *session, struct restore_source *source, const char *folder,
                                                struct error *e);
/* Lists them, and warns of those that have more than the loaded one. */
void restore_sources_print(const struct restore_sources *sources);
/* Whether the loaded one may be restored. The error names the remedy. */
MUST_CHECK enum errc restore_sources_judge(const struct restore_sources *sources, struct error *e);
uint64_t restore_sources_highest_term(const struct restore_sources *sources);

#endif
