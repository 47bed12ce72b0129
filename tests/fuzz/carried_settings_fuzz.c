/* Fuzz target: a source's answer for each bucket setting, and the notes in a migration's record. */
#include "features/migration/buckets/carried_settings.h"
#include "features/migration/buckets/held_rules.h"
#include "features/migration/buckets/migration_notes.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct principal *nobody_find(void *data, struct slice name)
{
    (void)data;
    (void)name;
    return NULL;
}

static bool key_is_usable(void *data, struct slice key_id)
{
    (void)data;
    return key_id.len % 2 == 0;
}

/* No rule is enabled, and those that were can be enabled again. */
static void lifecycle_check(struct slice stored, struct slice held)
{
    static const char enabled[] = "<Status>Enabled";
    struct enc restored = ENC_INIT;
    if (memmem(stored.data, stored.len, enabled, sizeof(enabled) - 1) != NULL ||
        held_rules_enable(stored, held, &restored) != (held.len > 0)) {
        abort();
    }
    enc_free(&restored);
}

static void setting_try(const char *name, const json_t *found)
{
    static const struct target_list targets;
    const struct carry_scope scope = {
        .bucket = slice_str("photos"), .events.targets = &targets, .principal_find = nobody_find, .key_is_usable = key_is_usable
    };
    struct carried_settings settings;
    struct error e = ERROR_INIT;
    const enum errc rc = carried_settings_make(found, &scope, &settings, &e);
    /* Every MinIO bucket gets a note about its listing, which says nothing about this setting. */
    const size_t note_count = json_is_true(json_object_get(found, "is_minio")) ? 1 : 0;
    const bool is_silent = rc == ERRC_OK && settings.document_count == 0 && json_array_size(settings.problems) <= note_count;
    if (is_silent && strcmp(name, "policy") == 0) {
        abort();
    }
    if (settings.document_count > 0 && settings.documents[0].kind == META_DOC_LIFECYCLE) {
        lifecycle_check(settings.documents[0].value, settings.held_rules);
    }
    carried_settings_end(&settings);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct migration_notes notes;
    if (migration_notes_decode(slice_of(data, size), &notes) == ERRC_OK && notes.held_rules.len + notes.left_out.len >= size) {
        abort();
    }
    for (const struct setting_kind *kind = setting_kinds; kind->name != NULL; kind++) {
        json_t *found = json_pack("{s:{s:s%},s:b}", kind->name, "text", (const char *)data, size, "is_minio", size % 2 == 0);
        if (found != NULL) {
            setting_try(kind->name, found);
        }
        json_decref(found);
    }
    return 0;
}
