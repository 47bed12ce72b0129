#include "features/kms/key_copies.h"

#include "common/base/daily_window.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/messages/node_messages.h"
#include "common/rpc/rpc_schema.h"
#include "features/kms/key_copy_set.h"
#include "features/kms/key_restore.h"
#include "features/kms/kms_parts.h"
#include "features/service/json_setting.h"
#include "features/service/service_context.h"
#include "gateway/data/cluster_map_disks.h"

#define CALL_TIMEOUT_NS  UINT64_C(5000000000)
#define LOOK_NS          UINT64_C(3000000000)
#define WAVE_DISKS       256                     /* that are written at once, or compared in one pass */

struct key_copies {
    struct kms *kms;
    struct task task;
    atomic_bool is_posted;
    uint64_t look_due_ns;      /* on process->completions */
    pthread_mutex_t lock;      /* one pass at a time; guards what follows */
    uint64_t revision, health; /* of the identities and the disks, at the last complete pass */
    uint64_t verify_due_ns;    /* the copies are read then even if nothing has changed */
    unsigned next_holder;   /* where the next pass begins */
    unsigned current_count; /* disks that were brought up to date since the last change or failure */
};

struct holder {
    struct disk_id disk;
    struct rpc_channel *channel;
};

struct holder_call {
    struct rpc_call call;
    struct enc head;
    struct waiter waiter;
};

struct holders {
    unsigned count, offline_count;
    struct holder of[];
};

/* ---- the disks ---- */

/* Gives. */
static struct holders *holders_find(struct service_context *process)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(process->map, &count);
    struct holders *holders = mem_zalloc(sizeof(*holders) + count * sizeof(holders->of[0]));
    for (unsigned i = 0; i < count; i++) {
        struct holder *holder = &holders->of[holders->count];
        holder->disk = disks[i].id;
        if (disks[i].map_state == META_DISK_REMOVED) {
            continue;
        }
        if (!cluster_map_disk_gone(process->map, holder->disk) &&
            cluster_map_channel(process->map, holder->disk, &holder->channel) == ERRC_OK && holder->channel != NULL) {
            holders->count++;
        } else if (disks[i].map_state != META_DISK_OUT) {
            holders->offline_count++;
        }
    }
    mem_free(disks);
    return holders;
}

static void on_answer(struct rpc_call *call)
{
    waiter_wake(&container_of(call, struct holder_call, call)->waiter, call->status);
}

static void call_start(struct service_context *process, const struct holder *holder, struct holder_call *asked, uint16_t method)
{
    asked->call = (struct rpc_call){ .method = method,
                                     .head = enc_slice(&asked->head),
                                     .reply_to = process->completions,
                                     .deadline_ns = env_now_ns(process->env) + CALL_TIMEOUT_NS,
                                     .done = on_answer };
    waiter_init(&asked->waiter);
    rpc_call_start(holder->channel, &asked->call);
}

static void call_release(struct holder_call *asked)
{
    rpc_call_release(&asked->call);
    enc_free(&asked->head);
}

/* To all of them at once. Returns whether all have it. */
static bool copy_put(struct service_context *process, struct holder *holders, unsigned count, const struct key_copy *copy)
{
    struct holder_call *calls = mem_zalloc(count * sizeof(*calls));
    bool is_stored = true;
    for (unsigned i = 0; i < count; i++) {
        key_copy_put_encode(&calls[i].head, &(struct key_copy_put){ holders[i].disk, *copy });
        call_start(process, &holders[i], &calls[i], RPC_KEY_COPY_PUT);
    }
    for (unsigned i = 0; i < count; i++) {
        if (waiter_wait(&calls[i].waiter) != ERRC_OK) {
            LOG_WARN(log_event("kms_key_not_copied"), log_slice("record", copy->name), log_error_of(&calls[i].call.error));
            is_stored = false;
        }
        call_release(&calls[i]);
    }
    mem_free(calls);
    return is_stored;
}

/* Adds the disk's copies to the set. A node of an older release has none. */
static bool copies_read(struct service_context *process, struct holder *holder, struct key_copy_set *set)
{
    struct key_copy_list request = { .disk = holder->disk };
    struct key_copy_page page = { .count = 1 };
    enum errc rc = atomic_load(&process->ready) ? ERRC_OK : ERRC_CANCELED;
    while (rc == ERRC_OK && page.count > 0) {
        struct holder_call *asked = &(struct holder_call){ .head = ENC_INIT };
        key_copy_list_encode(&asked->head, &request);
        call_start(process, holder, asked, RPC_KEY_COPY_LIST);
        rc = waiter_wait(&asked->waiter);
        rc = rc == ERRC_OK ? key_copy_page_decode(enc_slice(&asked->call.reply), &page) : rc;
        for (uint32_t i = 0; rc == ERRC_OK && i < page.count; i++) {
            key_copy_set_add(set, &page.copies[i]);
            request.after = key_copy_set_find(set, page.copies[i].name)->name;
        }
        call_release(asked);
    }
    return rc == ERRC_OK || rc == ERRC_UNSUPPORTED;
}

