/*
 * tier_mock - a MOCK of the remotes behind tier_io: bundles in memory, with seeded faults. For unit tests and simulations.
 *
 * One tier_mock is the outside world, and outlives crashes. Each process reaches it through a port of its own. Thread: one.
 */
#ifndef TESTS_LIB_TIER_MOCK_H
#define TESTS_LIB_TIER_MOCK_H

#include "gateway/data/tier_io.h"

/* They may change at any time. Chances are in percent of the calls. */
struct tier_faults {
    bool is_down, is_full;
    uint64_t hanging_tier; /* its calls wait until this changes, or they are canceled */
    uint32_t delay_ms_max;
    unsigned refusal_percent;     /* the call fails without an effect */
    unsigned lost_answer_percent; /* it fails after its effect */
    unsigned wrong_read_percent;  /* a byte is wrong on the way back */
    unsigned wrong_write_percent; /* a PUT succeeds, and stores a wrong byte or nothing */
};

struct mock_bundle {
    struct list node;
    uint64_t tier;
    struct extent_id id;
    struct enc bytes;
};

struct tier_mock {
    struct tier_faults faults;
    uint64_t random;
    struct list bundles; /* in the order of their ids */
    unsigned bundle_count;
    void (*on_delete)(void *data, const struct mock_bundle *bundle); /* before it goes; may be NULL */
    void *data;
};

struct tier_mock_port {
    struct tier_io io; /* for data_store.tiers. Calls must be started on their own executors */
    struct tier_mock *mock;
    struct list calls;
};

void tier_mock_init(struct tier_mock *mock, uint64_t seed);
void tier_mock_done(struct tier_mock *mock);
struct mock_bundle *tier_mock_find(struct tier_mock *mock, uint64_t tier, struct extent_id id); /* NULL: there is none */
struct mock_bundle *tier_mock_store(struct tier_mock *mock, uint64_t tier, struct extent_id id, struct slice bytes);

void tier_mock_port_init(struct tier_mock_port *port, struct tier_mock *mock, struct env *env);
/* Calls under way never end, as after a crash: their executors must not run timers any more. */
void tier_mock_port_done(struct tier_mock_port *port);

#endif
