/*
 * A topic of MQTT (libmosquitto), at QoS 1. Version 5: under the ones before, a broker acknowledges what it has refused.
 */
#include "common/base/mem.h"
#include "features/remote/http/system_ca.h"
#include "features/remote/library.h"
#include "features/remote/target_address.h"
#include "features/remote/targets/target_kind.h"

#include <mosquitto.h>
#include <mqtt_protocol.h>
#include <poll.h>

/* clang-format off */
#define FUNCTIONS(X)                                                                                                                 \
    X(mosquitto_lib_init) X(mosquitto_new) X(mosquitto_destroy) X(mosquitto_int_option) X(mosquitto_username_pw_set)                 \
    X(mosquitto_tls_set) X(mosquitto_connect_v5_callback_set) X(mosquitto_publish_v5_callback_set) X(mosquitto_connect_async)        \
    X(mosquitto_socket) X(mosquitto_want_write) X(mosquitto_loop_read) X(mosquitto_loop_write) X(mosquitto_publish)                  \
    X(mosquitto_disconnect) X(mosquitto_strerror) X(mosquitto_reason_string)
/* clang-format on */
static void library_init(void);
LIBRARY(FUNCTIONS, LIBRARY_MQTT, library_init);

#define KEEPALIVE_S 120 /* no ping is sent between runs: see idle_ms_max */

struct link {
    const struct target_config *config;
    struct mosquitto *client;
    size_t awaited; /* answers of the broker */
    int refusal;    /* the reason that it gave; 0: none */
};

static void library_init(void)
{
    (void)lib.mosquitto_lib_init(); /* fails on Windows only */
}

static void answered(struct link *link, int reason)
{
    link->awaited -= link->awaited > 0;
    link->refusal = reason >= MQTT_RC_UNSPECIFIED ? reason : link->refusal;
}

static void on_connect(struct mosquitto *client, void *data, int reason, int flags, const mosquitto_property *properties)
{
    (void)client;
    (void)flags;
    (void)properties;
    answered(data, reason);
}

static void on_publish(struct mosquitto *client, void *data, int id, int reason, const mosquitto_property *properties)
{
    (void)client;
    (void)id;
    (void)properties;
    answered(data, reason);
}

/* mosquitto_loop() uses select(), which takes no descriptor above 1023. */
static int socket_serve(struct link *link, int wait_ms)
{
    struct pollfd watched = { .fd = lib.mosquitto_socket(link->client),
                              .events = lib.mosquitto_want_write(link->client) ? POLLIN | POLLOUT : POLLIN };
    if (watched.fd < 0) {
        return MOSQ_ERR_NO_CONN;
    }
    (void)poll(&watched, 1, wait_ms);
    const int status = lib.mosquitto_loop_read(link->client, 1); /* even without POLLIN: TLS may hold decrypted bytes */
    if (status != MOSQ_ERR_SUCCESS || (watched.revents & POLLOUT) == 0) {
        return status;
    }
    return lib.mosquitto_loop_write(link->client, 1);
}

static enum errc answers_await(struct link *link, int status, struct error *e)
{
    uint64_t deadline_ns = target_deadline_ns(link->config);
    int wait_ms = TARGET_STEP_MS;
    while (status == MOSQ_ERR_SUCCESS && link->awaited > 0 && link->refusal == 0) {
        size_t awaited = link->awaited;
        status = socket_serve(link, wait_ms);
        wait_ms = link->awaited == awaited ? TARGET_STEP_MS : 0;
        if (status == MOSQ_ERR_SUCCESS && link->awaited == awaited &&
            target_may_wait(link->config, deadline_ns, "the broker", e) != ERRC_OK) {
            return e->code;
        }
    }
    if (link->refusal != 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the broker says: %s", lib.mosquitto_reason_string(link->refusal));
    }
    return status == MOSQ_ERR_SUCCESS ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "%s", lib.mosquitto_strerror(status));
}

static int connect_begin(struct link *link)
{
    const struct target_config *config = link->config;
    const char *user = target_config_text(config, "user", NULL);
    bool has_tls = strcmp(config->scheme, "mqtts") == 0;
    int status = link->client != NULL ? lib.mosquitto_int_option(link->client, MOSQ_OPT_PROTOCOL_VERSION, MQTT_PROTOCOL_V5)
        : MOSQ_ERR_NOMEM;
    status = status == MOSQ_ERR_SUCCESS ? lib.mosquitto_int_option(link->client, MOSQ_OPT_TCP_NODELAY, 1) : status;
    if (status == MOSQ_ERR_SUCCESS && user != NULL) {
        status = lib.mosquitto_username_pw_set(link->client, user, target_config_text(config, "password", NULL));
    }
    if (status == MOSQ_ERR_SUCCESS && has_tls) {
        status =
            lib.mosquitto_tls_set(link->client, target_config_text(config, "ca-file", system_ca_find().bundle), NULL, NULL, NULL, NULL);
    }
    if (status != MOSQ_ERR_SUCCESS) {
        return status;
    }
    lib.mosquitto_connect_v5_callback_set(link->client, on_connect);
    lib.mosquitto_publish_v5_callback_set(link->client, on_publish);
    link->awaited = 1;
    return lib.mosquitto_connect_async(link->client, config->host, config->port != 0 ? (int)config->port : has_tls ? 8883 : 1883,
                                       KEEPALIVE_S);
}

static void link_close(void *data)
{
    struct link *link = data;
    (void)lib.mosquitto_disconnect(link->client);
    lib.mosquitto_destroy(link->client);
    mem_free(link);
}

static enum errc link_open(const struct target_config *config, void **ret_link, struct error *e)
{
    enum errc rc = library_load(&library, e);
    rc = rc == ERRC_OK ? target_address_check(config->forbidden, config->host, e) : rc;
    if (rc != ERRC_OK) {
        return rc;
    }
    struct link *link = mem_zalloc(sizeof(*link));
    link->config = config;
    link->client = lib.mosquitto_new(NULL, true, link);
    rc = answers_await(link, connect_begin(link), e);
    if (rc != ERRC_OK) {
        link_close(link);
        return rc;
    }
    *ret_link = link;
    return ERRC_OK;
}

static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    int status = MOSQ_ERR_SUCCESS;
    link->awaited = count;
    for (size_t i = 0; status == MOSQ_ERR_SUCCESS && i < count; i++) {
        status = lib.mosquitto_publish(link->client, NULL, link->config->path, (int)messages[i].body.len, messages[i].body.data, 1, false);
    }
    enum errc rc = answers_await(link, status, e);
    *ret_taken = rc == ERRC_OK ? count : 0;
    if (status == MOSQ_ERR_OVERSIZE_PACKET || link->refusal == MQTT_RC_PACKET_TOO_LARGE ||
        link->refusal == MQTT_RC_PAYLOAD_FORMAT_INVALID) {
        e->code = ERRC_INVALID;
        return ERRC_INVALID;
    }
    return rc;
}

const struct target_kind target_mqtt = {
    .name = "mqtt",
    .schemes = "mqtt|mqtts",
    .example = "mqtt[s]://HOST[:1883]/TOPIC",
    .needs_path = true,
    .idle_ms_max = KEEPALIVE_S * 1000,
    .settings = (const struct target_setting[]){ { .name = "user" }, { .name = "password" }, { .name = "ca-file" }, { .name = NULL } },
    .refuses_whole_runs = true,
    .check = target_kind_check_tls,
    .open = link_open,
    .send = link_send,
    .close = link_close,
};
