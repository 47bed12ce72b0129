/*
 * Answers and buckets each have one place, by hash; a newcomer takes it. A change leaves its time at the place, so that it also meets an
 * answer that is still on its way. An answer belongs to the second in which it ends, which has one pin for all of them.
 */
#include "gateway/request/object/edge_answers.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/base/spin_lock.h"
#include "gateway/s3/s3_tags.h"

#define ANSWER_PLACES 65536
#define BUCKET_PLACES 4096
#define SECONDS (2 * S3_STALE_SECONDS_MAX) /* more than can lie ahead, with room for a sweep that is late */
#define SECOND_NS UINT64_C(1000000000)
#define SWEEP_MS 1000

/* Never changed, once it is shared; but for the node. */
struct kept {
    struct list node;
    atomic_uint references;
    uint32_t place;
    uint64_t bucket_id, revision, until_ns;
    uint64_t session, index;
    struct slice key;
    struct edge_answer answer;
    uint8_t bytes[]; /* of key and reply */
};

struct answer_place {
    struct kept *kept; /* NULL: none */
    uint64_t changed_ns;
};

struct bucket_place {
    uint8_t *name; /* NULL: none */
    size_t name_len;
    uint64_t id, revision, changed_ns;
    unsigned seconds;
    uint64_t kept_until_ns; /* of its last answer */
    struct public_access_block account_block;
};

struct second {
    struct list kept;
    struct session_read pin;
    bool is_pinned;
};

struct edge_answers {
    struct env *env;
    struct session *session;
    struct executor *sweeper;
    struct task start_task, stop_task;
    struct timer timer;
    _Atomic uint64_t hits, bytes;

    struct spin_lock lock; /* of all below; the session's is taken under it */
    uint64_t changed_ns;
    uint64_t swept_until_s;
    struct second seconds[SECONDS];
    struct bucket_place buckets[BUCKET_PLACES];
    struct answer_place places[ANSWER_PLACES];
};

static struct bucket_place *bucket_place(struct edge_answers *answers, struct slice name)
{
    return &answers->buckets[crc32c(name.data, name.len) % BUCKET_PLACES];
}

static uint32_t answer_place(struct slice bucket, struct slice key)
{
    return crc32c_update(crc32c(bucket.data, bucket.len), key.data, key.len) % ANSWER_PLACES;
}

static bool is_named(const struct bucket_place *place, struct slice name)
{
    return place->name != NULL && slice_equal(slice_of(place->name, place->name_len), name);
}

static bool is_revision(const struct bucket_place *place, const struct meta_bucket *bucket)
{
    return is_named(place, bucket->name) && place->id == bucket->id && place->revision == bucket->revision;
}

static size_t kept_bytes(const struct kept *kept)
{
    return sizeof(*kept) + kept->key.len + kept->answer.reply.len;
}

static void kept_unref(struct kept *kept)
{
    if (kept != NULL && atomic_fetch_sub(&kept->references, 1) == 1) {
        mem_free(kept);
    }
}

/* Under the lock. Gives the place's reference; NULL: it was empty. */
static struct kept *place_clear(struct edge_answers *answers, uint32_t place)
{
    struct kept *kept = answers->places[place].kept;
    if (kept != NULL) {
        answers->places[place].kept = NULL;
        answers->bytes -= kept_bytes(kept);
        list_remove(&kept->node);
    }
    return kept;
}

/* ---- buckets ---- */

bool edge_answers_knows(struct edge_answers *answers, const struct meta_bucket *bucket)
{
    struct bucket_place *place = bucket_place(answers, bucket->name);
    spin_lock_take(&answers->lock);
    bool knows = is_revision(place, bucket);
    if (!knows && is_named(place, bucket->name)) {
        place->id = place->seconds = 0;
    }
    spin_lock_give(&answers->lock);
    return knows;
}

void edge_answers_allow(struct edge_answers *answers, const struct meta_bucket *bucket, unsigned seconds)
{
    ASSERT(seconds <= S3_STALE_SECONDS_MAX);
    struct bucket_place *place = bucket_place(answers, bucket->name);
    uint8_t *name = (uint8_t *)mem_strndup((const char *)bucket->name.data, bucket->name.len);
    spin_lock_take(&answers->lock);
    uint8_t *before = place->name;
    *place = (struct bucket_place){
        name, bucket->name.len, bucket->id, bucket->revision, place->changed_ns, seconds, .kept_until_ns = place->kept_until_ns
    };
    spin_lock_give(&answers->lock);
    mem_free(before);
}

