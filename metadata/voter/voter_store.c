/* The state store of the voter: found or restored at the start, moved when its DIR dies. */
#include "metadata/voter/voter_state.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <stdio.h>

#define MOVE_LOOKS 4
#define UNREAD_NS       UINT64_C(5000000000)  /* a disk that fails as a whole was noticed before */
#define UNREAD_OLD_NS   UINT64_C(15000000000) /* longer than a query waits: the failure before was another one */
#define UNREAD_AGAIN_NS UINT64_C(600000000000)

struct voter_store *voter_store_acquire(struct voter *voter)
{
    const unsigned shard = sharded_lock_take_own(&voter->stores.lock);
    struct voter_store *store = voter->stores.now;
    if (store != NULL) {
        atomic_fetch_add(&store->references, 1);
    }
    sharded_lock_give(&voter->stores.lock, shard);
    return store;
}

void voter_store_release(struct voter_store *store)
{
    if (store != NULL && atomic_fetch_sub(&store->references, 1) == 1) {
        machine_close(store->machine);
        store->kv->vt->close(store->kv);
        mem_free(store);
    }
}

static void store_switch(struct voter *voter, struct voter_store *store)
{
    ASSERT(voter->pipeline.first == NULL);
    sharded_lock_take_all(&voter->stores.lock);
    struct voter_store *old = voter->stores.now;
    voter->stores.now = store;
    sharded_lock_give_all(&voter->stores.lock);
    voter->stores.unread_ns = 0;
    if (old != NULL && old->unreadable) {
        atomic_store(&old->retired, true); /* while an audit has it open, no state can be made in its DIR */
    }
    voter_store_release(old);
}

bool voter_store_drop(struct voter *voter)
{
    ASSERT(voter->pipeline.first == NULL);
    sharded_lock_take_all(&voter->stores.lock);
    voter->stores.retired = voter->stores.now != NULL ? voter->stores.now : voter->stores.retired;
    voter->stores.now = NULL;
    sharded_lock_give_all(&voter->stores.lock);
    if (voter->stores.retired != NULL && atomic_load(&voter->stores.retired->references) > 1) {
        atomic_store(&voter->stores.retired->retired, true); /* a query ends soon, an audit looks at this */
        return false;
    }
    voter_store_release(voter->stores.retired);
    voter->stores.retired = NULL;
    return true;
}

void voter_stores_done(struct voter *voter)
{
    voter_store_release(voter->stores.now);
    voter_store_release(voter->stores.retired);
}

static char *store_path(const struct voter_mirror *mirror)
{
    return mem_format("%s/store", mirror->mirror.dir);
}

static enum errc store_try(struct voter *voter, unsigned index, bool create, struct voter_store **ret_store,
                           struct error *e)
{
    struct kv_options options = voter->kv_options;
    struct voter_store *store = mem_zalloc(sizeof(*store));
    char *path = store_path(&voter->dirs.mirrors[index]);
    options.create = create;
    machine_kv_ranges(&options);
    store->mirror = index;
    atomic_store(&store->references, 1);
    enum errc rc = voter->kv_factory->open(voter->kv_factory, path, &options, &store->kv, e);
    if (rc == ERRC_OK) {
        rc = machine_open(store->kv, &store->machine, e);
        if (rc != ERRC_OK) {
            store->kv->vt->close(store->kv);
        }
    }
    mem_free(path);
    if (rc != ERRC_OK) {
        mem_free(store);
        return rc;
    }
    *ret_store = store;
    return ERRC_OK;
}

/* ---- replay ---- */

uint64_t voter_store_position(const struct voter_store *store)
{
    uint64_t position = 0;
    uint32_t sub = 0;
    machine_position(store->machine, &position, &sub);
    return position;
}

