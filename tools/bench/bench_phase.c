#include "tools/bench/bench_phase.h"

#include "common/base/env.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define WATCH_NS 100000000

struct worker_thread {
    struct bench_worker worker;
    pthread_t thread;
    bool is_started;
    atomic_uint *running;
};

static void *worker_thread_run(void *data)
{
    struct worker_thread *thread = data;
    (void)bench_worker_run(&thread->worker);
    atomic_fetch_sub(thread->running, 1);
    return NULL;
}

static void result_merge(struct bench_result *target, const struct bench_result *source)
{
    for (unsigned i = 0; i < BENCH_OP_COUNT; i++) {
        bench_histogram_merge(&target->latency[i], &source->latency[i]);
        target->ok[i] += source->ok[i];
    }
    target->sent_bytes += source->sent_bytes;
    target->received_bytes += source->received_bytes;
    target->keys += source->keys;
    target->refused += source->refused;
    target->failed += source->failed;
    if (target->failure[0] == '\0') {
        memcpy(target->failure, source->failure, sizeof(target->failure));
    }
}

static void thread_start(struct worker_thread *thread)
{
    atomic_fetch_add(thread->running, 1);
    const int rc = pthread_create(&thread->thread, NULL, worker_thread_run, thread);
    thread->is_started = rc == 0;
    if (!thread->is_started) {
        atomic_fetch_sub(thread->running, 1);
        thread->worker.result.failed = 1;
        (void)snprintf(thread->worker.result.failure, BENCH_FAILURE_BYTES, "cannot start a thread: %s", strerror(rc));
    }
}

double bench_phase_run(const struct bench_phase *phase, struct bench_job *job, struct bench_result *result)
{
    const unsigned threads = job->options->threads < phase->concurrency ? job->options->threads : phase->concurrency;
    struct worker_thread *all = mem_zalloc(threads * sizeof(all[0]));
    atomic_uint running = 0;
    const uint64_t start_ns = env_now_ns(env_real());
    job->deadline_ns = phase->duration_ms != 0 ? start_ns + phase->duration_ms * 1000000U : 0;
    for (unsigned i = 0; i < threads; i++) {
        all[i].worker.job = job;
        all[i].worker.index = i;
        all[i].worker.connections = phase->concurrency / threads + (i < phase->concurrency % threads);
        all[i].running = &running;
        thread_start(&all[i]);
    }
    while (phase->watch != NULL && atomic_load(&running) > 0) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = WATCH_NS }, NULL);
        phase->watch(phase->data, job, (double)(env_now_ns(env_real()) - start_ns) / 1e9);
    }
    for (unsigned i = 0; i < threads; i++) {
        if (all[i].is_started) {
            (void)pthread_join(all[i].thread, NULL);
        }
        result_merge(result, &all[i].worker.result);
    }
    mem_free(all);
    const uint64_t last_ns = atomic_load(&job->last_ns);
    return last_ns > start_ns ? (double)(last_ns - start_ns) / 1e9 : 0;
}
