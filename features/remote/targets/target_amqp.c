/*
 * An exchange of AMQP 0-9-1 (librabbitmq): persistent messages that the broker confirms, and returns where no queue takes them.
 */
#include "common/base/mem.h"
#include "features/remote/http/system_ca.h"
#include "features/remote/library.h"
#include "features/remote/target_address.h"
#include "features/remote/targets/target_kind.h"

#if __has_include(<rabbitmq-c/amqp.h>)
#include <rabbitmq-c/amqp.h>
#include <rabbitmq-c/ssl_socket.h>
#include <rabbitmq-c/tcp_socket.h>
/* amqp_set_initialize_ssl_library() does nothing in these versions, but an older library may be loaded. */
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#else
#include <amqp.h>
#include <amqp_ssl_socket.h>
#include <amqp_tcp_socket.h>
#endif
#include <sys/time.h>

#define FUNCTIONS(X)                                                                                                              \
    X(amqp_new_connection) X(amqp_destroy_connection) X(amqp_tcp_socket_new) X(amqp_ssl_socket_new) X(amqp_ssl_socket_set_cacert) \
    X(amqp_set_initialize_ssl_library) X(amqp_socket_open_noblock) X(amqp_set_handshake_timeout) X(amqp_set_rpc_timeout)          \
    X(amqp_login) X(amqp_channel_open) X(amqp_confirm_select) X(amqp_get_rpc_reply) X(amqp_basic_publish)                         \
    X(amqp_simple_wait_frame_noblock) X(amqp_maybe_release_buffers) X(amqp_error_string2) X(amqp_connection_close)
static void library_init(void);
LIBRARY(FUNCTIONS, LIBRARY_AMQP, library_init);

#define CHANNEL 1
#define HEARTBEAT_S 10 /* ends a write to a broker that reads nothing. None is sent between runs: see idle_ms_max */

struct link {
    const struct target_config *config;
    amqp_connection_state_t connection;
    uint64_t published;
    bool is_sound;      /* it can be closed in order */
};

/* OpenSSL is the whole process's. */
static void library_init(void)
{
    lib.amqp_set_initialize_ssl_library(0);
}

static amqp_bytes_t bytes_of(struct slice bytes)
{
    return (amqp_bytes_t){ bytes.len, (void *)(uintptr_t)bytes.data };
}

static enum errc status_judge(int status, struct error *e)
{
    return status == AMQP_STATUS_OK ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "%s", lib.amqp_error_string2(status));
}

static enum errc method_refusal(const amqp_method_t *method, struct error *e)
{
    amqp_bytes_t text = bytes_of(slice_str("the broker did not accept a message"));
    switch (method->id) {
    case AMQP_CONNECTION_CLOSE_METHOD: text = ((amqp_connection_close_t *)method->decoded)->reply_text; break;
    case AMQP_CHANNEL_CLOSE_METHOD: text = ((amqp_channel_close_t *)method->decoded)->reply_text; break;
    case AMQP_BASIC_RETURN_METHOD:
        text = bytes_of(slice_str("no queue is bound to this exchange and routing key"));
        break;
    case AMQP_CONNECTION_BLOCKED_METHOD: text = bytes_of(slice_str("the broker is short of memory or disk")); break;
    default: break;
    }
    /* RabbitMQ's answer to a message above max_message_size */
    const bool is_of_message =
        method->id == AMQP_CHANNEL_CLOSE_METHOD && ((amqp_channel_close_t *)method->decoded)->reply_code == AMQP_PRECONDITION_FAILED;
    return error_set(e, is_of_message ? ERRC_INVALID : ERRC_UNAVAILABLE, "%.*s", (int)text.len, (const char *)text.bytes);
}

static enum errc reply_judge(amqp_rpc_reply_t reply, struct error *e)
{
    return reply.reply_type == AMQP_RESPONSE_NORMAL             ? ERRC_OK
           : reply.reply_type == AMQP_RESPONSE_SERVER_EXCEPTION ? method_refusal(&reply.reply, e)
                                                                : error_set(e, ERRC_UNAVAILABLE, "%s",
                                                                            lib.amqp_error_string2(reply.library_error));
}

