#include "features/journal/carrier.h"

#include "common/base/crc32c.h"
#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/events/event_filter.h"
#include "gateway/events/event_names.h"


#define ARENA_BYTES (64u << 20) /* a run of the longest audit records; a page of changes needs a quarter */
#define CLUSTER_BYTES 4         /* of its id, in those of messages */
#define ID_TEXT_BYTES (2 * CLUSTER_BYTES + 1 + EVENT_SEQUENCER_BYTES)

struct carrier {
    struct journal_shop *shop;
    struct executor *thread;
    struct task task;                /* there and back */
    const struct target_kind *kind;
    struct target_config config;
    struct error broken;             /* why it cannot be used */
    atomic_bool stops;
    struct carrier_load *load;
    void (*destroyed)(void *data);
    void *destroyed_data;

    /* the thread's */
    void *link;                      /* NULL: none is open */
    uint64_t used_ns;
    struct arena arena;              /* of a load */
    struct enc body;
    size_t count;                    /* of the run that is being put together */
    struct target_message run[TARGET_RUN_MAX];
    uint32_t places[TARGET_RUN_MAX]; /* in the page */
    uint32_t hashes[TARGET_RUN_MAX]; /* of their keys */
};

/* ---- on the thread ---- */

static void link_close(struct carrier *carrier)
{
    if (carrier->link != NULL) {
        carrier->kind->close(carrier->link);
        carrier->link = NULL;
    }
}

static enum errc messages_send(struct carrier *carrier, const struct target_message *messages, size_t count, size_t *ret_taken)
{
    struct carrier_load *load = carrier->load;
    struct env *env = carrier->shop->caller.env;
    void *link = NULL;
    enum errc rc = ERRC_OK;
    *ret_taken = 0;
    if (carrier->kind->idle_ms_max > 0 && env_now_ns(env) - carrier->used_ns > carrier->kind->idle_ms_max * UINT64_C(1000000)) {
        link_close(carrier);
    }
    if (atomic_load(&carrier->stops)) {
        rc = error_set(&load->error, ERRC_CANCELED, "delivery is stopping");
    } else if (carrier->link == NULL && (rc = carrier->kind->open(&carrier->config, &link, &load->error)) == ERRC_OK) {
        carrier->link = link;
    }
    if (rc == ERRC_OK) {
        rc = carrier->kind->send(carrier->link, messages, count, ret_taken, &load->error);
    }
    carrier->used_ns = env_now_ns(env);
    load->delivered += (uint32_t)(rc == ERRC_OK ? count : *ret_taken);
    if (rc != ERRC_OK) {
        link_close(carrier);
    }
    return rc;
}

/* The run is empty afterwards. False: the load has failed, at its message *ret_taken. */
static bool run_send(struct carrier *carrier, size_t *ret_taken)
{
    const size_t count = carrier->count;
    carrier->count = 0;
    const enum errc rc = messages_send(carrier, carrier->run, count, ret_taken);
    if (rc != ERRC_INVALID || !carrier->kind->refuses_whole_runs || count == 1) {
        return rc == ERRC_OK;
    }
    /* Find the message that is refused, so that `cairn target skip` drops no other. */
    error_clear(&carrier->load->error);
    for (; *ret_taken < count; ++*ret_taken) {
        size_t taken;
        if (messages_send(carrier, &carrier->run[*ret_taken], 1, &taken) != ERRC_OK) {
            return false;
        }
    }
    return true;
}

static struct slice terminated(struct carrier *carrier, struct slice text)
{
    return slice_of(arena_strndup(&carrier->arena, text.len > 0 ? text.data : (const uint8_t *)"", text.len), text.len);
}

/* Its body is carrier->body. */
static void run_add(struct carrier *carrier, const struct event_scene *scene, const char *id, const char *event, struct slice key)
{
    carrier->run[carrier->count++] = (struct target_message){
        .id = (const char *)terminated(carrier, slice_str(id)).data, .event = event,
        .bucket = (const char *)terminated(carrier, scene->bucket).data, .key = terminated(carrier, key),
        .body = terminated(carrier, enc_slice(&carrier->body)),
    };
    enc_reset(&carrier->body);
}

static void test_send(struct carrier *carrier, const struct event_scene *scene)
{
    struct env *env = carrier->shop->caller.env;
    uint8_t random[ID_BYTES];
    char id[2 * ID_BYTES + 1];
    size_t taken;
    env_random(env, random, sizeof(random));
    hex_encode(random, sizeof(random), id);
    event_test_write(&carrier->body, scene, env_wall_ms(env), id);
    run_add(carrier, scene, id, "TestEvent", SLICE_EMPTY);
    (void)run_send(carrier, &taken); /* the load says how it went */
}

static bool run_is_over(const struct carrier *carrier, uint32_t hash)
{
    bool is_over = carrier->count == TARGET_RUN_MAX;
    for (size_t i = 0; i < carrier->count; i++) {
        is_over = is_over || carrier->hashes[i] == hash;
    }
    return is_over;
}

static void change_add(struct carrier *carrier, const struct event_scene *scene, const struct meta_change *change, struct slice rule_id)
{
    char id[ID_TEXT_BYTES];
    uint64_t mask;
    hex_encode(carrier->shop->cluster.bytes, CLUSTER_BYTES, id);
    id[2 * CLUSTER_BYTES] = '-';
    event_sequencer(scene->bucket_id, change->sequence, id + 2 * CLUSTER_BYTES + 1);
    event_message_write(&carrier->body, scene, change, rule_id, id);
    run_add(carrier, scene, id, event_of_change(change, &mask)->text, change->key);
}

