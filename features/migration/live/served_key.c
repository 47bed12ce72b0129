#include "features/migration/live/served_key.h"

#include "features/migration/buckets/migration_notes.h"
#include "features/migration/copy/expected_keys.h"
#include "features/migration/source/source_answer.h"

#define HIGH_CHARACTER "\xf4\x8f\xbf\xbd" /* U+10FFFD */

/* A valid text that sorts shortly before the key. */
static void marker_before(struct slice key, struct enc *marker)
{
    size_t last = key.len - 1;
    while (last > 0 && (key.data[last] & 0xc0) == 0x80) {
        last--;
    }
    enc_raw(marker, key.data, last);
    if (key.data[last] > ' ' && key.data[last] <= '~') {
        enc_format(marker, "%c" HIGH_CHARACTER, key.data[last] - 1);
    }
}

/* Without a prefix, as the copy lists it: under one, MinIO shows some keys that it otherwise hides. */
static bool is_listed(const struct live_step *step, struct slice key)
{
    REMOTE_SCRATCH(arena);
    struct remote_page page;
    struct enc marker = ENC_INIT;
    marker_before(key, &marker);
    const struct remote_listing listing = { .bucket = step->migration.source_bucket, .versions = true, .after_key = enc_slice(&marker) };
    const enum errc rc = source_list(step->source, &listing, &arena, &page, NULL);
    enc_free(&marker);
    for (uint32_t i = 0; rc == ERRC_OK && i < page.count; i++) {
        if (slice_equal(page.entries[i].key, key)) {
            return true;
        }
    }
    return false;
}

/* Only a verification that begins later is sure to see a key that is listed now. The step's own record is too old to tell. */
static bool is_verification_ahead(const struct live_step *step)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = step->bucket_id, .from = META_DOC_BIT(META_DOC_MIGRATION) };
    META_CALL(call);
    const struct meta_documents_reply *reply = &call.op.documents;
    if (meta_call_query(step->lane->process, &call, &query, NULL) != ERRC_OK || reply->outcome != META_OK || reply->count == 0) {
        return false;
    }
    struct meta_migration migration;
    struct migration_notes notes;
    return meta_migration_decode(reply->documents[0].value, &migration) == ERRC_OK &&
           migration_notes_decode(migration.detail, &notes) == ERRC_OK && notes.verify_job <= notes.copy_job;
}

enum errc served_key_record(const struct live_step *step, struct slice key, struct error *e)
{
    struct error cause = ERROR_INIT;
    const enum errc rc = expected_keys_add(step->lane->process, step->bucket_id, key, &cause);
    /* Full disks must not stop all reads, since those are what a migration that does not fit still offers. */
    if (rc == ERRC_OK || (rc == ERRC_NO_SPACE && is_listed(step, key) && is_verification_ahead(step))) {
        return ERRC_OK;
    }
    return rc == ERRC_CANCELED ? ERRC_CONFLICT : error_set(e, ERRC_UNAVAILABLE, "%s", cause.text);
}
