#include "server/supervisor/machine_self.h"

#include "common/http/http_tls.h"
#include "server/cluster/roles/server_logs.h"
#include "server/config/machine_options.h"
#include "server/start/admin_port.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/waiting_page.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#define PROBE_MS       3000 /* the roles of a supervisor that was just killed may still hold their ports */
#define PROBE_PAUSE_US 50000
#define NOT_LISTED     "this machine is not in the list of machines"
#define LISTING_REMEDY "Add its name or address, or say with --name which one it is"

struct self_search {
    const struct listed_machine *best, *rival;
    int best_score;
    char numeric[SERVER_HOST_BYTES]; /* of the best */
    struct enc unresolved;
    bool has_own_port; /* some candidate has the S3 port of the options */
};

static bool is_numeric(const struct server_address *address)
{
    char text[SERVER_ADDRESS_TEXT_BYTES];
    struct server_address parsed;
    server_address_text(address, text);
    return server_address_parse(text, &parsed, NULL) == ERRC_OK;
}

/* Several machines on one host differ in the address or the port of S3. */
static void candidate_weigh(const struct server_options *options, const struct listed_machine *machine, struct self_search *search)
{
    char numeric[SERVER_HOST_BYTES] = "";
    const bool is_named = strcasecmp(options->name, machine->name) == 0 || strcasecmp(options->name, machine->s3.host) == 0;
    if (options->name[0] != '\0' && !is_named) {
        return;
    }
    const enum host_standing standing = peer_host_standing(machine->s3.host, numeric);
    search->has_own_port = search->has_own_port || machine->s3.port == options->s3_listen.port;
    if (standing == HOST_UNRESOLVED) {
        enc_format(&search->unresolved, "%s%s", search->unresolved.len > 0 ? ", " : "", machine->s3.host);
    }
    if (standing != HOST_LOCAL && !is_named) {
        return;
    }
    const bool has_host = machine_option_is_given(options, "s3-listen") && strcmp(options->s3_listen.host, numeric) == 0;
    const int score = 1 + has_host + 2 * (machine->s3.port == options->s3_listen.port);
    if (score == search->best_score) {
        search->rival = machine;
    } else if (score > search->best_score) {
        search->best = machine;
        search->rival = NULL;
        search->best_score = score;
        memcpy(search->numeric, numeric, sizeof(numeric));
    }
}

static void public_addresses_default(struct server_options *options, struct server_address s3)
{
    if (!machine_option_is_given(options, "s3-listen")) {
        options->s3_listen = s3;
    }
    if (!machine_option_is_given(options, "admin-listen")) {
        options->admin_listen = options->s3_listen;
        options->admin_listen.port++;
    }
}

/* A name may get another address, so its machine listens on all interfaces. Many systems resolve their own name to 127.0.1.1. */
static void addresses_choose(struct supervisor *supervisor, const char *numeric)
{
    struct server_options *options = supervisor->options;
    const struct server_address *listed = &supervisor->self->s3;
    struct server_address any = { .host = "0.0.0.0", .port = listed->port, .includes_ipv6 = true };
    if (strchr(numeric, ':') != NULL || strchr(listed->host, ':') != NULL ||
        (numeric[0] == '\0' && strchr(options->s3_listen.host, ':') != NULL)) {
        (void)snprintf(any.host, sizeof(any.host), "::");
    }
    const bool is_pinned =
        numeric[0] != '\0' && (is_numeric(listed) || (machine_option_is_given(options, "s3-listen") &&
                                                      strcmp(options->s3_listen.host, numeric) == 0 && strcmp(numeric, "127.0.0.1") != 0));
    supervisor->listen = any;
    if (is_pinned) {
        (void)snprintf(supervisor->listen.host, sizeof(supervisor->listen.host), "%s", numeric);
    }
    public_addresses_default(options, machine_host_is_loopback(listed->host) ? *listed : any);
}