bool edge_answers_wants(struct edge_answers *answers, struct slice bucket)
{
    const struct bucket_place *place = bucket_place(answers, bucket);
    spin_lock_take(&answers->lock);
    bool wants = is_named(place, bucket) && place->seconds > 0;
    spin_lock_give(&answers->lock);
    return wants;
}

bool edge_answers_bucket_next(struct edge_answers *answers, size_t *at, char ret_name[BUCKET_NAME_BYTES_MAX + 1])
{
    const uint64_t now_ns = env_now_ns(answers->env);
    bool is_found = false;
    while (!is_found && *at < BUCKET_PLACES) {
        const struct bucket_place *place = &answers->buckets[(*at)++];
        spin_lock_take(&answers->lock);
        is_found = place->seconds > 0 && now_ns < place->kept_until_ns;
        if (is_found) {
            ASSERT(place->name_len <= BUCKET_NAME_BYTES_MAX);
            memcpy(ret_name, place->name, place->name_len + 1);
        }
        spin_lock_give(&answers->lock);
    }
    return is_found;
}

void edge_answers_block_set(struct edge_answers *answers, const struct meta_bucket *bucket, struct public_access_block block)
{
    struct bucket_place *place = bucket_place(answers, bucket->name);
    spin_lock_take(&answers->lock);
    if (is_revision(place, bucket) && memcmp(&place->account_block, &block, sizeof(block)) != 0) {
        place->account_block = block;
        place->changed_ns = env_now_ns(answers->env);
    }
    spin_lock_give(&answers->lock);
}

void edge_answers_changed(struct edge_answers *answers, struct slice bucket, struct slice key)
{
    uint64_t *changed_ns = bucket.len == 0 ? &answers->changed_ns
                           : key.len == 0  ? &bucket_place(answers, bucket)->changed_ns
                                           : &answers->places[answer_place(bucket, key)].changed_ns;
    spin_lock_take(&answers->lock);
    *changed_ns = env_now_ns(answers->env); /* read under the lock: it never goes back */
    spin_lock_give(&answers->lock);
}

/* ---- answers ---- */

/* Under the lock. */
static bool kept_counts(struct edge_answers *answers, const struct kept *kept, const struct bucket_place *bucket, uint64_t now_ns)
{
    uint64_t asked_ns = kept->answer.asked_ns;
    return now_ns < kept->until_ns && kept->bucket_id == bucket->id && kept->revision == bucket->revision &&
           asked_ns > answers->changed_ns && asked_ns > bucket->changed_ns && asked_ns > answers->places[kept->place].changed_ns;
}

static struct kept *kept_new(const struct meta_bucket *bucket, struct slice key, const struct edge_answer *answer,
                             const struct session_read *pin)
{
    struct kept *kept = mem_alloc(sizeof(*kept) + key.len + answer->reply.len);
    *kept = (struct kept){ .references = 1, .place = answer_place(bucket->name, key), .bucket_id = bucket->id, .revision = bucket->revision,
                           .session = pin->session, .index = pin->index, .key = key, .answer = *answer };
    kept->key.data = memcpy(kept->bytes, key.data, key.len);
    kept->answer.reply.data = memcpy(kept->bytes + key.len, answer->reply.data, answer->reply.len);
    return kept;
}

/* Under the lock. The caller's own pin holds the index meanwhile. No answer of a session that is gone is given. */
static void second_add(struct edge_answers *answers, struct second *second, struct kept *kept)
{
    if (second->is_pinned && (second->pin.index > kept->index || second->pin.session < kept->session)) {
        session_read_end(answers->session, &second->pin);
        second->is_pinned = false;
    }
    if (!second->is_pinned) {
        session_read_begin_at(answers->session, &second->pin, kept->index);
        second->is_pinned = true;
    }
    list_append(&second->kept, &kept->node);
}

void edge_answers_keep(struct edge_answers *answers, const struct meta_bucket *bucket, struct slice key, const struct edge_answer *answer,
                       const struct session_read *pin)
{
    struct kept *kept = kept_new(bucket, key, answer, pin), *spare = kept;
    struct bucket_place *of = bucket_place(answers, bucket->name);
    spin_lock_take(&answers->lock);
    const struct kept *before = answers->places[kept->place].kept;
    kept->until_ns = answer->asked_ns + of->seconds * SECOND_NS;
    uint64_t until_s = kept->until_ns / SECOND_NS;
    if (kept_counts(answers, kept, of, env_now_ns(answers->env)) && session_read_alive(answers->session, pin) &&
        until_s - answers->swept_until_s < SECONDS && (before == NULL || before->index <= kept->index) &&
        answers->bytes + kept_bytes(kept) <= memory_share_growing(EDGE_ANSWERS_BYTES_MAX, 32)) {
        spare = place_clear(answers, kept->place);
        answers->places[kept->place].kept = kept;
        answers->bytes += kept_bytes(kept);
        if (kept->until_ns > of->kept_until_ns) {
            of->kept_until_ns = kept->until_ns;
        }
        second_add(answers, &answers->seconds[until_s % SECONDS], kept);
    }
    spin_lock_give(&answers->lock);
    kept_unref(spare);
}

