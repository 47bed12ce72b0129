#include "tests/sim/lib/process_tiers.h"

#include "common/base/crypto/block_cipher.h"
#include "common/base/mem.h"
#include "features/jobs/job_planner.h"
#include "features/jobs/job_worker.h"
#include "features/tiering/bundle_collector.h"
#include "features/tiering/restore_worker.h"
#include "tests/lib/tier_mock.h"

#define LATE_PUT_MS 70000 /* longer than a gateway stands still */

struct process_tiers {
    struct tier_mock_port port;
    struct block_cipher *cipher;
    struct job_worker *mover;
    struct job_planner *planner;
    struct bundle_collector *collector;
    struct restore_worker *restorer;
};

static unsigned level_of(void *data)
{
    return data_sim_leads(data) ? META_TIER_LEVEL : 0;
}

struct process_tiers *process_tiers_start(struct data_sim *d)
{
    struct process_tiers *tiers = mem_zalloc(sizeof(*tiers));
    struct executor *home = d->process.home;
    tier_mock_port_init(&tiers->port, d->remote, d->process.env);
    d->store.tiers = &tiers->port.io;
    tiers->cipher = block_cipher_create((const uint8_t[BLOCK_CIPHER_BYTES]){ 1 });
    if (!d->with_workers) {
        tiers->mover = job_worker_start(
            &(struct job_worker_config){ .store = &d->store, .executor = home, .cipher = tiers->cipher, .name = "gateway" });
        return tiers;
    }
    tiers->planner = job_planner_start(&(struct job_planner_config){
        .caller = { &d->meta, d->process.env, home }, .level = level_of, .data = d, .day_ms = TIERS_SIM_DAY_MS });
    tiers->collector = bundle_collector_start(&(struct bundle_collector_config){
        .store = &d->store, .executor = home, .may = data_sim_leads, .may_data = d, .late_put_ms = LATE_PUT_MS });
    tiers->restorer = restore_worker_start(&(struct restore_worker_config){
        .store = &d->store, .executor = home, .may = data_sim_leads, .may_data = d, .day_ms = TIERS_SIM_DAY_MS });
    return tiers;
}

void process_tiers_stop(struct data_sim *d, void (*done)(void *data))
{
    if (!d->with_workers) {
        d->stopping++;
        job_worker_stop(d->tiers->mover, done, d);
        return;
    }
    d->stopping += 3;
    job_planner_stop(d->tiers->planner, done, d);
    bundle_collector_stop(d->tiers->collector, done, d);
    restore_worker_stop(d->tiers->restorer, done, d);
}

void process_tiers_free(struct process_tiers *tiers)
{
    if (tiers != NULL) {
        tier_mock_port_done(&tiers->port);
        block_cipher_destroy(tiers->cipher);
        mem_free(tiers);
    }
}
