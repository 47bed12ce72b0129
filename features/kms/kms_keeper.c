#include "features/kms/kms_keeper.h"

#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "common/io/log.h"
#include "features/kms/key_copies.h"
#include "features/kms/kms_key.h"
#include "features/service/service_context.h"

#include <stdio.h>

#define TICK_MS 1000
#define ROUND_MS UINT64_C(600000)
#define ROUND_AGAIN_MS UINT64_C(5000) /* after one that failed */

struct kms_keeper {
    struct kms *kms;
    struct timer timer; /* on process->completions */
    struct task round;  /* on process->admin_jobs */
    atomic_bool is_in_round;
    atomic_uint_fast64_t next_ns;
};

struct round {
    struct kms *kms;
    uint64_t wall_ms, guarded_ms;
    struct kms_fault fault;
    json_t *aliases;               /* the names of their records, by the id of a key that has not been seen yet */
    struct kms_record *services[KMS_SERVICES_MAX];
    size_t service_count;
};

bool kms_rule_clock(struct kms *kms, uint64_t *ret_ms, struct kms_fault *fault)
{
    struct error e = ERROR_INIT;
    META_CALL(call);
    const enum errc rc = meta_call_setting(kms->process, &call, META_SETTING_RULE_CLOCK, &e);
    struct dec dec = dec_of(call.op.setting.value);
    *ret_ms = dec_u64(&dec);
    return rc == ERRC_OK || kms_fail(fault, KMS_UNAVAILABLE, "The metadata service does not answer: %s", e.text);
}

/* ---- a round ---- */

static bool is_to_destroy(const struct round *round, const json_t *key)
{
    const uint64_t due_ms = kms_key_deletion_ms(key, round->kms->day_ms);
    return due_ms != 0 && due_ms <= round->wall_ms && due_ms <= round->guarded_ms;
}

static bool is_to_rotate(const struct round *round, const struct kms_record *key)
{
    const uint64_t due_ms = kms_key_rotation_ms(key->json, round->kms->day_ms);
    return due_ms != 0 && due_ms <= round->wall_ms && kms_key_versions(key) < KMS_VERSIONS_MAX;
}

static bool key_decide(struct kms_change *change)
{
    const struct round *round = change->data;
    change->remove = change->before != NULL && is_to_destroy(round, change->json);
    change->same = !change->remove && (change->before == NULL || !is_to_rotate(round, change->before));
    return change->remove || change->same || kms_key_rotate(round->kms, change, true);
}

/* False: it is gone. A stand-by refuses the change, and gets it from the first site. */
static bool key_tend(struct round *round, const struct kms_record *key)
{
    struct kms_fault fault;
    struct kms_change change = { .name = key->name, .decide = key_decide, .data = round, .fault = &fault };
    if ((!is_to_destroy(round, key->json) && !is_to_rotate(round, key)) || !kms_change_make(round->kms->store, &change) || change.same) {
        return true;
    }
    LOG_INFO(log_event(change.remove ? "kms_key_destroyed" : "kms_key_rotated"), log_text("key", kms_text(key->json, "arn")));
    return !change.remove;
}

static bool alias_decide(struct kms_change *change)
{
    const struct round *round = change->data;
    struct kms_record *key = NULL;
    char name[KMS_RECORD_NAME_BYTES];
    (void)snprintf(name, sizeof(name), KMS_KEY_RECORDS "%s", kms_text(change->json, "key"));
    const bool ok = kms_store_get(round->kms->store, name, KMS_FRESH, &key, change->fault) == KMS_GOT;
    change->remove = change->before != NULL && key == NULL;
    change->same = !change->remove;
    kms_record_unref(key);
    return ok;
}

static void aliases_remove(struct round *round)
{
    const char *id;
    json_t *names;
    json_object_foreach(round->aliases, id, names) {
        for (size_t i = 0; i < json_array_size(names); i++) {
            struct kms_fault fault;
            struct kms_change change = { .name = json_string_value(json_array_get(names, i)), .decide = alias_decide, .data = round,
                                         .fault = &fault };
            (void)kms_change_make(round->kms->store, &change); /* the next round tries again */
        }
    }
}

