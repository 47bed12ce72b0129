#include "features/kms/kms_store.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/messages/metadata_envelope.h"
#include "features/identity/store/key_use.h"
#include "features/identity/store/users_read.h"
#include "features/identity/store/users_write.h"
#include "features/kms/external/service_http.h"
#include "features/kms/key_copies.h"
#include "features/kms/key_restore.h"
#include "features/kms/locked_memory.h"
#include "features/service/admin_query.h"
#include "features/service/service_context.h"

#define THREADS 4
#define CHAINS 1024
#define KNOWN_MAX       4096 /* then all is forgotten, and read again as it is needed */
#define ATTEMPTS_MAX 50

struct known {
    struct known *next;
    struct identity_term term;
    struct kms_record *record; /* NULL: there is none */
};

enum store_state {
    STORE_IDLE, /* no task has needed a thread yet */
    STORE_RUNNING,
    STORE_DRAINED, /* its threads have ended: nothing may be posted */
};

struct kms_store {
    struct service_context *process;
    uint8_t *key; /* of records, in locked memory */
    struct task renewal;
    struct leased_cache cache; /* renewed under the lock */
    atomic_uint_fast64_t listed_count;

    pthread_mutex_t lock;
    enum store_state state;
    struct executor *threads; /* begin with the first task */
    uint64_t revision;
    unsigned known_count;
    struct known *chains[CHAINS];
};

struct reading {
    uint64_t revision;
    bool is_indexed;
    struct kms_record *record;
};

/* The term that users_write_command() gives to a record of a kind that is not its own. */
static struct identity_term term_of(const char *name)
{
    return identity_term_name(IDENTITY_KIND_END, slice_str(name));
}

/* ---- what is known; under the lock ---- */

static void store_lock(struct kms_store *store)
{
    (void)pthread_mutex_lock(&store->lock);
    ASSERT((store->state == STORE_RUNNING) == (store->threads != NULL));
    ASSERT(store->known_count <= KNOWN_MAX);
    ASSERT(IMPLIES(store->known_count > 0, atomic_load(&store->cache.until_ns) != 0));
}

static struct known **known_place(struct kms_store *store, const struct identity_term *term)
{
    struct known **place = &store->chains[load_le64(term->bytes) % CHAINS];
    while (*place != NULL && memcmp(&(*place)->term, term, sizeof(*term)) != 0) {
        place = &(*place)->next;
    }
    return place;
}

static void all_forget(struct kms_store *store)
{
    for (size_t i = 0; i < CHAINS && store->known_count > 0; i++) {
        for (struct known *known; (known = store->chains[i]) != NULL; store->known_count--) {
            store->chains[i] = known->next;
            kms_record_unref(known->record);
            mem_free(known);
        }
    }
}

/* False: what was read at this revision is older than what is known. */
static bool revision_take(struct kms_store *store, uint64_t revision, uint64_t begun_ns)
{
    if (revision < store->revision) {
        return false;
    }
    if (revision > store->revision || store->known_count >= KNOWN_MAX) {
        all_forget(store);
    }
    store->revision = revision;
    leased_cache_renew(&store->cache, begun_ns);
    return true;
}

/* ---- reading ---- */

static bool metadata_fail(struct kms_fault *fault, const struct error *e)
{
    if (e->code == ERRC_NO_SPACE) {
        return kms_fail(fault, KMS_UNAVAILABLE, "The key cannot be stored: %s", e->text);
    }
    return kms_fail(fault, KMS_UNAVAILABLE, "Keys cannot be accessed, because the metadata service does not answer: %s", e->text);
}

/* term NULL: only the revision. */
static void reading_keep(struct kms_store *store, const struct identity_term *term, const struct reading *reading, uint64_t begun_ns)
{
    store_lock(store);
    struct known **place = revision_take(store, reading->revision, begun_ns) && term != NULL ? known_place(store, term) : NULL;
    if (place != NULL && *place == NULL) {
        *place = mem_alloc(sizeof(**place));
        **place = (struct known){ .term = *term, .record = reading->record != NULL ? kms_record_ref(reading->record) : NULL };
        store->known_count++;
    }
    (void)pthread_mutex_unlock(&store->lock);
}