/* An entry: u32 count, then u32 length and command, count times. Results go to `results`, their ends to result_ends. */
enum errc voter_entry_apply(struct voter_store *store, uint64_t index, uint8_t type, struct slice data,
                            struct enc *results, size_t *result_ends, size_t limit, struct error *e)
{
    if (type != RAFT_CORE_COMMAND) {
        return machine_skip_to(store->machine, index, 0, e);
    }
    struct dec dec = dec_of(data);
    uint32_t count = dec_u32(&dec);
    for (uint32_t i = 0; i < count; i++) {
        struct slice command = dec_raw(&dec, dec_u32(&dec));
        if (dec.failed || (result_ends != NULL && i >= limit)) {
            return error_set(e, ERRC_CORRUPT, "log entry %llu is malformed", (unsigned long long)index);
        }
        enum errc rc = machine_apply(store->machine, index, i, command, results, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (result_ends != NULL) {
            result_ends[i] = results->len;
        } else {
            enc_reset(results);
        }
    }
    return voter_entry_has_ended(&dec) ? ERRC_OK : error_set(e, ERRC_CORRUPT, "log entry %llu is malformed", (unsigned long long)index);
}

static enum errc store_replay(struct voter_store *store, const struct log_contents *log, uint64_t until,
                              struct error *e)
{
    struct enc results = ENC_INIT;
    uint64_t position = voter_store_position(store);
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < log->count && rc == ERRC_OK; i++) {
        const struct log_entry *entry = &log->entries[i];
        if (entry->index >= position && entry->index <= until) {
            rc = voter_entry_apply(store, entry->index, entry->type, entry->data, &results, NULL, 0, e);
        }
    }
    enc_free(&results);
    return rc;
}

/* Can the log bring this state forward? Position (0, 0) is the empty state, before index 1. */
static bool store_fits(const struct voter *voter, const struct voter_store *store, const struct log_contents *log)
{
    uint64_t position = voter_store_position(store);
    /* What came from another voter may be ahead of the log that begins with it: commands were applied there while the checkpoint
     * was made. They are committed, come again from the leader, and are passed over. */
    bool ahead = voter->peers != NULL;
    /* A position inside an entry needs that entry; one at its end can't be told from it, so the entry is wanted unless
     * the log begins right behind it. */
    return position + 1 >= log->first_index && (ahead || position < log->first_index + log->count);
}

/* ---- opening ---- */

