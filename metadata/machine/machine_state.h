/*
 * machine_state - the inside of the state machine, shared by machine.c, apply_*.c and read_*.c only.
 *
 * One command is one `struct apply`: it collects puts in the machine's batch and changes of extents in its
 * working set; machine.c writes all of it at the end when the outcome is META_OK, and nothing but the
 * position otherwise. Reads see the map as it was before the command, so a command that must see its own
 * changes keeps them in memory (extents, bucket counters).
 * Thread: the applying one, except for `store`, `cache`, `view`, the atomics, and the members that name another.
 */
#ifndef METADATA_MACHINE_MACHINE_STATE_H
#define METADATA_MACHINE_MACHINE_STATE_H

#include "common/base/arena.h"
#include "common/base/cluster_size.h"
#include "common/base/digest.h"
#include "common/base/id_table.h"
#include "common/base/spin_lock.h"
#include "metadata/machine/key.h"
#include "metadata/machine/machine_draft.h"
#include "metadata/machine/read_cache.h"
#include "metadata/machine/record.h"

#include <stdatomic.h>

#define BUCKET_SLOTS_MIN  64
#define BUCKET_SLOTS_MAX  65536 /* the caches of buckets grow with their number, to about 1 KiB a slot */
#define SESSION_SLOTS      2048
#define SCRATCH_MAX 40
#define EXTENT_HASH_SLOTS 4096
#define REQUESTS_KEPT META_REQUESTS_KEPT
#define SMALL_CLIENTS_KEPT 128                                                     /* below LEVEL_LARGE */
#define CLIENTS_KEPT       (4 * CLUSTER_RUNNING_GATEWAYS_MAX + SMALL_CLIENTS_KEPT) /* a gateway has up to four */
#define COMPLETED_MAX 10000     /* completed uploads remembered */
#define READ_EXTENTS_MAX 32     /* in one object reply: a version of more keeps its body for those who read it */
#define DROP_REFS_AT_ONCE 64    /* more references of a part than that leave through the gc queue */
#define EXPAND_REFS_MAX 512     /* a step of GC_EXPAND ends when it has dropped so many; one manifest may exceed it */
#define EXPAND_PARTS_MAX 64
#define APPLY_CHANGES_MAX 4     /* that one command makes: of each attribute of a version */
#define SEQ_ABOVE_IMPORTS (META_IMPORT_PLACE_END + (UINT64_C(1) << 32)) /* with room below it for older replicas */

struct bucket_slot {
    struct meta_bucket bucket; /* borrows text; id 0: empty slot. Its objects and bytes are not kept here */
    struct bucket_counts counts;
    struct enc text;
    struct meta_journal journal; /* as the last change has left it, without the name; may be of another bucket with this slot */
};

struct session_slot {
    uint64_t id; /* 0: empty */
    bool open;
};

struct client_slot {
    uint8_t id[META_CLIENT_BYTES];
    uint64_t noted_index;
    uint64_t highest;   /* request of it that was done; no part of the state */
    bool highest_known;
};

struct extent_change {
    struct extent_id id;
    struct extent before, after;
    bool existed, exists;
    uint64_t unpacked_bucket; /* These two go into its gc_record, if the command empties it. */
    struct slice unpacked;
    uint32_t next; /* in its hash chain: index + 1 */
};

struct extent_set {
    struct extent_change *changes;
    uint32_t count, capacity;
    uint32_t heads[EXTENT_HASH_SLOTS]; /* index + 1 */
    struct enc value;
};

struct staged_rows { /* apply_rows.c */
    struct staged_row *rows;
    size_t count, capacity;
};

/* Where a command stands in the log. */
struct machine_place {
    uint64_t index;
    uint32_t sub;
};

/* What one or more commands change besides their rows. */
struct machine_update {
    struct position_record position;
    struct machine_counters counters;
    unsigned level;
    bool buckets_changed;
    uint64_t journals_stamp; /* 0: no journal changed */
    struct enc map_changes;  /* map_log_take() */
};

struct machine {
    struct kv *store;             /* what is written, and all that queries may read */
    struct kv_batch *store_batch; /* the writing thread's, like the next */
    struct enc state_record;
    uint8_t chain[MACHINE_CHAIN_BYTES]; /* the hashing thread's, like the next */
    struct digest chain_digest;

