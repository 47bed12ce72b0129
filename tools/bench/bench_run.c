/*
 * The phases of a run: make the bucket, write what is to be read, measure, clean up.
 */

#include "common/base/assert.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "tools/bench/bench_phase.h"
#include "tools/bench/bench_process.h"
#include "tools/bench/bench_report.h"
#include "tools/cli/command/command_functions.h"

#include <inttypes.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define PREPARE_CONCURRENCY_MAX 64u

struct bench {
    struct bench_options options;
    struct bench_body body;
    struct bench_address address;
    int server_pid;            /* 0: not local or not visible */
    uint64_t server_peak_bytes; /* of the phase that runs */
    uint64_t written;          /* objects 0..written-1 are there and are ours to delete */
    const char *progress_name; /* of the phase that runs; NULL: there is no terminal */
};

struct phase {
    const char *name;
    enum bench_op op;
    uint64_t requests;
    uint64_t duration_ms;
    uint64_t objects;
    unsigned concurrency;
    bool random;
};

static double cpu_seconds_own(void)
{
    struct rusage usage;
    (void)getrusage(RUSAGE_SELF, &usage);
    return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

static void progress_show(const char *name, struct bench_job *job, double seconds)
{
    uint64_t done = atomic_load(&job->done);
    double mib = (double)atomic_load(&job->moved_bytes) / (1024.0 * 1024.0);
    (void)fprintf(stderr, "\r%s: %" PRIu64 " requests, %.0f/s, %.1f MiB/s, %.0f s \033[K", name, done, (double)done / seconds,
                  mib / seconds, seconds);
}

/* Samples the server's memory, and shows the progress. */
static void phase_watch(void *data, struct bench_job *job, double seconds)
{
    struct bench *bench = data;
    struct bench_process_sample sample;
    if (bench->server_pid != 0 && bench_process_read(bench->server_pid, &sample) && sample.rss_bytes > bench->server_peak_bytes) {
        bench->server_peak_bytes = sample.rss_bytes;
    }
    if (bench->progress_name != NULL) {
        progress_show(bench->progress_name, job, seconds);
    }
}

/* Runs one phase on all threads; adds its results to *result, returns its wall time in seconds. */
static double phase_run(struct bench *bench, const struct phase *phase, struct bench_result *result)
{
    struct bench_job job = { .options = &bench->options, .body = &bench->body, .address = bench->address,
                             .op = phase->op, .requests = phase->requests, .objects = phase->objects,
                             .random = phase->random, .next_put = phase->objects };
    bench->progress_name = isatty(STDERR_FILENO) == 1 ? phase->name : NULL;
    const double seconds =
        bench_phase_run(&(struct bench_phase){ phase->concurrency, phase->duration_ms, phase_watch, bench }, &job, result);
    if (bench->progress_name != NULL) {
        (void)fprintf(stderr, "\r\033[K");
    }
    if (phase->op == BENCH_MIXED || phase->op == BENCH_PUT) {
        uint64_t handed = phase->op == BENCH_PUT ? atomic_load(&job.next) : atomic_load(&job.next_put);
        uint64_t limit = phase->op == BENCH_PUT && phase->requests != 0 ? phase->requests : handed;
        bench->written = handed < limit ? handed : limit;
    }
    return seconds;
}

static int failed(const struct bench_result *result, const char *what)
{
    (void)fprintf(stderr, "cairn bench: %s: %" PRIu64 " requests failed; the first: %s\n", what, result->failed,
                  result->failure);
    return 1;
}

/* A phase that is not measured. */
static int silent_run(struct bench *bench, const struct phase *phase)
{
    struct bench_result *result = mem_zalloc(sizeof(*result));
    (void)phase_run(bench, phase, result);
    int status = result->failed > 0 ? failed(result, phase->name) : 0;
    mem_free(result);
    return status;
}

static int prepare(struct bench *bench)
{
    const struct bench_options *options = &bench->options;
    const struct phase bucket = { .name = "make bucket", .op = BENCH_MAKE_BUCKET, .requests = 1, .concurrency = 1 };
    unsigned concurrency = options->concurrency > PREPARE_CONCURRENCY_MAX ? PREPARE_CONCURRENCY_MAX : options->concurrency;
    const struct phase fill = { .name = "prepare", .op = BENCH_PUT, .requests = options->objects,
                                .concurrency = concurrency < 16 && options->object_bytes < (1u << 20) ? 16 : concurrency };
    int status = silent_run(bench, &bucket);
    if (status == 0 && options->op != BENCH_PUT && !options->prepared) {
        status = silent_run(bench, &fill);
    } else if (options->prepared) {
        bench->written = options->objects;
    }
    return status;
}

static void clean_up(struct bench *bench)
{
    const struct bench_options *options = &bench->options;
    const struct phase erase = { .name = "clean up", .op = BENCH_DELETE, .requests = bench->written,
                                 .concurrency = options->concurrency > PREPARE_CONCURRENCY_MAX ? PREPARE_CONCURRENCY_MAX
                                                                                               : options->concurrency };
    if (!options->keep && options->op != BENCH_DELETE && bench->written > 0) {
        (void)silent_run(bench, &erase); /* what remains is named on standard error; the measurement stands */
    }
}

static int measure(struct bench *bench)
{
    const struct bench_options *options = &bench->options;
    struct bench_result *result = mem_zalloc(sizeof(*result));
    struct bench_process_sample before = { 0 }, after = { 0 };
    const struct phase phase = {
        .name = bench_op_name(options->op), .op = options->op, .concurrency = options->concurrency,
        .requests = options->op == BENCH_DELETE || options->duration_ms == 0 ? options->objects : 0,
        .duration_ms = options->duration_ms, .objects = options->objects,
        .random = options->op != BENCH_PUT && options->op != BENCH_DELETE && options->duration_ms != 0,
    };
    bool has_server = bench->server_pid != 0 && bench_process_read(bench->server_pid, &before);
    double own = cpu_seconds_own();
    bench->server_peak_bytes = before.rss_bytes;
    double seconds = phase_run(bench, &phase, result);
    has_server = has_server && bench_process_read(bench->server_pid, &after);
    const struct bench_report report = { .options = options, .result = result, .seconds = seconds,
                                         .client_cpu_seconds = cpu_seconds_own() - own, .has_server = has_server,
                                         .server_pid = bench->server_pid,
                                         .server_cpu_seconds = after.cpu_seconds - before.cpu_seconds,
                                         .server_peak_bytes = bench->server_peak_bytes };
    (options->json ? bench_report_json : bench_report_text)(&report);
    int status = result->failed > 0 ? 1 : 0;
    mem_free(result);
    return status;
}

static bool address_find(struct bench *bench)
{
    const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    int rc = getaddrinfo(bench->options.host, bench->options.service, &hints, &found);
    if (rc != 0 || found == NULL) {
        (void)fprintf(stderr, "cairn bench: %s: %s\n", bench->options.host, gai_strerror(rc));
        return false;
    }
    memcpy(&bench->address.address, found->ai_addr, found->ai_addrlen);
    bench->address.len = found->ai_addrlen;
    freeaddrinfo(found);
    return true;
}

static bool is_local(const struct bench_options *options)
{
    return strncmp(options->host, "127.", 4) == 0 || strcmp(options->host, "::1") == 0 ||
           strcmp(options->host, "localhost") == 0;
}

static void descriptors_raise(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit); /* a failure shows as "cannot make a socket" */
    }
}

int bench_command(const struct command_call *call)
{
    struct bench bench = { .server_pid = 0 };
    struct error e = ERROR_INIT;
    if (bench_options_parse(call, &bench.options, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn bench: %s\nTry 'cairn bench --help'.\n", e.text);
        return 2;
    }
    if (!address_find(&bench)) {
        return 1;
    }
    if (bench.options.is_https && bench_tls_context_create(bench.options.host, bench.options.ca_file, &bench.address.tls, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn bench: %s\n", e.text);
        return 2;
    }
    (void)signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
    descriptors_raise();
    bench.server_pid = bench.options.server_pid;
    if (bench.server_pid == 0 && is_local(&bench.options)) {
        bench.server_pid = bench_process_find((unsigned)strtoul(bench.options.service, NULL, 10));
    }
    bench_body_init(&bench.body);
    int status = prepare(&bench);
    if (status == 0) {
        status = measure(&bench);
    }
    clean_up(&bench);
    bench_tls_context_destroy(bench.address.tls);
    bench_body_done(&bench.body);
    return status;
}
