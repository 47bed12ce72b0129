#include "server/export/stopped_store.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "features/kms/kms.h"
#include "metadata/machine/machine.h"
#include "server/cluster/disks/disk_sizing.h"
#include "server/export/shadow_folder.h"
#include "storage-node/node_read_only.h"
#include "tools/cli/terminal.h"

#include <unistd.h>

#define OPEN_POLL_US 2000

static bool disk_serves(const struct stopped_store *store, struct disk_id disk)
{
    const enum disk_state state = node_disk_state(store->node, disk);
    return state == DISK_ONLINE || state == DISK_FULL;
}

static void on_disk_state(void *data, struct disk_id disk, enum disk_state state, const char *reason)
{
    const struct stopped_store *store = data;
    FOR_EACH_OF (dir, store->dirs->of, store->dirs->count) {
        if (state == DISK_FENCED && disk_id_equal(dir->disk, disk)) {
            (void)fprintf(stderr, "cairn: warning: the disk '%s' cannot be read: %s\n", dir->path, reason);
        }
    }
}

/* The reader uses parity instead, and names the object if that is not enough. */
static bool on_corrupt(void *data, struct disk_id disk, struct extent_id extent, uint8_t index)
{
    (void)data;
    (void)disk;
    (void)extent;
    (void)index;
    return true;
}

/* The node rebuilds an index that is missing, so only a lack of space makes that an error. */
static enum errc disk_shadow(const struct export_dir *dir, const char *shadow, struct error *e)
{
    struct error why = ERROR_INIT;
    if (shadow_folder_add(dir->path, shadow, "disk", e) != ERRC_OK || shadow_folder_add(dir->path, shadow, "segments", e) != ERRC_OK) {
        return e->code;
    }
    enum errc rc = shadow_folder_add(dir->path, shadow, "index.condemned", &why);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(&why);
        rc = shadow_folder_add(dir->path, shadow, "index", &why);
    }
    return rc == ERRC_NO_SPACE ? error_set(e, rc, "%s", why.text) : ERRC_OK;
}

static enum errc disk_add(struct stopped_store *store, const struct export_dir *dir, const char *scratch, bool *ret_is_added,
                          struct error *e)
{
    char *shadow = mem_format("%s/disk-%u", scratch, (unsigned)(dir - store->dirs->of));
    const struct node_disk_config config = { dir->disk, shadow, disk_sizing(host_resources(), store->dirs->count, MEDIUM_ANY) };
    struct error why = ERROR_INIT;
    if (disk_shadow(dir, shadow, &why) == ERRC_NO_SPACE) {
        *e = why;
    } else if (why.code != ERRC_OK) {
        on_disk_state(store, dir->disk, DISK_FENCED, why.text);
    } else {
        *ret_is_added = node_disk_add(store->node, &config, e) == ERRC_OK;
    }
    mem_free(shadow);
    return e->code;
}

/* They replay at the same time, each on its own threads. */
static enum errc disks_open(struct stopped_store *store, const char *scratch, struct error *e)
{
    const struct export_dir *dirs = store->dirs->of;
    bool is_added[EXPORT_DIRS_MAX] = { false };
    for (unsigned i = 0; i < store->dirs->count; i++) {
        if (!disk_id_is_zero(dirs[i].disk) && disk_add(store, &dirs[i], scratch, &is_added[i], e) != ERRC_OK) {
            return e->code;
        }
    }
    for (unsigned i = 0; i < store->dirs->count; i++) {
        while (is_added[i] && node_disk_state(store->node, dirs[i].disk) == DISK_ABSENT) {
            (void)usleep(OPEN_POLL_US);
        }
    }
    return ERRC_OK;
}

