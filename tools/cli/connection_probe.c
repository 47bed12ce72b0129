#include "tools/cli/connection_probe.h"

#include "common/base/mem.h"
#include "features/remote/http/answer_text.h"
#include "features/remote/http/http_client.h"
#include "features/remote/http/url_parts.h"

#include <string.h>

#define PROBE_MS         3000
#define ANSWER_BYTES_MAX (1u << 20)

static void probe_run(const char *base, const char *path, const char *ca_file, const struct aws_keys *keys, struct http_call *ret_call)
{
    char *url = mem_format("%s%s", base, path);
    *ret_call = (struct http_call){ .method = "GET",
                                    .url = url,
                                    .keys = keys,
                                    .service = "s3",
                                    .deadline_ns = http_deadline_ns(PROBE_MS),
                                    .answer_bytes_max = ANSWER_BYTES_MAX };
    http_call_run_once(&(struct http_route){ .ca_file = ca_file }, ret_call);
    ret_call->url = NULL;
    mem_free(url);
}

static const char *option_name(enum connection_port port)
{
    return port == CONNECTION_S3 ? "--endpoint" : "--admin";
}

static char *url_format(const char *scheme, const char *host, unsigned port)
{
    return mem_format(strchr(host, ':') != NULL ? "%s://[%s]:%u" : "%s://%s:%u", scheme, host, port);
}

static enum errc port_check(const char *url, const struct url_parts *parts, const struct http_call *health, enum connection_port port,
                            struct error *e)
{
    const bool is_s3 = answer_header(enc_slice(&health->answer_headers), "x-amz-request-id").len > 0;
    const bool is_admin = !is_s3 && health->status == 200;
    if (port == CONNECTION_S3 ? !is_admin : !is_s3) {
        return ERRC_OK;
    }
    char *usual = url_format(parts->scheme, parts->host, is_s3 ? parts->port + 1 : parts->port - 1);
    const enum errc rc = error_set(e, ERRC_IO, "%s is the %s: try %s %s, or the address in the server's %s", url,
                                   is_s3 ? "S3 port, not the admin port" : "admin port, not the S3 port", option_name(port), usual,
                                   is_s3 ? "--admin-listen" : "--s3-listen");
    mem_free(usual);
    return rc;
}

static enum errc scheme_check(const char *url, const struct url_parts *parts, const char *ca_file, enum connection_port port,
                              struct error *e)
{
    struct http_call call;
    const bool used_tls = strcmp(parts->scheme, "https") == 0;
    char *other = url_format(used_tls ? "http" : "https", parts->host, parts->port);
    enum errc rc = ERRC_OK;
    probe_run(other, "/healthz", ca_file, NULL, &call);
    if (call.status != 0 || call.trust == HTTP_TRUST_UNKNOWN_ISSUER || call.trust == HTTP_TRUST_BAD_CERTIFICATE) {
        rc = error_set(e, ERRC_IO, "%s serves %s: try %s %s%s", url, used_tls ? "plain HTTP, not HTTPS" : "HTTPS, not plain HTTP",
                       option_name(port), other, call.trust == HTTP_TRUST_UNKNOWN_ISSUER ? " --ca FILE" : "");
    }
    http_call_end(&call);
    mem_free(other);
    return rc;
}

static enum errc trust_refuse(const char *url, const char *ca_file, const struct http_call *call, struct error *e)
{
    if (call->trust == HTTP_TRUST_BAD_CERTIFICATE) {
        return error_set(e, ERRC_IO, "the certificate of %s is not valid: use a host name that it lists, or renew it (%s)", url,
                         call->problem);
    }
    if (ca_file == NULL) {
        return error_set(e, ERRC_IO,
                         "the certificate of %s is from an unknown CA: add --ca FILE with the CA's certificate, or with the "
                         "server's own if it is self-signed",
                         url);
    }
    if (call->trust == HTTP_TRUST_BAD_CA_FILE) {
        return error_set(e, ERRC_IO, "the CA file '%s' cannot be read or holds no PEM certificate", ca_file);
    }
    return error_set(e, ERRC_IO, "the certificate of %s was not issued by the CA in '%s': give the right file with --ca", url, ca_file);
}

static enum errc address_check(const char *url, const struct url_parts *parts, const char *ca_file, enum connection_port port,
                               struct error *e)
{
    struct http_call health;
    enum errc rc = ERRC_OK;
    probe_run(url, "/healthz", ca_file, NULL, &health);
    if (health.trust != HTTP_TRUST_NO_PROBLEM) {
        rc = trust_refuse(url, ca_file, &health, e);
    } else if (health.status != 0) {
        rc = port_check(url, parts, &health, port, e);
    } else if (health.was_connected) {
        rc = scheme_check(url, parts, ca_file, port, e);
    }
    http_call_end(&health);
    return rc;
}

enum errc connection_probe_address(const char *url, const char *ca_file, enum connection_port port, struct error *e)
{
    struct url_parts parts;
    const bool is_url = url_parts_read(url, &parts);
    if (is_url && parts.port == 0) {
        parts.port = strcmp(parts.scheme, "https") == 0 ? 443 : 80;
    }
    const enum errc rc = is_url ? address_check(url, &parts, ca_file, port, e) : ERRC_OK;
    url_parts_end(&parts);
    return rc;
}

enum errc connection_probe_keys(const struct connection *connection)
{
    const struct aws_keys keys = { "us-east-1", connection->access_key, connection->secret_key, connection->session_token };
    for (unsigned i = 0; i < connection->admin_count; i++) {
        struct http_call call;
        probe_run(connection->admins[i], "/admin/v1/status", connection_ca_file(connection), &keys, &call);
        http_call_end(&call);
        if (call.status != 0) {
            return call.status == 403 ? ERRC_DENIED : ERRC_OK;
        }
    }
    return ERRC_UNAVAILABLE;
}
