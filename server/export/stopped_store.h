/* stopped_store - the read path of a server, over the shadows of a stopped store's disks and a loaded database. Thread: main; blocks. */
#ifndef SERVER_EXPORT_STOPPED_STORE_H
#define SERVER_EXPORT_STOPPED_STORE_H

#include "features/service/service_context.h"
#include "gateway/data/cluster_map_roster.h"
#include "gateway/data/data_store.h"
#include "server/export/export_dirs.h"

#define STOPPED_STORE_LANES 8

struct machine;
struct node;

/* Zeroed at first. */
struct stopped_store {
    const struct export_dirs *dirs;
    struct service_context context;
    struct executor *lanes[STOPPED_STORE_LANES]; /* for readers; they outlive the answers of the node */
    struct node *node;
    struct rpc_channel channel; /* answers queries from `machine`, and refuses commands */
    struct machine *machine;
    struct metadata_client meta;
    struct data_store data;
};

/* Replays the disks' indexes in the scratch folder. A disk that cannot be opened is reported, and counts as missing. */
MUST_CHECK enum errc stopped_store_open(struct stopped_store *store, const struct export_dirs *dirs, const struct credentials *credentials,
                                        const char *scratch, struct error *e);
struct map_roster stopped_store_roster(void *store); /* the disks that are open */
/* Makes `data` and `context` usable. The machine is borrowed until stopped_store_close(). */
MUST_CHECK enum errc stopped_store_serve(struct stopped_store *store, struct machine *machine, struct error *e);
void stopped_store_close(struct stopped_store *store);

#endif
