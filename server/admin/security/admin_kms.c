/* The state of the KMS, the cluster key, and key services outside. */
#include "server/admin/security/admin_kms.h"

#include "features/identity/store/users_change.h"
#include "features/kms/cluster_key.h"
#include "features/kms/external/service_client.h"
#include "features/kms/kms_find.h"
#include "features/kms/kms_keeper.h"
#include "features/service/json_set.h"
#include "server/admin/buckets/outbound_settings.h"
#include "server/server.h"

#define NAME_BYTES_MAX 40
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."
#define KEYS_TRIED_MAX  20

unsigned admin_kms_fail(const struct kms_fault *fault, struct error *e)
{
    if (fault->trouble == KMS_POLICY_CHANGED) {
        return server_fail(e, 412, fault->message);
    }
    return fault->trouble == KMS_FINE ? 200
                                      : server_fail(e, http_status_of_refusal(kms_trouble_names(fault->trouble)->code), fault->message);
}

/* ---- the status ---- */

json_t *admin_kms_services_failing(struct server *server)
{
    json_t *rows = service_links_failing(kms_of(&server->context)->links), *row;
    size_t index;
    json_array_foreach(rows, index, row) {
        (void)json_object_set_new(row, "failing_since", identity_time_json(kms_number(row, "since_ms")));
        (void)json_object_del(row, "since_ms");
    }
    return rows;
}

static json_t *service_json(const json_t *service)
{
    return json_pack("{s:s,s:s,s:o}", "name", kms_text(service, "name"), "kind", kms_text(service, "kind"), "settings",
                     json_deep_copy(json_object_get(service, "settings")));
}

struct tally {
    json_t *services, *failing;
    json_t *keys_of; /* a count for the name of each service */
    uint64_t enabled, disabled, pending;
};

/* Keys come before services. */
static bool record_count(void *data, struct kms_record *record)
{
    struct tally *tally = data;
    const json_t *json = record->json;
    if (slice_starts(slice_str(record->name), slice_str(KMS_KEY_RECORDS))) {
        (*(kms_key_is(json, KEY_STATE_ENABLED) ? &tally->enabled : kms_key_is(json, KEY_STATE_PENDING) ? &tally->pending : &tally->disabled))++;
        json_number_set(tally->keys_of, kms_text(json, "service"), kms_number(tally->keys_of, kms_text(json, "service")) + 1);
    } else if (slice_starts(slice_str(record->name), slice_str(KMS_SERVICE_RECORDS))) {
        json_t *row = service_json(json), *failing;
        size_t index;
        json_number_set(row, "keys", kms_number(tally->keys_of, kms_text(json, "name")));
        (void)json_object_update_new(row, json_pack("{s:n,s:n}", "failing_since", "error"));
        json_array_foreach(tally->failing, index, failing) {
            if (strcmp(kms_text(failing, "name"), kms_text(json, "name")) == 0) {
                (void)json_object_update(row, failing);
            }
        }
        (void)json_array_append_new(tally->services, row);
    }
    return true;
}

unsigned admin_kms_status(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct kms_fault fault = { .trouble = KMS_FINE };
    uint64_t generation = 0;
    if (cluster_key_generation(&server->context, &generation, e) != ERRC_OK) {
        return 503;
    }
    struct tally tally = { .services = json_array(), .failing = admin_kms_services_failing(server), .keys_of = json_object() };
    (void)kms_store_walk(kms_of(&server->context)->store, KMS_RECORDS, NULL, record_count, &tally, &fault);
    *ret_json = json_pack("{s:{s:I},s:{s:I,s:I,s:I},s:o}", "cluster_key", "generation", (json_int_t)generation, "keys", "enabled",
                          (json_int_t)tally.enabled, "disabled", (json_int_t)tally.disabled, "pending_deletion", (json_int_t)tally.pending,
                          "services", tally.services);
    json_decref(tally.failing);
    json_decref(tally.keys_of);
    return admin_kms_fail(&fault, e);
}

/* The caller waits, not this thread, which the map needs. */
unsigned admin_kms_cluster_key_rotate(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct kms_fault fault;
    uint64_t generation = 0;
    if (!kms_store_level_check(kms_of(query->process)->store, &fault)) {
        return admin_kms_fail(&fault, e);
    }
    if (cluster_key_generation(query->process, &generation, e) != ERRC_OK ||
        cluster_key_generation_put(query->process, generation + 1, e) != ERRC_OK) {
        return 503;
    }
    *ret_json =
        json_pack("{s:I,s:i}", "generation", (json_int_t)generation + 1, "in_force_in_ms", (int)leased_cache_wait_ms(CLUSTER_KEY_LEASE_MS));
    return 200;
}

/* ---- services ---- */

static bool name_check(const char *name, struct kms_fault *fault)
{
    return (*name != '\0' && strlen(name) <= NAME_BYTES_MAX && name[strspn(name, NAME_CHARACTERS)] == '\0') ||
           kms_fail(fault, KMS_INVALID, "a key service name must have 1 to %d characters from a-z, 0-9, '-', '_' and '.'", NAME_BYTES_MAX);
}

static bool absence_tell(const char *name, struct kms_fault *fault)
{
    return kms_fail(fault, KMS_NOT_FOUND, "there is no key service '%s': see 'cairn kms service list'", name);
}

bool admin_kms_service_get(struct kms *kms, const char *name, struct kms_record **ret_service, struct kms_fault *fault)
{
    char record[KMS_RECORD_NAME_BYTES];
    kms_service_record_name(name, record);
    return name_check(name, fault) && kms_store_get(kms->store, record, KMS_FRESH, ret_service, fault) == KMS_GOT &&
           (*ret_service != NULL || absence_tell(name, fault));
}