static bool can_be_restored(const struct service_context *process)
{
    return process->is_cluster || atomic_load(&process->has_remote_backup);
}

void key_copies_write(struct service_context *process, const struct key_copy *copy)
{
    struct error e = ERROR_INIT;
    unsigned level = 0;
    if (!can_be_restored(process) || (meta_level_read(process, &level, &e) == ERRC_OK && level < LEVEL_RECOVERY)) {
        return;
    }
    struct holders *holders = holders_find(process);
    const uint64_t deadline_ns = env_now_ns(process->env) + CALL_TIMEOUT_NS;
    for (unsigned at = 0; at < holders->count && (at == 0 || env_now_ns(process->env) < deadline_ns); at += WAVE_DISKS) {
        const unsigned count = holders->count - at < WAVE_DISKS ? holders->count - at : WAVE_DISKS;
        (void)copy_put(process, &holders->of[at], count, copy); /* logged; the leader's passes write what is missing */
    }
    mem_free(holders);
}

/* ---- the metadata ---- */

static enum errc revision_read(struct service_context *process, uint64_t *ret_revision, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_setting(process, &call, META_SETTING_IDENTITIES, e);
    struct dec dec = dec_of(call.op.setting.value);
    *ret_revision = dec_uint(&dec);
    return rc;
}

/* `revision` was read before, so a record that changes meanwhile has a copy with a higher one. */
static enum errc records_read(struct service_context *process, uint64_t revision, struct key_copy_set *records, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_IDENTITIES, .name = slice_str(KMS_RECORDS));
    const struct meta_identities_reply *page = &pages.call.op.identities;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const struct meta_identity *row = &page->identities[i];
            if (!slice_starts(row->access_key, slice_str(KMS_RECORDS))) {
                return ERRC_OK;
            }
            key_copy_set_add(records, &(struct key_copy){ row->access_key, revision, row->record });
        }
    }
    return pages.status;
}

enum errc key_copies_restore_begin(struct service_context *process, enum key_restore_cause cause, struct error *e)
{
    json_t *earlier = json_setting_get(process, SETTING_RESTORED_KEYS, e);
    if (earlier == NULL) {
        return e->code;
    }
    const bool is_pending = key_restore_is_pending(earlier);
    json_decref(earlier);
    if (is_pending) {
        return ERRC_OK;
    }
    uint64_t revision = 0;
    if (revision_read(process, &revision, e) != ERRC_OK) {
        return e->code;
    }
    json_t *state = json_pack("{s:b,s:b,s:I,s:{}}", "pending", true, "keeps_deletions", true, "revision", (json_int_t)revision, "keys");
    if (cause == KEY_RESTORE_OF_FORK) {
        (void)json_object_set_new(state, "is_fork", json_true());
    }
    return json_setting_put(process, SETTING_RESTORED_KEYS, state, e);
}

/* ---- a pass ---- */

struct pass {
    struct service_context *process;
    struct holders *holders;
    uint64_t revision;
    struct key_copy_set records; /* of the metadata */
    struct key_copy_set newest;  /* of all disks that answered */
    bool have_all_answered;      /* of the disks in service */
};

/* A record that the metadata lacks was destroyed, unless it is older than the last restore: that may just have missed it. */
static void destroyed_add(struct pass *pass, uint64_t restored_revision)
{
    for (size_t i = 0; i < pass->newest.count; i++) {
        const struct key_copy *copy = &pass->newest.copies[i];
        bool is_destroyed = copy->record.len == 0 || (copy->revision >= restored_revision && copy->revision < pass->revision);
        if (is_destroyed && key_copy_set_find(&pass->records, copy->name) == NULL) {
            key_copy_set_add(&pass->records, &(struct key_copy){ .name = copy->name, .revision = pass->revision });
        }
    }
}

static bool disk_update(struct pass *pass, struct holder *holder, uint64_t restored_revision)
{
    struct key_copy_set stored = { .count = 0 };
    bool is_current = copies_read(pass->process, holder, &stored);
    for (size_t i = 0; is_current && i < pass->records.count; i++) {
        const struct key_copy *wanted = &pass->records.copies[i];
        const struct key_copy *copy = key_copy_set_find(&stored, wanted->name);
        if (copy == NULL || !slice_equal(copy->record, wanted->record) || copy->revision < restored_revision) {
            is_current = atomic_load(&pass->process->ready) && copy_put(pass->process, holder, 1, wanted);
        }
    }
    key_copy_set_free(&stored);
    return is_current;
}

static void newest_read(struct pass *pass, unsigned first, unsigned count)
{
    pass->have_all_answered = true;
    for (unsigned i = 0; i < count; i++) {
        pass->have_all_answered &= copies_read(pass->process, &pass->holders->of[(first + i) % pass->holders->count], &pass->newest);
    }
}

