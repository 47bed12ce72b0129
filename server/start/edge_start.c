/* Start and end of a gateway's cache (docs/reference/serve.md). */
#include "common/io/log.h"
#include "gateway/data/edge_cache.h"
#include "gateway/request/object/edge_answers.h"
#include "server/cluster/cluster.h"
#include "server/server.h"
#include "server/start/edge_watch.h"
#include "server/start/server_steps.h"

static void on_writes_fail(const struct error *why)
{
    LOG_WARN(log_event("cache_write_failed"), log_error_of(why), log_text("note", "continuing: data that is not cached is fetched again"));
}

enum errc server_step_cache(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    const struct edge_cache_config config = { server->env, options->cache, server->cluster->identity.cluster, options->cache_bytes,
                                              on_writes_fail };
    struct error why = ERROR_INIT;
    if (options->cache == NULL) {
        return ERRC_OK;
    }
    enum errc rc = edge_cache_open(&config, &server->s3.edge_cache, &why);
    if (rc == ERRC_NO_SPACE) { /* no mistake of the operator's, and no reason to serve nothing */
        on_writes_fail(&why);
    } else if (rc != ERRC_OK) {
        return error_set(e, rc, "%s", why.text);
    }
    server->s3.edge_answers = edge_answers_create(server->env, server->session);
    server->s3.edge_watch = edge_watch_start(server);
    return ERRC_OK;
}

void server_cache_watch_stop(struct server *server)
{
    if (server->s3.edge_watch != NULL) {
        edge_watch_stop(server->s3.edge_watch);
        server->s3.edge_watch = NULL;
    }
}

void server_cache_end(struct server *server)
{
    if (server->s3.edge_cache != NULL) {
        edge_cache_stop(server->s3.edge_cache);
    }
    if (server->s3.edge_answers != NULL) {
        edge_answers_destroy(server->s3.edge_answers);
    }
}

void server_cache_free(struct server *server)
{
    if (server->s3.edge_cache != NULL) {
        edge_cache_destroy(server->s3.edge_cache);
    }
}
