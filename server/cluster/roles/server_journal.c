#include "server/cluster/roles/server_journal.h"

#include "common/base/mem.h"
#include "features/identity/store/users_directory.h"
#include "features/journal/courier.h"
#include "features/journal/journal_delivery.h"
#include "features/journal/journal_keeper.h"
#include "features/replication/bucket/replicator.h"
#include "features/service/json_set.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/cluster.h"
#include "server/server.h"

#define AUTHOR_TRIES 8 /* his key, his user, his groups and his policies may each have to be read */

struct server_journal {
    struct server *server;
    struct block_cipher *cipher;
    mirror_check *mirror_check;
    struct journal_shop shop, remotes_shop;
    struct journal_keeper *keeper;     /* NULL where the process has none, like the next */
    struct journal_delivery *delivery, *replication;
    unsigned running;                  /* the executor's */
    struct waiter stopped;
};

void server_transforms_key(const struct server *server, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    credentials_derive(&server->credentials, "transforms", ret_key, SEALED_BOX_KEY_BYTES);
}

void server_shop_fill(struct server *server, struct journal_shop *shop)
{
    bool alone = server->cluster == NULL;
    *shop = (struct journal_shop){ .caller = { &server->meta, server->env, server->completions }, .cluster = server->credentials.cluster,
                                   .node = server->node_id, .name = alone ? "server" : server->cluster->identity.name, .alone = alone,
                                   .region = slice_str(server->options.region), .forbidden = server->options.forbid_targets,
                                   .kind_find = target_kind_find, .store = &server->store, .origin = server_origin(server) };
    shop->audit_target = server->options.audit_target;
    server_targets_key(&server->context, shop->key);
}

static unsigned leaders_level(void *data)
{
    return voter_leads_since(data, 0) ? voter_level(data) : 0;
}

struct directory_look {
    const struct server *server;
    struct users_directory *directory; /* NULL: the process is still starting */
};

static void directory_look_there(void *data)
{
    struct directory_look *look = data;
    look->directory = look->server->context.identities;
}

static enum errc rules_author_find(void *data, struct slice access_key, struct principal **ret_principal)
{
    struct server *server = server_of(data);
    struct directory_look look = { .server = server };
    wait_run(server->completions, directory_look_there, &look);
    const struct auth_identities identities = users_directory_identities(look.directory);
    enum errc rc = look.directory != NULL ? ERRC_OK : ERRC_UNAVAILABLE;
    *ret_principal = access_key.len == 0 ? principal_ref(server->context.root) : NULL;
    for (unsigned tries = 0; *ret_principal == NULL && rc == ERRC_OK && tries < AUTHOR_TRIES; tries++) {
        struct auth_identity identity = { .refusal = S3_ERROR_SLOW_DOWN };
        struct waiter waiter;
        if (users_directory_is_current(identities.data)) {
            identity.refusal = S3_ERROR_NONE;
            *ret_principal = identities.find(identities.data, access_key, &identity) ? identity.principal : NULL;
            mem_wipe(identity.secret, sizeof(identity.secret));
        }
        if (*ret_principal == NULL && identity.refusal != S3_ERROR_SLOW_DOWN) {
            return identity.refusal == S3_ERROR_SERVICE_UNAVAILABLE ? ERRC_UNAVAILABLE : ERRC_NOT_FOUND;
        }
        if (*ret_principal == NULL) {
            waiter_init(&waiter);
            users_directory_refresh(identities.data, waiter_on_status, &waiter);
            rc = waiter_wait(&waiter);
        }
    }
    return *ret_principal != NULL ? ERRC_OK : ERRC_UNAVAILABLE;
}

static void start_there(void *data)
{
    struct server_journal *journal = data;
    struct server *server = journal->server;
    const struct job_caller caller = { &server->meta, server->env, server->completions };
    if (server->voter != NULL) {
        journal->keeper = journal_keeper_start(&(struct journal_keeper_config){ caller, leaders_level, server->voter });
    }
    if (server->cluster == NULL || server->voter == NULL) {
        journal->cipher = server_version_cipher(server);
        server_shop_fill(server, &journal->shop);
        journal->shop.cipher = journal->cipher;
        journal->shop.trade = &courier_trade;
        server_shop_fill(server, &journal->remotes_shop);
        journal->remotes_shop.cipher = journal->cipher;
        journal->remotes_shop.trade = &replicator_trade;
        journal->remotes_shop.mirror_check = journal->mirror_check;
        journal->remotes_shop.author_find = rules_author_find;
        journal->remotes_shop.process = &server->context;
        journal->replication = journal_delivery_start(&journal->remotes_shop);
        journal->delivery = journal_delivery_start(&journal->shop);
    }
}

