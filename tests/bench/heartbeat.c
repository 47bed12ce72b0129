/*
 * The leader's CPU time for one heartbeat, including its share of judging silence, without the network.
 *
 *     bench_heartbeat [HEARTBEATS]
 *
 * A heartbeat's size depends on the disks of its node, so each cluster is compared with a single node of the same kind.
 */
#include "common/base/mem.h"
#include "tests/lib/hearing_world.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define RATIO_MAX 2.0

struct cost {
    double node_us, gateway_us;
};

static double cpu_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

/* The processes from `first` on take turns, and each beats once in a simulated second. */
static double beats_time(struct hearing_world *world, const struct enc *messages, unsigned first, unsigned beat_count)
{
    const unsigned count = world->map.node_count;
    const double start_us = cpu_us();
    for (unsigned i = 0; i < beat_count; i++) {
        struct enc reply = hearing_world_beat(world, first + i % count, enc_slice(&messages[first + i % count]));
        enc_free(&reply);
        world->env.now_ns += 1000000000 / count;
    }
    return (cpu_us() - start_us) / beat_count;
}

static struct cost cost_measure(unsigned node_count, unsigned disks_per_node, unsigned beat_count)
{
    struct hearing_world *world = hearing_world_open(node_count, disks_per_node);
    struct enc *messages = mem_alloc(sizeof(*messages) * 2 * node_count);
    for (unsigned i = 0; i < 2 * node_count; i++) {
        messages[i] = hearing_world_message(world, i, i < node_count ? disks_per_node : 0, HEARING_DISK_BYTES / 2);
    }
    (void)beats_time(world, messages, 0, node_count); /* the first ones fill the tables */
    struct cost cost = { .node_us = beats_time(world, messages, 0, beat_count) };
    (void)beats_time(world, messages, node_count, 5 * node_count); /* likewise, and the nodes go offline once */
    cost.gateway_us = beats_time(world, messages, node_count, beat_count);
    printf("%6u %6u %12.2f %12.2f\n", node_count * disks_per_node, node_count, cost.node_us, cost.gateway_us);
    for (unsigned i = 0; i < 2 * node_count; i++) {
        enc_free(&messages[i]);
    }
    mem_free(messages);
    hearing_world_close(world);
    return cost;
}

static bool costs_compare(unsigned node_count, unsigned disks_per_node, unsigned beat_count)
{
    const struct cost small = cost_measure(1, disks_per_node, beat_count);
    const struct cost large = cost_measure(node_count, disks_per_node, beat_count);
    printf("%13s %12.2f %12.2f\n\n", "ratio", large.node_us / small.node_us, large.gateway_us / small.gateway_us);
    return large.node_us <= RATIO_MAX * small.node_us && large.gateway_us <= RATIO_MAX * small.gateway_us;
}

int main(int argc, char **argv)
{
    const unsigned beat_count = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 300000;
    printf("%6s %6s %12s %12s\n", "disks", "nodes", "node (us)", "gateway (us)");
    bool is_within = costs_compare(683, 6, beat_count);
    is_within &= costs_compare(256, 16, beat_count);
    (void)costs_compare(1024, 32, beat_count); /* the target ends at 4,096 disks */
    puts(is_within ? "Up to 4,096 disks, the cost at most doubles." : "FAILED: up to 4,096 disks, the cost more than doubles.");
    return is_within ? 0 : 1;
}
