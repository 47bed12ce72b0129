#include "features/jobs/job_kind.h"

#include "common/base/assert.h"
#include "features/jobs/batch_job.h"
#include "features/jobs/compress_job.h"
#include "features/jobs/copy_job.h"
#include "features/jobs/inventory/inventory_job.h"
#include "features/jobs/inventory/usage_job.h"
#include "features/jobs/lifecycle/lifecycle_job.h"
#include "features/jobs/reencrypt_job.h"
#include "features/jobs/upgrade_job.h"
#include "features/jobs/verify_job.h"

static const struct job_kind *own_kind(enum job_kind_number number)
{
    static const struct job_kind *const kinds[JOB_KIND_END] = {
        [JOB_LIFECYCLE] = &lifecycle_job, [JOB_DELETE] = &delete_job,
        [JOB_COPY] = &copy_job,           [JOB_TAG] = &tag_job,
        [JOB_RESTORE] = &restore_job,     [JOB_CHANGE_CLASS] = &change_class_job,
        [JOB_VERIFY] = &verify_job,       [JOB_UNDO] = &undo_job,
        [JOB_CLONE] = &clone_job,         [JOB_RENAME] = &rename_job,
        [JOB_INVENTORY] = &inventory_job, [JOB_USAGE] = &usage_job,
        [JOB_REENCRYPT] = &reencrypt_job, [JOB_REPACK] = &repack_job,
        [JOB_UPGRADE] = &upgrade_job,     [JOB_COMPRESS] = &compress_job,
        [JOB_EXPAND] = &expand_job,
    };
    ASSERT(number < JOB_KIND_END && kinds[number] != NULL);
    return kinds[number];
}

const struct job_kind *job_kind_of(const struct job_guests *guests, enum job_kind_number number)
{
    switch (number) {
    case JOB_MIGRATE: return guests->migrate;
    case JOB_MIGRATE_VERIFY: return guests->migrate_verify;
    default: return own_kind(number);
    }
}

const char *job_kind_name(enum job_kind_number number)
{
    switch (number) {
    case JOB_MIGRATE: return "migrate";
    case JOB_MIGRATE_VERIFY: return "migrate-verify";
    default: return own_kind(number)->name;
    }
}
