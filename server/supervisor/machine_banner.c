#include "server/supervisor/machine_banner.h"

#include "common/base/amount_text.h"
#include "common/base/typed_text.h"
#include "common/base/wording.h"
#include "common/io/log.h"
#include "server/cluster/machine_scheme.h"
#include "server/console/console_assets.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PROFILE_ADMINS_MAX 5

struct url {
    char text[sizeof("https://") + SERVER_ADDRESS_TEXT_BYTES];
};

static struct url url_of(const struct supervisor *supervisor, struct server_address address)
{
    struct url url;
    char text[SERVER_ADDRESS_TEXT_BYTES];
    if (server_address_is_any(&address)) {
        memcpy(address.host, supervisor->self->s3.host, sizeof(address.host));
    }
    server_address_text(&address, text);
    (void)snprintf(url.text, sizeof(url.text), "%s://%s", supervisor->options->tls_cert != NULL ? "https" : "http", text);
    return url;
}

/* NULL: any one machine may fail. */
static const char *risk_of(const struct cluster_view *view)
{
    if (view_staying_count(view) == 1) {
        return "This cluster has one machine, and its metadata is on one disk. Neither may fail. Add two machines.";
    }
    if (view_staying_count(view) == 2) {
        return "With two machines, neither may fail or restart, nor may a disk with their metadata: S3 stops until it is back, or until "
               "you recover the other machine, which may need the recovery file. Add a third machine, or a witness.";
    }
    if (!view->scheme_survives_machine) {
        return "This erasure scheme does not survive the loss of a machine. 'cairn status' suggests one that does.";
    }
    return NULL;
}

static void word_print(const char *option, const char *word)
{
    struct enc quoted = ENC_INIT;
    typed_text_shell_word(&quoted, word);
    (void)printf(" %s %.*s", option, (int)quoted.len, (const char *)quoted.data);
    enc_free(&quoted);
}

/* With several admin addresses, the profile still works when this machine is the one that has failed. */
static void profile_command_print(const struct supervisor *supervisor)
{
    const struct server_options *options = supervisor->options;
    const bool has_usual_admin =
        options->admin_listen.port == options->s3_listen.port + 1 &&
        (server_address_is_any(&options->admin_listen) || strcmp(options->admin_listen.host, supervisor->listen.host) == 0);
    struct enc admins = ENC_INIT;
    enc_format(&admins, "%s", url_of(supervisor, options->admin_listen).text);
    for (unsigned i = 0; has_usual_admin && i < options->machines->count && i < PROFILE_ADMINS_MAX; i++) {
        struct server_address admin = options->machines->machines[i].s3;
        admin.port++;
        if (&options->machines->machines[i] != supervisor->self) {
            enc_format(&admins, ",%s", url_of(supervisor, admin).text);
        }
    }
    enc_u8(&admins, 0);
    (void)printf("Save a profile for the cairn command, which asks for the secret key:\n  cairn profile add cluster --use");
    word_print("--endpoint", url_of(supervisor, options->s3_listen).text);
    word_print("--admin", (const char *)admins.data);
    if (strcmp(options->region, "us-east-1") != 0) {
        word_print("--region", options->region);
    }
    word_print("--access-key", supervisor->credentials.access_key);
    (void)printf("\n%s", options->tls_cert != NULL ? "Add --ca FILE if the system does not trust the certificate.\n" : "");
    enc_free(&admins);
}

static double storage_factor(struct scheme scheme)
{
    return (double)(scheme.k + scheme.m) / scheme.k;
}

static void zone_cost_print(const struct cluster_view *view)
{
    json_auto_t *layout = view_layout(view);
    const struct scheme without = machine_scheme_default(layout);
    (void)printf("  It stores %.3g times the data", storage_factor(view->scheme));
    if (storage_factor(without) < storage_factor(view->scheme)) {
        (void)printf(". Without zones, %u+%u would store %.3g times", without.k, without.m, storage_factor(without));
    }
    (void)printf(".\n");
}

