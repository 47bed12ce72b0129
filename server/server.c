/* What every room needs of the composition. */
#include "server/server.h"
#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/wait.h"
#include "metadata/voter/voter.h"
#include "server/version_cipher.h"

struct block_cipher *server_version_cipher(const struct server *server)
{
    return version_cipher_derive(&server->credentials);
}

uint64_t server_origin(const struct server *server)
{
    return load_le64(server->credentials.cluster.bytes);
}

bool server_ready(struct server *server)
{
    bool alone = server->cluster == NULL && server->voter != NULL;
    return atomic_load(&server->context.ready) && (!alone || voter_answers(server->voter));
}

/* On the voter's executor, or on the main thread during start-up. */
void server_on_voter_event(void *data, const char *event, const char *path, const char *text)
{
    (void)data;
    LOG_WARN(log_event(event), log_text("path", path), log_text("reason", text));
}

enum errc server_map_await(struct server *server, struct error *e)
{
    struct waiter waiter;
    waiter_init(&waiter);
    cluster_map_refresh(server->map, waiter_on_status, &waiter);
    enum errc rc = waiter_wait(&waiter);
    return rc == ERRC_OK ? rc : error_set(e, rc, "reading the cluster map: %s", errc_text(rc));
}
