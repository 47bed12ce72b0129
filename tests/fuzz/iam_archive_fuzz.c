/*
 * Any bytes as MinIO's archive, and their lines as the files in one, which gets past the checksums. Whatever is accepted is imported into
 * a set in memory. The import must do what the plan said, write only records that can be read, and find nothing to do a second time.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/typed_text.h"
#include "common/base/zip_writer.h"
#include "features/migration/users/import_run.h"

#define NOW_MS UINT64_C(1800000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct pass {
    struct import_options options;
    struct identity_set *set;
    json_t *actions;
    size_t write_count;
};

static void record_write(struct identity_set *set, struct identity *record)
{
    static const uint8_t key[SEALED_BOX_KEY_BYTES] = { 1 }, nonce[SEALED_BOX_NONCE_BYTES] = { 2 };
    char name[IDENTITY_RECORD_NAME_BYTES];
    struct enc sealed = ENC_INIT;
    ASSERT(identity_set_find(set, record->kind, record->name) == NULL);
    record->id = slice_str("AIDA");
    identity_record_name(record->kind, record->name, name);
    ASSERT(identity_record_seal(record, key, nonce, &sealed) == ERRC_OK);
    struct identity_entry *entry = identity_entry_open(slice_str(name), enc_slice(&sealed), key);
    ASSERT(entry != NULL && !entry->is_unreadable);
    identity_set_add(set, entry, NULL);
    identity_entry_unref(entry);
    enc_free(&sealed);
}

static bool on_step(void *data, import_decide *decide, const char *name)
{
    struct pass *pass = data;
    struct import_step step;
    import_step_init(&step, &pass->options, pass->set, NOW_MS);
    step.level = LEVEL_MINIO_TOOLS;
    decide(&step, name);
    ASSERT(json_array_size(step.items) > 0);
    for (size_t i = 0; i < json_array_size(step.items); i++) {
        (void)json_array_append(pass->actions, json_object_get(json_array_get(step.items, i), "action"));
    }
    pass->write_count += step.writes;
    if (step.writes && !pass->options.is_dry_run) {
        record_write(pass->set, &step.record);
    }
    import_step_done(&step);
    return true;
}

static struct pass pass_run(const struct iam_archive *archive, struct identity_set *set, bool is_dry_run)
{
    struct pass pass = { { archive, slice_str(ACCOUNT_ROOT), "root-key", "minio-root", is_dry_run }, set, json_array(), 0 };
    size_t position = 0;
    ASSERT(import_run_walk(archive, &position, on_step, &pass));
    return pass;
}

static void import_check(const struct iam_archive *archive)
{
    struct principal *root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    struct identity_set *set = identity_set_create(&(struct identity_set_config){ .root = root });
    identity_set_advance(set, 1, NULL);
    identity_set_make_whole(set);
    const struct pass plan = pass_run(archive, set, true), import = pass_run(archive, set, false), again = pass_run(archive, set, true);
    ASSERT(json_equal(plan.actions, import.actions));
    ASSERT(again.write_count == 0);
    json_decref(plan.actions);
    json_decref(import.actions);
    json_decref(again.actions);
    identity_set_destroy(set);
    principal_unref(root);
}

static void archive_check(struct slice zip)
{
    struct iam_archive archive;
    struct error e = ERROR_INIT;
    if (iam_archive_open(&archive, zip, &e) == ERRC_OK) {
        import_check(&archive);
    }
    iam_archive_close(&archive);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    struct enc packed = ENC_INIT;
    struct zip_writer zip = { .out = &packed };
    archive_check(rest);
    for (enum iam_file file = 0; file < IAM_FILE_COUNT; file++) {
        zip_writer_add(&zip, iam_archive_file_name(file), rest.len > 0 ? typed_text_take_line(&rest) : slice_str("{}"));
    }
    zip_writer_finish(&zip);
    archive_check(enc_slice(&packed));
    enc_free(&packed);
    return 0;
}
