/*
 * site_link - the first site's way to its stand-by: a remote's address and keys, and one message after another.
 *
 * Thread: one at a time; it blocks. Memory: zeroed it is closed.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_LINK_H
#define FEATURES_REPLICATION_SITE_SITE_LINK_H

#include "features/remote/pool/remote_config.h"
#include "features/remote/pool/remote_pool.h"
#include "features/replication/site/site_message.h"

struct site_link {
    struct service_context *process;
    struct cluster_id partner;
    uint64_t epoch;
    struct site_beat beat; /* as it was opened */
    struct remote *remote;
    struct enc text;
    struct slice answer;        /* to the last message */
};

#define SITE_LINK(name) __attribute__((cleanup(site_link_close))) struct site_link name = { .remote = NULL }

/* Follows the remote as it is now; the connection stays while that is the same. 404: there is none. `stops` is borrowed. */
unsigned site_link_open(struct site_link *link, struct service_context *process, const struct site_state *state, const atomic_bool *stops,
                        struct error *e);
void site_link_close(struct site_link *link);
/* Is this the stand-by, and has neither site gone back in time? As journal_shop.mirror_check; data: the server. */
bool site_mirror_check(void *data, struct remote *remote, struct error *e);
/* Fills in `from`, `to` and `beat`. The stand-by's status with its reason, or 502. */
unsigned site_link_ask(struct site_link *link, struct site_message message, struct error *e);
/* SITE_PREPARE or SITE_LEAD. */
unsigned site_link_ask_role(struct site_link *link, enum site_ask ask, const struct site_state *state, struct error *e);
/* SITE_INDEX or SITE_SURVEY. */
unsigned site_link_index(struct site_link *link, enum site_ask ask, const struct site_place *place, struct site_items *ret,
                         struct error *e);
bool site_index_has(const struct site_items *index, const struct site_item *item); /* with the same value */

/*
 * Makes a place of the stand-by equal to `items`, but for the names in `held`. It goes on past an item that is refused, and tells
 * `refused` of it; any other failure ends it.
 */
struct site_copy {
    struct site_place place;
    const struct site_items *items, *held;
    void (*refused)(void *data, struct slice name, bool is_left, const char *why); /* is_left: only the stand-by has it, with objects */
    void *data;
};
unsigned site_link_copy(struct site_link *link, const struct site_copy *copy, struct error *e);

#endif
