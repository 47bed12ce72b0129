/*
 * supervised_world - whole machines of `cairn server --cluster`, simulated around the real decisions of server/supervisor/decisions.
 *
 * All else is a model: the disks, the role processes, the leader's answers, and a Raft whose entries commit at once. Each supervisor reads
 * its disks, fetches the view and takes each action in a step of its own, and faults and other machines act between any two.
 */
#ifndef TESTS_SIM_LIB_SUPERVISED_WORLD_H
#define TESTS_SIM_LIB_SUPERVISED_WORLD_H

#include "server/supervisor/decisions/entry_plan.h"

#define SIM_MACHINES_MAX 6
#define SIM_DIRS_MAX     4 /* three disks, and a directory that is listed by mistake */
#define SIM_NODES_MAX    96
#define SIM_DISKS_MAX    128
#define SIM_TICK_NS      (NS_PER_SECOND / 2)

/* ---- the metadata ---- */

struct sim_node {
    struct node_id id;
    enum cluster_role role;
    unsigned machine;
    bool is_removed, votes;
    bool has_joined_late; /* after its machine's storage node was removed */
    enum machine_intent intent;
    unsigned shard_count;
    uint16_t disks[SIM_DIRS_MAX]; /* the numbers of their ids; 0: none */
};

struct sim_map {
    struct cluster_id cluster;
    uint64_t epoch, index;
    struct scheme scheme;
    unsigned node_count;
    struct sim_node nodes[SIM_NODES_MAX];
};

/* ---- disks ---- */

struct sim_generation {
    uint64_t number;              /* 0: the voter has not run yet, and has only this folder */
    uint16_t disks[SIM_DIRS_MAX]; /* the numbers of those that it counts, by directory; 0: none */
    bool is_mirror[SIM_DIRS_MAX];
};

struct sim_voter_folder {
    bool exists, has_identity, has_metadata;
    bool is_witness; /* it has never had a log */
    struct sim_generation generation;
    struct node_id id; /* drawn at its first start */
    struct sim_map map;
};

struct sim_disk {
    uint16_t number; /* of its id; 0: it has no superblock */
    struct cluster_id cluster;
    bool has_record, has_shards, has_server_metadata, has_moved_metadata;
    bool fails;
    uint64_t hangs_since_ns; /* 0: it answers */
    struct sim_voter_folder voter;
    struct machine_record record;
};

struct sim_dir {
    struct sim_disk *mounted; /* NULL: the bare directory on the system disk shows */
    struct sim_disk *shelved; /* pulled, and to be mounted again */
    bool has_hint;
};

/* ---- machines ---- */

struct sim_role {
    bool runs, is_ready, may_blame_data;
    unsigned failures;
    uint64_t due_ns;
    uint64_t epoch;
    struct node_id id;

    /* Only a voter's. Their files stay open. */
    struct sim_disk *disk; /* a mirror */
    struct sim_disk *folders[SIM_DIRS_MAX];
    struct sim_generation generation;
    uint64_t lacks_disks_since_ns; /* 0: it is not waiting for any */
};

enum sim_phase { PHASE_OFF, PHASE_ENTRY, PHASE_ENROLL, PHASE_LOOK, PHASE_PLAN, PHASE_ACT, PHASE_PAUSE };

struct sim_view {
    struct cluster_view view;
    struct view_machine machines[SIM_MACHINES_MAX];
    struct view_process processes[SIM_NODES_MAX];
    struct view_disk disks[SIM_NODES_MAX];
    struct node_id removed[SIM_NODES_MAX];
};

/* What a restart forgets. */
struct sim_supervisor {
    enum sim_phase phase;
    unsigned step; /* of the enrollment, or the next action */
    enum entry_step entry;
    uint64_t wake_ns;
    struct machine_facts facts;
    struct sim_disk *seen[SIM_DIRS_MAX]; /* what was mounted when the facts were read */
    struct node_id intact_voter;         /* the truth at that time: a listed voter whose data was there, on a working disk */
    struct round_state state;
    struct machine_record saved;
    struct peer_hello hello;
    struct sim_view view;
    struct round_plan plan;
    struct sim_role roles[CHILD_COUNT];
    bool leads;
    uint64_t heard_ns[SIM_NODES_MAX]; /* while it leads */
};

struct sim_machine {
    unsigned index;
    bool is_present; /* the operator wants it to run */
    bool is_cut_off;
    uint64_t unreadable_until_ns; /* it has no descriptors left, so it cannot read its voter's identity */
    unsigned disk_count, dir_count;
    struct sim_dir dirs[SIM_DIRS_MAX];
    struct server_options options;
    struct machine_list list;
    struct sim_supervisor supervisor;
};

