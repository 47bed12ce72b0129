/*
 * layout_parts - what the files of the planner share; nobody else includes it.
 */
#ifndef COMMON_CLUSTER_LAYOUT_PARTS_H
#define COMMON_CLUSTER_LAYOUT_PARTS_H

#include "common/cluster/layout.h"

#define SHARE_EPSILON 1e-6
#define PLAN_NO_DISK  UINT32_MAX
#define PLAN_NO_KEY   UINT64_MAX

/* Ranks from `first` to before `end`. */
struct plan_range {
    unsigned first, end;
};

struct plan_domain {
    struct plan_range disks;
    unsigned marks; /* marked disks in it */
};

/* The disks, ranked so that those of every zone, rack and node are adjacent. */
struct plan_domains {
    struct spread_place *places; /* by disk */
    unsigned *ranks;             /* by disk */
    unsigned *order;             /* the disk of each rank */
    unsigned count[SPREAD_LEVELS];
    struct plan_domain *of[SPREAD_LEVELS];
};

/* A group being planned: its primaries as disks, in no order. */
struct plan_group {
    struct layout_group *group;
    bool is_new;
    double data;      /* what each primary holds; an average group that existed before the plan has 1 */
    unsigned moved;   /* primaries that this plan has given to other disks */
    uint8_t reserved; /* positions that no other disk can get */
    uint8_t count;
    uint16_t disks[CODE_SHARDS_MAX];
};

/* A disk, as one class sees it. */
struct plan_disk {
    uint8_t standing;           /* enum layout_standing */
    bool takes;                 /* it may get new positions */
    bool is_marked;             /* it is in the group for which a disk is being chosen */
    double share;               /* primaries that it should have */
    unsigned floor, ceil;       /* the share in whole primaries */
    double data, data_share;    /* the sum of its groups' data, and what it should be */
    unsigned had;               /* primaries before the plan */
    unsigned spares;            /* positions that are not primary */
    unsigned have, capacity;    /* of `groups` */
    struct plan_group **groups; /* the writable ones in which it is primary */
};

/* The plan of one class. */
struct plan {
    const struct layout_input *input;
    struct plan_domains *domains;
    struct layout_class class;
    unsigned width;
    struct spread_caps caps;     /* of all disks that stay */
    struct spread_caps caps_now; /* of those that take data: where a disk that keeps its places leaves no other way */
    unsigned disk_count;
    struct plan_disk *disks;
    unsigned *node_gains; /* by node: primaries that it took over from disks that had to go */
    unsigned group_count, writable_count;
    struct plan_group *groups;
    double data; /* of all disks */
    unsigned moved_min;
    uint64_t steps;
};

/* ---- layout_domains.c ---- */

void plan_domains_init(struct plan_domains *domains, const struct layout_input *input);
void plan_domains_done(struct plan_domains *domains);
uint8_t plan_standing(const struct layout_disk *disk, struct layout_class class);
/* The caps of the disks whose standing is `worst` or better. They restrict nothing if these are fewer than the class is wide. */
struct spread_caps plan_caps(const struct layout_input *input, const struct plan_domains *domains, struct layout_class class,
                             enum layout_standing worst);

static inline struct plan_domain *plan_domain_of(const struct plan *plan, unsigned level, unsigned disk)
{
    return &plan->domains->of[level][plan->domains->places[disk].domain[level]];
}

/* ---- layout_queue.c ---- */

/* The disk with the lowest key comes first. PLAN_NO_KEY leaves it out. */
typedef uint64_t plan_key(const struct plan *plan, unsigned disk);

/* A priority queue of disks that can skip whole failure domains, or search only one. */
struct plan_queue {
    struct plan *plan;
    plan_key *key;
    unsigned leaves;
    struct plan_queue_entry *entries;
};

void plan_queue_init(struct plan_queue *queue, struct plan *plan, plan_key *key);
void plan_queue_done(struct plan_queue *queue);
/* Computes the disk's key again. That also puts a removed disk back. */
void plan_queue_update(struct plan_queue *queue, unsigned disk);
void plan_queue_remove(struct plan_queue *queue, unsigned disk);
/* Both return PLAN_NO_DISK if there is none. The second finds the first disk that the caps allow beside the marked ones. */
unsigned plan_queue_first(const struct plan_queue *queue, struct plan_range range);
unsigned plan_queue_fitting(const struct plan_queue *queue, const struct spread_caps *caps);
void plan_mark(struct plan *plan, unsigned disk, bool is_marked);
/* Appends a less significant criterion to a key, rounded and clamped to 12 bits. A key has at most three after its first two bits. */
uint64_t plan_key_then(uint64_t key, double value);
/* Ends a key with a hash, so that equal disks come in another order for each `turn` and get different partners in each group. */
uint64_t plan_key_end(uint64_t key, const struct plan *plan, unsigned disk, unsigned turn);

/* ---- layout_shares.c ---- */

void plan_shares(struct plan *plan, unsigned writable_groups);

/* ---- layout_primaries.c ---- */

void plan_add(struct plan *plan, struct plan_group *group, unsigned disk);
void plan_drop(struct plan *plan, struct plan_group *group, unsigned disk);
/* Do the caps allow `disk` as a primary of the group, in place of `without`, which may be PLAN_NO_DISK? */
bool plan_fits(const struct plan *plan, const struct plan_group *group, unsigned disk, unsigned without);
/* The disk's data in percent of what it should hold. */
double plan_fill_percent(const struct plan_disk *disk);
/* Replaces the primaries that leave or break a cap, and returns how many there were. */
unsigned plan_mend(struct plan *plan);
/* Gives primaries to the groups from `first` on. */
void plan_fill(struct plan *plan, unsigned first);

/* ---- layout_balance.c ---- */

enum plan_moves { PLAN_FREE_MOVES, PLAN_ALL_MOVES }; /* a move is free if the disk became a primary only in this plan */

/* Returns how many primaries it gave to disks that lacked them. */
unsigned plan_balance(struct plan *plan, enum plan_moves moves);

/* ---- layout_positions.c ---- */

/* The bit of the disk's position in the group; 0: it has none. */
uint64_t plan_position_bit(const struct layout_group *group, unsigned disk);
unsigned plan_positions_reserved(const struct plan *plan, const struct layout_group *group);
/* Writes the primaries into the caller's groups, and adds spares. Returns how many primaries are on another disk than before. */
unsigned plan_positions_write(struct plan *plan);

#endif
