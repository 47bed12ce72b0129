#include "features/kms/key_restore.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/kms/external/service_http.h"
#include "features/kms/kms_key.h"
#include "features/kms/kms_parts.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "features/service/service_context.h"

#define REPORTED_KEYS_MAX 1000 /* the log names all of them */

struct restored_record {
    const struct kms_record *copy; /* NULL: none is newer than the backup */
    bool was_destroyed;
    bool keeps_deletion;
    const char *outcome;
};

bool key_restore_is_pending(const json_t *state)
{
    return json_is_true(json_object_get(state, "pending"));
}

bool key_restore_is_of_fork(const json_t *state)
{
    return json_is_true(json_object_get(state, "is_fork"));
}

bool key_restore_permits_changes(struct service_context *process, struct kms_fault *fault)
{
    struct error e = ERROR_INIT;
    json_t *state = json_setting_get(process, SETTING_RESTORED_KEYS, &e);
    if (state == NULL) {
        return kms_fail(fault, KMS_UNAVAILABLE, "The metadata service does not answer: %s", e.text);
    }
    bool is_pending = key_restore_is_pending(state);
    json_decref(state);
    return !is_pending || kms_fail(fault, KMS_UNAVAILABLE,
                                   "Keys cannot be changed until the restore has read their copies from every disk: "
                                   "see 'cairn status'.");
}

static bool has_prefix(const char *name, const char *prefix)
{
    return slice_starts(slice_str(name), slice_str(prefix));
}

static bool record_decide(struct kms_change *change)
{
    struct restored_record *restored = change->data;
    const struct kms_record *before = change->before;
    bool is_key = has_prefix(change->name, KMS_KEY_RECORDS);
    bool would_lose_versions = is_key && restored->copy != NULL && before != NULL && restored->copy->secret_bytes < before->secret_bytes;
    if (restored->copy != NULL && !would_lose_versions) {
        json_decref(change->json);
        change->json = json_deep_copy(restored->copy->json);
        secret_enc_free(&change->secret);
        kms_record_secret(restored->copy, &change->secret);
        restored->outcome = before == NULL ? "recovered: it was created after the backup" : "updated: it was changed after the backup";
    } else if (before == NULL) {
        change->same = true;
        return true;
    }
    if (is_key && (restored->was_destroyed || (!restored->keeps_deletion && kms_key_is(change->json, KEY_STATE_PENDING)))) {
        (void)json_object_set_new(change->json, "state", json_string(KEY_STATE_DISABLED));
        (void)json_object_del(change->json, "deletion_from");
        (void)json_object_del(change->json, "deletion_days");
        restored->outcome = restored->was_destroyed ? "disabled: it was destroyed after the backup; schedule its deletion again"
                                                    : "disabled: it was pending deletion; schedule that again if you still want it";
    }
    change->remove = restored->was_destroyed && has_prefix(change->name, KMS_ALIAS_RECORDS);
    change->same = !change->remove && before != NULL && json_equal(before->json, change->json) != 0;
    return true;
}

/* copy: NULL if no disk has one. */
static enum errc record_restore(struct kms *kms, json_t *state, const char *name, const struct key_copy *copy, bool is_known,
                                struct error *e)
{
    bool is_newer = copy != NULL && (key_restore_is_of_fork(state) ? !is_known : copy->revision > kms_number(state, "revision"));
    struct kms_record *opened = is_newer && copy->record.len > 0 ? kms_store_open(kms->store, copy->name, copy->record) : NULL;
    struct restored_record restored = { .copy = opened, .was_destroyed = is_newer && copy->record.len == 0 };
    restored.keeps_deletion = json_is_true(json_object_get(state, "keeps_deletions"));
    struct kms_fault fault;
    struct kms_change change = { .name = name, .decide = record_decide, .data = &restored, .fault = &fault, .is_restore = true };
    bool is_done = kms_change_make(kms->store, &change);
    kms_record_unref(opened);
    if (!is_done) { /* a standby site refuses every change, and gets its keys from the primary */
        return fault.trouble == KMS_UNSUPPORTED ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "restoring %s: %s", name, fault.message);
    }
    json_t *report = json_object_get(state, "keys");
    const char *id = name + strlen(KMS_KEY_RECORDS);
    if (has_prefix(name, KMS_KEY_RECORDS) && (!change.same || (restored.outcome != NULL && restored.was_destroyed))) {
        LOG_WARN(log_event("kms_key_restored"), log_text("key", id), log_text("note", restored.outcome));
        if (json_object_size(report) < REPORTED_KEYS_MAX) {
            (void)json_object_set_new(report, id, json_string(restored.outcome));
        }
    }
    return ERRC_OK;
}

static enum errc materials_merge(struct kms *kms, const struct key_copy *copy, struct error *e)
{
    struct kms_record *opened = kms_store_open(kms->store, copy->name, copy->record);
    if (opened == NULL) {
        return ERRC_OK;
    }
    struct enc materials = ENC_INIT;
    struct kms_fault fault;
    const char *name = (const char *)copy->name.data;
    kms_record_secret(opened, &materials);
    const bool is_done =
        kms_key_merge(kms, (struct kms_change){ .name = name, .fault = &fault, .is_restore = true }, enc_slice(&materials));
    secret_enc_free(&materials);
    kms_record_unref(opened);
    return is_done || fault.trouble == KMS_UNSUPPORTED ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "restoring %s: %s", name, fault.message);
}

enum errc key_restore_merge(struct kms *kms, const struct key_copy_set *records, const struct key_copy_set *copies, struct error *e)
{
    FOR_EACH_OF (copy, copies->copies, copies->count) {
        const struct key_copy *current = key_copy_set_find(records, copy->name);
        const bool differs = current != NULL && copy->record.len > 0 && !slice_equal(current->record, copy->record);
        if (differs && slice_starts(copy->name, slice_str(KMS_KEY_RECORDS)) && materials_merge(kms, copy, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

enum errc key_restore_run(struct kms *kms, json_t *state, const struct key_copy_set *records, const struct key_copy_set *copies,
                          const uint64_t *final_revision, struct error *e)
{
    json_t *before = json_deep_copy(state);
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < copies->count; i++) {
        if (slice_starts(copies->copies[i].name, slice_str(KMS_RECORDS))) {
            const struct key_copy *copy = &copies->copies[i];
            rc = record_restore(kms, state, (const char *)copy->name.data, copy, key_copy_set_find(records, copy->name) != NULL, e);
        }
    }
    for (size_t i = 0; rc == ERRC_OK && i < records->count && final_revision != NULL; i++) {
        if (key_copy_set_find(copies, records->copies[i].name) == NULL) {
            rc = record_restore(kms, state, (const char *)records->copies[i].name.data, NULL, true, e);
        }
    }
    if (rc == ERRC_OK && final_revision != NULL) {
        (void)json_object_set_new(state, "pending", json_false());
        json_number_set(state, "revision", *final_revision);
    }
    if (rc == ERRC_OK && json_equal(before, state) == 0) {
        rc = json_setting_put(kms->process, SETTING_RESTORED_KEYS, json_incref(state), e);
    }
    json_decref(before);
    return rc;
}
