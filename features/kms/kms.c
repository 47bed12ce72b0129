/*
 *   a call of S3 -> the key's record is known? -> may he? -> [its service] -> answered
 *                      '- else: read, on a thread of the store -'
 */
#include "features/kms/kms.h"

#include "common/base/mem.h"
#include "common/io/thread_priority.h"
#include "features/kms/cluster_key.h"
#include "features/kms/external/key_answer.h"
#include "features/kms/key_copies.h"
#include "features/kms/kms_index.h"
#include "features/kms/kms_keeper.h"
#include "features/kms/kms_rights.h"
#include "features/kms/kms_use.h"
#include "features/service/service_context.h"
#include "gateway/access/policy/policy_budget.h"
#include "gateway/request/fair_lane.h"
#include "gateway/s3/metric_text.h"

#define WAITING_MAX 8192
#define WAIT_NS UINT64_C(10000000000) /* for a thread: all of them wait for metadata that are away */
#define REGION_OF_VOTERS "us-east-1"
#define DAY_MS UINT64_C(86400000)

static const struct fair_lane_config costly_lane = {
    .name = "key-rights", .threads = 4, .account_threads = 1, .places = 2048, .account_places = 256, .thread_prepare = thread_priority_lower
};

struct s3_job {
    struct key_call *call;
    struct kms_search search;
    struct kms_use use;
    struct kms_fault fault;
    struct task task;
    struct fair_call turn;
    uint64_t begun_ns;
};

static void job_end(struct s3_job *job)
{
    struct key_call *call = job->call;
    const struct enc *output = &job->use.output;
    if (job->fault.trouble == KMS_FINE && call->step == KEY_KMS_OPEN && output->len != sizeof(call->key)) {
        (void)kms_fail(&job->fault, KMS_DAMAGED, "The ciphertext does not contain a key.");
    }
    if (job->fault.trouble != KMS_FINE) {
        mem_wipe(call->key, sizeof(call->key));
        key_refuse(call, &job->fault);
    } else if (call->step == KEY_KMS_OPEN) {
        memcpy(call->key, output->data, sizeof(call->key));
    } else {
        enc_format(&call->made_arn, "%s", kms_text(job->use.found.key->json, "arn"));
        enc_raw(&call->made_blob, output->data, output->len);
    }
    kms_use_end(&job->use);
    mem_free(job);
}

static void on_used(struct kms_use *use)
{
    struct s3_job *job = container_of(use, struct s3_job, use);
    struct key_call *call = job->call;
    job_end(job);
    key_answer_post(call);
}

static bool job_may(struct s3_job *job, struct policy_budget *budget)
{
    const struct key_call *call = job->call;
    const struct kms_record *key = job->use.found.key;
    const struct kms_asker asker = {
        .who = call->asker, .is_via_s3 = true, .context = call->context, .alias = job->search.name.alias, .budget = budget
    };
    const bool makes = call->step == KEY_KMS_MAKE;
    if (kms_may_use(job->use.kms, &asker, makes ? "kms:GenerateDataKey" : "kms:Decrypt", key->json, key->policy, &job->fault)) {
        return true;
    }
    if (makes) { /* a reader does not choose the key, and so cannot probe for one */
        kms_find_conceal(&job->search, key, call->asker.principal, &job->fault);
    }
    return false;
}

/* True: the job has its result. */
static bool job_use_allowed(struct s3_job *job)
{
    struct key_call *call = job->call;
    const struct kms_record *key = job->use.found.key;
    const bool makes = call->step == KEY_KMS_MAKE;
    if (makes && !kms_may_encrypt_under(key, call->asker.principal, &job->fault)) {
        return true;
    }
    if (makes) {
        env_random(job->use.kms->process->env, call->key, sizeof(call->key));
        job->use.plain = slice_of(call->key, sizeof(call->key));
    }
    return kms_use_start(&job->use);
}

static void on_costly_turn(struct fair_call *turn)
{
    struct s3_job *job = container_of(turn, struct s3_job, turn);
    if (!job_may(job, NULL) || job_use_allowed(job)) {
        on_used(&job->use);
    }
}

/* The key is found. True: all is said. */
static bool job_use(struct s3_job *job)
{
    struct policy_budget budget = { POLICY_STEPS_MAX - POLICY_LOOP_STEPS_MAX };
    if (job->call->step == KEY_KMS_FIND) {
        return true;
    }
    if (job_may(job, &budget)) {
        return job_use_allowed(job);
    }
    if (!policy_budget_is_spent(&budget)) {
        return true;
    }
    job->fault.trouble = KMS_FINE;
    job->turn = (struct fair_call){ .run = on_costly_turn, .places = 1 };
    if (fair_lane_submit(job->use.kms->costly_lane, job->search.account, &job->turn)) {
        return false;
    }
    return !kms_fail(&job->fault, KMS_UNAVAILABLE, "At most %u requests of one account may wait for their costly policies.",
                     costly_lane.account_places);
}

