#include "tests/sim/lib/supervised_world.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define STEPS_PER_TICK (3 * SIM_MACHINES_MAX)

const char *const sim_names[SIM_MACHINES_MAX] = { "m0", "m1", "m2", "m3", "m4", "m5" };
const char *const sim_paths[SIM_DIRS_MAX] = { "/mnt/d0", "/mnt/d1", "/mnt/d2", "/mnt/d3" };

unsigned world_draw(struct supervised_world *world, unsigned below)
{
    uint64_t bits = (world->random += UINT64_C(0x9e3779b97f4a7c15)); /* SplitMix64 */
    bits = (bits ^ (bits >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ (bits >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (unsigned)((bits ^ (bits >> 31)) % below);
}

void world_trace(const struct supervised_world *world, const struct sim_machine *machine, const char *format, ...)
{
    if (!world->traces) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    (void)printf("%7.1f %s ", (double)world->now_ns / NS_PER_SECOND, sim_names[machine->index]);
    (void)vprintf(format, arguments);
    (void)putchar('\n');
    va_end(arguments);
}

void world_require(const struct supervised_world *world, const struct sim_machine *machine, bool holds, const char *violation)
{
    if (!holds) {
        fail_msg("seed %" PRIu64 ": %s %s", world->seed, sim_names[machine->index], violation);
    }
}

struct sim_disk *world_disk_create(struct supervised_world *world)
{
    ASSERT(world->disk_count < SIM_DISKS_MAX);
    return world->disks[world->disk_count++] = mem_zalloc(sizeof(struct sim_disk));
}

struct node_id world_id_draw(struct supervised_world *world)
{
    struct node_id id = { { 0 } };
    store_le32(id.bytes, ++world->next_number);
    return id;
}

struct disk_id world_disk_id(uint16_t number)
{
    struct disk_id id = { { 0 } };
    store_le32(id.bytes, number);
    return id;
}

void world_list_set(struct supervised_world *world, struct sim_machine *machine)
{
    machine->list.count = 0;
    FOR_EACH_OF (other, world->machines, SIM_MACHINES_MAX) {
        if (other->is_present) {
            struct listed_machine *listed = &machine->list.machines[machine->list.count++];
            (void)snprintf(listed->name, sizeof(listed->name), "%s", sim_names[other->index]);
            (void)snprintf(listed->s3.host, sizeof(listed->s3.host), "%s", sim_names[other->index]);
            listed->s3.port = 9000;
        }
    }
}

/* Those that are cut off reach each other. */
bool world_reaches(const struct sim_machine *from, const struct sim_machine *to)
{
    return from->is_cut_off == to->is_cut_off && to->supervisor.phase != PHASE_OFF;
}

static void single_server_install(struct supervised_world *world, struct sim_machine *machine)
{
    FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
        dir->mounted->number = (uint16_t)++world->next_number;
        dir->mounted->cluster = (struct cluster_id){ { 0xff } };
        dir->mounted->has_server_metadata = true;
        dir->mounted->has_shards = true;
    }
}

struct supervised_world *world_create(uint64_t seed, struct sim_tally *tally)
{
    struct supervised_world *world = mem_zalloc(sizeof(*world));
    world->seed = world->random = seed;
    world->now_ns = NS_PER_SECOND;
    world->tally = tally;
    const unsigned count = world->founder_count = 2 + world_draw(world, 4);
    static const char *const zones[][SIM_MACHINES_MAX] = { { "a", "b", "c", "a", "b", "c" }, { "a", "a", "a", "b", "c", "b" } };
    const uint32_t repair_wait_s = world_draw(world, 2) == 0 ? 10 : 100000;
    for (unsigned i = 0; i < SIM_MACHINES_MAX; i++) {
        struct sim_machine *machine = &world->machines[i];
        machine->index = i;
        machine->is_present = i < count;
        machine->dir_count = machine->disk_count = 1 + world_draw(world, SIM_DIRS_MAX - 1);
        machine->options.machines = &machine->list;
        machine->options.repair_wait_s = repair_wait_s;
        machine->options.zone = world_has_zones(world) ? zones[seed / 8 % 2][i] : "";
        machine->options.is_witness = world_has_witness(world) && i == seed / 8 % count;
        FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
            dir->mounted = world_disk_create(world);
        }
    }
    FOR_EACH_OF (machine, world->machines, count) {
        world_list_set(world, machine);
    }
    if (world_draw(world, 4) == 0 && !world_has_witness(world)) {
        single_server_install(world, &world->machines[world_draw(world, count)]);
    }
    return world;
}

void world_destroy(struct supervised_world *world)
{
    FOR_EACH_OF (disk, world->disks, world->disk_count) {
        mem_free(*disk);
    }
    mem_free(world);
}

void world_tick(struct supervised_world *world)
{
    world->now_ns += SIM_TICK_NS;
    sim_cluster_tick(world);
    for (unsigned i = 0; i < STEPS_PER_TICK; i++) {
        sim_machine_step(world, &world->machines[world_draw(world, SIM_MACHINES_MAX)]);
    }
}
