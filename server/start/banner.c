#include "server/start/banner.h"

#include "common/base/typed_text.h"
#include "common/base/wording.h"
#include "common/http/http_front.h"
#include "common/http/http_tls.h"
#include "common/io/log.h"
#include "server/cluster/roles/server_disks.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct url {
    char text[sizeof("https://") + SERVER_ADDRESS_TEXT_BYTES];
};

static struct url listening_url(const struct server *server, struct server_address address, struct http_front *front)
{
    struct url url;
    char text[SERVER_ADDRESS_TEXT_BYTES];
    address.port = http_front_port(front);
    server_address_text(&address, text);
    (void)snprintf(url.text, sizeof(url.text), "%s://%s", server->tls != NULL ? "https" : "http", text);
    return url;
}

static struct url client_url(const struct server *server, struct server_address address, struct http_front *front)
{
    if (server->options.tls_cert != NULL) {
        (void)snprintf(address.host, sizeof(address.host), "HOST");
    } else if (server_address_is_any(&address)) {
        (void)snprintf(address.host, sizeof(address.host), "127.0.0.1");
    }
    return listening_url(server, address, front);
}

static void word_print(const char *before, const char *word)
{
    struct enc quoted = ENC_INIT;
    typed_text_shell_word(&quoted, word);
    (void)printf("%s%.*s", before, (int)quoted.len, (const char *)quoted.data);
    enc_free(&quoted);
}

/* A program that was started by its path may not be on the PATH of the other terminal. */
static void program_print(void)
{
    char *path = strchr(program_invocation_name, '/') != NULL ? realpath(program_invocation_name, NULL) : NULL;
    word_print(" ", path != NULL ? path : program_invocation_short_name);
    free(path);
}

static void profile_command_print(const struct server *server, const struct url *s3, const struct url *admin)
{
    const struct server_options *options = &server->options;
    (void)printf("Save a profile for the cairn command%s:\n ",
                 options->tls_cert != NULL ? " (replace HOST with a name from the certificate)" : "");
    if (server->print_keys) {
        word_print(" echo ", server->credentials.secret_key);
        (void)printf(" |");
    }
    program_print();
    word_print(" profile add local --use --endpoint ", s3->text);
    word_print(" --admin ", admin->text);
    if (strcmp(options->region, "us-east-1") != 0) {
        word_print(" --region ", options->region);
    }
    if (options->tls_self_signed) {
        word_print(" --ca ", http_tls_certificate_path(server->tls));
    }
    word_print(" --access-key ", server->credentials.access_key);
    (void)printf("\n");
}

/* Three commands that need only curl. The addresses are exported with the keys, because exported keys take precedence over a profile. */
static void trial_print(const struct server *server, const struct url *s3, const struct url *admin)
{
    word_print("Try it in another terminal:\n  export CAIRN_ACCESS_KEY=", server->credentials.access_key);
    word_print(" CAIRN_SECRET_KEY=", server->credentials.secret_key);
    word_print(" S3=", s3->text);
    if (strcmp(s3->text, "http://127.0.0.1:9000") != 0 || strcmp(admin->text, "http://127.0.0.1:9001") != 0) {
        word_print(" CAIRN_ENDPOINT=", s3->text);
        word_print(" CAIRN_ADMIN=", admin->text);
    }
    if (strcmp(server->options.region, "us-east-1") != 0) {
        word_print(" CAIRN_REGION=", server->options.region);
    }
    if (server->options.tls_self_signed) {
        word_print(" CAIRN_CA=", http_tls_certificate_path(server->tls));
    }
    (void)printf("\n  s3() { curl -sS%s --aws-sigv4 aws:amz:%s:s3 -u \"$CAIRN_ACCESS_KEY:$CAIRN_SECRET_KEY\" "
                 "-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \"$@\"; }\n"
                 "  s3 -X PUT $S3/first; s3 -X PUT -d 'it works' $S3/first/hello; s3 $S3/first/hello\n",
                 server->options.tls_self_signed ? " --cacert \"$CAIRN_CA\"" : "", server->options.region);
}

