#include "features/kms/kms_index.h"

#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/service/json_setting.h"
#include "features/service/service_context.h"

struct kms_index {
    struct kms *kms;
    struct task build;
    atomic_bool is_building, is_stopping;
};

/* ---- building ---- */

struct build {
    struct kms_index *index;
    struct kms_fault fault;
    bool is_cut_short;
};

static bool record_add(void *data, struct kms_record *record)
{
    struct build *build = data;
    struct kms_index *index = build->index;
    if (atomic_load(&index->is_stopping) || !kms_store_terms_renew(index->kms->store, record->name, &build->fault)) {
        build->is_cut_short = true;
        return false;
    }
    return true;
}

static bool build_finish(struct kms_index *index)
{
    struct service_context *process = index->kms->process;
    struct build build = { .index = index };
    struct error e = ERROR_INIT;
    unsigned level = 0;
    if (meta_level_read(process, &level, &e) != ERRC_OK || level < LEVEL_TENANTS) {
        return false;
    }
    if (!kms_store_walk(index->kms->store, KMS_RECORDS, NULL, record_add, &build, &build.fault) || build.is_cut_short) {
        return false;
    }
    return json_setting_put(process, SETTING_KMS_INDEX, json_pack("{s:b}", "complete", true), &e) == ERRC_OK;
}

/* After a failure walks are slower but still right, and the next one starts the task again. */
static void build_run(struct task *task)
{
    struct kms_index *index = container_of(task, struct kms_index, build);
    (void)build_finish(index);
    atomic_store(&index->is_building, false);
}

/* Asked for each walk: a gateway may outlive a restore of the metadata from a backup that has no index. */
static bool is_complete(struct kms_index *index)
{
    struct error e = ERROR_INIT;
    json_t *setting = json_setting_get(index->kms->process, SETTING_KMS_INDEX, &e);
    const bool complete = json_is_true(json_object_get(setting, "complete"));
    if (setting != NULL && !complete && !atomic_exchange(&index->is_building, true)) {
        kms_store_post(index->kms->store, &index->build);
    }
    json_decref(setting);
    return complete;
}

/* ---- walking ---- */

struct filter {
    const char *account;
    bool (*visit)(void *data, struct kms_record *record);
    void *data;
};

static bool own_visit(void *data, struct kms_record *record)
{
    const struct filter *filter = data;
    return strcmp(kms_text(record->json, "account"), filter->account) != 0 || filter->visit(filter->data, record);
}

bool kms_index_walk(struct kms_index *index, const char *account, const char *prefix, const char *after,
                    bool (*visit)(void *data, struct kms_record *record), void *data, struct kms_fault *fault)
{
    struct filter filter = { account, visit, data };
    const struct identity_term term = kms_record_account_term(account, prefix);
    return kms_store_walk_term(index->kms->store, is_complete(index) ? &term : NULL, prefix, after, own_visit, &filter, fault);
}

/* ---- life ---- */

struct kms_index *kms_index_create(struct kms *kms)
{
    struct kms_index *index = mem_zalloc(sizeof(*index));
    index->kms = kms;
    index->build.run = build_run;
    return index;
}

void kms_index_stop(struct kms_index *index)
{
    atomic_store(&index->is_stopping, true);
}

void kms_index_destroy(struct kms_index *index)
{
    mem_free(index);
}
