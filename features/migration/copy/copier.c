#include "features/migration/copy/copier.h"

#include "common/base/crypto/block_cipher.h"
#include "common/base/mem.h"
#include "features/migration/copy/key_work.h"
#include "gateway/s3/metric_text.h"

struct copier *copier_create(const struct copier_config *config)
{
    struct copier *copier = mem_zalloc(sizeof(*copier));
    copier->config = *config;
    (void)pthread_mutex_init(&copier->room.lock, NULL);
    return copier;
}

void copier_destroy(struct copier *copier)
{
    if (copier->reaper != NULL) {
        executor_destroy(copier->reaper);
    }
    block_cipher_destroy(copier->config.cipher);
    (void)pthread_mutex_destroy(&copier->room.lock);
    mem_free(copier);
}

void copier_metrics_write(struct copier *copier, struct enc *text)
{
    metric_text_single(text, "cairn_migration_pulls_total", "counter",
                       "Keys that were copied ahead of the job because a request needed them.", atomic_load(&copier->pulls));
    metric_text_single(text, "cairn_migration_waiting_jobs", "gauge",
                       "Migration jobs in this process that are waiting for their source or for this cluster.",
                       atomic_load(&copier->waiting_jobs));
}

enum errc copier_pull(struct copier *copier, uint64_t bucket_id, struct slice key, const atomic_bool *stops, struct error *e)
{
    const struct key_order order = { .bucket = slice_str("") };
    struct copy_lane lane = { .copier = copier, .bucket_id = bucket_id, .stops = stops };
    struct key_work work = { .lane = &lane, .order = &order, .match = { .key = key, .must_list = true } };
    (void)atomic_fetch_add(&copier->pulls, 1);
    key_work_run(&work);
    job_findings_clear(&work.findings);
    copy_lane_end(&lane);
    const enum errc rc = work.failure.code;
    if (rc == ERRC_OK || lane.has_ended) {
        return ERRC_OK;
    }
    /* A version that is listed and cannot be found must not look like a key that is absent. */
    const bool is_passing = rc == ERRC_TIMEOUT || rc == ERRC_NOT_FOUND || rc == ERRC_CONFLICT;
    return error_set(e, is_passing ? ERRC_UNAVAILABLE : rc, "%s", work.failure.text);
}