enum errc stopped_store_open(struct stopped_store *store, const struct export_dirs *dirs, const struct credentials *credentials,
                             const char *scratch, struct error *e)
{
    struct env *env = env_real();
    store->dirs = dirs;
    store->context = (struct service_context){ .env = env,
                                               .credentials = credentials,
                                               .meta = &store->meta,
                                               .completions = env->vt->executor_create(env, "server", 1),
                                               .identities_lock = PTHREAD_MUTEX_INITIALIZER };
    FOR_EACH_OF (lane, store->lanes, STOPPED_STORE_LANES) {
        *lane = env->vt->executor_create(env, "export", 1);
    }
    const struct node_config config = { .env = env,
                                        .kv_factory = kv_factory_rocksdb(),
                                        .home = store->context.completions,
                                        .cluster = dirs->cluster,
                                        .callbacks = { on_disk_state, on_corrupt, store } };
    return node_open_read_only(&config, &store->node, e) == ERRC_OK ? disks_open(store, scratch, e) : e->code;
}

struct map_roster stopped_store_roster(void *data)
{
    const struct stopped_store *store = data;
    struct map_roster roster = { .disks = mem_zalloc(store->dirs->count * sizeof(*roster.disks)) };
    FOR_EACH_OF (dir, store->dirs->of, store->dirs->count) {
        if (disk_serves(store, dir->disk)) {
            roster.disks[roster.count++] =
                (struct roster_disk){ .id = dir->disk, .channel = node_channel(store->node), .standing = ROSTER_GOOD };
        }
    }
    return roster;
}

/* Every caller may block. */
static void metadata_call(struct rpc_channel *channel, struct rpc_call *call)
{
    const struct stopped_store *store = container_of(channel, struct stopped_store, channel);
    if (call->method != RPC_META_QUERY) {
        rpc_call_finish(call, error_set(&call->error, ERRC_DENIED, "the store is stopped"));
        return;
    }
    rpc_call_finish(call, machine_query(store->machine, call->head, false, &call->reply, &call->error));
}

static void disk_announce(struct stopped_store *store, const struct meta_disk *disk)
{
    const bool serves = disk_serves(store, disk->id);
    cluster_map_set_node(store->context.map, disk->node, node_channel(store->node));
    cluster_map_disk_state(store->context.map, disk->id, serves ? DISK_ONLINE : DISK_ABSENT, 0, 0);
    if (!serves && disk->state != META_DISK_REMOVED) {
        char *path = terminal_text((const char *)disk->path.data, disk->path.len);
        (void)printf("The disk that was last at %s is missing.\n", path);
        mem_free(path);
    }
}

enum errc stopped_store_serve(struct stopped_store *store, struct machine *machine, struct error *e)
{
    static const struct rpc_channel_vt channel_vt = { metadata_call };
    struct service_context *context = &store->context;
    const struct data_config config = data_config_default();
    store->machine = machine;
    store->channel.vt = &channel_vt;
    metadata_client_init(&store->meta, &store->channel, context->env, 0);
    context->map = cluster_map_create(&(struct cluster_map_config){ .env = context->env,
                                                                    .executor = context->completions,
                                                                    .meta = &store->meta,
                                                                    .cluster = store->dirs->cluster,
                                                                    .local = node_channel(store->node) });
    data_store_init(&store->data, context->env, &config, &store->meta, NULL, context->map);
    store->data.keys = kms_start(context, &(struct kms_options){ .is_offline = true });
    META_CALL(call);
    if (meta_call_map(context, &call, e) != ERRC_OK) {
        return e->code;
    }
    cluster_map_install(context->map, &call.op.cluster);
    FOR_EACH_OF (disk, call.op.cluster.disks, call.op.cluster.disk_count) {
        disk_announce(store, disk);
    }
    return ERRC_OK;
}

void stopped_store_close(struct stopped_store *store)
{
    struct waiter waiter;
    if (store->dirs == NULL) {
        return;
    }
    kms_stop(&store->context);
    if (store->context.map != NULL) {
        waiter_init(&waiter);
        cluster_map_quiesce(store->context.map, waiter_on_status, &waiter);
        (void)waiter_wait(&waiter);
    }
    store->data.ended = true;
    if (store->node != NULL) {
        waiter_init(&waiter);
        node_close(store->node, waiter_on_done, &waiter);
        (void)waiter_wait(&waiter);
    }
    FOR_EACH_OF (lane, store->lanes, STOPPED_STORE_LANES) {
        executor_destroy(*lane);
    }
    executor_destroy(store->context.completions);
    if (store->context.map != NULL) {
        cluster_map_destroy(store->context.map);
        metadata_client_done(&store->meta);
    }
}