struct service_edit {
    const struct admin_query *query;
    const char *name;
    json_t **ret_json;
    size_t count;
    json_t *remote_keys; /* an object: each once */
};

static bool one_count(void *data, struct kms_record *record)
{
    (void)record;
    ((struct service_edit *)data)->count++;
    return true;
}

static bool user_see(void *data, struct kms_record *key)
{
    struct service_edit *edit = data;
    if (strcmp(kms_text(key->json, "service"), edit->name) == 0) {
        edit->count++;
        if (edit->remote_keys != NULL && json_object_size(edit->remote_keys) < KEYS_TRIED_MAX) {
            (void)json_object_set_new(edit->remote_keys, kms_text(key->json, "remote_key"), json_null());
        }
    }
    return true;
}

static bool add_decide(struct kms_change *change)
{
    struct service_edit *edit = change->data;
    struct kms *kms = kms_of(edit->query->process);
    const char *kind = identity_body_text(edit->query, "kind");
    char id[KMS_ID_TEXT_BYTES];
    uint8_t random[KMS_ID_BYTES];
    edit->count = 0;
    if (change->before != NULL &&
        (!json_is_true(json_object_get(edit->query->body, "replace")) || strcmp(kms_text(change->json, "kind"), kind) != 0)) {
        return kms_fail(change->fault, KMS_EXISTS,
                        "a key service with this name already exists: --replace changes its settings, but not its kind");
    }
    if (!kms_store_walk(kms->store, KMS_SERVICE_RECORDS, NULL, one_count, edit, change->fault)) {
        return false;
    }
    if (change->before == NULL && edit->count >= KMS_SERVICES_MAX) {
        return kms_fail(change->fault, KMS_TOO_MANY, "there are %d key services already: remove one", KMS_SERVICES_MAX);
    }
    kms_id_make(kms->process->env, random);
    kms_id_text(random, id);
    (void)json_object_update_new(change->json, json_pack("{s:s,s:s}", "name", edit->name, "id", id));
    enc_reset(&change->secret);
    change->only_adds = change->before == NULL;
    const bool ok =
        service_settings_take(kind, json_object_get(edit->query->body, "settings"), change->json, &change->secret, change->fault);
    json_decref(*edit->ret_json);
    *edit->ret_json = service_json(change->json);
    return ok;
}

static bool remove_decide(struct kms_change *change)
{
    struct service_edit *edit = change->data;
    edit->count = 0;
    change->remove = true;
    json_decref(*edit->ret_json);
    *edit->ret_json = service_json(change->json);
    return (change->before != NULL || absence_tell(edit->name, change->fault)) &&
           kms_store_walk(kms_of(edit->query->process)->store, KMS_KEY_RECORDS, NULL, user_see, edit, change->fault) &&
           (edit->count == 0 || kms_fail(change->fault, KMS_EXISTS,
                                         "keys need this service until they are destroyed (%zu): see 'cairn kms key list'", edit->count));
}

static unsigned service_change(const struct admin_query *query, bool (*decide)(struct kms_change *change), json_t **ret_json,
                               struct error *e)
{
    struct kms *kms = kms_of(query->process);
    struct service_edit edit = { .query = query, .name = identity_body_text(query, "name"), .ret_json = ret_json };
    struct kms_fault fault = { .trouble = KMS_FINE };
    char record[KMS_RECORD_NAME_BYTES];
    struct kms_change change = { .name = record, .decide = decide, .data = &edit, .fault = &fault };
    *ret_json = NULL;
    kms_service_record_name(edit.name, record);
    if (name_check(edit.name, &fault) && kms_change_make(kms->store, &change)) {
        kms_keeper_services_watch(kms);
        admin_delay(query, change.wait_ms);
    }
    return admin_kms_fail(&fault, e);
}

unsigned admin_kms_service_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = outbound_settings_check(query, e);
    return status == 200 ? service_change(query, add_decide, ret_json, e) : status;
}

unsigned admin_kms_service_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return service_change(query, remove_decide, ret_json, e);
}

/* A service that hangs is waited for once. */
static void keys_try(struct kms *kms, struct kms_record *service, json_t *remote_keys, json_t *rows)
{
    const uint64_t until_ns = env_now_ns(kms->process->env) + SERVICE_CALL_MS * UINT64_C(1000000);
    for (void *at = json_object_iter(remote_keys); at != NULL && env_now_ns(kms->process->env) < until_ns;
         at = json_object_iter_next(remote_keys, at)) {
        struct kms_fault fault;
        const bool works = service_links_try(kms->links, service, json_object_iter_key(at), &fault);
        (void)json_array_append_new(rows, json_pack("{s:s,s:s?}", "remote_key", json_object_iter_key(at), "error", works ? NULL : fault.message));
    }
}

unsigned admin_kms_service_test(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct kms *kms = kms_of(query->process);
    struct service_edit edit = { .name = identity_body_text(query, "name"), .remote_keys = json_object() };
    struct kms_fault fault = { .trouble = KMS_FINE }, of_service;
    struct kms_record *service = NULL;
    if (admin_kms_service_get(kms, edit.name, &service, &fault) &&
        kms_store_walk(kms->store, KMS_KEY_RECORDS, NULL, user_see, &edit, &fault)) {
        const bool answers = service_links_try(kms->links, service, NULL, &of_service);
        *ret_json = json_pack("{s:s,s:s?,s:[]}", "name", edit.name, "error", answers ? NULL : of_service.message, "keys");
        keys_try(kms, service, answers ? edit.remote_keys : NULL, json_object_get(*ret_json, "keys"));
    }
    json_decref(edit.remote_keys);
    kms_record_unref(service);
    return admin_kms_fail(&fault, e);
}
