/*
 * Runs the load generator of `cairn bench` against this gateway's own S3 port, with the root keys.
 */
#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "features/service/speedtest_bucket.h"
#include "server/admin/speedtest/speedtest_probe.h"
#include "server/server.h"
#include "tools/bench/bench_phase.h"

#include <netdb.h>
#include <stdio.h>
#include <sys/param.h>

#define LOOPS_PER_THREAD 2 /* a client needs less CPU time than the gateway */

static bool own_address_find(const struct server *server, struct bench_options *options, struct bench_address *ret_address)
{
    struct server_address own = server->options.s3_listen;
    struct addrinfo *found = NULL;
    if (server_address_is_any(&own)) {
        (void)snprintf(own.host, sizeof(own.host), "%s", strchr(own.host, ':') != NULL ? "::1" : "127.0.0.1");
    }
    own.port = http_front_port(server->s3.front);
    server_address_text(&own, options->host_header);
    (void)snprintf(options->service, sizeof(options->service), "%u", (unsigned)own.port);
    if (getaddrinfo(own.host, options->service, &(struct addrinfo){ .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM }, &found) !=
        0) {
        return false;
    }
    memcpy(&ret_address->address, found->ai_addr, found->ai_addrlen);
    ret_address->len = found->ai_addrlen;
    freeaddrinfo(found);
    return true;
}

static json_t *result_json(const struct bench_result *result, enum bench_op op, double seconds)
{
    json_t *json = json_object();
    json_number_set(json, "objects", result->ok[op]);
    json_number_set(json, "refused", result->refused);
    json_number_set(json, "elapsed_us", (uint64_t)(seconds * 1e6));
    json_number_set(json, "median_us", bench_histogram_quantile(&result->latency[op], 0.5) / 1000);
    json_number_set(json, "p99_us", bench_histogram_quantile(&result->latency[op], 0.99) / 1000);
    if (result->failed > 0) {
        char *text = mem_format("%llu requests failed; the first: %s", (unsigned long long)result->failed, result->failure);
        (void)json_object_set_new(json, "error", json_safe_text(slice_str(text)));
        mem_free(text);
    }
    return json;
}

static json_t *job_run(const struct speedtest_probe *probe, struct bench_job *job)
{
    const struct bench_phase phase = { .concurrency = (unsigned)survey_number(probe->order, "concurrency"),
                                       .duration_ms = survey_number(probe->order, "duration_ms") };
    struct bench_result *result = mem_zalloc(sizeof(*result));
    struct bench_body body;
    bench_body_init(&body);
    job->body = &body;
    job->address.tls = probe->server->tls != NULL ? bench_tls_context_create_for_self() : NULL;
    const double seconds = bench_phase_run(&phase, job, result);
    json_t *json = result_json(result, job->op, seconds);
    bench_tls_context_destroy(job->address.tls);
    bench_body_done(&body);
    job->body = NULL;
    mem_free(result);
    return json;
}

json_t *probe_s3(const struct speedtest_probe *probe)
{
    const struct server *server = probe->server;
    char bucket[SPEEDTEST_BUCKET_BYTES], prefix[32];
    speedtest_bucket_name(&server->context, bucket);
    (void)snprintf(prefix, sizeof(prefix), "%llu/", (unsigned long long)survey_number(probe->order, "folder"));
    struct bench_options options = { .bucket = bucket,
                                     .prefix = prefix,
                                     .region = server->context.region,
                                     .access_key = server->credentials.access_key,
                                     .secret_key = server->credentials.secret_key,
                                     .object_bytes = survey_number(probe->order, "object_bytes"),
                                     .threads = MAX(server->s3.loop_count / LOOPS_PER_THREAD, 1),
                                     .sign = BENCH_SIGN_UNSIGNED,
                                     .verify = true };
    struct bench_job job = { .options = &options,
                             .op = json_is_true(json_object_get(probe->order, "writes")) ? BENCH_PUT : BENCH_GET,
                             .requests = survey_number(probe->order, "objects"),
                             .leaves_no_gaps = true,
                             .is_canceled = probe->is_canceled };
    if (server->context.refuses_root) {
        return json_pack("{s:s}", "error", "the test signs with the root keys, which this gateway is configured to refuse");
    }
    if (job.requests == 0 || !own_address_find(server, &options, &job.address)) {
        return json_pack("{s:s}", "error", job.requests == 0 ? "there are no objects to read" : "its own S3 address is unusable");
    }
    return job_run(probe, &job);
}
