#include "tests/lib/hearing_world.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"

#define ADDRESS "node:1"

static struct node_id process_id(unsigned process)
{
    struct node_id id = { { 0 } };
    store_be64(id.bytes, process + 1);
    return id;
}

static void on_job(struct executor *executor, struct task *task)
{
    struct hearing_world *world = container_of(executor, struct hearing_world, jobs);
    (void)task;
    world->look_count++;
    world->cluster.topology.posted = false;
}

static void node_add(struct hearing_world *world)
{
    struct meta_cluster_reply *map = &world->map;
    const struct node_id id = process_id(map->node_count);
    map->nodes[map->node_count++] = (struct meta_node){ .id = id, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN };
    struct cluster_peer *peer = id_table_put(&world->cluster.nodes.peers, id.bytes, sizeof(*peer));
    *peer = (struct cluster_peer){ .node = id, .current = true, .address = ADDRESS };
    world->cluster.nodes.storage_count++;
    for (unsigned i = 0; i < world->disks_per_node; i++) {
        struct meta_disk *disk = &map->disks[map->disk_count++];
        *disk = (struct meta_disk){ .node = id, .state = META_DISK_IN, .path = slice_str("/srv/cairn/disk") };
        store_be64(disk->id.bytes, map->disk_count);
    }
}

struct hearing_world *hearing_world_open(unsigned node_count, unsigned disks_per_node)
{
    static const struct executor_vt jobs = { .post = on_job };
    struct hearing_world *world = mem_zalloc(sizeof(*world));
    struct server *server = world->cluster.server = &world->server;
    turn_env_init(&world->env);
    world->env.now_ns = 1000000000;
    server->env = world->voter.env = &world->env.env;
    world->jobs = (struct executor){ &jobs, server->env };
    server->cluster = &world->cluster;
    server->voter = &world->voter;
    server->topology_jobs = &world->jobs;
    server->completions = &world->env.executor.executor;
    atomic_store(&world->voter.lead.lease_until_ns, UINT64_MAX);
    atomic_store(&world->voter.shown.level, LEVEL_LARGE);
    (void)pthread_mutex_init(&world->cluster.guard, NULL);
    world->disks_per_node = disks_per_node;
    world->map = (struct meta_cluster_reply){ .revision = 1,
                                              .nodes = mem_alloc(sizeof(struct meta_node) * node_count),
                                              .disks = mem_alloc(sizeof(struct meta_disk) * node_count * disks_per_node) };
    while (world->map.node_count < node_count) {
        node_add(world);
    }
    server->map = cluster_map_create(&(struct cluster_map_config){ .env = server->env, .executor = server->completions });
    cluster_map_install(server->map, &world->map);
    cluster_service_init(server, NULL);
    atomic_store(&world->cluster.serves, true);
    world->cluster.topology.changed_ns = 0; /* groups are planned */
    return world;
}

void hearing_world_close(struct hearing_world *world)
{
    cluster_service_free(&world->cluster);
    cluster_map_destroy(world->server.map);
    (void)pthread_mutex_destroy(&world->cluster.guard);
    turn_env_done(&world->env);
    mem_free(world->map.nodes);
    mem_free(world->map.disks);
    mem_free(world);
}

struct enc hearing_world_message(const struct hearing_world *world, unsigned node, unsigned disk_count, uint64_t free_bytes)
{
    struct node_disk_status_reply *report = mem_alloc(sizeof(*report));
    struct enc disks = ENC_INIT;
    struct enc message = ENC_INIT;
    report->count = disk_count;
    for (unsigned i = 0; i < disk_count; i++) {
        const struct meta_disk *disk = &world->map.disks[node * world->disks_per_node + i];
        report->entries[i] = (struct node_disk_status_entry){
            .disk = disk->id, .state = DISK_ONLINE, .path = disk->path, .total_bytes = HEARING_DISK_BYTES, .free_bytes = free_bytes
        };
    }
    node_disk_status_reply_encode(&disks, report);
    node_heartbeat_encode(&message,
                          &(struct node_heartbeat){ .address = slice_str(ADDRESS), .version = slice_str("1"), .disks = enc_slice(&disks) });
    enc_free(&disks);
    mem_free(report);
    return message;
}

static void on_answer(struct rpc_call *call)
{
    ASSERT(call->status == ERRC_OK);
}

struct enc hearing_world_beat(struct hearing_world *world, unsigned process, struct slice message)
{
    const struct rpc_peer peer = { .role = process < world->map.node_count ? ROLE_STORAGE_NODE : ROLE_GATEWAY,
                                   .node = process_id(process),
                                   .level = LEVEL_LARGE };
    struct rpc_call call = {
        .method = RPC_NODE_HEARTBEAT, .head = message, .peer = &peer, .reply_to = world->server.completions, .done = on_answer
    };
    rpc_call_start(&world->cluster.service, &call);
    turn_env_drain(&world->env);
    return call.reply;
}