/* With a reference, and the pin begun; NULL: there is none. */
static struct kept *kept_take(struct edge_answers *answers, struct slice bucket, struct slice key, struct session_read *pin)
{
    const struct bucket_place *of = bucket_place(answers, bucket);
    uint32_t place = answer_place(bucket, key);
    spin_lock_take(&answers->lock);
    struct kept *kept = answers->places[place].kept;
    bool counts = kept != NULL && is_named(of, bucket) && slice_equal(kept->key, key) &&
                  kept_counts(answers, kept, of, env_now_ns(answers->env));
    if (counts) {
        kept->references++;
        session_read_begin_at(answers->session, pin, kept->index);
    }
    spin_lock_give(&answers->lock);
    return counts ? kept : NULL;
}

bool edge_answers_find(struct edge_answers *answers, struct slice bucket, struct slice key, struct arena *arena, struct session_read *pin,
                       struct edge_answer *ret_answer)
{
    struct kept *kept = kept_take(answers, bucket, key, pin);
    if (kept == NULL) {
        return false;
    }
    struct slice reply = arena_copy(arena, kept->answer.reply);
    bool is_found = reply.data != NULL && pin->session == kept->session && session_read_alive(answers->session, pin);
    if (is_found) {
        *ret_answer = kept->answer;
        ret_answer->reply = reply;
        answers->hits++;
    } else {
        session_read_end(answers->session, pin);
    }
    kept_unref(kept);
    return is_found;
}

/* ---- the end of answers ---- */

/* One answer at a time, so that no loop waits long for the lock. */
static void sweep(struct edge_answers *answers, uint64_t until_s)
{
    for (bool is_over = false; !is_over;) {
        struct kept *ended = NULL;
        spin_lock_take(&answers->lock);
        struct second *second = &answers->seconds[answers->swept_until_s % SECONDS];
        if (answers->swept_until_s >= until_s) {
            is_over = true;
        } else if (!list_empty(&second->kept)) {
            ended = place_clear(answers, container_of(second->kept.next, struct kept, node)->place);
        } else if (second->is_pinned) {
            session_read_end(answers->session, &second->pin);
            second->is_pinned = false;
        } else {
            answers->swept_until_s++;
        }
        spin_lock_give(&answers->lock);
        kept_unref(ended);
    }
}

static void timer_run(struct task *task)
{
    struct edge_answers *answers = container_of(container_of(task, struct timer, task), struct edge_answers, timer);
    sweep(answers, env_now_ns(answers->env) / SECOND_NS);
    timer_start(answers->sweeper, &answers->timer, SWEEP_MS);
}

static void start_run(struct task *task)
{
    timer_run(&container_of(task, struct edge_answers, start_task)->timer.task);
}

static void stop_run(struct task *task)
{
    struct edge_answers *answers = container_of(task, struct edge_answers, stop_task);
    timer_stop(answers->sweeper, &answers->timer);
}

struct edge_answers *edge_answers_create(struct env *env, struct session *session)
{
    struct edge_answers *answers = mem_zalloc(sizeof(*answers));
    answers->env = env;
    answers->session = session;
    spin_lock_init(&answers->lock);
    answers->swept_until_s = env_now_ns(env) / SECOND_NS;
    for (size_t i = 0; i < SECONDS; i++) {
        list_init(&answers->seconds[i].kept);
    }
    answers->timer.task.run = timer_run;
    answers->start_task.run = start_run;
    answers->stop_task.run = stop_run;
    answers->sweeper = env->vt->executor_create(env, "cache-sweep", 1);
    executor_post(answers->sweeper, &answers->start_task);
    return answers;
}

void edge_answers_destroy(struct edge_answers *answers)
{
    executor_post(answers->sweeper, &answers->stop_task);
    executor_destroy(answers->sweeper);
    sweep(answers, answers->swept_until_s + SECONDS);
    for (size_t i = 0; i < BUCKET_PLACES; i++) {
        mem_free(answers->buckets[i].name);
    }
    mem_free(answers);
}

void edge_answers_stats(struct edge_answers *answers, uint64_t *ret_hits, uint64_t *ret_bytes)
{
    *ret_hits = answers->hits;
    *ret_bytes = answers->bytes;
}