/* Deleting an account changes the revision of the identities, so the answer can be kept as long as the record. */
static bool key_account_read(struct service_context *process, struct kms_record *key, struct kms_fault *fault)
{
    const char *account = kms_text(key->json, "account");
    if (strcmp(account, ACCOUNT_ROOT) == 0) {
        return true;
    }
    char canonical_id[CANONICAL_ID_BYTES + 1];
    account_canonical_id(slice_str(account), canonical_id);
    const struct identity_term owner = identity_term_owner(slice_str(canonical_id));
    const struct meta_query query = { .type = META_QRY_IDENTITY_FIND, .ids = slice_of(&owner, sizeof(owner)) };
    struct error e = ERROR_INIT;
    META_CALL(call);
    const enum errc rc = meta_call_query(process, &call, &query, &e);
    key->is_orphaned = rc == ERRC_OK && call.op.identity_find.found.count == 0;
    return rc == ERRC_OK || metadata_fail(fault, &e);
}

/* Without an index there is none of ours: the first write builds it. */
static bool record_read(struct kms_store *store, const char *name, struct reading *ret, struct kms_fault *fault)
{
    struct service_context *process = store->process;
    const struct identity_term term = term_of(name != NULL ? name : "");
    const struct meta_query query = { .type = META_QRY_IDENTITY_FIND, .ids = slice_of(&term, name != NULL ? sizeof(term) : 0) };
    const uint64_t begun_ns = env_now_ns(process->env);
    struct error e = ERROR_INIT;
    META_CALL(call);
    const enum errc rc = meta_call_query(process, &call, &query, &e);
    bool ok = rc == ERRC_OK || (rc == ERRC_FORMAT ? kms_fail_early(fault) : metadata_fail(fault, &e));
    *ret = (struct reading){ .revision = ok ? call.op.identity_find.revision : 0, .is_indexed = ok && call.op.identity_find.is_indexed };
    if (ok && name != NULL && call.op.identity_find.found.count > 0) {
        ret->record = kms_record_open(store->key, slice_str(name), call.op.identity_find.found.identities[0].record, true);
        ok = ret->record != NULL || kms_fail(fault, KMS_UNAVAILABLE, "The record %s cannot be read.", name);
    }
    if (ret->record != NULL && slice_starts(slice_str(ret->record->name), slice_str(KMS_KEY_RECORDS)) &&
        !key_account_read(process, ret->record, fault)) {
        kms_record_unref(ret->record);
        ret->record = NULL;
        ok = false;
    }
    if (ok) {
        reading_keep(store, name != NULL ? &term : NULL, ret, begun_ns);
    }
    return ok;
}

static void renewal_run(struct task *task)
{
    struct kms_store *store = container_of(task, struct kms_store, renewal);
    struct kms_fault fault;
    struct reading reading;
    (void)record_read(store, NULL, &reading, &fault); /* who comes when the lease is over asks, and is told */
    leased_cache_read_end(&store->cache);
}

static bool known_get(struct kms_store *store, const char *name, struct kms_record **ret_record)
{
    const struct identity_term term = term_of(name);
    const uint64_t now_ns = env_now_ns(store->process->env);
    store_lock(store);
    const enum leased_state lease = leased_cache_state(&store->cache, now_ns);
    const struct known *known = lease != LEASED_EXPIRED ? *known_place(store, &term) : NULL;
    *ret_record = known != NULL && known->record != NULL ? kms_record_ref(known->record) : NULL;
    (void)pthread_mutex_unlock(&store->lock);
    if (known != NULL && lease == LEASED_AGING && leased_cache_read_begin(&store->cache)) {
        kms_store_post(store, &store->renewal);
    }
    return known != NULL;
}

enum kms_got kms_store_get(struct kms_store *store, const char *name, enum kms_how how, struct kms_record **ret_record,
                           struct kms_fault *fault)
{
    struct reading reading;
    if (how != KMS_FRESH && known_get(store, name, ret_record)) {
        return KMS_GOT;
    }
    if (how == KMS_KNOWN) {
        return KMS_MUST_WAIT;
    }
    const bool ok = record_read(store, name, &reading, fault);
    *ret_record = reading.record;
    return ok ? KMS_GOT : KMS_FAILED;
}

bool kms_store_walk(struct kms_store *store, const char *prefix, const char *after, bool (*visit)(void *data, struct kms_record *record),
                    void *data, struct kms_fault *fault)
{
    return kms_store_walk_term(store, NULL, prefix, after, visit, data, fault);
}

