/* server_steps - steps of the start that roles of a cluster share with `cairn server` (server_lifecycle.c). */
#ifndef SERVER_START_SERVER_STEPS_H
#define SERVER_START_SERVER_STEPS_H

#include "common/base/error.h"
#include "common/base/id.h"
#include "common/messages/node_messages.h"

#include <stdbool.h>

struct http_front_options;
struct loop;
struct server;

MUST_CHECK enum errc server_step_tls(struct server *server, struct error *e);
MUST_CHECK enum errc server_step_executors(struct server *server, struct error *e);
MUST_CHECK enum errc server_step_identities(struct server *server, struct error *e); /* before the gateway */
MUST_CHECK enum errc server_step_session(struct server *server, struct error *e);
/* Loops for S3: --threads, or one for each processor. */
unsigned server_threads(const struct server *server);
/* Threads NAME-0, NAME-1, ...; *ret_count, 0 before, is how many are to be destroyed, also after an error. */
MUST_CHECK enum errc server_loops_start(struct server *server, const char *name, unsigned count, struct loop **loops,
                                        unsigned *ret_count, struct error *e);
MUST_CHECK enum errc server_step_loops(struct server *server, struct error *e);
MUST_CHECK enum errc server_step_own_links(struct server *server, struct error *e); /* of a cluster's gateway */
MUST_CHECK enum errc server_step_gateway(struct server *server, struct error *e);
/* edge_start.c: after the session. Its end: before S3's loops are destroyed, and the rest after them. */
MUST_CHECK enum errc server_step_cache(struct server *server, struct error *e);
void server_cache_watch_stop(struct server *server); /* it asks the voters, so before the links to them end */
void server_cache_end(struct server *server);
void server_cache_free(struct server *server);
/* default_make.c: buckets and users that CAIRN_DEFAULT_BUCKETS and CAIRN_DEFAULT_USERS name, where there are none. */
MUST_CHECK enum errc server_step_defaults(struct server *server, struct error *e);
/* minio_compression.c: after the store's mode is known. */
MUST_CHECK enum errc server_step_minio_compression(struct server *server, struct error *e);
/* minio_kms_key.c: before any bucket can name the key. */
MUST_CHECK enum errc server_step_minio_kms_key(struct server *server, struct error *e);
void server_admin_auth_prepare(struct server *server); /* from then on admin_authenticate() knows the root keys */
MUST_CHECK enum errc server_admin_loop_start(struct server *server, struct error *e); /* unless it runs; it ends with those of S3 */
/* console_start.c. Decides whether and where the console is served, before any port is open. */
MUST_CHECK enum errc server_console_prepare(struct server *server, struct error *e);
bool server_console_shares_port(const struct server *server); /* with the admin port */
/* Once the admin and S3 ports are open. `front` has the settings of the latter. */
MUST_CHECK enum errc server_console_start(struct server *server, struct http_front_options front, struct error *e);
MUST_CHECK enum errc server_step_admin(struct server *server, struct error *e);
/* Can the addresses of S3, the console and websites be listened on? */
MUST_CHECK enum errc server_probe_front(struct server *server, struct error *e);
MUST_CHECK enum errc server_step_front(struct server *server, struct error *e);
/* The end of the S3 port, in this order: requests under way end; its threads; what may still run answers; and the rest. */
void server_s3_drain(struct server *server);
void server_s3_settle(struct server *server); /* waits for requests whose connections are gone */
void server_s3_join(struct server *server);
void server_s3_end(struct server *server);
void server_s3_free(struct server *server);
/* The end of the admin port: likewise, then fsck and its like, then its watchers. */
void server_admin_drain(struct server *server);
void server_proof_end(struct server *server);
void server_admin_end(struct server *server);
/* start_keys.c: those of the DIRs, with the environment's root keys; or new ones, durable on every DIR. */
MUST_CHECK enum errc server_step_credentials(struct server *server, struct error *e);
/* Once the level is raised and the map has all DIRs: each has them, sealed as the options ask. */
MUST_CHECK enum errc server_step_master_key(struct server *server, struct error *e);

/* minio_drives_start.c */
MUST_CHECK enum errc server_step_minio_drives(struct server *server, struct error *e);
MUST_CHECK enum errc server_step_minio_import(struct server *server, struct error *e);
void server_minio_drives_close(struct server *server);

#endif