static enum errc store_existing(struct voter *voter, unsigned index, const struct log_contents *log, uint64_t until,
                                struct voter_store **ret_store, struct error *e)
{
    struct env_stat stat;
    char *path = store_path(&voter->dirs.mirrors[index]);
    bool there = voter->env->vt->stat_path(voter->env, path, &stat, NULL) == ERRC_OK;
    mem_free(path);
    if (!there) {
        return error_set(e, ERRC_NOT_FOUND, "no state store in '%s'", voter->dirs.mirrors[index].path);
    }
    enum errc rc = store_try(voter, index, false, ret_store, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = store_fits(voter, *ret_store, log) ? store_replay(*ret_store, log, until, e)
                                            : error_set(e, ERRC_CONFLICT, "the state store does not match the log");
    if (rc != ERRC_OK) {
        voter_store_release(*ret_store);
    }
    return rc;
}

static enum errc store_restored(struct voter *voter, unsigned index, const struct log_contents *log, uint64_t until,
                                struct voter_store **ret_store, struct error *e)
{
    struct voter_mirror *mirror = &voter->dirs.mirrors[index];
    struct checkpoint_info info = { 0, 0 };
    struct error why = ERROR_INIT;
    char *path = store_path(mirror);
    enum errc rc = checkpoint_newest(voter->env, mirror->mirror.dir, until, &info, &why);
    if (rc == ERRC_OK) {
        rc = checkpoint_restore(voter->env, mirror->mirror.dir, info.index, path, e);
    } else if (rc == ERRC_NOT_FOUND && log->first_index == 1) {
        rc = checkpoint_folder_remove(voter->env, path, e); /* from nothing: the log begins at the beginning */
    } else {
        rc = error_set(e, rc, "%s", why.text);
    }
    mem_free(path);
    if (rc == ERRC_OK) {
        rc = store_try(voter, index, true, ret_store, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = store_fits(voter, *ret_store, log) ? store_replay(*ret_store, log, until, e)
                                            : error_set(e, ERRC_CORRUPT, "there is a gap between the checkpoint and the log");
    if (rc != ERRC_OK) {
        voter_store_release(*ret_store);
    }
    return rc;
}

enum errc voter_store_open(struct voter *voter, const struct log_contents *log, uint64_t until, struct error *e)
{
    struct error last = ERROR_INIT;
    for (unsigned pass = 0; pass < 3; pass++) { /* first what is there, then checkpoints, at last those that may be damaged too */
        for (unsigned i = 0; i < voter->dirs.count; i++) {
            struct voter_mirror *mirror = &voter->dirs.mirrors[i];
            struct voter_store *store = NULL;
            struct error why = ERROR_INIT;
            if (mirror->state != MIRROR_LIVE || (pass > 0 && atomic_load(&mirror->copy.suspect) != (pass == 2))) {
                continue;
            }
            enum errc rc = pass == 0 ? store_existing(voter, i, log, until, &store, &why)
                                     : store_restored(voter, i, log, until, &store, &why);
            if (rc == ERRC_OK) {
                store_switch(voter, store);
                return ERRC_OK;
            }
            if (rc == ERRC_FORMAT || rc == ERRC_LIMIT) { /* a newer program's, or we lack threads: no reason to replace it */
                return error_set(e, rc, "%s", why.text);
            }
            if (rc != ERRC_NOT_FOUND) {
                voter_event(voter, "metadata_store_unusable", mirror->path, why.text);
            }
            if (rc == ERRC_IO || rc == ERRC_CORRUPT) {
                voter_checkpoint_doubt(voter, mirror);
            }
            last = why;
        }
    }
    return error_set(e, last.code != ERRC_OK ? last.code : ERRC_CORRUPT, "no copy of the metadata database can be opened: %s",
                     last.code != ERRC_OK ? last.text : "no mirror");
}

enum errc voter_store_check_not_ahead(struct voter *voter, uint64_t last, struct error *e)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_store *store = NULL;
        struct error why = ERROR_INIT;
        const enum errc rc = voter->dirs.mirrors[i].state == MIRROR_LIVE ? store_try(voter, i, false, &store, &why) : ERRC_NOT_FOUND;
        if (rc == ERRC_LIMIT) {
            return error_set(e, rc, "%s", why.text);
        }
        if (rc != ERRC_OK) {
            continue; /* it is rebuilt at startup */
        }
        const bool is_ahead = voter_store_position(store) > last;
        voter_store_release(store);
        if (is_ahead) {
            return error_set(e, ERRC_CONFLICT, VOTER_AHEAD_TEXT);
        }
    }
    return ERRC_OK;
}

static enum errc store_move_once(struct voter *voter, uint64_t until, struct error *e)
{
    struct error last = ERROR_INIT;
    for (unsigned n = 0; n < 2 * voter->dirs.count; n++) { /* those that may be damaged come last */
        unsigned i = n % voter->dirs.count;
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        struct voter_store *store = NULL;
        struct log_contents log;
        struct error why = ERROR_INIT;
        if (mirror->state != MIRROR_LIVE || i == voter->stores.now->mirror ||
            atomic_load(&mirror->copy.suspect) != (n >= voter->dirs.count)) {
            continue;
        }
        struct mirror reader;
        mirror_init(&reader, voter->env, mirror->mirror.cluster, mirror->mirror.disk, mirror->path);
        enum errc rc = mirror_log_read(&reader, until, &log, &why);
        if (rc == ERRC_OK) {
            rc = store_restored(voter, i, &log, until, &store, &why);
            log_contents_free(&log);
        }
        mirror_done(&reader);
        if (rc == ERRC_OK) {
            store_switch(voter, store);
            voter_event(voter, "metadata_store_moved", mirror->path, "");
            return ERRC_OK;
        }
        last = why;
    }
    return error_set(e, last.code != ERRC_OK ? last.code : ERRC_UNAVAILABLE, "the metadata state cannot be moved: %s",
                     last.code != ERRC_OK ? last.text : "no mirror is left");
}

/* While a checkpoint is being made its copier removes the one before and cuts the log: what one look began to read may
 * go, and the next look finds what stands in its place. */
enum errc voter_store_move(struct voter *voter, uint64_t until, struct error *e)
{
    enum errc rc = ERRC_UNAVAILABLE;
    for (unsigned look = 0; look < MOVE_LOOKS && rc != ERRC_OK; look++) {
        struct error why = ERROR_INIT;
        rc = store_move_once(voter, until, &why);
        if (rc != ERRC_OK && (look + 1 == MOVE_LOOKS || !voter->checkpoints.under_way)) {
            return error_set(e, rc, "%s", why.text);
        }
    }
    return rc;
}

/* In a DIR that stays a mirror, where the next start would open it again. First renamed: a crash may leave a part of it. */
static void store_remove(struct voter *voter, const struct voter_mirror *mirror)
{
    struct error e = ERROR_INIT;
    char *path = store_path(mirror);
    char *garbage = mem_format("%s.new", path);
    enum errc rc = checkpoint_folder_remove(voter->env, garbage, &e);
    rc = rc == ERRC_OK ? voter->env->vt->rename(voter->env, path, garbage, &e) : rc;
    rc = rc == ERRC_OK ? voter->env->vt->fsync_dir(voter->env, mirror->mirror.dir, &e) : rc;
    rc = rc == ERRC_OK ? checkpoint_folder_remove(voter->env, garbage, &e) : rc;
    if (rc != ERRC_OK) {
        voter_event(voter, "metadata_store_unusable", mirror->path, e.text);
    }
    mem_free(garbage);
    mem_free(path);
}

bool voter_store_must_move(const struct voter *voter)
{
    const struct voter_store *store = voter->stores.now;
    return store != NULL && (store->unreadable || voter->dirs.mirrors[store->mirror].state != MIRROR_LIVE);
}

void voter_store_follow(struct voter *voter)
{
    struct error e = ERROR_INIT;
    if (!voter_store_must_move(voter) || voter->pipeline.first != NULL || voter->checkpoints.under_way || voter->join.rests) {
        return;
    }
    struct voter_mirror *mirror = &voter->dirs.mirrors[voter->stores.now->mirror];
    if (voter_store_move(voter, voter->applied.index, &e) != ERRC_OK) {
        voter_event(voter, "metadata_store_not_moved", mirror->path, e.text);
        if (voter->stores.now->unreadable) {
            (void)voter_yield(voter); /* false: there is nobody */
        }
        voter->stores.now->unreadable = false;
        voter_rest(voter);
    } else if (mirror->state == MIRROR_LIVE) {
        store_remove(voter, mirror);
        voter_checkpoint_doubt(voter, mirror);
    }
}

/* ---- queries that can't read it ---- */

/*
 * Only queries meet the damage: no command and no look at the disk. The state moves to another DIR, and this one stays a mirror:
 * without it there may be too few. A voter that has no other, or moved its state in vain, gives the lead away. Once in ten minutes,
 * until a query that waited is answered: damage that is in the state itself moves with it.
 */
void voter_store_unread(struct voter *voter, enum errc rc, const char *text)
{
    struct voter_stores *stores = &voter->stores;
    uint64_t now_ns = env_now_ns(voter->env);
    bool damage = rc == ERRC_IO || rc == ERRC_CORRUPT;
    bool moved = stores->unread_moved_ns != 0 && now_ns - stores->unread_moved_ns < UNREAD_AGAIN_NS;
    if (!damage || moved || stores->now == NULL || voter->dirs.mirrors[stores->now->mirror].state != MIRROR_LIVE) {
        return;
    }
    if (stores->unread_ns == 0 || now_ns - stores->unread_ns >= UNREAD_OLD_NS) {
        stores->unread_ns = now_ns;
    } else if (now_ns - stores->unread_ns >= UNREAD_NS) {
        bool in_vain = stores->unread_moved_ns != 0;
        stores->unread_moved_ns = now_ns;
        voter_event(voter, "metadata_store_unreadable", voter->dirs.mirrors[stores->now->mirror].path, text);
        stores->now->unreadable = voter_live_count(voter) >= 2;
        if (in_vain || !stores->now->unreadable) {
            (void)voter_yield(voter); /* false: there is nobody */
        }
        voter_advance(voter);
    }
}

void voter_store_was_read(struct voter *voter)
{
    voter->stores.unread_ns = 0;
    voter->stores.unread_moved_ns = 0;
}