    struct machine_drafts *drafts;
    struct machine_draft *draft; /* that takes the current command; NULL: it is written at once */
    struct kv *kv;               /* what the command reads and writes: the store, or the overlay of the drafts */
    struct kv_batch *batch;
    struct machine_place decided;    /* the last command, which counters and caches include */
    struct position_record position; /* the last command that is known to be written */
    struct machine_counters counters;
    bool broken;
    struct digest digest; /* for commands */
    struct arena arena; /* of the command being applied */
    struct enc scratch[SCRATCH_MAX];
    unsigned scratch_used;
    struct enc record; /* built and put at once */
    struct bucket_slot *buckets;
    uint32_t bucket_slot_count; /* a power of two */
    struct session_slot sessions[SESSION_SLOTS];
    struct client_slot *clients; /* by number */
    struct id_table client_numbers;
    unsigned client_count;
    uint64_t *open_sessions; /* ascending */
    unsigned open_count, open_capacity;
    struct extent_set extents;
    struct staged_rows staged;
    struct enc tally_changes;                      /* of the command; apply_index.c */
    struct enc tally_cache;                        /* apply_index.c */
    struct key indexed_until;                      /* index_rows.h */
    struct meta_change changes[APPLY_CHANGES_MAX]; /* the command's, like the next */
    struct meta_reader readers[META_READERS_MAX];
    struct group_record *groups; /* all, by id */
    uint32_t group_count, group_capacity;
    struct id_table disk_groups; /* disk_groups.h */
    struct map_log *map_log;     /* queries read it under `view` */

    _Atomic unsigned level;      /* the cluster's: common/base/level.h */
    uint8_t site_role;           /* of META_SETTING_SITE */
    atomic_bool is_fencing_primary;
    bool was_ever_paired;        /* that setting exists */
    uint64_t restored_ms;        /* META_SETTING_LEFTOVERS; 0: there are none */
    uint64_t rule_clock_ms;      /* META_SETTING_RULE_CLOCK; 0: there is none */
    uint64_t rule_clock_room_ms; /* how far ahead of it the rule clock would follow a wall clock at once */
    struct history history;      /* META_SETTING_HISTORY */
    bool has_quotas;             /* there is a row of QUOTA, or was since the open: else none is looked for */
    bool buckets_changed;        /* by the command: the cache is emptied around its write */
    bool journals_changed;       /* likewise: the stamp moves after it */

    struct read_cache cache;
    _Atomic uint64_t pack_queued_bytes; /* since the open, including those of refused commands; not part of the state */
    _Atomic uint64_t applied_index;
    _Atomic unsigned written_level;
    _Atomic uint64_t journals_stamp; /* where in the log a journal changed last, or the state was opened */
    _Atomic uint64_t writes; /* odd while a batch is being written */
    struct spin_lock view;       /* held around a write, and by a query that needs the map to stand still */
};

/* When a command is refused for a quota that it leaves exceeded. */
enum quota_guard {
    QUOTA_GUARD_NONE,   /* never: deletes, and what comes back by salvage */
    QUOTA_GUARD_GROWTH, /* if it adds to what is exceeded: it brings nothing that was not there */
    QUOTA_GUARD_WRITE,  /* unless it takes from that */
};

struct apply {
    struct machine *m;
    struct error *e;
    uint64_t index;
    struct meta_result result;
    struct machine_counters counters_before;
    struct bucket_slot *bucket;         /* of the command; NULL before apply_bucket_load() */
    struct bucket_counts counts_before;
    uint64_t leader_ms;                 /* of the command; 0: it has none */
    uint64_t lock_ms;                   /* decides which retention has ended; 0: none has */
    bool bypass;                        /* the command may remove what governance retains */
    bool by_job;                        /* it stands in a JOB_STEP */
    enum quota_guard guard;
    struct meta_origin origin;
    const struct meta_replica *replica; /* NULL: the command has none */
    const struct meta_import *import;   /* likewise */
    const struct meta_command *command; /* during machine_run(); in a JOB_STEP, the command inside */
    enum meta_cause cause;
    unsigned change_count;              /* of m->changes */
    bool has_lag;
    struct meta_lag lag[META_SLOTS];    /* what it adds to the bucket's, modulo 2^64 */

    /* for apply_limits_charge() */
    int64_t limit_changes[META_LIMIT_COUNT];
    struct slice bucket_owner; /* where `bucket` is NULL because it is being created or deleted */
    bool marks_absent_key;     /* its delete marker hides no object */
    bool is_unlimited;
    bool is_guests_reader; /* it may use only half of the owner's limit */
};

struct stack;

/* ---- machine.c ---- */
void machine_view_lock(struct machine *m);
void machine_view_unlock(struct machine *m);
struct enc *machine_scratch(struct machine *m); /* empty; the command's until its end */
struct enc *machine_record(struct machine *m);  /* empty; until the next machine_record() or gc_add() */
MUST_CHECK enum errc machine_run(struct apply *a, const struct meta_command *cmd); /* apply_NAME() of its type */
void apply_put(struct apply *a, const struct key *key, const struct enc *value);
void apply_delete(struct apply *a, const struct key *key);
/* OK or NOT_FOUND (no story), or an error with one. The value is in the encoder, which starts over. */
MUST_CHECK enum errc apply_get(struct apply *a, const struct key *key, struct enc *value);
/* The story of a record that doesn't decode. */
enum errc record_error(struct error *e, enum errc rc, const char *what);
/* apply_get of a version's body, decoded: the body borrows value. */
MUST_CHECK enum errc apply_body_get(struct apply *a, const struct key *key, struct enc *value, struct body_record *ret_body);
/* Records that something names: CORRUPT where they are not there. What comes back borrows value. */
MUST_CHECK enum errc apply_manifest_get(struct apply *a, const uint8_t part_id[16], struct enc *value,
                                        struct manifest_record *ret_manifest);