static void changes_send(struct carrier *carrier, const struct event_scene *scene, const struct event_filter *filter)
{
    struct carrier_load *load = carrier->load;
    size_t taken;
    for (uint32_t i = 0; i < load->page->count; i++) {
        const struct meta_change *change = &load->page->changes[i];
        const struct event_rule *rule = event_filter_match(filter, change);
        if (rule == NULL) {
            continue;
        }
        uint32_t hash = crc32c(change->key.data, change->key.len);
        if (run_is_over(carrier, hash) && !run_send(carrier, &taken)) {
            load->passed = carrier->places[taken];
            return;
        }
        carrier->places[carrier->count] = i;
        carrier->hashes[carrier->count] = hash;
        change_add(carrier, scene, change, rule->id);
    }
    load->passed = carrier->count == 0 || run_send(carrier, &taken) ? load->page->count : carrier->places[taken];
}

static void records_send(struct carrier *carrier)
{
    struct carrier_load *load = carrier->load;
    size_t taken;
    if (carrier->config.format == EVENT_FORMAT_CLOUDEVENTS) {
        (void)error_set(&load->error, ERRC_UNSUPPORTED, "audit records cannot be sent as CloudEvents: give the target another format");
        return;
    }
    for (uint32_t i = 0; i < load->record_count; i++) {
        struct slice id = terminated(carrier, load->records[i].id);
        carrier->run[carrier->count++] = (struct target_message){ .id = (const char *)id.data, .event = "Audit", .bucket = "",
                                                                  .key = id, .body = terminated(carrier, load->records[i].body) };
    }
    load->passed = run_send(carrier, &taken) ? load->record_count : (uint32_t)taken;
}

static void load_send(struct carrier *carrier)
{
    struct carrier_load *load = carrier->load;
    const struct meta_changes_reply *page = load->page;
    struct event_scene scene = { .format = carrier->config.format, .cipher = carrier->shop->cipher, .region = carrier->shop->region };
    struct event_filter filter;
    if (load->record_count > 0) {
        records_send(carrier);
        return;
    }
    if (page == NULL) {
        test_send(carrier, &scene);
        return;
    }
    enum errc rc = event_filter_decode(page->filter, &carrier->arena, &filter);
    if (rc != ERRC_OK) {
        (void)error_set(&load->error, rc, "the rules of a bucket cannot be read: %s", errc_text(rc));
        return;
    }
    scene.bucket = page->journal.bucket;
    scene.bucket_id = page->journal.bucket_id;
    scene.owner = filter.owner;
    if (!load->greets) {
        changes_send(carrier, &scene, &filter);
    } else if (!carrier->kind->is_never_greeted && scene.format != EVENT_FORMAT_MINIO) { /* MinIO's consumers know no such message */
        test_send(carrier, &scene);
    }
}

static void load_over(struct task *task)
{
    struct carrier_load *load = container_of(task, struct carrier, task)->load;
    load->done(load);
}

static void load_run(struct task *task)
{
    struct carrier *carrier = container_of(task, struct carrier, task);
    carrier->load->error = carrier->broken;
    if (carrier->broken.code == ERRC_OK) {
        load_send(carrier);
        arena_done(&carrier->arena);
    }
    task->run = load_over;
    executor_post(carrier->shop->caller.executor, task);
}

static void closed(struct task *task)
{
    struct carrier *carrier = container_of(task, struct carrier, task);
    void (*done)(void *data) = carrier->destroyed;
    void *data = carrier->destroyed_data;
    executor_destroy(carrier->thread);
    target_config_end(&carrier->config);
    enc_free(&carrier->body);
    mem_free(carrier);
    done(data);
}

static void close_run(struct task *task)
{
    struct carrier *carrier = container_of(task, struct carrier, task);
    link_close(carrier);
    task->run = closed;
    executor_post(carrier->shop->caller.executor, task);
}

/* ---- doors ---- */

struct carrier *carrier_create(struct journal_shop *shop, const struct target *target)
{
    struct carrier *carrier = mem_zalloc(sizeof(*carrier));
    carrier->shop = shop;
    carrier->thread = shop->caller.env->vt->executor_create(shop->caller.env, "target", 1);
    carrier->kind = shop->kind_find(target->kind);
    arena_init(&carrier->arena, ARENA_BYTES);
    if (carrier->kind == NULL) {
        (void)error_set(&carrier->broken, ERRC_UNSUPPORTED, "this version does not support this kind of target");
    } else if (target_config_unseal(carrier->kind, shop->key, target->name, target->box, &carrier->config, &carrier->broken) != ERRC_OK) {
        carrier->broken.code = ERRC_UNSUPPORTED; /* no refusal of a message */
    }
    carrier->config.forbidden = shop->forbidden;
    carrier->config.stops = &carrier->stops;
    return carrier;
}

unsigned carrier_tries(const struct carrier *carrier)
{
    return carrier->kind != NULL ? carrier->kind->tries : 0;
}

void carrier_send(struct carrier *carrier, struct carrier_load *load)
{
    load->passed = load->delivered = 0;
    carrier->load = load;
    carrier->task.run = load_run;
    executor_post(carrier->thread, &carrier->task);
}

void carrier_hurry(struct carrier *carrier)
{
    atomic_store(&carrier->stops, true);
}

void carrier_destroy(struct carrier *carrier, void (*done)(void *data), void *data)
{
    carrier->destroyed = done;
    carrier->destroyed_data = data;
    carrier->task.run = close_run;
    executor_post(carrier->thread, &carrier->task);
}
