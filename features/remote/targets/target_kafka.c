/*
 * A topic of Kafka (librdkafka): an idempotent producer that waits for all replicas. A record's key is the object's, and chooses the
 * partition as Java's producer would.
 */
#include "common/base/mem.h"
#include "features/remote/library.h"
#include "features/remote/target_address.h"
#include "features/remote/targets/target_kind.h"

#include <errno.h>
#include <librdkafka/rdkafka.h>
#include <stdio.h>

#define FUNCTIONS(X)                                                                                                            \
    X(rd_kafka_conf_new) X(rd_kafka_conf_destroy) X(rd_kafka_conf_set) X(rd_kafka_conf_set_opaque) X(rd_kafka_conf_set_dr_msg_cb) \
    X(rd_kafka_conf_set_error_cb) X(rd_kafka_conf_set_log_cb) X(rd_kafka_conf_set_connect_cb) X(rd_kafka_new) X(rd_kafka_destroy) \
    X(rd_kafka_producev) X(rd_kafka_poll) X(rd_kafka_purge) X(rd_kafka_err2str)
LIBRARY(FUNCTIONS, LIBRARY_KAFKA, NULL);

struct link {
    const struct target_config *config;
    rd_kafka_t *producer;
    size_t awaited;                  /* reports of delivery */
    size_t failed;                   /* the first message of the run that has; its length: none */
    rd_kafka_resp_err_t why;
    char trouble[ERROR_TEXT_BYTES];  /* the last that a broker had; says more than a time-out */
    atomic_bool is_forbidden;        /* set by the library's threads */
};

static void on_report(rd_kafka_t *producer, const rd_kafka_message_t *report, void *data)
{
    struct link *link = data;
    size_t at = (size_t)(uintptr_t)report->_private;
    (void)producer;
    link->awaited--;
    if (report->err != RD_KAFKA_RESP_ERR_NO_ERROR && at < link->failed) {
        link->failed = at;
        link->why = report->err;
    }
}

static void on_error(rd_kafka_t *producer, int code, const char *text, void *data)
{
    struct link *link = data;
    (void)producer;
    if (code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
        (void)snprintf(link->trouble, sizeof(link->trouble), "%s", text);
    }
}

static int on_connect(int socket, const struct sockaddr *address, int len, const char *broker, void *data)
{
    struct link *link = data;
    (void)broker;
    if (!target_address_allowed(link->config->forbidden, address)) {
        atomic_store(&link->is_forbidden, true);
        return EACCES;
    }
    return connect(socket, address, (socklen_t)len) == 0 || errno == EINPROGRESS ? 0 : errno;
}

static enum errc conf_fill(const struct target_config *config, rd_kafka_conf_t *conf, struct error *e)
{
    const char *sasl = target_config_text(config, "sasl", NULL), *user = target_config_text(config, "user", NULL);
    bool has_tls = strcmp(config->scheme, "kafkas") == 0, has_sasl = sasl != NULL || user != NULL,
        is_v6 = strchr(config->host, ':') != NULL;
    char *brokers = mem_format("%s%s%s:%u,%s", is_v6 ? "[" : "", config->host, is_v6 ? "]" : "", config->port != 0 ? config->port : 9092,
                               target_config_text(config, "brokers", ""));
    char *timeout = mem_format("%u", config->timeout_ms);
    const char *const rows[][2] = {
        { "bootstrap.servers", brokers }, { "client.id", "cairn" }, { "enable.idempotence", "true" }, { "linger.ms", "1" },
        { "message.timeout.ms", timeout }, { "partitioner", "murmur2_random" }, { "socket.nagle.disable", "true" },
        { "security.protocol", has_sasl ? (has_tls ? "sasl_ssl" : "sasl_plaintext") : has_tls ? "ssl" : "plaintext" },
        { "sasl.mechanism", !has_sasl ? NULL : sasl != NULL ? sasl : "PLAIN" }, { "sasl.username", user },
        { "sasl.password", target_config_text(config, "password", NULL) }, { "ssl.ca.location", target_config_text(config, "ca-file", NULL) },
        { "ssl.certificate.location", target_config_text(config, "cert-file", NULL) },
        { "ssl.key.location", target_config_text(config, "key-file", NULL) }, { "ssl.endpoint.identification.algorithm", "https" },
    };
    char problem[ERROR_TEXT_BYTES];
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i][1] != NULL && lib.rd_kafka_conf_set(conf, rows[i][0], rows[i][1], problem, sizeof(problem)) != RD_KAFKA_CONF_OK) {
            rc = error_set(e, ERRC_UNSUPPORTED, "%s", problem);
        }
    }
    mem_free(brokers);
    mem_free(timeout);
    return rc;
}

