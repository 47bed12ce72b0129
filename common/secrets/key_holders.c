#include "common/secrets/key_holders.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <string.h>

/* A master key that is known, with what it takes to give somebody a share of it. */
struct open_key {
    struct master_key key;
    unsigned threshold; /* 0: it does not rest in shares */
    unsigned dealt;
    unsigned holding;
    struct secret_share points[SEAL_THRESHOLD_MAX];
};

struct open_keys {
    unsigned count;
    struct open_key of[2 * SEALS_MAX];
};

/* One run of key_holders_settle(). */
struct settling {
    struct key_holders *holders;
    const struct credentials *credentials;
    const struct key_plan *plan;
    struct open_keys keys;
    struct open_key fresh;
    struct sealed_credentials next; /* what a holder is about to get */
    struct error error;             /* the first */
};

static enum errc dir_write(struct key_holders *holders, unsigned index, const struct sealed_credentials *file, struct error *e)
{
    return sealed_credentials_write(holders->env, holders->of[index].name, CREDENTIALS_NAME, file, e);
}

struct key_holders *key_holders_create(struct env *env, struct cluster_id cluster)
{
    struct key_holders *holders = mem_zalloc(sizeof(*holders));
    holders->env = env;
    holders->cluster = cluster;
    holders->write = dir_write;
    return holders;
}

void key_holders_destroy(struct key_holders *holders)
{
    mem_wipe(holders->of, holders->count * sizeof(holders->of[0]));
    mem_wipe(holders->given, sizeof(holders->given));
    mem_free(holders);
}

enum errc key_holders_read(struct key_holders *holders, const char *dir, const char *name, struct error *e)
{
    ASSERT(holders->count < KEY_HOLDERS_MAX);
    struct key_holder *holder = &holders->of[holders->count++];
    holder->name = dir;
    enum errc rc = sealed_credentials_read(holders->env, dir, name, &holder->file, e);
    if (rc == ERRC_OK && !cluster_id_equal(holder->file.cluster, holders->cluster)) {
        mem_wipe(&holder->file, sizeof(holder->file));
        rc = error_set(e, ERRC_CONFLICT, "'%s/%s' belongs to another cluster", dir, name);
    }
    return rc;
}

/* ---- opening ---- */

static bool id_equal(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, MASTER_KEY_ID_BYTES) == 0;
}

static const struct seal *seal_find(const struct sealed_credentials *file, const uint8_t *key_id)
{
    for (unsigned i = 0; i < file->seal_count; i++) {
        if (id_equal(file->seals[i].key_id, key_id)) {
            return &file->seals[i];
        }
    }
    return NULL;
}

static unsigned holding_count(const struct key_holders *holders, const uint8_t *key_id)
{
    unsigned count = 0;
    for (unsigned i = 0; i < holders->count; i++) {
        count += seal_find(&holders->of[i].file, key_id) != NULL ? 1 : 0;
    }
    return count;
}

const struct seal *key_holders_seal(const struct key_holders *holders, enum master_key_kind kind, unsigned *ret_count)
{
    const struct seal *best = NULL;
    *ret_count = 0;
    for (unsigned i = 0; i < holders->count; i++) {
        for (unsigned s = 0; s < holders->of[i].file.seal_count; s++) {
            const struct seal *seal = &holders->of[i].file.seals[s];
            unsigned count = seal->kind == kind ? holding_count(holders, seal->key_id) : 0;
            best = count > *ret_count ? seal : best;
            *ret_count = count > *ret_count ? count : *ret_count;
        }
    }
    return best;
}

/* From the shares of the holders from `first` on, round the end. The id says whether they were the right ones. */
static bool shares_join(const struct key_holders *holders, unsigned first, const struct seal *wanted, struct open_key *ret)
{
    bool seen[SECRET_SHARE_X_MAX + 1] = { false };
    struct secret_share secret;
    unsigned count = 0;
    *ret = (struct open_key){ .threshold = wanted->threshold };
    for (unsigned i = 0; i < holders->count; i++) {
        const struct seal *seal = seal_find(&holders->of[(first + i) % holders->count].file, wanted->key_id);
        if (seal == NULL || seal->kind != MASTER_KEY_SHARES) {
            continue;
        }
        ret->dealt = seal->dealt > ret->dealt ? seal->dealt : ret->dealt;
        if (count < wanted->threshold && !seen[seal->share.x]) {
            ret->points[count++] = seal->share;
            seen[seal->share.x] = true;
        }
    }
    secret_share_at(ret->points, count, 0, &secret);
    master_key_init(&ret->key, MASTER_KEY_SHARES, secret.y);
    mem_wipe(&secret, sizeof(secret));
    return count == wanted->threshold && id_equal(ret->key.id, wanted->key_id);
}