struct server_journal *server_journal_start(struct server *server, mirror_check *check)
{
    struct server_journal *journal = mem_zalloc(sizeof(*journal));
    journal->server = server;
    journal->mirror_check = check;
    wait_run(server->completions, start_there, journal);
    return journal;
}

/* ---- what is said of it ---- */

static void single(struct enc *text, const char *name, const char *type, const char *help, uint64_t value)
{
    metric_text_family(text, name, type, help);
    enc_format(text, "%s %llu\n", name, (unsigned long long)value);
}

void server_journal_metrics_write(struct server_journal *journal, struct enc *text)
{
    if (journal != NULL && journal->keeper != NULL) {
        const struct journal_figures *figures = journal_keeper_figures(journal->keeper);
        single(text, "cairn_journal_bytes", "gauge", "Total size of all journals.", figures->bytes);
        single(text, "cairn_journal_fullest_percent", "gauge", "Percentage of its limit that the fullest journal uses.",
               figures->fullest_percent);
        single(text, "cairn_journal_readers", "gauge", "Targets, feeds and watches of all buckets.", figures->readers);
        single(text, "cairn_journal_waiting", "gauge", "Unread changes, counted once per reader.", figures->waiting);
        single(text, "cairn_journal_oldest_seconds", "gauge", "Age of the oldest unread change.", figures->oldest_s);
        single(text, "cairn_journal_readers_behind", "gauge", "Readers that lost changes and have not resumed.", figures->readers_behind);
        single(text, "cairn_journal_dropped_total", "counter", "Unread changes that this process dropped.", figures->dropped);
    }
    if (journal != NULL && journal->delivery != NULL) {
        const struct journal_metrics *metrics = &journal->shop.metrics;
        single(text, "cairn_event_targets", "gauge", "Targets that this process delivers to now.", metrics->duties);
        single(text, "cairn_events_delivered_total", "counter", "Events delivered to targets.", metrics->delivered);
        single(text, "cairn_event_failures_total", "counter", "Failed attempts to deliver events.", metrics->failures);
        single(text, "cairn_events_passed_over_total", "counter", "Events skipped after three function failures.", metrics->passed_over);
        metrics = &journal->remotes_shop.metrics;
        single(text, "cairn_replication_remotes", "gauge", "Remotes that this process copies to now.", metrics->duties);
        single(text, "cairn_replication_copied_total", "counter", "Versions copied to remotes.", metrics->delivered);
        single(text, "cairn_replication_copied_bytes_total", "counter", "Bytes copied to remotes.", metrics->delivered_bytes);
        single(text, "cairn_replication_waits_total", "counter", "Replication attempts that had to be retried.", metrics->failures);
        single(text, "cairn_replication_failed_total", "counter", "Versions and deletes that a remote refused, or that cannot be read.", metrics->passed_over);
    }
}

json_t *server_journal_json(struct server_journal *journal)
{
    static const struct journal_figures none;
    const struct journal_figures *figures = journal != NULL && journal->keeper != NULL ? journal_keeper_figures(journal->keeper) : &none;
    json_t *json = json_object();
    json_number_set(json, "bytes", figures->bytes);
    json_number_set(json, "readers", figures->readers);
    json_number_set(json, "waiting", figures->waiting);
    json_number_set(json, "oldest_seconds", figures->oldest_s);
    json_number_set(json, "readers_behind", figures->readers_behind);
    json_number_set(json, "dropped", figures->missed);
    return json;
}

/* ---- stop ---- */

static void on_stopped(void *data)
{
    struct server_journal *journal = data;
    if (--journal->running == 0) {
        waiter_wake(&journal->stopped, ERRC_OK);
    }
}

static void stop_there(void *data)
{
    struct server_journal *journal = data;
    journal->running = (journal->keeper != NULL ? 1u : 0) + (journal->delivery != NULL ? 2u : 0);
    if (journal->keeper != NULL) {
        journal_keeper_stop(journal->keeper, on_stopped, journal);
    }
    if (journal->delivery != NULL) {
        journal_delivery_stop(journal->delivery, on_stopped, journal);
        journal_delivery_stop(journal->replication, on_stopped, journal);
    }
}

void server_journal_stop(struct server_journal *journal)
{
    if (journal != NULL) {
        waiter_init(&journal->stopped);
        wait_run(journal->server->completions, stop_there, journal);
        (void)waiter_wait(&journal->stopped); /* always OK */
        block_cipher_destroy(journal->cipher);
        mem_wipe(journal->shop.key, sizeof(journal->shop.key));
        mem_wipe(journal->remotes_shop.key, sizeof(journal->remotes_shop.key));
        mem_free(journal);
    }
}