/* Passes take turns through the disks of a large cluster, and rest once all of them in a row were brought up to date. */
static void wave_update(struct key_copies *copies, struct pass *pass, uint64_t restored_revision)
{
    const unsigned total = pass->holders->count;
    const unsigned count = total < WAVE_DISKS ? total : WAVE_DISKS;
    const unsigned first = total > 0 ? copies->next_holder % total : 0;
    newest_read(pass, first, count);
    destroyed_add(pass, restored_revision);
    for (unsigned i = 0; i < count && pass->records.count > 0; i++) {
        pass->have_all_answered &= disk_update(pass, &pass->holders->of[(first + i) % total], restored_revision);
    }
    copies->next_holder = first + count;
    copies->current_count = pass->have_all_answered ? copies->current_count + count : 0;
    if (copies->current_count >= total) {
        copies->current_count = 0;
        copies->verify_due_ns = env_now_ns(pass->process->env) + daily_window_in_ns(env_wall_ms(pass->process->env));
    }
}

/* Either history may have rotated a key, and a disk has the copy of only one. */
static enum errc rotations_merge(struct kms *kms, struct pass *pass, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < pass->holders->count && rc == ERRC_OK; i++) {
        struct key_copy_set stored = { .count = 0 };
        pass->have_all_answered &= copies_read(pass->process, &pass->holders->of[i], &stored);
        rc = key_restore_merge(kms, &pass->records, &stored, e);
        key_copy_set_free(&stored);
    }
    return rc;
}

static enum errc pass_run(struct key_copies *copies, struct pass *pass, json_t *restore, bool is_partial, struct error *e)
{
    enum errc rc = records_read(pass->process, pass->revision, &pass->records, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!key_restore_is_pending(restore)) {
        wave_update(copies, pass, kms_number(restore, "revision"));
        return ERRC_OK;
    }
    newest_read(pass, 0, pass->holders->count);
    if (key_restore_is_of_fork(restore) && rotations_merge(copies->kms, pass, e) != ERRC_OK) {
        return e->code;
    }
    bool is_last = (is_partial && pass->holders->count > 0) || (pass->have_all_answered && pass->holders->offline_count == 0);
    return key_restore_run(copies->kms, restore, &pass->records, &pass->newest, is_last ? &pass->revision : NULL, e);
}

static enum errc pass_if_needed(struct key_copies *copies, bool is_partial, struct error *e)
{
    struct service_context *process = copies->kms->process;
    struct pass pass = { .process = process };
    uint64_t health = cluster_map_health(process->map);
    enum errc rc = revision_read(process, &pass.revision, e);
    if (rc != ERRC_OK ||
        (pass.revision == copies->revision && health == copies->health && env_now_ns(process->env) < copies->verify_due_ns)) {
        return rc;
    }
    if (pass.revision != copies->revision || health != copies->health) {
        copies->current_count = 0;
    }
    copies->revision = pass.revision;
    copies->health = health;
    copies->verify_due_ns = 0;
    json_t *restore = json_setting_get(process, SETTING_RESTORED_KEYS, e);
    if (restore == NULL) {
        return e->code;
    }
    if (key_restore_is_pending(restore) || (process->hooks->level(process) >= LEVEL_RECOVERY && pass.revision > 0)) {
        pass.holders = holders_find(process);
        rc = pass_run(copies, &pass, restore, is_partial, e);
    }
    key_copy_set_free(&pass.records);
    key_copy_set_free(&pass.newest);
    mem_free(pass.holders);
    json_decref(restore);
    return rc;
}

enum errc key_copies_pass(struct key_copies *copies, bool is_partial, struct error *e)
{
    (void)pthread_mutex_lock(&copies->lock);
    enum errc rc = pass_if_needed(copies, is_partial, e);
    (void)pthread_mutex_unlock(&copies->lock);
    return rc;
}

static void on_pass(struct task *task)
{
    struct key_copies *copies = container_of(task, struct key_copies, task);
    struct error e = ERROR_INIT;
    if (key_copies_pass(copies, false, &e) != ERRC_OK && atomic_load(&copies->kms->process->ready)) {
        LOG_WARN(log_event("kms_key_not_copied"), log_error_of(&e));
    }
    atomic_store(&copies->is_posted, false);
}

void key_copies_tick(struct key_copies *copies)
{
    const struct service_context *process = copies->kms->process;
    uint64_t now_ns = env_now_ns(process->env);
    if (can_be_restored(process) && now_ns >= copies->look_due_ns && !atomic_exchange(&copies->is_posted, true)) {
        copies->look_due_ns = now_ns + LOOK_NS;
        kms_store_post(copies->kms->store, &copies->task);
    }
}

struct key_copies *key_copies_create(struct kms *kms)
{
    struct key_copies *copies = mem_zalloc(sizeof(*copies));
    copies->kms = kms;
    copies->task.run = on_pass;
    (void)pthread_mutex_init(&copies->lock, NULL);
    return copies;
}

void key_copies_destroy(struct key_copies *copies)
{
    (void)pthread_mutex_destroy(&copies->lock);
    mem_free(copies);
}
