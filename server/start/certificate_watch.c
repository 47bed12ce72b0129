#include "server/start/certificate_watch.h"

#include "common/base/list.h"
#include "server/cluster/https_expiry.h"
#include "server/start/server_lifecycle.h"

#include <string.h>
#include <sys/stat.h>

#define SECOND_NS        UINT64_C(1000000000)
#define PUBLISH_EVERY_NS (60 * SECOND_NS)

/* It follows links, since Kubernetes and certbot renew by changing one. */
static struct file_stamp file_stamp_of(const char *path)
{
    struct stat file;
    if (path == NULL || stat(path, &file) != 0) {
        return (struct file_stamp){ 0 };
    }
    return (struct file_stamp){ file.st_ino, (uint64_t)file.st_size,
                                (uint64_t)file.st_ctim.tv_sec * SECOND_NS + (uint64_t)file.st_ctim.tv_nsec };
}

static struct certificate_stamp stamp_of(const struct server_options *options)
{
    return (struct certificate_stamp){ file_stamp_of(options->tls_cert), file_stamp_of(options->tls_key) };
}

static void on_publish(struct task *task)
{
    struct certificate_watch *watch = container_of(task, struct certificate_watch, publish);
    atomic_store(&watch->is_published, https_expiry_publish(watch->server));
    atomic_store(&watch->is_publishing, false);
}

/* On another thread, because this one must answer signals while the metadata has no leader. */
static void publish_if_due(struct certificate_watch *watch, struct server *server)
{
    const uint64_t now_ns = env_now_ns(server->env);
    const bool is_due = !atomic_load(&watch->is_published) || now_ns >= watch->publish_due_ns;
    if (!is_due || atomic_exchange(&watch->is_publishing, true)) {
        return;
    }
    watch->server = server;
    watch->publish_due_ns = now_ns + PUBLISH_EVERY_NS;
    executor_post(server->topology_jobs, &watch->publish);
}

void certificate_watch_init(struct certificate_watch *watch, const struct server_options *options)
{
    const struct certificate_stamp stamp = stamp_of(options);
    *watch = (struct certificate_watch){ .loaded = stamp, .seen = stamp, .publish.run = on_publish };
}

bool certificate_watch_look(struct certificate_watch *watch, struct server *server, bool is_forced)
{
    const struct certificate_stamp now = stamp_of(&server->options);
    const bool is_steady = memcmp(&now, &watch->seen, sizeof(now)) == 0; /* a chain that is half written would load too */
    watch->seen = now;
    if (is_forced || (is_steady && memcmp(&now, &watch->loaded, sizeof(now)) != 0)) {
        watch->loaded = now;
        watch->publish_due_ns = 0;
        server_reload(server);
    }
    if ((server->options.command & (SERVER_GATEWAY | SERVER_METADATA)) == 0) {
        return server->options.tls_cert != NULL;
    }
    publish_if_due(watch, server); /* without HTTPS too, to withdraw the entry of an earlier start */
    return server->tls != NULL || !atomic_load(&watch->is_published);
}
