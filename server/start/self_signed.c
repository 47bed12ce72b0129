#include "server/start/self_signed.h"

#include "common/base/assert.h"
#include "common/base/codec.h"
#include "common/base/mem.h"
#include "common/http/http_client_chain.h"
#include "common/http/http_tls.h"
#include "common/io/certificate.h"
#include "common/io/log.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <limits.h>
#include <unistd.h>

#define CERTIFICATE_FILE "self-signed.crt"
#define KEY_FILE         "self-signed.key"
#define DAY_S            INT64_C(86400)
#define LIFE_S           (365 * DAY_S)
#define RENEW_BEFORE_S   (30 * DAY_S)
#define INTERFACES_MAX   64
#define HOST_CHARACTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-."

static void interfaces_add(struct enc *names)
{
    struct ifaddrs *all = NULL;
    unsigned count = 0;
    if (getifaddrs(&all) != 0) {
        return; /* a sandbox may forbid it; the host name still works */
    }
    for (const struct ifaddrs *at = all; at != NULL && count < INTERFACES_MAX; at = at->ifa_next) {
        char text[INET_ADDRSTRLEN];
        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET) {
            const struct sockaddr_in *address = (const void *)at->ifa_addr;
            enc_format(names, ",IP:%s", inet_ntop(AF_INET, &address->sin_addr, text, sizeof(text)));
            count++;
        }
    }
    freeifaddrs(all);
}

static void address_add(struct enc *names, const struct server_address *address)
{
    if (server_address_is_any(address)) {
        interfaces_add(names);
    } else if (address->host[0] != '\0' && strcmp(address->host, "127.0.0.1") != 0) {
        enc_format(names, ",IP:%s", address->host);
    }
}

static void domains_add(struct enc *names, const char *const *domains, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        enc_format(names, ",DNS:%s,DNS:*.%s", domains[i], domains[i]);
    }
}

static char *names_make(const struct server_options *options)
{
    struct enc names = ENC_INIT;
    char host[HOST_NAME_MAX + 1] = "";
    enc_format(&names, "DNS:localhost,IP:127.0.0.1,IP:::1");
    if (gethostname(host, sizeof(host)) == 0 && host[0] != '\0' && host[strspn(host, HOST_CHARACTERS)] == '\0') {
        enc_format(&names, ",DNS:%s", host);
    }
    address_add(&names, &options->s3_listen);
    address_add(&names, &options->admin_listen);
    if (options->console_listen.host[0] != '\0') {
        address_add(&names, &options->console_listen);
    }
    address_add(&names, &options->website_listen);
    domains_add(&names, options->domains, options->domain_count);
    domains_add(&names, options->website_domains, options->website_domain_count);
    enc_u8(&names, 0);
    return (char *)names.data;
}

static enum errc files_create(struct env *env, const char *folder, const char *names, struct error *e)
{
    const int64_t now_s = (int64_t)(env_wall_ms(env) / 1000);
    char *key = NULL;
    char *certificate = NULL;
    enum errc rc = certificate_key_create(&key, e);
    if (rc == ERRC_OK) {
        rc = certificate_server_create(key, names, now_s - DAY_S, now_s + LIFE_S, &certificate, e);
    }
    if (rc == ERRC_OK) {
        rc = certificate_file_write(env, folder, KEY_FILE, key, e);
    }
    if (rc == ERRC_OK) {
        rc = certificate_file_write(env, folder, CERTIFICATE_FILE, certificate, e);
    }
    certificate_key_free(key);
    mem_free(certificate);
    return rc;
}

/* Works with any key: a mistake in --tls-ciphers must not replace the certificate that clients trust. */
#define TRIAL_POLICY ((struct tls_policy){ .min_version = "1.3" })

static enum errc files_open(struct server *server, const char *folder, struct tls_policy policy, struct error *e)
{
    char *certificate = mem_format("%s/" CERTIFICATE_FILE, folder);
    char *key = mem_format("%s/" KEY_FILE, folder);
    const enum errc rc = http_tls_open(certificate, key, policy, &server->tls, e);
    mem_free(key);
    mem_free(certificate);
    return rc;
}

/* A crash between the two writes leaves a pair that does not open. It is replaced like any other unusable pair. */
static enum errc files_open_or_create(struct server *server, const char *folder, const char *stored, struct error *e)
{
    const int64_t now_s = (int64_t)(env_wall_ms(server->env) / 1000);
    char *names = names_make(&server->options);
    const bool is_reused = stored != NULL && certificate_server_covers(stored, names, now_s, now_s + RENEW_BEFORE_S) &&
                           files_open(server, folder, TRIAL_POLICY, NULL) == ERRC_OK;
    const enum errc rc = is_reused ? ERRC_OK : files_create(server->env, folder, names, e);
    mem_free(names);
    if (is_reused || rc != ERRC_OK) {
        return rc;
    }
    LOG_INFO(log_event("tls_certificate_created"), log_text("path", folder));
    return files_open(server, folder, TRIAL_POLICY, e);
}

enum errc self_signed_start(struct server *server, struct error *e)
{
    const unsigned dir_count = server->dirs.count;
    const char *folder = NULL;
    struct error last = ERROR_INIT;
    if (!server->options.tls_self_signed) {
        return ERRC_OK;
    }
    ASSERT(dir_count > 0);
    /* Profiles hold the certificate's path, so the first round tries the directories that have one already. */
    for (unsigned i = 0; i < 2 * dir_count && server->tls == NULL; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i % dir_count];
        char *stored = NULL;
        if (dir->kind == DATA_DIR_KNOWN &&
            (i >= dir_count || certificate_file_read(server->env, dir->path, CERTIFICATE_FILE, &stored, NULL) == ERRC_OK)) {
            error_clear(&last);
            folder = dir->path;
            (void)files_open_or_create(server, dir->path, stored, &last); /* server->tls shows the outcome */
        }
        mem_free(stored);
    }
    if (server->tls == NULL) {
        return error_set(e, ERRC_IO, "--tls-self-signed: cannot store the certificate in any directory: %s", last.text);
    }
    http_tls_close(server->tls);
    server->tls = NULL;
    const enum errc rc = files_open(server, folder, server->options.tls_policy, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (server->options.tls_asks_clients) {
        http_tls_ask_clients(server->tls);
    }
    return ERRC_OK;
}