static bool given_find(const struct key_holders *holders, const struct seal *wanted, struct open_key *ret)
{
    for (unsigned i = 0; i < holders->given_count; i++) {
        if (id_equal(holders->given[i].id, wanted->key_id)) {
            *ret = (struct open_key){ .key = holders->given[i] };
            return true;
        }
    }
    return false;
}

static struct open_key *key_find(struct open_keys *keys, const uint8_t *key_id)
{
    for (unsigned i = 0; i < keys->count; i++) {
        if (id_equal(keys->of[i].key.id, key_id)) {
            return &keys->of[i];
        }
    }
    return NULL;
}

/* Shares are tried from each holder on, so that a wrong one is left out where there are more than enough. */
static void keys_open(const struct key_holders *holders, struct open_keys *keys)
{
    keys->count = 0;
    for (unsigned i = 0; i < holders->count; i++) {
        const struct sealed_credentials *file = &holders->of[i].file;
        for (unsigned s = 0; s < file->seal_count && keys->count < 2 * SEALS_MAX; s++) {
            const struct seal *seal = &file->seals[s];
            struct open_key *key = &keys->of[keys->count];
            if (key_find(keys, seal->key_id) == NULL &&
                (seal->kind == MASTER_KEY_SHARES ? shares_join(holders, i, seal, key) : given_find(holders, seal, key))) {
                key->holding = holding_count(holders, seal->key_id);
                keys->count++;
            }
        }
    }
}

/* Into *newest, if the file has newer ones than that. */
static void file_open(const struct sealed_credentials *file, struct open_keys *keys, struct credentials *newest)
{
    struct credentials found;
    if (file->is_clear && file->clear.generation > newest->generation) {
        *newest = file->clear;
    }
    for (unsigned s = 0; s < file->seal_count; s++) {
        const struct open_key *key = key_find(keys, file->seals[s].key_id);
        if (key != NULL && seal_open(&file->seals[s], &key->key, &found) && found.generation > newest->generation &&
            cluster_id_equal(found.cluster, file->cluster)) {
            *newest = found;
        }
    }
    mem_wipe(&found, sizeof(found));
}

bool key_holders_open(const struct key_holders *holders, struct credentials *ret)
{
    struct open_keys *keys = mem_zalloc(sizeof(*keys));
    *ret = (struct credentials){ .generation = 0 };
    keys_open(holders, keys);
    for (unsigned i = 0; i < holders->count; i++) {
        file_open(&holders->of[i].file, keys, ret);
    }
    mem_wipe(keys, sizeof(*keys));
    mem_free(keys);
    return ret->generation > 0;
}

/* ---- writing ---- */

static bool share_fits(const struct seal *seal, const struct open_key *key)
{
    struct secret_share right;
    secret_share_at(key->points, key->threshold, seal->share.x, &right);
    bool fits = seal->kind == MASTER_KEY_SHARES && seal->threshold == key->threshold &&
                memcmp(right.y, seal->share.y, SECRET_SHARE_BYTES) == 0;
    mem_wipe(&right, sizeof(right));
    return fits;
}

/* The x of a holder's share of the key; 0: it has none that is of use. A copy of another holder's is of none. */
static uint8_t share_x(const struct settling *run, unsigned index, const struct open_key *key)
{
    const struct seal *seal = seal_find(&run->holders->of[index].file, key->key.id);
    if (seal == NULL || key->threshold == 0 || !share_fits(seal, key)) {
        return 0;
    }
    for (unsigned i = 0; i < index; i++) {
        const struct seal *other = seal_find(&run->holders->of[i].file, key->key.id);
        if (other != NULL && other->share.x == seal->share.x && share_fits(other, key)) {
            return 0;
        }
    }
    return seal->share.x;
}

static bool seal_is_current(const struct settling *run, unsigned index, const struct open_key *key)
{
    struct credentials found;
    const struct seal *seal = seal_find(&run->holders->of[index].file, key->key.id);
    bool current = seal != NULL && seal_open(seal, &key->key, &found) && found.generation >= run->credentials->generation &&
                   (key->threshold == 0 ? strcmp(seal->place, key->key.place) == 0
                                        : seal->dealt == key->dealt && share_x(run, index, key) != 0);
    mem_wipe(&found, sizeof(found));
    return current;
}

/* Begins the next file of a holder: with all seals that it has, or with none. */
static void next_begin(struct settling *run, unsigned index, bool keeps)
{
    const struct sealed_credentials *file = &run->holders->of[index].file;
    mem_wipe(&run->next, sizeof(run->next));
    run->next.cluster = run->holders->cluster;
    run->next.seal_count = keeps ? file->seal_count : 0;
    memcpy(run->next.seals, file->seals, run->next.seal_count * sizeof(file->seals[0]));
}

