/*
 * users_directory - who an access key belongs to, in a process that serves S3 or the admin port.
 *
 * Holds the identities that requests have needed (identity_set), within IDENTITY_DIRECTORY_BYTES, and looks twice a second which of them
 * have changed. What it knows counts for IDENTITY_DIRECTORY_LEASE_MS from the begin of that look, then a request waits for the next one: so
 * whoever waits that long after a change knows that no process goes by what was before, however slow or cut off it is. What is not known
 * yet is read at once: users_directory_refresh(). The root keys are known without the metadata service.
 * Thread: start and stop on `executor`; everything else from any thread.
 */
#ifndef FEATURES_IDENTITY_STORE_USERS_DIRECTORY_H
#define FEATURES_IDENTITY_STORE_USERS_DIRECTORY_H

#include "common/base/leased_cache.h"
#include "common/secrets/credentials.h"
#include "gateway/access/principal.h"
#include "gateway/auth/auth_request.h"
#include "gateway/data/metadata_client.h"

#define IDENTITY_DIRECTORY_LEASE_MS 1000
#define IDENTITY_DIRECTORY_BYTES ((size_t)192 << 20) /* beyond it all is forgotten, and read again as it is needed */

struct key_use;
struct users_directory;

struct users_directory_config {
    struct env *env;
    struct executor *executor;             /* serial */
    struct metadata_client *meta;
    const struct credentials *credentials; /* borrowed: root keys; the records' key is derived from the secret */
    struct principal *root;                /* borrowed */
    bool on_demand;                        /* it looks only when somebody waits: a voter's, which few ask */
    bool refuses_root;                     /* its keys, its sessions and its service accounts */
    struct key_use *use;                   /* borrowed; NULL: uses are not noted */
};

struct users_directory *users_directory_start(const struct users_directory_config *config);
/* Freed before done; nobody asks any more. */
void users_directory_stop(struct users_directory *directory, void (*done)(void *data), void *data);
struct key_use *users_directory_use(const struct users_directory *directory);

/* For struct gateway_config; `data` is the directory. */
struct auth_identities users_directory_identities(struct users_directory *directory);
bool users_directory_is_current(void *data); /* no: users_directory_refresh() first */
/*
 * Calls `done` on the executor once what is known is no older than this call, and what was asked for in vain has been read. Unless there
 * is any such, at most ten looks a second are taken: whoever comes between waits for the next.
 * Status: OK; what the metadata service said; LIMIT: too many wait; CANCELED: it stops.
 */
void users_directory_refresh(void *data, void (*done)(void *data, enum errc status), void *done_data);

struct account_source users_directory_accounts(struct users_directory *directory);

struct users_directory_stats {
    size_t count, bytes; /* records and sessions in memory */
};
struct users_directory_stats users_directory_stats(struct users_directory *directory);

#endif
