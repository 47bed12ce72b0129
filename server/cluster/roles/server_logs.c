#include "server/cluster/roles/server_logs.h"

#include "common/base/mem.h"
#include "features/identity/store/users_directory.h"
#include "features/service/wait.h"
#include "features/telemetry/bucket_logs.h"
#include "features/telemetry/outlets.h"
#include "gateway/events/target_list.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/roles/server_journal.h"
#include "server/server.h"

#define OUTLETS_MAX 2

struct server_logs {
    struct server *server;
    struct journal_shop shop;
    struct bucket_logs *buckets; /* NULL without a gateway */
    struct outlet *outlets[OUTLETS_MAX]; /* of the audit */
    size_t outlet_count;
    struct outlet *collector;    /* NULL: none, like its sink */
    struct span_sink *spans;
    struct waiter stopped;
};

enum errc server_logs_probe(const struct server_options *options, struct error *e)
{
    if (options->audit_target != NULL && !target_name_valid(slice_str(options->audit_target))) {
        return error_set(e, ERRC_INVALID, "--audit-target: '%s' is not the name of a target; see 'cairn target add'",
                         options->audit_target);
    }
    if (options->traces_endpoint != NULL && span_export_probe(options->traces_endpoint, e) != ERRC_OK) {
        return error_wrap(e, "--traces-endpoint");
    }
    return options->audit_file == NULL || audit_file_probe(options->audit_file, e) == ERRC_OK ? ERRC_OK : error_wrap(e, "--audit-file");
}

enum errc server_step_logs(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    struct server_logs *logs = server->logs = mem_zalloc(sizeof(*logs));
    logs->server = server;
    server_shop_fill(server, &logs->shop);
    (void)e;
    if (options->audit_file != NULL) {
        logs->outlets[logs->outlet_count++] = audit_file_open(server->env, options->audit_file, logs->shop.name);
    }
    if (options->audit_target != NULL) {
        logs->outlets[logs->outlet_count++] = audit_target_open(&logs->shop, options->audit_target);
    }
    if (options->traces_endpoint != NULL) {
        const struct span_source source = { server_command_name(options->command), server->node_id, logs->shop.cluster };
        const struct http_route route = { .proxy = options->traces_proxy, .ca_file = options->traces_ca_file };
        logs->collector = span_export_open(server->env, options->traces_endpoint, &route, &source, options->traces_one_in, &logs->spans);
    }
    if (server->context.identities != NULL) {
        logs->buckets = bucket_logs_create(
            &(struct bucket_logs_config){ logs->shop.caller, &server->store, users_directory_accounts(server->context.identities),
                                          logs->shop.region, options->access_log_interval_s * UINT64_C(1000) });
    }
    return ERRC_OK;
}

bool server_logs_audits(const struct server_logs *logs)
{
    return logs->outlet_count > 0;
}

struct span_sink *server_logs_spans(const struct server_logs *logs)
{
    return logs->spans;
}

/* Takes the line. */
static void audit_add(struct server_logs *logs, struct enc *line)
{
    for (size_t i = 0; i < logs->outlet_count; i++) {
        line_queue_add(&logs->outlets[i]->queue, enc_slice(line));
    }
    enc_free(line);
}

void server_logs_record(void *data, const struct request_record *record)
{
    struct server_logs *logs = data;
    struct enc line = ENC_INIT;
    if (record_is_logged(record->subject->bucket)) {
        bucket_logs_add(logs->buckets, record);
    }
    if (server_logs_audits(logs)) {
        audit_line_write(&line, logs->shop.name, record);
        audit_add(logs, &line);
    }
}

void server_logs_admin(struct server_logs *logs, const struct admin_record *record)
{
    struct enc line = ENC_INIT;
    if (server_logs_audits(logs)) {
        audit_line_write_admin(&line, logs->server->env, logs->shop.name, record);
        audit_add(logs, &line);
    }
}

void server_logs_sign_in(struct server_logs *logs, const struct sign_in_record *record)
{
    struct enc line = ENC_INIT;
    if (server_logs_audits(logs)) {
        audit_line_write_sign_in(&line, logs->server->env, logs->shop.name, record);
        audit_add(logs, &line);
    }
}

/* ---- metrics ---- */