/* How often the states that the checks are about were reached. */
struct sim_tally {
    unsigned foundings, conversions, joins, disk_replacements, voters_set_aside, promotions, departures, replacements;
    unsigned waits_for_mounts, rollbacks, restores, leader_changes, generations;
};

struct supervised_world {
    uint64_t seed, random, now_ns;
    bool traces;
    struct sim_machine machines[SIM_MACHINES_MAX];
    unsigned disk_count, next_number;
    struct sim_disk *disks[SIM_DISKS_MAX];
    unsigned founder_count; /* the machines of the first list */
    bool has_cluster;
    struct sim_map committed; /* the latest state of the latest epoch */
    struct sim_tally *tally;

    /* Of supervised_faults.c. */
    struct sim_machine *snapshot_owner;
    struct sim_disk *snapshot[SIM_DIRS_MAX];
};

static inline bool world_has_mirrors(const struct supervised_world *world)
{
    return world->seed % 4 != 0;
}

static inline bool world_has_zones(const struct supervised_world *world)
{
    return world->seed % 8 == 1;
}

static inline bool world_has_witness(const struct supervised_world *world)
{
    return world->seed % 8 == 5;
}

extern const char *const sim_names[SIM_MACHINES_MAX];
extern const char *const sim_paths[SIM_DIRS_MAX];

/* supervised_world.c */
struct supervised_world *world_create(uint64_t seed, struct sim_tally *tally);
void world_destroy(struct supervised_world *world);
void world_tick(struct supervised_world *world);
unsigned world_draw(struct supervised_world *world, unsigned below);
/* These two take the machine that is concerned. SUPERVISOR_SEED turns the trace on. */
__attribute__((format(printf, 3, 4))) void world_trace(const struct supervised_world *world, const struct sim_machine *machine,
                                                       const char *format, ...);
void world_require(const struct supervised_world *world, const struct sim_machine *machine, bool holds, const char *violation);
struct sim_disk *world_disk_create(struct supervised_world *world);
struct node_id world_id_draw(struct supervised_world *world);
struct disk_id world_disk_id(uint16_t number);
void world_list_set(struct supervised_world *world, struct sim_machine *machine);
bool world_reaches(const struct sim_machine *from, const struct sim_machine *to);

/* supervised_cluster.c: the roles and the leader. */
void sim_cluster_tick(struct supervised_world *world);
void sim_role_end(struct supervised_world *world, struct sim_machine *machine, enum child_role role, bool has_failed);
/* The leader that this machine's voter reaches, or NULL. */
struct sim_machine *sim_leader_of(struct supervised_world *world, const struct sim_machine *machine);
void sim_map_copy(struct sim_map *target, const struct sim_map *source);
struct sim_node *sim_node_find(struct sim_map *map, struct node_id id);
void sim_view_make(struct supervised_world *world, struct sim_machine *leader, struct sim_view *ret);
/* Each returns whether the leader has done it. */
bool sim_leader_serve(struct supervised_world *world, struct sim_machine *leader, const struct action *action);
bool sim_leader_intend(struct supervised_world *world, struct sim_machine *leader, struct node_id storage, enum machine_intent intent);
/* Makes the folder that of the only voter of `map`, which becomes the committed state. */
void sim_voter_found(struct supervised_world *world, const struct sim_machine *machine, struct sim_voter_folder *folder,
                     struct sim_map *map);

/* supervised_voter.c */
struct sim_census {
    bool is_provable;                 /* there are enough folders, and a current mirror among them */
    struct sim_disk *mirror;          /* NULL: it is not provable, or all current ones are damaged */
    struct sim_generation generation; /* the newest one, without what is missing */
};
struct sim_census sim_voter_census(struct sim_disk *const disks[SIM_DIRS_MAX], struct node_id id);
/* The voter becomes ready, waits for disks, or fails. */
void sim_voter_open(struct supervised_world *world, struct sim_machine *machine);
void sim_voter_folders_tend(struct supervised_world *world, struct sim_machine *machine);
void sim_voter_mirrors_write(const struct sim_role *process);
bool sim_voter_can_write(const struct sim_role *process);
unsigned sim_voter_mirror_count(const struct sim_role *process);

/* supervised_machine.c: the supervisor's own input and output. */
void sim_machine_start(struct supervised_world *world, struct sim_machine *machine);
void sim_machine_stop(struct supervised_world *world, struct sim_machine *machine);
void sim_machine_step(struct supervised_world *world, struct sim_machine *machine);
/* The request "fence" of a restore. `restored` is the disk that has the new voter, or NULL. */
void sim_machine_fence(struct supervised_world *world, struct sim_machine *machine, const struct sim_disk *restored);

/* supervised_faults.c */
void sim_fault_draw(struct supervised_world *world);
/* Ends all faults, and does what the manual tells an operator to do. Call it in each tick until the cluster is complete. */
void sim_operator_repair(struct supervised_world *world);

#endif