static void job_run(struct task *task)
{
    struct s3_job *job = container_of(task, struct s3_job, task);
    struct kms *kms = job->use.kms;
    const bool is_found =
        env_now_ns(kms->process->env) - job->begun_ns < WAIT_NS
            ? kms_find(kms, &job->search, KMS_LEASED, &job->use.found, &job->fault) == KMS_GOT
            : kms_fail(&job->fault, KMS_UNAVAILABLE, "Keys cannot be read, because the metadata service does not answer.");
    (void)atomic_fetch_sub(&kms->waiting, 1);
    if (!is_found || job_use(job)) {
        on_used(&job->use);
    }
}

/* True: all is said. */
static bool job_start(struct kms *kms, struct s3_job *job)
{
    const struct key_call *call = job->call;
    if (call->step == KEY_KMS_OPEN && !kms_blob_parse(call->blob, &job->use.blob)) {
        return !kms_fail(&job->fault, KMS_DAMAGED, "The object's data key is not a KMS ciphertext.");
    }
    job->search.version = job->use.blob.version;
    const enum kms_got got = kms_search_name(&job->search, call->key_id, &job->fault)
                                 ? kms_find(kms, &job->search, KMS_KNOWN, &job->use.found, &job->fault)
                                 : KMS_FAILED;
    if (got != KMS_MUST_WAIT) {
        return got == KMS_FAILED || job_use(job);
    }
    if (atomic_fetch_add(&kms->waiting, 1) >= WAITING_MAX) {
        (void)atomic_fetch_sub(&kms->waiting, 1);
        return !kms_fail(&job->fault, KMS_UNAVAILABLE, "Too many requests are waiting to read keys from the metadata service.");
    }
    job->begun_ns = env_now_ns(kms->process->env);
    kms_store_post(kms->store, &job->task);
    return false;
}

static bool kms_ask(struct key_service *service, struct key_call *call)
{
    struct kms *kms = container_of(service, struct kms, service);
    const struct principal *principal = call->asker.principal;
    if (call->step == KEY_CLUSTER_MAKE) {
        return cluster_key_make(kms->cluster_key, call);
    }
    if (call->step == KEY_CLUSTER_OPEN) {
        cluster_key_open(kms->cluster_key, call);
        return true;
    }
    struct s3_job *job = mem_alloc(sizeof(*job));
    *job = (struct s3_job){
        .call = call, .task.run = job_run,
        .search = { .account = principal != NULL ? principal->account.number : SLICE_EMPTY, .owner = call->owner,
                    .makes_default = call->step != KEY_KMS_OPEN },
        .use = { .kms = kms, .context = call->context, .is_shared = call->is_shared, .done = on_used, .fault = &job->fault },
    };
    const bool is_answered = job_start(kms, job);
    if (is_answered) {
        job_end(job);
    }
    return is_answered;
}

/* ---- life ---- */

struct kms *kms_of(const struct service_context *process)
{
    return process->kms;
}

struct key_service *kms_start(struct service_context *process, const struct kms_options *options)
{
    struct kms *kms = mem_zalloc(sizeof(*kms));
    kms->service =
        (struct key_service){ .ask = kms_ask, .seals_all = options->encrypts_all, .seals_by_default = options->encrypts_by_default };
    kms->process = process;
    kms->region = process->region != NULL ? process->region : REGION_OF_VOTERS;
    kms->day_ms = options->day_s > 0 ? options->day_s * UINT64_C(1000) : DAY_MS;
    kms->cluster_key = cluster_key_create(process);
    kms->store = kms_store_create(process);
    kms->index = kms_index_create(kms);
    kms->links = service_links_create(process, options->key_cache_s);
    kms->copies = key_copies_create(kms);
    kms->costly_lane = fair_lane_create(process->env, &costly_lane);
    kms->is_offline = options->is_offline;
    kms->keeper = kms->is_offline ? NULL : kms_keeper_start(kms);
    process->kms = kms;
    return &kms->service;
}

void kms_hurry(struct service_context *process)
{
    if (kms_of(process) != NULL) {
        service_links_hurry(kms_of(process)->links);
    }
}

void kms_stop(struct service_context *process)
{
    struct kms *kms = kms_of(process);
    if (kms == NULL) {
        return;
    }
    if (kms->keeper != NULL) {
        kms_keeper_stop(kms->keeper);
    }
    kms_index_stop(kms->index);
    kms_store_drain(kms->store);
    fair_lane_destroy(kms->costly_lane);
    kms_index_destroy(kms->index);
    service_links_destroy(kms->links);
    key_copies_destroy(kms->copies);
    kms_store_destroy(kms->store);
    cluster_key_destroy(kms->cluster_key);
    process->kms = NULL;
    mem_free(kms);
}

void kms_metrics_write(const struct service_context *process, struct enc *out)
{
    if (kms_of(process) != NULL) {
        service_links_metrics_write(kms_of(process)->links, out);
        metric_text_family(out, "cairn_key_records_listed_total", "counter",
                           "KMS records that this process has read to list or count them.");
        enc_format(out, "cairn_key_records_listed_total %llu\n", (unsigned long long)kms_store_listed_count(kms_of(process)->store));
    }
}