/* Addresses and names may change by themselves, so only what follows from the command line is INVALID. */
static enum errc search_conclude(struct supervisor *supervisor, const struct self_search *search, struct error *e)
{
    const struct server_options *options = supervisor->options;
    if (search->rival != NULL) {
        const bool depends_on_names = options->name[0] == '\0' && !(is_numeric(&search->best->s3) && is_numeric(&search->rival->s3));
        return error_set(e, depends_on_names ? ERRC_UNAVAILABLE : ERRC_INVALID,
                         "'%s' and '%s' are both this machine: list each machine once, or say with --name which one this is",
                         search->best->name, search->rival->name);
    }
    if (search->best == NULL && options->name[0] != '\0') {
        return error_set(e, ERRC_INVALID, "--name %s is not in the list of machines: add it", options->name);
    }
    if (search->best == NULL) {
        return error_set(e, ERRC_UNAVAILABLE,
                         NOT_LISTED ": no entry matches one of its addresses yet, so its network may still be down. " LISTING_REMEDY
                                    "%s%.*s",
                         search->unresolved.len > 0 ? ". Unresolved: " : "", (int)search->unresolved.len,
                         search->unresolved.len > 0 ? (const char *)search->unresolved.data : "");
    }
    if (machine_option_is_given(options, "s3-listen") && options->s3_listen.port != search->best->s3.port) {
        return error_set(e, search->has_own_port ? ERRC_UNAVAILABLE : ERRC_INVALID,
                         NOT_LISTED " with its S3 port %u: add %s:%u, or use port %u", options->s3_listen.port, search->best->s3.host,
                         options->s3_listen.port, search->best->s3.port);
    }
    supervisor->self = search->best;
    addresses_choose(supervisor, search->numeric);
    return ERRC_OK;
}

static enum errc self_search_run(struct supervisor *supervisor, struct error *e)
{
    const struct machine_list *list = supervisor->options->machines;
    struct self_search search = { .unresolved = ENC_INIT };
    for (unsigned i = 0; i < list->count; i++) {
        candidate_weigh(supervisor->options, &list->machines[i], &search);
    }
    const enum errc rc = search_conclude(supervisor, &search, e);
    enc_free(&search.unresolved);
    return rc;
}

enum errc machine_self_find(struct supervisor *supervisor, struct error *e)
{
    const struct server_address any = { .host = "0.0.0.0", .port = supervisor->options->machines->default_port, .includes_ipv6 = true };
    public_addresses_default(supervisor->options, any);
    return waiting_for(supervisor, self_search_run, e);
}

struct server_address machine_self_voter_admin(const struct supervisor *supervisor)
{
    struct server_address address = machine_address(supervisor->listen, MACHINE_PORT_VOTER_ADMIN);
    if (!machine_host_is_loopback(address.host)) {
        (void)snprintf(address.host, sizeof(address.host), "127.0.0.1");
    }
    return address;
}

typedef enum errc address_check(const struct server_address *address, struct error *e);

static enum errc ports_check(const struct supervisor *supervisor, address_check *check, struct error *e)
{
    const struct server_options *options = supervisor->options;
    const struct server_address addresses[] = { options->s3_listen,
                                                options->admin_listen,
                                                options->website_listen,
                                                options->minio.chose_console_listen ? (struct server_address){ .port = 0 }
                                                                                    : options->console_listen,
                                                machine_address(supervisor->listen, MACHINE_PORT_SUPERVISOR),
                                                machine_address(supervisor->listen, MACHINE_PORT_VOTER),
                                                machine_address(supervisor->listen, MACHINE_PORT_STORAGE),
                                                machine_self_voter_admin(supervisor) };
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < sizeof(addresses) / sizeof(addresses[0]) && rc == ERRC_OK; i++) {
        rc = addresses[i].port != 0 ? check(&addresses[i], e) : ERRC_OK;
    }
    return rc;
}

/* Port 0 is never in use, so this fails only for the address itself. */
static enum errc host_probe(const struct server_address *address, struct error *e)
{
    struct server_address any_port = *address;
    any_port.port = 0;
    if (server_address_probe(&any_port, NULL) == ERRC_OK) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_UNAVAILABLE,
                     "cannot listen on the address %s yet: bring up its interface, or correct the option that names it", address->host);
}

static enum errc hosts_probe(struct supervisor *supervisor, struct error *e)
{
    return ports_check(supervisor, host_probe, e);
}

/* A file that is incomplete, or a key that does not fit, may be in the middle of being issued. */
static enum errc certificate_probe(struct supervisor *supervisor, struct error *e)
{
    const struct server_options *options = supervisor->options;
    struct http_tls *tls = NULL;
    if (options->tls_cert != NULL && http_tls_open(options->tls_cert, options->tls_key, options->tls_policy, &tls, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    http_tls_close(tls);
    return ERRC_OK;
}

enum errc machine_self_probe(struct supervisor *supervisor, struct error *e)
{
    if (waiting_for(supervisor, certificate_probe, e) != ERRC_OK || waiting_for(supervisor, hosts_probe, e) != ERRC_OK) {
        return e->code;
    }
    const uint64_t deadline_ns = peer_deadline_ns(PROBE_MS);
    while (ports_check(supervisor, server_address_probe, NULL) != ERRC_OK && peer_deadline_ns(0) < deadline_ns) {
        (void)usleep(PROBE_PAUSE_US);
    }
    admin_port_settle(supervisor->options);
    const enum errc rc = ports_check(supervisor, server_address_probe, e);
    return rc == ERRC_OK ? server_logs_probe(supervisor->options, e) : rc;
}