MUST_CHECK enum errc apply_chunk_get(struct apply *a, uint64_t bucket, const uint8_t upload_id[16], uint32_t chunk, struct enc *value,
                                     struct dec *ret_parts);
static inline void apply_outcome(struct apply *a, enum meta_outcome outcome)
{
    a->result.outcome = (uint8_t)outcome;
}
static inline enum errc apply_refuse(struct apply *a, enum meta_outcome outcome)
{
    apply_outcome(a, outcome);
    return ERRC_OK;
}
static inline bool apply_ok(const struct apply *a)
{
    return a->result.outcome == META_OK;
}

/* ---- machine_update.c: a command passes the last three in this order ---- */
uint64_t machine_place_stamp(struct machine_place place);
void machine_update_add(struct machine *m, struct machine_update *update); /* the command that was just decided */
void machine_chain_advance(struct machine *m, struct machine_place place, struct slice batch, struct slice counters,
                           struct machine_update *update);                                                          /* sets its position */
MUST_CHECK enum errc machine_update_write(struct machine *m, const struct machine_update *update, struct error *e); /* with store_batch */

/* ---- machine_draft.c ---- */
struct machine_drafts *machine_drafts_create(struct kv *store);
void machine_drafts_destroy(struct machine_drafts *drafts);
bool machine_drafts_are_closed(const struct machine_drafts *drafts);
MUST_CHECK enum errc machine_draft_commit(struct machine_draft *draft, struct slice counters, struct error *e); /* takes the batch */

/* ---- machine_check.c ---- */
void machine_check(struct apply *a); /* its batch is written */

/* ---- apply_bucket.c ---- */
struct bucket_slot *machine_bucket_slot(struct machine *m, uint64_t id);
void machine_bucket_caches_fit(struct machine *m); /* between commands */
void machine_bucket_slots_free(struct machine *m);
MUST_CHECK enum errc apply_bucket_create(struct apply *a, const struct meta_bucket_create *cmd);
MUST_CHECK enum errc apply_bucket_delete(struct apply *a, const struct meta_bucket_delete *cmd);
MUST_CHECK enum errc apply_buckets_rebuilt(struct apply *a); /* ids and revisions go on far above those given since */
MUST_CHECK enum errc apply_bucket_class(struct apply *a, const struct meta_bucket_class *cmd);
/* Sets bucket->compresses. own: its META_DOC_COMPRESSION, or NULL if it has none. */
MUST_CHECK enum errc apply_compression_resolve(struct apply *a, struct meta_bucket *bucket, const struct meta_document *own);
/* Passes a new value of META_SETTING_COMPRESSION on to the buckets that follow it. */
MUST_CHECK enum errc apply_compression_default(struct apply *a, struct slice value);
MUST_CHECK enum errc apply_bucket_versioning(struct apply *a, const struct meta_bucket_versioning *cmd);
/* Sets a->bucket, or the outcome NO_BUCKET. */
MUST_CHECK enum errc apply_bucket_load(struct apply *a, uint64_t id);
void apply_bucket_flush(struct apply *a); /* counters, if changed */
/* Writes the record; the cached one is read again at its next use. */
void apply_bucket_put(struct apply *a, const struct meta_bucket *bucket);

/* ---- apply_document.c ---- */
bool apply_document_valid(const struct meta_document *document);
void apply_document_insert(struct apply *a, uint64_t bucket, const struct meta_document *document); /* the row alone */
void apply_document_delete(struct apply *a, uint64_t bucket, const struct meta_document *document); /* likewise */
void apply_documents_delete(struct apply *a, uint64_t bucket);                                      /* likewise, all rows */
MUST_CHECK enum errc apply_document_put(struct apply *a, const struct meta_document_put *cmd);
/* Loads the bucket. The outcome is PRECONDITION if a revision is given and the stored document of that kind and name has another. */
MUST_CHECK enum errc apply_document_expect(struct apply *a, uint64_t bucket, const struct meta_document *document, struct slice revision);

/* ---- apply_history.c ---- */
MUST_CHECK enum errc machine_history_load(struct machine *m, struct error *e);
MUST_CHECK enum errc apply_history_put(struct apply *a, const struct meta_history_put *cmd);
void apply_history_rebuilt(struct apply *a); /* begins an era */