static enum errc link_connect(struct link *link, struct error *e)
{
    const struct target_config *config = link->config;
    const struct timeval wait = { .tv_sec = config->timeout_ms / 1000 };
    bool has_tls = strcmp(config->scheme, "amqps") == 0;
    amqp_socket_t *socket = has_tls ? lib.amqp_ssl_socket_new(link->connection) : lib.amqp_tcp_socket_new(link->connection);
    int status = socket == NULL ? AMQP_STATUS_NO_MEMORY
                 : has_tls      ? lib.amqp_ssl_socket_set_cacert(socket, target_config_text(config, "ca-file", system_ca_find().bundle))
                                : AMQP_STATUS_OK;
    status = status == AMQP_STATUS_OK ? lib.amqp_set_handshake_timeout(link->connection, &wait) : status;
    status = status == AMQP_STATUS_OK ? lib.amqp_set_rpc_timeout(link->connection, &wait) : status;
    int port = config->port != 0 ? (int)config->port : has_tls ? 5671 : 5672;
    enum errc rc = status_judge(status == AMQP_STATUS_OK ? lib.amqp_socket_open_noblock(socket, config->host, port, &wait) : status, e);
    if (rc == ERRC_OK) {
        rc = reply_judge(lib.amqp_login(link->connection, config->path[0] != '\0' ? config->path : "/", 0, AMQP_DEFAULT_FRAME_SIZE,
                                        HEARTBEAT_S,
                                        AMQP_SASL_METHOD_PLAIN, target_config_text(config, "user", "guest"),
                                        target_config_text(config, "password", "guest")), e);
    }
    if (rc == ERRC_OK &&
        (lib.amqp_channel_open(link->connection, CHANNEL) == NULL || lib.amqp_confirm_select(link->connection, CHANNEL) == NULL)) {
        rc = reply_judge(lib.amqp_get_rpc_reply(link->connection), e);
    }
    return rc;
}

static void link_close(void *data)
{
    struct link *link = data;
    if (link->is_sound) {
        (void)lib.amqp_connection_close(link->connection, AMQP_REPLY_SUCCESS);
    }
    (void)lib.amqp_destroy_connection(link->connection);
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
    *link = (struct link){ .config = config, .connection = lib.amqp_new_connection() };
    rc = link_connect(link, e);
    if (rc != ERRC_OK) {
        link_close(link);
        return rc;
    }
    *ret_link = link;
    return ERRC_OK;
}

static enum errc publish(struct link *link, const struct target_message *message, struct error *e)
{
    const struct target_config *config = link->config;
    const amqp_basic_properties_t properties = {
        ._flags = AMQP_BASIC_CONTENT_TYPE_FLAG | AMQP_BASIC_DELIVERY_MODE_FLAG | AMQP_BASIC_MESSAGE_ID_FLAG | AMQP_BASIC_TYPE_FLAG,
        .content_type = bytes_of(slice_str(target_config_content_type(config))), .delivery_mode = AMQP_DELIVERY_PERSISTENT,
        .message_id = bytes_of(slice_str(message->id)), .type = bytes_of(slice_str(message->event)),
    };
    link->published++;
    return status_judge(lib.amqp_basic_publish(link->connection, CHANNEL, bytes_of(slice_str(target_config_text(config, "exchange", ""))),
                                               bytes_of(slice_str(target_config_text(config, "routing-key", ""))), 1, 0, &properties,
                                               bytes_of(message->body)), e);
}

/* They come in any order, each for one message or for all up to it. first: the tag of the run's first message. */
static enum errc confirms_await(struct link *link, uint64_t first, size_t count, size_t *ret_taken, struct error *e)
{
    bool confirmed[TARGET_RUN_MAX] = { false };
    uint64_t deadline_ns = target_deadline_ns(link->config);
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && *ret_taken < count) {
        amqp_frame_t frame;
        int status = lib.amqp_simple_wait_frame_noblock(link->connection, &frame, &(struct timeval){ .tv_usec = TARGET_STEP_MS * 1000 });
        if (status != AMQP_STATUS_OK) {
            rc = status == AMQP_STATUS_TIMEOUT ? target_may_wait(link->config, deadline_ns, "the broker", e) : status_judge(status, e);
        } else if (frame.frame_type == AMQP_FRAME_METHOD && frame.payload.method.id != AMQP_BASIC_ACK_METHOD) {
            rc = method_refusal(&frame.payload.method, e);
        } else if (frame.frame_type == AMQP_FRAME_METHOD) {
            const amqp_basic_ack_t *ack = frame.payload.method.decoded;
            for (size_t i = *ret_taken; i < count; i++) {
                confirmed[i] = confirmed[i] || first + i == ack->delivery_tag || (ack->multiple && first + i < ack->delivery_tag);
                *ret_taken += confirmed[i] && i == *ret_taken;
            }
        }
    }
    return rc;
}

static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    uint64_t first = link->published + 1;
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < count; i++) {
        rc = publish(link, &messages[i], e);
    }
    rc = rc == ERRC_OK ? confirms_await(link, first, count, ret_taken, e) : rc;
    lib.amqp_maybe_release_buffers(link->connection);
    link->is_sound = rc == ERRC_OK;
    return rc;
}

const struct target_kind target_amqp = {
    .name = "amqp",
    .schemes = "amqp|amqps",
    .example = "amqp[s]://HOST[:5672][/VHOST]",
    .idle_ms_max = HEARTBEAT_S * 1000,
    .settings = (const struct target_setting[]){ { .name = "exchange" },
                                                 { .name = "routing-key" },
                                                 { .name = "user" },
                                                 { .name = "password" },
                                                 { .name = "ca-file" },
                                                 { .name = NULL } },
    .refuses_whole_runs = true,
    .check = target_kind_check_tls,
    .open = link_open,
    .send = link_send,
    .close = link_close,
};