static void tolerance_print(const struct cluster_view *view, const char *risk)
{
    (void)printf("  New buckets use %u+%u", view->scheme.k, view->scheme.m);
    if (risk != NULL) {
        (void)printf(".\n");
        return;
    }
    (void)printf(", which survives the loss of any one %s.\n", view->scheme_survives_zone ? "zone" : "machine");
    if (view->scheme_survives_zone) {
        zone_cost_print(view);
    }
    json_auto_t *layout = view_layout(view);
    if (json_array_size(layout) == 2 && MIN(json_array_size(json_array_get(layout, 0)), json_array_size(json_array_get(layout, 1))) < 2) {
        (void)printf("  A machine with one disk serves reads while the other is offline, but needs a second disk to take writes alone.\n");
    }
}

static void headline_print(const struct supervisor *supervisor, const char *risk)
{
    const struct cluster_view *view = supervisor->view;
    char usable[AMOUNT_TEXT_BYTES];
    size_t disks = 0;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        disks += machine->disk_count;
    }
    (void)printf("Cairn %s serves S3 on %s\n", CAIRN_VERSION, url_of(supervisor, supervisor->options->s3_listen).text);
    const unsigned witness_count = view_witness_count(view);
    (void)printf("  %s", COUNT_OF(view_staying_count(view) - witness_count, "machine"));
    if (witness_count > 0) {
        (void)printf(" and %s", COUNT_WITH(witness_count, "witness", "witnesses"));
    }
    (void)printf(", %s, a usable capacity of %s\n", COUNT_OF(disks, "disk"), amount_text_size(view->usable_bytes, usable));
    tolerance_print(view, risk);
    if (view->shares_filesystem) {
        (void)printf("  Some disks share a file system: fine for a trial, but they fail together.\n");
    }
    if (risk != NULL) {
        (void)printf("WARNING: %s\n", risk);
    }
    (void)putchar('\n');
}

static void facts_print(const struct supervisor *supervisor)
{
    const struct server_options *options = supervisor->options;
    if (strcmp(options->console, "on") == 0 && console_asset_count > 0) {
        const struct url console = url_of(supervisor, options->console_listen.port != 0 ? options->console_listen : options->admin_listen);
        (void)printf("  web console             %s\n", options->console_url != NULL ? options->console_url : console.text);
    }
    (void)printf("  admin, health, metrics  %s\n", url_of(supervisor, options->admin_listen).text);
    (void)printf("  machine                 %s%s\n", supervisor->self->name, options->is_witness ? ", a witness" : "");
    if (supervisor->state.record.zone[0] != '\0') {
        (void)printf("  zone                    %s\n", supervisor->state.record.zone);
    }
    (void)printf("  region                  %s\n", options->region);
    (void)printf("  access key              %s\n", supervisor->credentials.access_key);
}

static void json_print(const struct supervisor *supervisor)
{
    const struct url s3 = url_of(supervisor, supervisor->options->s3_listen), admin = url_of(supervisor, supervisor->options->admin_listen);
    json_auto_t *facts = json_pack("{s:s,s:s,s:s,s:s}", "version", CAIRN_VERSION, "s3", s3.text, "admin", admin.text, "access_key",
                                   supervisor->credentials.access_key);
    char *text = json_dumps(facts, JSON_COMPACT | JSON_ENSURE_ASCII);
    (void)puts(text != NULL ? text : "{}");
    free(text);
    (void)fflush(stdout);
}

void machine_banner_print(const struct supervisor *supervisor)
{
    const char *risk = risk_of(supervisor->view);
    if (risk != NULL) {
        LOG_WARN(log_event("no_machine_may_fail"), log_text("note", risk));
    }
    if (supervisor->options->minio.quiet) {
        return;
    }
    if (supervisor->options->minio.json) {
        json_print(supervisor);
        return;
    }
    headline_print(supervisor, risk);
    facts_print(supervisor);
    if (!supervisor->options->is_witness) { /* clients should use the other machines */
        profile_command_print(supervisor);
    }
    (void)fflush(stdout);
}