/* ---- apply_job.c ---- */
MUST_CHECK enum errc apply_job_put(struct apply *a, const struct meta_job_put *cmd);
MUST_CHECK enum errc apply_job_step(struct apply *a, const struct meta_job_step *cmd);
/* Rules that somebody has just put, at this revision of the bucket: what was done for the ones before is over. */
void apply_lifecycle_begin(struct apply *a, uint64_t bucket, uint64_t revision);
void apply_job_delete(struct apply *a, enum meta_job_kind kind, uint64_t id); /* also where there is no such row */
/* The inventory of that id was put, at this revision of the bucket; 0: it was removed. */
MUST_CHECK enum errc apply_inventory_schedule(struct apply *a, uint64_t bucket, struct slice name, uint64_t revision);
MUST_CHECK enum errc apply_schedules_end(struct apply *a, uint64_t bucket);
void apply_jobs_rebuilt(struct apply *a); /* all end */
/* STALE unless the bucket's LIFECYCLE job has this generation. */
MUST_CHECK enum errc apply_lifecycle_check(struct apply *a, uint64_t bucket, uint64_t generation);

/* ---- apply_journal.c ---- */
/* Each notes a change of a->bucket; what it points to lives until the command's end. */
void apply_journal_version(struct apply *a, enum meta_change_what what, struct slice key, const struct meta_row *row);
void apply_journal_part(struct apply *a, const struct meta_upload_part *cmd);
void apply_journal_abort(struct apply *a, const struct meta_upload_abort *cmd);
MUST_CHECK enum errc apply_journal_flush(struct apply *a);
MUST_CHECK enum errc apply_journal_get(struct apply *a, uint64_t bucket, struct meta_journal *ret_journal); /* NOT_FOUND; borrows scratch */
void apply_journal_put(struct apply *a, const struct meta_journal *journal); /* one that has nothing goes */
/* Tells its readers, behind all sequences that the lost history may have given. */
MUST_CHECK enum errc apply_journal_rebuilt(struct apply *a, const struct meta_bucket *bucket, uint64_t lost_seqs);

/* ---- apply_reader.c ---- */
MUST_CHECK enum errc apply_reader_put(struct apply *a, const struct meta_reader_put *cmd);
MUST_CHECK enum errc apply_notification_put(struct apply *a, const struct meta_notification_put *cmd);
MUST_CHECK enum errc apply_journal_trim(struct apply *a, const struct meta_journal_trim *cmd);
MUST_CHECK enum errc apply_journal_reads(struct apply *a, const struct meta_journal_reads *cmd);
MUST_CHECK enum errc apply_readers_bucket_end(struct apply *a, uint64_t bucket); /* whose journal records */
/* The readers of a->bucket's destinations come and go with its plan; it gains or loses `documents`. */
MUST_CHECK enum errc apply_readers_follow(struct apply *a, const struct meta_plan *before, const struct meta_plan *plan,
                                          uint64_t documents);
MUST_CHECK enum errc apply_reader_progress(struct apply *a, const struct meta_replication_ack *cmd, bool walks);

/* ---- apply_replication.c ---- */
/* The plan borrows `value`. */
MUST_CHECK enum errc apply_plan_get(struct apply *a, const struct meta_bucket *bucket, struct enc *value, struct meta_plan *ret);
MUST_CHECK enum errc apply_replication_put(struct apply *a, const struct meta_replication_put *cmd);
MUST_CHECK enum errc apply_replication_ack(struct apply *a, const struct meta_replication_ack *cmd);
/* These set the bits of a row that is about to be written: of a new version, of one with other attributes. */
MUST_CHECK enum errc apply_replication_new(struct apply *a, struct slice key, struct slice tags, struct meta_row *row);
MUST_CHECK enum errc apply_replication_change(struct apply *a, struct slice key, struct meta_row *row);
/* What no attribute tells of has changed: the version is owed to the mirror, if there is one, under a later stamp of its ACL. */
MUST_CHECK enum errc apply_replication_mirror_owe(struct apply *a, struct stack *stack, struct meta_row *row,
                                                  struct meta_attributes *attributes);
/* LOCKED: a lifecycle rule would remove what a destination has yet to get. */
MUST_CHECK enum errc apply_replication_removal_check(struct apply *a, const struct meta_row *row);
void apply_lag_count(struct apply *a, const struct meta_row *row, bool add);
MUST_CHECK enum errc apply_lag_flush(struct apply *a);

/* ---- apply_site.c ---- */
MUST_CHECK enum errc machine_site_load(struct machine *m, struct error *e);
void machine_site_set(struct machine *m, struct slice setting);
static inline bool apply_is_mirrors(const struct apply *a)
{
    return a->replica != NULL && a->replica->is_mirror;
}
MUST_CHECK enum errc apply_site_check(struct apply *a, const struct meta_command *cmd); /* refuses what the role does not permit */
MUST_CHECK enum errc apply_site_put(struct apply *a, const struct meta_site_put *cmd);

/* ---- apply_replica.c ---- */
/* Makes `row` a->replica, and one of the key's versions. */
MUST_CHECK enum errc apply_replica_place(struct apply *a, struct stack *stack, struct meta_row *row);
/* Takes what is newer of a->replica's attributes. Returns those parts: enum meta_version_part. */
unsigned apply_replica_merge(struct apply *a, bool bypass, struct meta_attributes *to);
bool apply_row_is_later(const struct apply *a, const struct meta_row *there, const struct meta_row *row);