void server_logs_metrics_write(const struct server_logs *logs, struct enc *text)
{
    if (logs != NULL && logs->buckets != NULL) {
        const struct bucket_logs_figures *figures = bucket_logs_figures(logs->buckets);
        metric_text_family(text, "cairn_access_log_lines_total", "counter", "Lines of buckets' access logs that were delivered, or lost.");
        enc_format(text, "cairn_access_log_lines_total{result=\"delivered\"} %llu\n", (unsigned long long)figures->delivered);
        enc_format(text, "cairn_access_log_lines_total{result=\"lost\"} %llu\n", (unsigned long long)figures->dropped);
        metric_text_family(text, "cairn_access_log_lines_waiting", "gauge", "Access log lines waiting to be written.");
        enc_format(text, "cairn_access_log_lines_waiting %llu\n", (unsigned long long)figures->waiting);
    }
    if (logs != NULL && logs->collector != NULL) {
        const struct line_queue *queue = &logs->collector->queue;
        metric_text_family(text, "cairn_spans_total", "counter", "Trace spans delivered or lost.");
        enc_format(text, "cairn_spans_total{result=\"delivered\"} %llu\n", (unsigned long long)queue->passed);
        enc_format(text, "cairn_spans_total{result=\"lost\"} %llu\n", (unsigned long long)queue->lost);
    }
    if (logs == NULL || !server_logs_audits(logs)) {
        return;
    }
    metric_text_family(text, "cairn_audit_records_total", "counter", "Audit records delivered or lost.");
    for (size_t i = 0; i < logs->outlet_count; i++) {
        const struct line_queue *queue = &logs->outlets[i]->queue;
        enc_format(text, "cairn_audit_records_total{outlet=\"%s\",result=\"delivered\"} %llu\n", queue->name, (unsigned long long)queue->passed);
        enc_format(text, "cairn_audit_records_total{outlet=\"%s\",result=\"lost\"} %llu\n", queue->name, (unsigned long long)queue->lost);
    }
    metric_text_family(text, "cairn_audit_records_waiting", "gauge", "Audit records waiting to be delivered.");
    for (size_t i = 0; i < logs->outlet_count; i++) {
        const struct line_queue *queue = &logs->outlets[i]->queue;
        enc_format(text, "cairn_audit_records_waiting{outlet=\"%s\"} %llu\n", queue->name, (unsigned long long)queue->waiting);
    }
}

/* ---- the end ---- */

static void buckets_stop_there(void *data)
{
    struct server_logs *logs = data;
    bucket_logs_stop(logs->buckets, waiter_on_done, &logs->stopped);
}

void server_logs_stop_buckets(struct server_logs *logs)
{
    if (logs != NULL && logs->buckets != NULL) {
        waiter_init(&logs->stopped);
        wait_run(logs->server->completions, buckets_stop_there, logs);
        (void)waiter_wait(&logs->stopped); /* always OK */
    }
}

static void outlet_stop_there(void *data)
{
    struct outlet *outlet = data;
    outlet->stop(outlet);
}

static void outlet_end(struct server_logs *logs, struct outlet *outlet)
{
    waiter_init(&logs->stopped);
    outlet->stopped = waiter_on_done;
    outlet->stopped_data = &logs->stopped;
    wait_run(outlet->queue.executor, outlet_stop_there, outlet);
    (void)waiter_wait(&logs->stopped); /* always OK */
}

void server_logs_stop_outlets(struct server_logs *logs)
{
    for (size_t i = 0; logs != NULL && i < logs->outlet_count; i++) {
        outlet_end(logs, logs->outlets[i]);
    }
    if (logs != NULL && logs->collector != NULL) {
        outlet_end(logs, logs->collector);
    }
}

void server_logs_free(struct server_logs *logs)
{
    if (logs == NULL) {
        return;
    }
    for (size_t i = 0; i < logs->outlet_count; i++) {
        logs->outlets[i]->destroy(logs->outlets[i]);
    }
    if (logs->collector != NULL) {
        logs->collector->destroy(logs->collector);
    }
    bucket_logs_destroy(logs->buckets);
    mem_wipe(logs->shop.key, sizeof(logs->shop.key));
    mem_free(logs);
}
