#include "tests/lib/layout_world.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/cluster/group_weights.h"

#define WRITE_STEP 0.02 /* of the capacity, between two looks at the free space */

void layout_world_done(struct layout_world *world)
{
    mem_free(world->disks);
    mem_free(world->groups.at);
}

static struct slice domain_name(unsigned number)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    ASSERT(number < sizeof(letters) - 1);
    return slice_of(&letters[number], 1);
}

void layout_world_nodes_add(struct layout_world *world, unsigned nodes, unsigned disks_each, uint64_t disk_bytes)
{
    unsigned zones = world->zones > 0 ? world->zones : 1;
    unsigned racks = world->racks > 0 ? world->racks : 1;
    world->disks = mem_realloc(world->disks, (world->disk_count + nodes * disks_each) * sizeof(*world->disks));
    for (unsigned i = 0; i < nodes * disks_each; i++) {
        unsigned node = world->node_count + i / disks_each;
        struct layout_disk *disk = &world->disks[world->disk_count++];
        *disk = (struct layout_disk){
            .zone = domain_name(node % zones), .rack = domain_name(node / zones % racks), .bytes = disk_bytes, .standing = LAYOUT_TAKES
        };
        store_le64(disk->id.bytes, world->disk_count);
        store_le64(disk->node.bytes, node);
    }
    world->node_count += nodes;
}

unsigned layout_world_node_of(const struct layout_world *world, unsigned disk)
{
    return (unsigned)load_le64(world->disks[disk].node.bytes);
}

void layout_world_node_set(struct layout_world *world, unsigned node, enum layout_standing standing)
{
    for (unsigned i = 0; i < world->disk_count; i++) {
        if (layout_world_node_of(world, i) == node) {
            world->disks[i].standing = (uint8_t)standing;
        }
    }
}

struct layout_input layout_world_input(const struct layout_world *world)
{
    return (struct layout_input){ world->disks, world->disk_count, &world->class, 1, layout_limits(world->level) };
}

void layout_world_plan(struct layout_world *world)
{
    const struct layout_input input = layout_world_input(world);
    enum errc rc = layout_plan(&input, &world->groups, &world->report, NULL);
    ASSERT(rc == ERRC_OK);
    world->moved_bytes = 0;
    for (unsigned i = 0; i < world->groups.count; i++) {
        struct layout_group *group = &world->groups.at[i];
        world->moved_bytes += (double)group->bytes * __builtin_popcountll(group->occupied & ~group->primary);
        group->id = i + 1;
        group->changed = false;
        group->occupied = group->primary;
    }
}

/* By disk. The caller frees them. */
static uint64_t *used_bytes(const struct layout_world *world)
{
    uint64_t *used = mem_zalloc(world->disk_count * sizeof(*used));
    for (unsigned i = 0; i < world->groups.count; i++) {
        const struct layout_group *group = &world->groups.at[i];
        for (uint64_t bits = group->primary; bits != 0; bits &= bits - 1) {
            used[group->disks[__builtin_ctzll(bits)]] += group->bytes;
        }
    }
    return used;
}

static double capacity_bytes(const struct layout_world *world)
{
    double sum = 0;
    for (unsigned i = 0; i < world->disk_count; i++) {
        sum += world->disks[i].standing != LAYOUT_LEAVES ? (double)world->disks[i].bytes : 0;
    }
    return sum;
}

struct layout_fill layout_world_fill(const struct layout_world *world)
{
    struct layout_fill fill = { .least = 1 };
    double capacity = capacity_bytes(world);
    uint64_t *used = used_bytes(world);
    for (unsigned i = 0; i < world->disk_count; i++) {
        double part = (double)used[i] / (double)world->disks[i].bytes;
        if (world->disks[i].standing != LAYOUT_LEAVES) {
            fill.least = part < fill.least ? part : fill.least;
            fill.most = part > fill.most ? part : fill.most;
            fill.mean += (double)used[i] / capacity;
        }
    }
    mem_free(used);
    return fill;
}

static void weights_find(const struct layout_world *world, float *ret_weights)
{
    unsigned count = world->groups.count;
    uint64_t *used = used_bytes(world);
    float *free_bytes = mem_alloc(world->disk_count * sizeof(*free_bytes));
    float *total_bytes = mem_alloc(world->disk_count * sizeof(*total_bytes));
    uint32_t *members = mem_alloc(sizeof(*members) * count * CODE_SHARDS_MAX);
    uint32_t *starts = mem_zalloc((count + 1) * sizeof(*starts));
    for (unsigned i = 0; i < world->disk_count; i++) {
        total_bytes[i] = (float)world->disks[i].bytes;
        free_bytes[i] = used[i] < world->disks[i].bytes ? (float)(world->disks[i].bytes - used[i]) : 1;
    }
    for (unsigned i = 0; i < count; i++) {
        starts[i + 1] = starts[i];
        for (uint64_t bits = world->groups.at[i].primary; bits != 0; bits &= bits - 1) {
            members[starts[i + 1]++] = world->groups.at[i].disks[__builtin_ctzll(bits)];
        }
    }
    group_weights_fit(&(struct group_weights_input){ world->disk_count, count, free_bytes, members, starts, total_bytes }, ret_weights);
    mem_free(used);
    mem_free(free_bytes);
    mem_free(total_bytes);
    mem_free(members);
    mem_free(starts);
}

static void bytes_write(struct layout_world *world, double bytes)
{
    float *weights = mem_alloc(world->groups.count * sizeof(*weights));
    double total = 0;
    weights_find(world, weights);
    for (unsigned i = 0; i < world->groups.count; i++) {
        total += (double)weights[i] * (world->class.k + world->class.m);
    }
    for (unsigned i = 0; i < world->groups.count; i++) {
        world->groups.at[i].bytes += (uint64_t)(bytes * (double)weights[i] / total);
    }
    mem_free(weights);
}

void layout_world_write(struct layout_world *world, double mean)
{
    double rest = mean - layout_world_fill(world).mean;
    unsigned steps = rest > 0 ? (unsigned)(rest / WRITE_STEP) + 1 : 0;
    for (unsigned i = 0; i < steps; i++) {
        bytes_write(world, capacity_bytes(world) * rest / steps);
    }
}