/* ---- apply_migration.c: all but the first two do nothing in a bucket that is not migrating ---- */
bool apply_migration_document_valid(const struct meta_document *document); /* as a bucket is created with it */
MUST_CHECK enum errc apply_migration_admit(struct apply *a);               /* sets the outcome if a->bucket's phase refuses the command */
MUST_CHECK enum errc apply_migration_put(struct apply *a, const struct meta_migration_put *cmd);
MUST_CHECK enum errc apply_migration_is_final(struct apply *a, const struct stack *stack, bool *ret_final);
/* Sets NOT_ARRIVED if changing this version (NULL: the current one) must wait until its key has arrived. */
MUST_CHECK enum errc apply_migration_await(struct apply *a, const struct stack *stack, const struct meta_version_ref *version);
void apply_trace_removal(struct apply *a, struct slice object_key, const struct meta_version_ref *version);
MUST_CHECK enum errc apply_trace_change(struct apply *a, struct slice object_key, const struct meta_row *row, unsigned parts);
void apply_arrival_put(struct apply *a, struct slice object_key); /* only for a migrating bucket */

/* ---- apply_import.c: for commands with a->import ---- */
MUST_CHECK enum errc apply_import_place(struct apply *a, struct stack *stack, struct meta_row *row,
                                        const struct meta_attributes *attributes);
MUST_CHECK enum errc apply_import_removal_check(struct apply *a, const struct stack *stack, const struct meta_version_ref *version);
/* Reduces the command to the parts that were not changed here. */
MUST_CHECK enum errc apply_import_refresh_check(struct apply *a, const struct meta_row *row, struct meta_version_set *cmd);

/* ---- machine_growth.c ---- */
/* The command, or the one inside it if it is a job's step. Any thread. */
MUST_CHECK enum errc machine_inner_command_decode(struct slice command, struct arena *arena, struct meta_command *ret);

/* ---- apply_leftovers.c ---- */
MUST_CHECK enum errc machine_leftovers_load(struct machine *m, struct error *e);
void apply_leftovers_set(struct apply *a, struct slice value);
/* Also for the deletion of something that is absent. `nonce` is 0 if it is unknown. */
void apply_removal_note(struct apply *a, struct slice object_key, uint64_t nonce, bool is_null_version);
/* For a version that a salvage has found. Sets the outcome EXISTS if it was removed itself, and NO_KEY if its key was emptied. */
MUST_CHECK enum errc apply_removal_check(struct apply *a, struct slice object_key, const struct meta_row *row);

/* ---- apply_quota.c ---- */
MUST_CHECK enum errc machine_quotas_load(struct machine *m, struct error *e);
/* What the command has changed of its bucket's counters goes into the quotas; sets the outcome QUOTA by a->guard. */
MUST_CHECK enum errc apply_quotas_charge(struct apply *a);
MUST_CHECK enum errc apply_quotas_bucket_end(struct apply *a); /* a->bucket is being deleted */
MUST_CHECK enum errc apply_quota_put(struct apply *a, const struct meta_quota_put *cmd);
MUST_CHECK enum errc apply_bucket_user(struct apply *a, const struct meta_bucket_user *cmd);

/* ---- apply_limits.c ---- */
MUST_CHECK enum errc apply_limits_charge(struct apply *a); /* sets the outcome QUOTA */
MUST_CHECK enum errc apply_limits_bucket_end(struct apply *a);
MUST_CHECK enum errc apply_limits_put(struct apply *a, const struct meta_limits_put *cmd);

/* ---- apply_owners.c ---- */
struct target_list;
/* The list of targets or of remotes. It borrows `record` and the machine's arena. One that is absent or cannot be decoded is all zero. */
MUST_CHECK enum errc apply_targets_get(struct apply *a, const char *setting, struct enc *record, struct target_list *ret);
void apply_owned_bucket_put(struct apply *a, const struct meta_bucket *bucket);
MUST_CHECK enum errc apply_destinations_claim(struct apply *a, const struct meta_plan *plan); /* sets FOREIGN */
MUST_CHECK enum errc apply_owners_upgrade(struct apply *a);

/* ---- apply_usage.c, apply_copy.c, apply_move.c ---- */
MUST_CHECK enum errc apply_usage_put(struct apply *a, const struct meta_usage_put *cmd);
MUST_CHECK enum errc apply_version_copy(struct apply *a, const struct meta_version_copy *cmd);
MUST_CHECK enum errc apply_version_move(struct apply *a, const struct meta_version_move *cmd);
MUST_CHECK enum errc apply_version_rewrap(struct apply *a, const struct meta_version_rewrap *cmd);

/* ---- apply_bundle.c, apply_backup.c, apply_restore.c; apply_tier.h has the rest ---- */
MUST_CHECK enum errc apply_bundle_put(struct apply *a, const struct meta_bundle_put *cmd);
MUST_CHECK enum errc apply_backup_put(struct apply *a, const struct meta_backup_put *cmd);
MUST_CHECK enum errc apply_version_restore(struct apply *a, const struct meta_version_restore *cmd);

