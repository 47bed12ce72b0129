#include "server/config/machine_options.h"

#include "common/base/mem.h"
#include "server/config/machine_list.h"
#include "server/config/option_rows.h"

#include <string.h>

bool machine_option_is_given(const struct server_options *options, const char *name)
{
    return option_is_given(options, option_row_find(SERVER_ALL, name, strlen(name)));
}

static enum errc single_server_check(const struct server_options *options, struct error *e)
{
    static const char *const names[] = { "metadata-dir", "init", "name", "zone", "witness" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (machine_option_is_given(options, names[i])) {
            return error_set(e, ERRC_INVALID, "--%s requires --cluster", names[i]);
        }
    }
    return ERRC_OK;
}

static void dir_note(struct server_options *options, const char *dir)
{
    for (unsigned i = 0; i < options->dir_count; i++) {
        if (strcmp(options->dirs[i], dir) == 0) {
            return;
        }
    }
    if (options->dir_count < SERVER_ALL_DIRS_MAX) {
        options->dirs[options->dir_count++] = dir;
    }
}

static enum errc urls_take(struct server_options *options, struct error *e)
{
    struct machine_list *list = options->machines;
    if (options->cluster != NULL) {
        return error_set(e, ERRC_INVALID, "give either --cluster with directories, or URLs");
    }
    for (unsigned i = 0; i < options->dir_count; i++) {
        if (machine_list_add_url(list, options->dirs[i], e) != ERRC_OK) {
            return ERRC_INVALID;
        }
    }
    if (list->has_https && options->tls_cert == NULL) { /* it may yet appear in ~/.minio/certs */
        return error_set(e, ERRC_UNAVAILABLE, "https URLs need a certificate: give --certs-dir, or --tls-cert and --tls-key");
    }
    /* It is not known yet which machine this is, so --medium is checked against the directories of all. */
    options->dir_count = 0;
    for (unsigned i = 0; i < list->count; i++) {
        for (unsigned d = 0; d < list->machines[i].dir_count; d++) {
            dir_note(options, list->machines[i].dirs[d]);
        }
    }
    /* The admin port of a machine is open to the network, and MinIO's metrics are private by default. */
    if (!machine_option_is_given(options, "metrics-auth") && !machine_option_is_given(options, "admin-listen")) {
        options->metrics_auth = !options->minio.metrics_are_public;
    }
    return ERRC_OK;
}

enum errc machine_options_apply(struct server_options *options, struct error *e)
{
    if (options->command != SERVER_ALL) {
        return ERRC_OK;
    }
    if (options->cluster == NULL && !options->minio.names_cluster) {
        return single_server_check(options, e);
    }
    if (options->tls_self_signed) {
        return error_set(e, ERRC_INVALID, "--tls-self-signed is only for a single server: give --tls-cert and --tls-key");
    }
    options->machines = mem_zalloc(sizeof(*options->machines));
    options->machines->default_port = options->s3_listen.port;
    if (options->minio.names_cluster && urls_take(options, e) != ERRC_OK) {
        return e->code;
    }
    if (options->cluster != NULL && machine_list_add_names(options->machines, options->cluster, e) != ERRC_OK) {
        return error_wrap(e, "--cluster");
    }
    if (options->inits_cluster && options->machines->count > 1) {
        return error_set(e, ERRC_INVALID, "omit --init: several machines create their cluster as soon as all of them are running");
    }
    return machine_list_finish(options->machines, e);
}