void banner_console_print(const struct server *server)
{
    const struct server_options *options = &server->options;
    if (server->console == NULL) {
        return;
    }
    const struct url url = server->s3.console != NULL ? client_url(server, options->console_listen, server->s3.console)
                                                      : client_url(server, options->admin_listen, server->admin.front);
    (void)printf("  web console             %s\n", options->console_url != NULL ? options->console_url : url.text);
}

static void headline_print(const struct server *server)
{
    (void)printf("Cairn %s serves S3 on %s\n", CAIRN_VERSION, listening_url(server, server->options.s3_listen, server->s3.front).text);
    (void)printf("  %s, and new buckets use %u+%u%s\n", COUNT_OF(server->dirs.count, "disk"), server->context.class_k,
                 server->context.class_m, server->context.class_m > 0 ? "." : ": NO REDUNDANCY");
    const char *place = server->first_start ? server_dirs_common_place(server) : NULL;
    if (place != NULL) {
        (void)printf("  They are all on one %s: fine for a trial, but they fail together.\n", place);
    }
    if (server->context.class_m == 0) {
        (void)printf("WARNING: %u+0 stores no parity, so a lost or damaged disk loses data. Use several directories, with parity.\n",
                     server->context.class_k);
    }
    (void)putchar('\n');
}

static void facts_print(const struct server *server)
{
    const struct server_options *options = &server->options;
    if (options->s3_url != NULL) {
        (void)printf("  reached at              %s\n", options->s3_url);
    }
    if (server->s3.website != NULL) {
        (void)printf("  websites                %s\n", listening_url(server, options->website_listen, server->s3.website).text);
    }
    banner_console_print(server);
    (void)printf("  admin, health, metrics  %s\n", listening_url(server, options->admin_listen, server->admin.front).text);
    if (options->tls_self_signed) {
        (void)printf("  certificate             %s\n", http_tls_certificate_path(server->tls));
    }
    (void)printf("  region                  %s\n", options->region);
    (void)printf("  access key              %s\n", server->credentials.access_key);
    if (server->print_keys) {
        (void)printf("  secret key              %s\n"
                     "                          (shown only once; 'cairn credentials DIR...' prints it again)\n",
                     server->credentials.secret_key);
    }
}

static void json_print(const struct server *server)
{
    const struct url s3 = listening_url(server, server->options.s3_listen, server->s3.front);
    const struct url admin = listening_url(server, server->options.admin_listen, server->admin.front);
    json_auto_t *facts =
        json_pack("{s:s,s:s,s:s,s:s,s:s*}", "version", CAIRN_VERSION, "s3", s3.text, "admin", admin.text, "access_key",
                  server->credentials.access_key, "secret_key", server->print_keys ? server->credentials.secret_key : NULL);
    char *text = json_dumps(facts, JSON_COMPACT | JSON_ENSURE_ASCII);
    (void)puts(text != NULL ? text : "{}");
    free(text);
}

static void text_print(const struct server *server)
{
    const struct url s3 = client_url(server, server->options.s3_listen, server->s3.front);
    const struct url admin = client_url(server, server->options.admin_listen, server->admin.front);
    headline_print(server);
    facts_print(server);
    if (server->print_keys || server->first_start) {
        profile_command_print(server, &s3, &admin);
    }
    if (server->print_keys && server->options.tls_cert == NULL) {
        trial_print(server, &s3, &admin);
    }
}

void banner_print(const struct server *server)
{
    if (server->options.minio.json) {
        json_print(server);
    } else {
        text_print(server);
    }
    if (server->context.class_m == 0) {
        LOG_WARN(log_event("no_redundancy"), log_text("note", "one disk holds the only copy of everything"));
    }
    (void)fflush(stdout);
}