/* ---- apply_index_fill.c ---- */
MUST_CHECK enum errc apply_index_fill(struct apply *a, const struct meta_index_fill *cmd);

/* ---- apply_expire.c ---- */
MUST_CHECK enum errc apply_version_expire(struct apply *a, const struct meta_version_expire *cmd);

/* ---- apply_version.c: the versions of one key ---- */
struct stack {
    uint64_t bucket;
    struct slice key;
    bool exists;
    struct current_record current; /* borrows scratch */
};
MUST_CHECK enum errc stack_load(struct apply *a, struct slice key, struct stack *ret_stack);
/* Of any bucket: for stack_find() alone, unless it is the command's. */
MUST_CHECK enum errc stack_load_in(struct apply *a, uint64_t bucket, struct slice key, struct stack *ret_stack);
/* Makes `row` the current version by the bucket's versioning: sets its seq, mtime_ms and null_version. */
MUST_CHECK enum errc stack_push(struct apply *a, struct stack *stack, struct meta_row *row);
/* Puts `row` below the versions that are newer than it, the current one among them: sets its seq. PRECONDITION: there is no seq left. */
MUST_CHECK enum errc stack_insert(struct apply *a, struct stack *stack, struct meta_row *row);
/* Either of them, for a replica: its time and null_version stay. */
MUST_CHECK enum errc stack_place(struct apply *a, struct stack *stack, struct meta_row *row);
/* Likewise for an import, whose seq is the place that it asks for. */
MUST_CHECK enum errc stack_import(struct apply *a, struct stack *stack, struct meta_row *row);
/* These, and stack_push, set the outcome LOCKED where a lock stands against dropping a version. */
MUST_CHECK enum errc stack_remove_current(struct apply *a, struct stack *stack);
/* Finds and removes one; *ret_found says whether it was there, *ret_row (borrows scratch) what it was. */
MUST_CHECK enum errc stack_remove_version(struct apply *a, struct stack *stack, const struct meta_version_ref *ref,
                                          bool *ret_found, struct meta_row *ret_row);
/* Finds one; ret_row borrows scratch. */
MUST_CHECK enum errc stack_find(struct apply *a, const struct stack *stack, const struct meta_version_ref *ref, bool *ret_found,
                                struct meta_row *ret_row);
/* Is there a version of this row's time and nonce, under whatever seq? by_time: only above the first one that is older. Versions that
 * came back by VERSION_ADOPT may stand lower, where there was no room. */
MUST_CHECK enum errc stack_holds(struct apply *a, const struct stack *stack, const struct meta_row *row, bool by_time, bool *ret_found);
/* Does the key have so many versions that are not current and newer than seq? At most `least` rows are looked at. */
MUST_CHECK enum errc stack_has_newer(struct apply *a, const struct stack *stack, uint64_t seq, uint32_t least, bool *ret_has);
/* Is there one of this seq that is not current? */
MUST_CHECK enum errc stack_find_seq(struct apply *a, const struct stack *stack, uint64_t seq, bool *ret_found);
/* The row of a version that is there, changed but for its seq. */
void stack_row_put(struct apply *a, struct stack *stack, const struct meta_row *row);
void stack_alias_put(struct apply *a, const struct stack *stack, const struct meta_row *row); /* where meta_row_has_alias() */
/* Sets the outcome when a condition does not hold. */
MUST_CHECK enum errc stack_check(struct apply *a, const struct stack *stack, const struct meta_conditions *conditions);

/* ---- apply_object.c ---- */
MUST_CHECK enum errc apply_object_put(struct apply *a, const struct meta_object_put *cmd);
MUST_CHECK enum errc apply_object_adopt(struct apply *a, const struct meta_object_put *cmd);
MUST_CHECK enum errc apply_version_adopt(struct apply *a, const struct meta_object_put *cmd);
MUST_CHECK enum errc apply_object_delete(struct apply *a, const struct meta_object_delete *cmd);
/* The version's row in BODY, and in INLINE if that is where its data are. */
void apply_body_put(struct apply *a, struct slice object_key, uint64_t seq, const struct body_record *body, struct slice inline_bytes);
void apply_version_result(struct apply *a, const struct meta_row *row);
MUST_CHECK enum errc apply_marker_push(struct apply *a, struct stack *stack, uint64_t nonce, uint64_t mtime_ms);

/* ---- apply_pack.c ---- */
MUST_CHECK enum errc apply_objects_pack(struct apply *a, const struct meta_objects_pack *cmd);
MUST_CHECK enum errc apply_objects_unpack(struct apply *a, const struct meta_objects_pack *cmd);

/* ---- apply_attributes.c ---- */
/* Nothing where the row has none. */
void apply_attributes_put(struct apply *a, struct slice object_key, const struct meta_row *row, const struct meta_attributes *attributes);
/* All zero where the row has none. Borrows scratch. */
MUST_CHECK enum errc apply_attributes_get(struct apply *a, struct slice object_key, const struct meta_row *row,
                                          struct meta_attributes *ret);