/* A record that cannot be read is passed over. */
bool kms_store_walk_term(struct kms_store *store, const struct identity_term *term, const char *prefix, const char *after,
                         bool (*visit)(void *data, struct kms_record *record), void *data, struct kms_fault *fault)
{
    struct error e = ERROR_INIT;
    char *first = mem_format("%s%s", prefix, after != NULL ? after : "");
    META_PAGES(pages, .type = term != NULL ? META_QRY_IDENTITY_WALK : META_QRY_IDENTITIES, .name = slice_str(first),
               .ids = slice_of(term, term != NULL ? sizeof(*term) : 0), .want_body = term != NULL);
    const struct meta_identities_reply *page = &pages.call.op.identities;
    for (bool goes_on = true; goes_on && meta_pages_next(store->process, &pages, &e);) {
        (void)atomic_fetch_add(&store->listed_count, page->count);
        for (uint32_t i = 0; goes_on && i < page->count; i++) {
            const struct meta_identity *row = &page->identities[i];
            goes_on = slice_starts(row->access_key, slice_str(prefix));
            struct kms_record *record = goes_on ? kms_record_open(store->key, row->access_key, row->record, false) : NULL;
            goes_on = goes_on && (record == NULL || visit(data, record));
            kms_record_unref(record);
        }
    }
    mem_free(first);
    return pages.status == ERRC_OK || metadata_fail(fault, &e);
}

uint64_t kms_store_listed_count(struct kms_store *store)
{
    return atomic_load(&store->listed_count);
}

struct kms_record *kms_store_open(struct kms_store *store, struct slice name, struct slice box)
{
    return kms_record_open(store->key, name, box, false);
}

bool kms_store_level_check(struct kms_store *store, struct kms_fault *fault)
{
    struct error e = ERROR_INIT;
    unsigned level = 0;
    if (meta_level_read(store->process, &level, &e) != ERRC_OK) {
        return metadata_fail(fault, &e);
    }
    return level >= META_SEAL_LEVEL || kms_fail_early(fault);
}

/* ---- writing ---- */

static bool outcome_take(uint8_t outcome, bool *ret_again, struct kms_fault *fault)
{
    *ret_again = outcome == META_STALE;
    return outcome == META_OK || outcome == META_STALE ||
           (site_refusal_text(outcome) != NULL
                ? kms_fail(fault, KMS_UNSUPPORTED, "%s", site_refusal_text(outcome))
                : kms_fail(fault, KMS_UNAVAILABLE, "The metadata service refused the change: outcome %u.", outcome));
}

static bool record_write(struct kms_store *store, struct kms_change *change, uint64_t revision, bool *ret_again)
{
    struct service_context *process = store->process;
    const uint64_t begun_ns = env_now_ns(process->env);
    struct identity_terms terms;
    struct error e = ERROR_INIT;
    struct enc box = ENC_INIT;
    uint8_t outcome = META_OK;
    if (!change->remove) {
        kms_record_seal(store->key, change->name, change->json, enc_slice(&change->secret), &box);
    }
    struct meta_command command = users_write_command(process, slice_str(change->name), enc_slice(&box), &terms);
    command.identity_set.check = true;
    command.identity_set.revision = revision;
    const enum errc rc = meta_call_outcome(process, &command, &outcome, &e);
    if (rc == ERRC_OK && outcome == META_OK) {
        reading_keep(store, NULL, &(struct reading){ .revision = revision + 1 }, begun_ns);
    }
    if (rc == ERRC_OK && outcome == META_OK && !change->is_restore) {
        key_copies_write(process, &(struct key_copy){ slice_str(change->name), revision + 1, enc_slice(&box) });
    }
    enc_free(&box);
    return rc == ERRC_OK ? outcome_take(outcome, ret_again, change->fault) : metadata_fail(change->fault, &e);
}

static bool index_build(struct service_context *process, uint64_t revision, bool *ret_again, struct kms_fault *fault)
{
    struct error e = ERROR_INIT;
    uint8_t outcome = META_OK;
    if (key_use_begin(process, &e) != ERRC_OK || users_index_build(process, revision, &outcome, &e) != ERRC_OK) {
        return metadata_fail(fault, &e);
    }
    return outcome_take(outcome == META_OK ? META_STALE : outcome, ret_again, fault);
}