/* In a full file the last seal gives way: the first ones are those that holders who are away have too. */
static void next_put(struct settling *run, const struct open_key *key, uint8_t x)
{
    struct sealed_credentials *next = &run->next;
    const struct seal *former = seal_find(next, key->key.id);
    next->seal_count += former == NULL && next->seal_count < SEALS_MAX ? 1 : 0;
    struct seal *seal = &next->seals[former != NULL ? (size_t)(former - next->seals) : next->seal_count - 1];
    seal_close(run->holders->env, &key->key, run->credentials, seal);
    if (key->threshold > 0) {
        ASSERT(x != 0); /* that would be the key itself */
        seal->threshold = key->threshold;
        seal->dealt = key->dealt;
        secret_share_at(key->points, key->threshold, x, &seal->share);
    }
}

static bool next_write(struct settling *run, unsigned index)
{
    struct error why = ERROR_INIT;
    if (run->holders->write(run->holders, index, &run->next, &why) != ERRC_OK) {
        run->error = run->error.code != ERRC_OK ? run->error : why;
        return false;
    }
    run->holders->of[index].file = run->next;
    return true;
}

/* ---- a key that they have ---- */

enum turn { TURN_HOLDING, TURN_LACKING, TURN_CLEAR, TURN_COUNT };

/*
 * Every holder gets the key's seal, of the credentials in force. Those who have a share first learn how many are dealt, so that no x is
 * given twice; a file in clear goes last, since it stands for all shares.
 */
static void key_mend(struct settling *run, struct open_key *key)
{
    struct key_holders *holders = run->holders;
    uint8_t xs[KEY_HOLDERS_MAX];
    enum turn turns[KEY_HOLDERS_MAX];
    for (unsigned i = 0; i < holders->count; i++) {
        xs[i] = share_x(run, i, key);
        turns[i] = holders->of[i].file.is_clear ? TURN_CLEAR : xs[i] != 0 ? TURN_HOLDING : TURN_LACKING;
        if (key->threshold > 0 && xs[i] == 0 && key->dealt < SECRET_SHARE_X_MAX) {
            xs[i] = (uint8_t)++key->dealt;
        }
    }
    for (enum turn turn = TURN_HOLDING; turn < TURN_COUNT; turn++) {
        for (unsigned i = 0; i < holders->count; i++) {
            if (turns[i] == turn && (key->threshold == 0 || xs[i] != 0) && !seal_is_current(run, i, key)) {
                next_begin(run, i, true);
                next_put(run, key, xs[i]);
                (void)next_write(run, i);
            }
        }
    }
}

static unsigned key_spare(const struct open_key *key)
{
    return key->holding - (key->threshold > 0 ? key->threshold : 1);
}

/* Of those that open and are what the plan asks for, or of all, the one that most holders may be missing of. NULL: none. */
static struct open_key *key_best(struct settling *run, bool as_planned)
{
    const struct master_key *planned = run->plan->key;
    struct open_key *best = NULL;
    for (unsigned i = 0; i < run->keys.count; i++) {
        struct open_key *key = &run->keys.of[i];
        bool fits = !as_planned || (planned != NULL ? id_equal(key->key.id, planned->id) : key->threshold > 0);
        best = fits && (best == NULL || key_spare(key) > key_spare(best)) ? key : best;
    }
    return best;
}

/* Has every holder this seal and no other; and, of shares, nobody else one? */
static bool key_stands_alone(const struct settling *run, const struct open_key *key)
{
    const struct key_holders *holders = run->holders;
    bool alone = key != NULL && key->holding == holders->count &&
                 (key->threshold == 0 || (key->threshold == run->plan->threshold && key->dealt == holders->count));
    for (unsigned i = 0; alone && i < holders->count; i++) {
        alone = holders->of[i].file.seal_count == 1 && (key->threshold == 0 || share_x(run, i, key) != 0);
    }
    return alone;
}

/* ---- another key ---- */

static bool change_is_due(struct settling *run)
{
    const struct key_plan *plan = run->plan;
    if (plan->key == NULL && plan->threshold == 0) {
        return false;
    }
    if (plan->key != NULL || plan->is_whole) {
        return plan->rotates || !key_stands_alone(run, key_best(run, true));
    }
    for (unsigned i = 0; i < run->keys.count; i++) {
        if (run->keys.of[i].threshold > 0 && run->keys.of[i].threshold <= plan->threshold) {
            return false;
        }
    }
    return true;
}