/* Has it these tags? Else PRECONDITION; also where there is no such version. */
MUST_CHECK enum errc apply_tags_check(struct apply *a, struct slice object_key, uint64_t seq, struct slice tags);
/* stack_push() of a version that is no delete marker, with what it has of these and by the bucket's default. */
MUST_CHECK enum errc apply_version_push(struct apply *a, struct stack *stack, struct meta_row *row, const struct meta_attributes *given);
void apply_attributes_delete(struct apply *a, struct slice object_key, uint64_t seq);
MUST_CHECK enum errc apply_version_set(struct apply *a, const struct meta_version_set *cmd);

/* ---- apply_lock.c: these set the outcome where they refuse ---- */
bool apply_lock_valid(const struct meta_attributes *attributes); /* a mode comes with a time, an event hold or both */
void apply_lock_new_check(struct apply *a, const struct meta_attributes *attributes);
/* Retention and legal hold of a version, as far as the command sets them. */
void apply_lock_change(struct apply *a, const struct meta_version_set *cmd, struct meta_attributes *to);
void apply_lock_removal_check(struct apply *a, const struct meta_attributes *attributes);
void machine_rule_clock_set(struct machine *m, struct slice value); /* of the setting META_SETTING_RULE_CLOCK */
MUST_CHECK enum errc machine_rule_clock_load(struct machine *m, struct error *e);
/* The value is empty if there is none, and borrows scratch memory. */
MUST_CHECK enum errc machine_setting_load(struct machine *m, const char *name, struct slice *ret_value, struct error *e);
uint64_t machine_lock_ms(const struct machine *m, uint64_t leader_ms); /* the time that decides which retention has ended */
/* Gives a new version the bucket's default retention unless it brings its own. */
void apply_lock_default(const struct apply *a, uint64_t mtime_ms, struct meta_attributes *attributes);
bool apply_bucket_lock_valid(const struct meta_bucket_lock *lock);
MUST_CHECK enum errc apply_bucket_lock(struct apply *a, const struct meta_bucket_lock_put *cmd);

/* ---- apply_extent.c ---- */
void extent_set_clear(struct extent_set *set);
/* One's change record; exists is false when the index has none. Valid until the next extent_find. */
MUST_CHECK enum errc extent_find(struct apply *a, struct extent_id id, struct extent_change **ret_change);
/* Puts new extents (references 0) and takes the references of a version or part; sets STALE or INVALID. */
struct extent_use {
    uint64_t session, map_revision;
    bool adopted; /* the session is a forgotten one, not an open one */
    uint32_t extent_count;
    const struct extent *extents;
    uint32_t ref_count;
    const struct extent_ref *refs;
    uint64_t size; /* what the references must add up to */
};
MUST_CHECK enum errc extent_use(struct apply *a, const struct extent_use *use);
MUST_CHECK enum errc extent_take(struct apply *a, struct dec *refs, uint32_t count); /* references + 1 each; sets STALE */
enum drop_cause {
    DROP_DELETED,
    DROP_MOVED, /* the version lives on, so an earlier backup needs these shards to restore it */
};
MUST_CHECK enum errc extent_drop(struct apply *a, struct dec *refs, uint32_t count, enum drop_cause cause); /* references - 1 each */
MUST_CHECK enum errc extent_release(struct apply *a, struct extent_id id, enum drop_cause cause);
MUST_CHECK enum errc extent_set_flush(struct apply *a);
void extent_set_check(struct apply *a); /* slow: do the rows say what was flushed? */
void extent_rank_key(struct key *key, const struct extent *extent);
void extent_count(struct meta_status *status, const struct extent *extent, bool add);
bool extent_in_repair(const struct extent *extent);
bool extent_is_sparse(const struct extent *extent);
MUST_CHECK enum errc apply_extent_repaired(struct apply *a, const struct meta_extent_repaired *cmd);
MUST_CHECK enum errc apply_extent_moves(struct apply *a, const struct meta_extent_moves *cmd);
MUST_CHECK enum errc apply_extent_missing(struct apply *a, const struct meta_extent_missing *cmd);
MUST_CHECK enum errc apply_extent_upgrade(struct apply *a, const struct meta_extent_upgrade *cmd);
MUST_CHECK enum errc apply_group_sweep(struct apply *a, const struct meta_group_sweep *cmd);

/* ---- apply_gc.c ---- */
void gc_add(struct apply *a, struct gc_record *record); /* sets its index */
/* The shards of a live extent's earlier record: freed when no read can know them (TABLE_RETIRED). */
void gc_retire(struct apply *a, const struct extent *before);
/* Whether somebody who reads the version may have to ask for more of its references, when it is deleted already. */
bool gc_body_outlives(const struct body_record *body);
/* The BODY row stays until the item that this leaves is worked off: when no read can need it. */
void gc_leave_body(struct apply *a, struct slice object_key, uint64_t seq);
MUST_CHECK enum errc gc_drop_part(struct apply *a, const struct part_record *part);
MUST_CHECK enum errc apply_gc_done(struct apply *a, const struct meta_gc_done *cmd);
MUST_CHECK enum errc apply_gc_expand(struct apply *a, const struct meta_gc_expand *cmd);