static enum errc link_open(const struct target_config *config, void **ret_link, struct error *e)
{
    enum errc rc = library_load(&library, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct link *link = mem_zalloc(sizeof(*link));
    rd_kafka_conf_t *conf = lib.rd_kafka_conf_new();
    link->config = config;
    lib.rd_kafka_conf_set_opaque(conf, link);
    lib.rd_kafka_conf_set_dr_msg_cb(conf, on_report);
    lib.rd_kafka_conf_set_error_cb(conf, on_error);
    lib.rd_kafka_conf_set_log_cb(conf, NULL);
    lib.rd_kafka_conf_set_connect_cb(conf, on_connect);
    rc = conf_fill(config, conf, e);
    if (rc == ERRC_OK && (link->producer = lib.rd_kafka_new(RD_KAFKA_PRODUCER, conf, link->trouble, sizeof(link->trouble))) == NULL) {
        rc = error_set(e, ERRC_UNAVAILABLE, "%s", link->trouble);
    }
    if (rc != ERRC_OK) {
        lib.rd_kafka_conf_destroy(conf);
        mem_free(link);
        return rc;
    }
    *ret_link = link;
    return ERRC_OK;
}

/* A compacted topic refuses a record without a key. */
static void record_key_write(const struct target_config *config, const struct target_message *message, struct enc *out)
{
    const struct slice key = message->key.len > 0 ? message->key : slice_str("s3:TestEvent");
    if (message->bucket[0] != '\0' && strcmp(target_config_text(config, "record-key", "object"), "path") == 0) {
        enc_format(out, "%s/", message->bucket);
    }
    enc_raw(out, key.data, key.len);
}

static bool is_refusal_of_record(rd_kafka_resp_err_t code)
{
    return code == RD_KAFKA_RESP_ERR_INVALID_RECORD || code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
           code == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
}

static rd_kafka_resp_err_t produce(struct link *link, const struct target_message *message, size_t at)
{
    struct enc key = ENC_INIT;
    record_key_write(link->config, message, &key);
    const rd_kafka_resp_err_t code = lib.rd_kafka_producev(
        link->producer, RD_KAFKA_VTYPE_TOPIC, link->config->path, RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_KEY,
        key.data, key.len, RD_KAFKA_VTYPE_VALUE, message->body.data, message->body.len, RD_KAFKA_VTYPE_HEADER, "content-type",
        target_config_content_type(link->config), (ssize_t)-1, RD_KAFKA_VTYPE_HEADER, "id", message->id, (ssize_t)-1, RD_KAFKA_VTYPE_OPAQUE,
        (void *)(uintptr_t)at, RD_KAFKA_VTYPE_END);
    enc_free(&key);
    return code;
}

/* The library reports each message within message.timeout.ms, once it has looked. */
static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    link->failed = count;
    for (size_t i = 0; i < link->failed; i++) {
        link->why = produce(link, &messages[i], i);
        link->failed = link->why == RD_KAFKA_RESP_ERR_NO_ERROR ? count : i;
        link->awaited += link->why == RD_KAFKA_RESP_ERR_NO_ERROR;
    }
    while (link->awaited > 0) {
        if (lib.rd_kafka_poll(link->producer, TARGET_STEP_MS) == 0 && atomic_load(link->config->stops)) {
            return error_set(e, ERRC_CANCELED, "delivery is stopping");
        }
    }
    *ret_taken = link->failed;
    if (link->failed == count) {
        link->trouble[0] = '\0';
        return ERRC_OK;
    }
    if (is_refusal_of_record(link->why)) {
        return error_set(e, ERRC_INVALID, "%s", lib.rd_kafka_err2str(link->why));
    }
    bool is_late = link->why == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT && link->trouble[0] != '\0';
    return atomic_load(&link->is_forbidden) ? error_set(e, ERRC_DENIED, TARGET_FORBIDDEN_TEXT)
                                            : error_set(e, ERRC_UNAVAILABLE, "%s",
                                                        is_late ? link->trouble : lib.rd_kafka_err2str(link->why));
}

static void link_close(void *data)
{
    struct link *link = data;
    (void)lib.rd_kafka_purge(link->producer, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT); /* they are sent again */
    (void)lib.rd_kafka_poll(link->producer, 0);
    lib.rd_kafka_destroy(link->producer);
    mem_free(link);
}

const struct target_kind target_kafka = {
    .name = "kafka",
    .schemes = "kafka|kafkas",
    .example = "kafka[s]://HOST[:9092]/TOPIC",
    .needs_path = true,
    .settings = (const struct target_setting[]){ { .name = "brokers" },
                                                 { .name = "sasl", .values = "PLAIN|SCRAM-SHA-256|SCRAM-SHA-512" },
                                                 { .name = "user" },
                                                 { .name = "password" },
                                                 { .name = "ca-file" },
                                                 { .name = "cert-file" },
                                                 { .name = "key-file" },
                                                 { .name = "record-key", .values = "object|path" },
                                                 { .name = NULL } },
    .refuses_whole_runs = true,
    .check = target_kind_check_tls,
    .open = link_open,
    .send = link_send,
    .close = link_close,
};