static void fresh_make(struct settling *run)
{
    struct open_key *fresh = &run->fresh;
    if (run->plan->key != NULL) {
        fresh->key = *run->plan->key;
        return;
    }
    fresh->threshold = run->plan->threshold;
    fresh->dealt = run->holders->count;
    for (unsigned i = 0; i < fresh->threshold; i++) {
        fresh->points[i].x = (uint8_t)i;
        env_random(run->holders->env, fresh->points[i].y, SECRET_SHARE_BYTES);
    }
    master_key_init(&fresh->key, MASTER_KEY_SHARES, fresh->points[0].y);
}

/* Step 1, of the holders in clear or of the others: the new seal beside `kept`, or beside all (NULL). Returns how many did not take it. */
static unsigned fresh_add(struct settling *run, const struct open_key *kept, bool of_clear, const bool *was_clear)
{
    unsigned failed = 0;
    for (unsigned i = 0; i < run->holders->count; i++) {
        if (was_clear[i] != of_clear) {
            continue;
        }
        const struct seal *former = kept != NULL ? seal_find(&run->holders->of[i].file, kept->key.id) : NULL;
        next_begin(run, i, kept == NULL);
        if (former != NULL) {
            run->next.seals[run->next.seal_count++] = *former;
        }
        next_put(run, &run->fresh, (uint8_t)(i + 1));
        failed += next_write(run, i) ? 0 : 1;
    }
    return failed;
}

/* Step 2. */
static void others_drop(struct settling *run)
{
    for (unsigned i = 0; i < run->holders->count; i++) {
        if (run->holders->of[i].file.seal_count > 1) {
            next_begin(run, i, false);
            next_put(run, &run->fresh, (uint8_t)(i + 1));
            (void)next_write(run, i);
        }
    }
}

static void key_change(struct settling *run)
{
    const struct key_holders *holders = run->holders;
    bool was_clear[KEY_HOLDERS_MAX];
    bool may_drop = run->plan->is_whole || run->plan->key != NULL; /* shares of those who are away are of use only with the others' */
    const struct open_key *kept = may_drop ? key_best(run, false) : NULL;
    for (unsigned i = 0; i < holders->count; i++) {
        was_clear[i] = holders->of[i].file.is_clear;
    }
    fresh_make(run);
    unsigned failed = fresh_add(run, kept, false, was_clear);
    if (holders->count - failed >= run->fresh.threshold) {
        failed += fresh_add(run, kept, true, was_clear);
    }
    if (failed == 0 && may_drop) {
        others_drop(run);
    }
}

static void standing_take(struct settling *run, struct key_standing *ret)
{
    const struct open_key *planned = key_best(run, true);
    const struct open_key *key = planned != NULL ? planned : key_best(run, false);
    struct credentials found;
    *ret = (struct key_standing){ .opens = key != NULL,
                                  .is_settled = key_stands_alone(run, planned) && (run->plan->is_whole || run->plan->key != NULL) };
    if (key != NULL) {
        ret->kind = key->key.kind;
        ret->threshold = key->threshold;
        ret->holding = key->holding;
        memcpy(ret->key_id, key->key.id, MASTER_KEY_ID_BYTES);
    }
    for (unsigned i = 0; i < run->holders->count; i++) {
        found.generation = 0;
        file_open(&run->holders->of[i].file, &run->keys, &found);
        ret->current += found.generation >= run->credentials->generation ? 1 : 0;
        ret->in_clear += run->holders->of[i].file.is_clear ? 1 : 0;
    }
    mem_wipe(&found, sizeof(found));
}

enum errc key_holders_settle(struct key_holders *holders, const struct credentials *credentials, const struct key_plan *plan,
                             struct key_standing *ret_standing, struct error *e)
{
    ASSERT(plan->key != NULL || plan->threshold <= holders->count);
    struct settling *run = mem_zalloc(sizeof(*run));
    run->holders = holders;
    run->credentials = credentials;
    run->plan = plan;
    keys_open(holders, &run->keys);
    bool changes = change_is_due(run);
    bool is_new = changes && (plan->key == NULL || key_best(run, true) == NULL);
    if (changes) {
        key_change(run);
        keys_open(holders, &run->keys);
    }
    for (unsigned i = 0; i < run->keys.count; i++) {
        key_mend(run, &run->keys.of[i]);
    }
    keys_open(holders, &run->keys);
    standing_take(run, ret_standing);
    ret_standing->is_new = is_new && key_find(&run->keys, run->fresh.key.id) != NULL;
    enum errc rc = run->error.code == ERRC_OK ? ERRC_OK : error_set(e, run->error.code, "%s", run->error.text);
    mem_wipe(run, sizeof(*run));
    mem_free(run);
    return rc;
}