/* ---- apply_upload.c ---- */
MUST_CHECK enum errc apply_upload_create(struct apply *a, const struct meta_upload_create *cmd);
MUST_CHECK enum errc apply_upload_part(struct apply *a, const struct meta_upload_part *cmd);
MUST_CHECK enum errc apply_upload_abort(struct apply *a, const struct meta_upload_abort *cmd);
void apply_upload_uncount(struct apply *a, const struct meta_upload *upload, uint64_t parts); /* it ends */
/* ---- apply_complete.c ---- */
MUST_CHECK enum errc apply_upload_complete(struct apply *a, const struct meta_upload_complete *cmd);

/* ---- apply_cluster.c ---- */
MUST_CHECK enum errc apply_session_open(struct apply *a, const struct meta_session_open *cmd);
MUST_CHECK enum errc apply_session_reserve(struct apply *a, const struct meta_session_reserve *cmd);
MUST_CHECK enum errc apply_session_close(struct apply *a, const struct meta_session_close *cmd);
MUST_CHECK enum errc apply_session_settle(struct apply *a, const struct meta_session_close *cmd);
MUST_CHECK enum errc apply_session_forgotten(struct apply *a, uint64_t session); /* STALE unless it is */
MUST_CHECK enum errc apply_history_resume(struct apply *a, const struct meta_history_resume *cmd);
MUST_CHECK enum errc apply_sessions_forget_all(struct apply *a); /* the closed ones too */
MUST_CHECK enum errc apply_retired_rebuilt(struct apply *a); /* forgets the retired sets of live extents */
/* Where a counter of the backup continues: above every value that the lost metadata can have used. */
uint64_t apply_rebuilt_counter(const struct apply *a, uint64_t value);
MUST_CHECK enum errc apply_session_check(struct apply *a, uint64_t session); /* STALE unless open */
/* ---- apply_request.c ---- */
/* The result (borrows scratch) if the request was done before; STALE if that cannot be told any more. */
MUST_CHECK enum errc request_find(struct apply *a, const struct meta_request *request, struct slice *ret_result);
void request_keep(struct apply *a, const struct meta_request *request); /* of a command that is decided OK */
MUST_CHECK enum errc machine_clients_load(struct machine *m, struct error *e);
/* apply_node.c */
MUST_CHECK enum errc apply_node_put(struct apply *a, const struct meta_node_put *cmd);
MUST_CHECK enum errc apply_token_put(struct apply *a, const struct meta_token_put *cmd);
MUST_CHECK enum errc apply_token_use(struct apply *a, const struct meta_token_use *cmd);
/* apply_certificate.c */
MUST_CHECK enum errc apply_certificate_put(struct apply *a, const struct meta_certificate_put *cmd);
void apply_certificates_begin(struct apply *a, const struct meta_node *new_node, uint64_t now_ms);
/* Examines the nodes that follow the token's random id. The token was not created before earliest_ms. */
MUST_CHECK enum errc apply_gateways_prune(struct apply *a, const struct meta_token *token, uint64_t earliest_ms);
MUST_CHECK enum errc apply_certificates_rebuilt(struct apply *a);
/* apply_session_range.c */
MUST_CHECK enum errc apply_sessions_merge(struct apply *a);
MUST_CHECK enum errc apply_session_is_recorded(struct apply *a, uint64_t id, bool *ret_is_recorded);
/* apply_cluster.c */
MUST_CHECK enum errc apply_disk_put(struct apply *a, const struct meta_disk_put *cmd);
MUST_CHECK enum errc apply_groups_put(struct apply *a, const struct meta_groups_put *cmd);
MUST_CHECK enum errc apply_group_put(struct apply *a, const struct meta_group_put *cmd);
MUST_CHECK enum errc apply_setting_put(struct apply *a, const struct meta_setting_put *cmd);
/* apply_identity.c */
MUST_CHECK enum errc apply_identity_put(struct apply *a, const struct meta_identity_put *cmd);
MUST_CHECK enum errc apply_identity_set(struct apply *a, const struct meta_identity_set *cmd);
MUST_CHECK enum errc apply_identities_rebuilt(struct apply *a); /* their revision goes on far above those given since */
/* apply_level.c */
MUST_CHECK enum errc machine_level_load(struct machine *m, struct error *e);
/* A raise beyond this program would stop it: FORMAT. */
MUST_CHECK enum errc machine_level_check(const struct meta_setting_put *cmd, struct error *e);
MUST_CHECK enum errc apply_level(struct apply *a, struct slice value);
/* apply_cluster.c */
struct group_record *machine_group(struct machine *m, uint32_t id); /* NULL: none */
MUST_CHECK enum errc machine_sessions_load(struct machine *m, struct error *e);
MUST_CHECK enum errc machine_groups_load(struct machine *m, struct error *e);

#endif