/* Aliases come before keys. */
static bool record_see(void *data, struct kms_record *record)
{
    struct round *round = data;
    const struct slice name = slice_str(record->name);
    if (slice_starts(name, slice_str(KMS_ALIAS_RECORDS))) {
        const char *id = kms_text(record->json, "key");
        if (json_object_get(round->aliases, id) == NULL) {
            (void)json_object_set_new(round->aliases, id, json_array());
        }
        (void)json_array_append_new(json_object_get(round->aliases, id), json_string(record->name));
    } else if (slice_starts(name, slice_str(KMS_KEY_RECORDS)) && key_tend(round, record)) {
        (void)json_object_del(round->aliases, kms_text(record->json, "id"));
    } else if (slice_starts(name, slice_str(KMS_SERVICE_RECORDS)) && round->service_count < KMS_SERVICES_MAX) {
        round->services[round->service_count++] = kms_record_ref(record);
    }
    return true;
}

static bool walk(struct round *round, const char *prefix)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* an older list of services must not replace a newer one */
    (void)pthread_mutex_lock(&lock);
    const bool ok = kms_store_walk(round->kms->store, prefix, NULL, record_see, round, &round->fault);
    if (ok) {
        service_links_watch(round->kms->links, round->services, round->service_count);
    }
    (void)pthread_mutex_unlock(&lock);
    for (size_t i = 0; i < round->service_count; i++) {
        kms_record_unref(round->services[i]);
    }
    return ok;
}

void kms_keeper_services_watch(struct kms *kms)
{
    (void)walk(&(struct round){ .kms = kms }, KMS_SERVICE_RECORDS); /* else the next round sees them */
}

static void round_run(struct task *task)
{
    struct kms_keeper *keeper = container_of(task, struct kms_keeper, round);
    struct kms *kms = keeper->kms;
    struct round round = { .kms = kms, .wall_ms = env_wall_ms(kms->process->env), .aliases = json_object() };
    bool ok = kms_rule_clock(kms, &round.guarded_ms, &round.fault);
    round.guarded_ms += META_LOCK_MARGIN_MS; /* it is saved only now and then */
    ok = ok && walk(&round, KMS_RECORDS);
    if (ok) {
        aliases_remove(&round);
    }
    json_decref(round.aliases);
    const uint64_t rest_ms = !ok ? ROUND_AGAIN_MS : kms->day_ms < ROUND_MS ? kms->day_ms / 2 : ROUND_MS;
    atomic_store(&keeper->next_ns, env_now_ns(kms->process->env) + rest_ms * 1000000);
    atomic_store(&keeper->is_in_round, false);
}

/* ---- each second ---- */

static void tick(struct task *task)
{
    struct kms_keeper *keeper = container_of(task, struct kms_keeper, timer.task);
    struct service_context *process = keeper->kms->process;
    const bool leads = process->has_voter && atomic_load(&process->ready) && process->hooks->leads(process);
    service_links_tick(keeper->kms->links, leads);
    if (leads) {
        key_copies_tick(keeper->kms->copies);
    }
    if (!leads) {
        atomic_store(&keeper->next_ns, 0);
    } else if (!process->jobs_ended && !atomic_load(&keeper->is_in_round) && env_now_ns(process->env) >= atomic_load(&keeper->next_ns)) {
        atomic_store(&keeper->is_in_round, true);
        executor_post(process->admin_jobs, &keeper->round);
    }
    timer_start(process->completions, &keeper->timer, poll_delay_ms(process->completions->env, TICK_MS));
}

static void start_there(void *data)
{
    struct kms_keeper *keeper = data;
    timer_start(keeper->kms->process->completions, &keeper->timer, poll_delay_ms(keeper->kms->process->completions->env, TICK_MS));
}

static void stop_there(void *data)
{
    struct kms_keeper *keeper = data;
    timer_stop(keeper->kms->process->completions, &keeper->timer);
}

struct kms_keeper *kms_keeper_start(struct kms *kms)
{
    struct kms_keeper *keeper = mem_zalloc(sizeof(*keeper));
    keeper->kms = kms;
    keeper->timer.task.run = tick;
    keeper->round.run = round_run;
    wait_run(kms->process->completions, start_there, keeper);
    return keeper;
}

void kms_keeper_stop(struct kms_keeper *keeper)
{
    wait_run(keeper->kms->process->completions, stop_there, keeper);
    mem_free(keeper);
}
