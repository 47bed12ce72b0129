/*
 * site_cursor - how far the mirrors of all buckets are, as one time.
 *
 * A mark is a time, and where each journal ended a little later. When every reader has passed its place, the time is the cursor: no
 * clock but that one is asked. Thread: the site's (site_watch.h).
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_CURSOR_H
#define FEATURES_REPLICATION_SITE_SITE_CURSOR_H

#include "features/replication/site/site_items.h"

struct site_mirror {
    uint64_t bucket_id;
    uint64_t cursor, last;
    uint64_t passed_over;  /* versions and deletes, ever */
    bool is_catching_up;
};

struct site_mirrors {
    struct site_mirror *all;         /* by bucket id */
    size_t count;
    struct site_items closed;        /* names of buckets that are gone, and whose last deletes are under way */
    uint64_t pending, failed, deletes_lost;
    char held_by[ERROR_TEXT_BYTES];  /* the first one that waits, has failed versions, or walks */
};

struct site_mark {
    uint64_t wall_ms;                /* 0: there is none */
    struct site_mirror *all;
    size_t count;
};

/* *ret is to be ended in any case. */
enum errc site_mirrors_read(struct service_context *process, struct site_mirrors *ret, struct error *e);
const struct site_mirror *site_mirrors_find(const struct site_mirrors *mirrors, uint64_t bucket_id); /* NULL: it has none */
void site_mirrors_end(struct site_mirrors *mirrors);

/*
 * buckets   read after wall_ms, and `mirrors` after them; all of them, with their documents and the identities, are at the stand-by
 * Returns   the time of the newest mark that is reached; 0: none is
 */
uint64_t site_mark_follow(struct site_mark *mark, uint64_t wall_ms, const struct site_items *buckets, const struct site_mirrors *mirrors);
void site_mark_end(struct site_mark *mark);

#endif