static bool attempt(struct kms_store *store, struct kms_change *change, bool *ret_again)
{
    struct reading reading;
    *ret_again = false;
    if (!record_read(store, change->name, &reading, change->fault)) {
        return false;
    }
    if (!reading.is_indexed) {
        return index_build(store->process, reading.revision, ret_again, change->fault);
    }
    ASSERT(change->secret.len == 0); /* material of an earlier attempt must not get into this record */
    change->before = reading.record;
    change->json = reading.record != NULL ? json_deep_copy(reading.record->json) : json_object();
    change->remove = change->same = change->only_adds = false;
    if (reading.record != NULL) {
        kms_record_secret(reading.record, &change->secret);
    }
    const bool ok = change->decide(change) && (change->same || record_write(store, change, reading.revision, ret_again));
    json_decref(change->json);
    secret_enc_free(&change->secret);
    kms_record_unref(reading.record);
    return ok;
}

bool kms_change_make(struct kms_store *store, struct kms_change *change)
{
    struct service_context *process = store->process;
    bool ok = kms_store_level_check(store, change->fault) && (change->is_restore || key_restore_permits_changes(process, change->fault));
    bool again = true;
    for (unsigned i = 0; ok && again && i < ATTEMPTS_MAX; i++) {
        (void)pthread_mutex_lock(&process->identities_lock);
        ok = attempt(store, change, &again);
        (void)pthread_mutex_unlock(&process->identities_lock);
    }
    /* Also where nothing was written: who has made it so may still be waiting. */
    change->wait_ms = ok && process->is_cluster && !change->only_adds ? leased_cache_wait_ms(KMS_LEASE_MS) : 0;
    return ok && (!again || kms_fail(change->fault, KMS_UNAVAILABLE, "Keys or users are being changed concurrently: try again."));
}

static bool terms_write(struct service_context *process, const char *name, bool *ret_again, struct kms_fault *fault)
{
    const struct identity_term term = term_of(name);
    const struct meta_query query = { .type = META_QRY_IDENTITY_FIND, .ids = slice_of(&term, sizeof(term)) };
    struct error e = ERROR_INIT;
    META_CALL(call);
    uint8_t outcome = META_OK;
    enum errc rc = meta_call_query(process, &call, &query, &e);
    if (rc == ERRC_OK && call.op.identity_find.found.count > 0) {
        rc = users_record_index(process, &call.op.identity_find.found.identities[0], call.op.identity_find.revision, &outcome, &e);
    }
    return rc == ERRC_OK ? outcome_take(outcome, ret_again, fault) : metadata_fail(fault, &e);
}

bool kms_store_terms_renew(struct kms_store *store, const char *name, struct kms_fault *fault)
{
    bool again = true;
    for (unsigned i = 0; again && i < ATTEMPTS_MAX; i++) {
        if (!terms_write(store->process, name, &again, fault)) {
            return false;
        }
    }
    return !again || kms_fail(fault, KMS_UNAVAILABLE, "Keys or users are changing too often: try again.");
}

/* ---- life ---- */

void kms_store_post(struct kms_store *store, struct task *task)
{
    struct env *env = store->process->env;
    store_lock(store);
    ASSERT(store->state != STORE_DRAINED);
    if (store->state == STORE_IDLE) {
        store->threads = env->vt->executor_create(env, "keys", THREADS);
        store->state = STORE_RUNNING;
    }
    struct executor *threads = store->threads;
    (void)pthread_mutex_unlock(&store->lock);
    executor_post(threads, task);
}

struct kms_store *kms_store_create(struct service_context *process)
{
    struct kms_store *store = mem_zalloc(sizeof(*store));
    store->process = process;
    store->cache.lease_ms = KMS_LEASE_MS;
    store->key = locked_memory_create(SEALED_BOX_KEY_BYTES);
    store->renewal.run = renewal_run;
    identity_record_key(process->credentials, store->key);
    (void)pthread_mutex_init(&store->lock, NULL);
    return store;
}

void kms_store_drain(struct kms_store *store)
{
    if (store->threads != NULL) {
        executor_destroy(store->threads);
    }
    store_lock(store);
    store->threads = NULL;
    store->state = STORE_DRAINED;
    (void)pthread_mutex_unlock(&store->lock);
}

void kms_store_destroy(struct kms_store *store)
{
    ASSERT(store->state == STORE_DRAINED);
    all_forget(store);
    ASSERT(store->known_count == 0);
    locked_memory_destroy(store->key, SEALED_BOX_KEY_BYTES);
    (void)pthread_mutex_destroy(&store->lock);
    mem_free(store);
}
