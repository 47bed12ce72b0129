/*
 * census_keeper - takes the census of a small store at once, and that of a large one in the background.
 *
 * Thread: any that may block, except that the advice is the admin thread's. A large store's census has a thread of its own.
 */
#ifndef SERVER_ADMIN_SPACE_CENSUS_KEEPER_H
#define SERVER_ADMIN_SPACE_CENSUS_KEEPER_H

#include "server/admin/space/census.h"

#include <jansson.h>

struct census_keeper;

enum census_need {
    CENSUS_ANY,    /* the last one; a new one begins if that takes under a twentieth of the time */
    CENSUS_RECENT, /* one that has just ended */
};

struct census_view {
    const struct census *census; /* NULL until there is one. It is valid until census_view_end() */
    bool is_fresh;               /* it was taken for this call */
    bool is_counting;
    struct shared_census *shared;
};

/* Declares a view that ends with its scope. */
#define CENSUS_VIEW(name) __attribute__((cleanup(census_view_end))) struct census_view name = { .census = NULL }

/* The cache of space_report_advise(). The keeper frees it. */
struct kept_advice {
    json_t *members; /* of the status */
    uint64_t expires_ns;
};

struct kept_advice *census_keeper_advice(struct server *server);
MUST_CHECK enum errc census_keeper_get(struct server *server, enum census_need need, struct census_view *ret, struct error *e);
void census_view_end(struct census_view *view);        /* also after an error; a zeroed view is fine */
void census_keeper_stop(struct census_keeper *keeper); /* after admin_jobs has ended; NULL is fine */

#endif
