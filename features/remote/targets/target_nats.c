/*
 * A subject of NATS that a JetStream stream takes (libnats). The stream acknowledges each message, and drops repeats by their id.
 */
#include "common/base/mem.h"
#include "features/remote/library.h"
#include "features/remote/target_address.h"
#include "features/remote/targets/target_kind.h"

#include <nats/nats.h>

/* clang-format off */
#define FUNCTIONS(X)                                                                                                                 \
    X(natsOptions_Create) X(natsOptions_Destroy) X(natsOptions_SetURL) X(natsOptions_SetName) X(natsOptions_SetTimeout)              \
    X(natsOptions_SetAllowReconnect) X(natsOptions_SetUserInfo) X(natsOptions_SetToken) X(natsOptions_SetUserCredentialsFromFiles)   \
    X(natsOptions_SetSecure) X(natsOptions_LoadCATrustedCertificates) X(natsOptions_SetExpectedHostname) X(natsOptions_SetSendAsap)  \
    X(natsOptions_SetErrorHandler) X(natsOptions_SetWriteDeadline) X(natsConnection_Connect) X(natsConnection_Destroy)               \
    X(natsConnection_JetStream) X(jsCtx_Destroy) X(jsPubOptions_Init) X(js_Publish) X(natsStatus_GetText) X(nats_GetLastError)       \
    X(jsPubAck_Destroy)
/* clang-format on */
LIBRARY(FUNCTIONS, LIBRARY_NATS, NULL);

struct link {
    const struct target_config *config;
    natsConnection *connection;
    jsCtx *stream;
};

/* Without a handler the library writes to standard error. A refusal shows as a publish that is not answered. */
static void on_error(natsConnection *connection, natsSubscription *subscription, natsStatus status, void *data)
{
    (void)connection;
    (void)subscription;
    (void)status;
    (void)data;
}

/* Its texts begin with a place in its source. */
static enum errc failed(enum errc code, natsStatus status, struct error *e)
{
    natsStatus last = NATS_OK;
    const char *text = lib.nats_GetLastError(&last), *behind = text != NULL ? strstr(text, "): ") : NULL;
    return error_set(e, code, "%s", last == status && behind != NULL ? behind + strlen("): ") : lib.natsStatus_GetText(status));
}

static natsStatus options_fill(const struct target_config *config, natsOptions *options)
{
    const char *user = target_config_text(config, "user", NULL), *token = target_config_text(config, "token", NULL);
    const char *credentials = target_config_text(config, "credentials-file", NULL), *ca_file = target_config_text(config, "ca-file", NULL);
    bool has_tls = strcmp(config->scheme, "tls") == 0 || ca_file != NULL, is_v6 = strchr(config->host, ':') != NULL;
    char *url = mem_format("nats://%s%s%s:%u", is_v6 ? "[" : "", config->host, is_v6 ? "]" : "", config->port != 0 ? config->port : 4222);
    natsStatus status = lib.natsOptions_SetURL(options, url);
    mem_free(url);
    (void)lib.natsOptions_SetName(options, "cairn"); /* these refuse nothing that they are given here */
    (void)lib.natsOptions_SetTimeout(options, config->timeout_ms);
    (void)lib.natsOptions_SetWriteDeadline(options, config->timeout_ms);
    (void)lib.natsOptions_SetAllowReconnect(options, false);
    (void)lib.natsOptions_SetSendAsap(options, true);
    (void)lib.natsOptions_SetErrorHandler(options, on_error, NULL);
    status = status == NATS_OK && user != NULL ? lib.natsOptions_SetUserInfo(options, user, target_config_text(config, "password", ""))
        : status;
    status = status == NATS_OK && token != NULL ? lib.natsOptions_SetToken(options, token) : status;
    status = status == NATS_OK && credentials != NULL ? lib.natsOptions_SetUserCredentialsFromFiles(options, credentials, NULL) : status;
    status = status == NATS_OK && has_tls ? lib.natsOptions_SetSecure(options, true) : status;
    status = status == NATS_OK && has_tls ? lib.natsOptions_SetExpectedHostname(options, config->host) : status;
    return status == NATS_OK && ca_file != NULL ? lib.natsOptions_LoadCATrustedCertificates(options, ca_file) : status;
}

static void link_close(void *data)
{
    struct link *link = data;
    lib.jsCtx_Destroy(link->stream);
    lib.natsConnection_Destroy(link->connection);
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
    natsOptions *options = NULL;
    link->config = config;
    natsStatus status = lib.natsOptions_Create(&options);
    status = status == NATS_OK ? options_fill(config, options) : status;
    status = status == NATS_OK ? lib.natsConnection_Connect(&link->connection, options) : status;
    status = status == NATS_OK ? lib.natsConnection_JetStream(&link->stream, link->connection, NULL) : status;
    rc = status == NATS_OK ? ERRC_OK : failed(ERRC_UNAVAILABLE, status, e);
    lib.natsOptions_Destroy(options);
    if (rc != ERRC_OK) {
        link_close(link);
        return rc;
    }
    *ret_link = link;
    return ERRC_OK;
}

/* The library takes any JSON without an error for an acknowledgement, even the answer of a plain subscriber. */
static enum errc publish(struct link *link, const struct target_message *message, struct error *e)
{
    struct {
        jsPubOptions known;
        uint8_t room[256]; /* for the fields that a library newer than our header has added */
    } options = { 0 };
    jsPubAck *ack = NULL;
    jsErrCode refusal = 0;
    (void)lib.jsPubOptions_Init(&options.known);
    options.known.MsgId = message->id;
    options.known.MaxWait = link->config->timeout_ms;
    const natsStatus status =
        lib.js_Publish(&ack, link->stream, link->config->path, message->body.data, (int)message->body.len, &options.known, &refusal);
    const bool is_stored = status == NATS_OK && ack->Stream != NULL && ack->Stream[0] != '\0';
    lib.jsPubAck_Destroy(ack);
    if (is_stored) {
        return ERRC_OK;
    }
    if (status == NATS_OK || status == NATS_NO_RESPONDERS) {
        return error_set(e, ERRC_UNAVAILABLE, "no JetStream stream matches the subject %s", link->config->path);
    }
    const bool is_too_large = status == NATS_MAX_PAYLOAD || refusal == JSStreamMessageExceedsMaximumErr;
    return failed(is_too_large ? ERRC_INVALID : ERRC_UNAVAILABLE, status, e);
}

static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    for (; *ret_taken < count; ++*ret_taken) {
        const struct target_message *message = &messages[*ret_taken];
        if (atomic_load(link->config->stops)) {
            return error_set(e, ERRC_CANCELED, "delivery is stopping");
        }
        const enum errc rc = publish(link, message, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

const struct target_kind target_nats = {
    .name = "nats", .schemes = "nats|tls", .example = "nats://HOST[:4222]/SUBJECT, or tls://...", .needs_path = true,
    .settings = (const struct target_setting[]){ { .name = "user" }, { .name = "password" }, { .name = "token" },
                                                 { .name = "credentials-file" },
                                                 { .name = "ca-file" }, { .name = NULL } },
    .open = link_open, .send = link_send, .close = link_close,
};
