#include "tools/cli/top/top_sample.h"

#include "common/base/env.h"
#include "common/base/mem.h"

#include <math.h>
#include <stdlib.h>

#define ANSWER_S 4
#define JOB_PAGES_MAX 20
#define LINE_BYTES_MAX 200
#define LABEL_BYTES_MAX 64

/* ---- counters ---- */

static json_t *member_made(json_t *json, const char *name)
{
    if (json_object_get(json, name) == NULL) {
        (void)json_object_set_new(json, name, json_object()); /* fails for a name that is no UTF-8: NULL takes nothing */
    }
    return json_object_get(json, name);
}

/* opening: with its `="`. The labels that are read have no escapes. */
static bool label_read(const char *line, const char *opening, char ret_value[LABEL_BYTES_MAX])
{
    const char *at = strstr(line, opening);
    size_t len = at != NULL ? strcspn(at + strlen(opening), "\"") : 0;
    if (len == 0 || len >= LABEL_BYTES_MAX) {
        return false;
    }
    memcpy(ret_value, at + strlen(opening), len);
    ret_value[len] = '\0';
    return true;
}

static bool is_of(const char *line, const char *name)
{
    return strcspn(line, "{ ") == strlen(name) && strncmp(line, name, strlen(name)) == 0;
}

static void line_read(json_t *counters, const char *line)
{
    static const char *const plain[][2] = { { "cairn_s3_requests_active", "active" }, { "cairn_s3_received_bytes_total", "received_bytes" },
                                            { "cairn_s3_sent_bytes_total", "sent_bytes" } };
    char name[LABEL_BYTES_MAX], label[LABEL_BYTES_MAX];
    const char *last = strrchr(line, ' ');
    double value = last != NULL ? strtod(last, NULL) : NAN;
    if (!(value >= 0 && value < (double)INT64_MAX)) {
        return;
    }
    for (size_t i = 0; i < sizeof(plain) / sizeof(plain[0]); i++) {
        if (is_of(line, plain[i][0])) {
            (void)json_object_set_new(counters, plain[i][1], json_real(value));
        }
    }
    if (strncmp(line, "cairn_s3_request", strlen("cairn_s3_request")) != 0 || !label_read(line, "operation=\"", name)) {
        return;
    }
    json_t *operation = member_made(member_made(counters, "operations"), name);
    if (is_of(line, "cairn_s3_requests_total") && label_read(line, "status=\"", label)) {
        (void)json_object_set_new(member_made(operation, "statuses"), label, json_real(value));
    } else if (is_of(line, "cairn_s3_request_seconds_bucket") && label_read(line, "le=\"", label)) {
        (void)json_object_set_new(member_made(operation, "buckets"), label, json_real(value));
    } else if (is_of(line, "cairn_s3_request_seconds_sum")) {
        (void)json_object_set_new(operation, "seconds", json_real(value));
    }
}

json_t *top_counters_read(struct slice metrics)
{
    json_t *counters = json_object();
    while (metrics.len > 0) {
        char line[LINE_BYTES_MAX];
        const uint8_t *end = memchr(metrics.data, '\n', metrics.len);
        size_t len = end != NULL ? (size_t)(end - metrics.data) : metrics.len;
        if (len < sizeof(line)) {
            memcpy(line, metrics.data, len);
            line[len] = '\0';
            line_read(counters, line);
        }
        metrics = slice_skip(metrics, len + (end != NULL));
    }
    if (json_object_get(counters, "active") == NULL) {
        json_decref(counters);
        return NULL;
    }
    return counters;
}

/* ---- asking ---- */

static bool job_has_ended(const json_t *job)
{
    return json_is_string(json_object_get(job, "ended"));
}

static enum errc jobs_ask(const struct connection *one, json_t *jobs, struct error *e)
{
    enum errc rc = ERRC_OK;
    char *after = mem_strdup("");
    for (unsigned pages = 0; after != NULL && pages < JOB_PAGES_MAX; pages++) {
        size_t index;
        json_t *page = NULL, *job;
        char *target = mem_format("/admin/v1/jobs?after=%s", after);
        rc = admin_request(one, "GET", target, NULL, &page, e);
        json_array_foreach(json_object_get(page, "jobs"), index, job) {
            if (!job_has_ended(job)) {
                (void)json_array_append(jobs, job);
            }
        }
        const char *next = json_string_value(json_object_get(page, "next"));
        mem_free(target);
        mem_free(after);
        after = next != NULL ? admin_escape(next) : NULL;
        json_decref(page);
    }
    mem_free(after);
    return rc;
}

/* A gateway of a cluster has no status; that is no news. */
static enum errc process_ask(const struct connection *one, json_t *sample, struct error *e)
{
    struct enc text = ENC_INIT;
    enum errc rc = admin_fetch(one, "/metrics", &text, e);
    json_t *counters = rc == ERRC_OK ? top_counters_read(enc_slice(&text)) : NULL, *status = NULL;
    enc_free(&text);
    if (counters != NULL) {
        (void)json_object_set_new(counters, "ms", json_integer((json_int_t)(env_now_ns(env_real()) / 1000000)));
        (void)json_object_set_new(json_object_get(sample, "gateways"), one->admins[0], counters);
    }
    if (rc != ERRC_OK || json_is_object(json_object_get(sample, "status"))) {
        return rc;
    }
    rc = admin_request(one, "GET", "/admin/v1/status", NULL, &status, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_UNSUPPORTED && counters != NULL ? ERRC_OK : rc;
    }
    (void)json_object_set_new(sample, "status", status);
    rc = jobs_ask(one, json_object_get(sample, "jobs"), e);
    return rc == ERRC_UNSUPPORTED ? ERRC_OK : rc; /* a release without jobs */
}

enum errc top_sample_take(const struct connection *connection, json_t **ret_sample, struct error *e)
{
    json_t *sample = json_pack("{s:n,s:[],s:{},s:{}}", "status", "jobs", "silent", "gateways");
    struct connection one = *connection;
    struct error denied = ERROR_INIT;
    one.admin_count = 1;
    one.timeout_s = ANSWER_S;
    for (unsigned i = 0; i < connection->admin_count; i++) {
        struct error why = ERROR_INIT;
        memcpy(one.admins[0], connection->admins[i], sizeof(one.admins[0]));
        if (process_ask(&one, sample, &why) != ERRC_OK) {
            (void)json_object_set_new(json_object_get(sample, "silent"), one.admins[0], json_string(why.text));
            denied = why.code == ERRC_DENIED ? why : denied;
        }
    }
    mem_wipe(one.secret_key, sizeof(one.secret_key));
    if (denied.code != ERRC_OK && !json_is_object(json_object_get(sample, "status"))) {
        json_decref(sample);
        return error_set(e, ERRC_DENIED, "%s", denied.text);
    }
    *ret_sample = sample;
    return ERRC_OK;
}
