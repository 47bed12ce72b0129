#include "server/admin/security/admin_master_key.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "server/cluster/keys/dir_keys.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/keys/process_keys.h"
#include "server/cluster/keys/voter_shares.h"
#include "server/config/supervision.h"
#include "server/server.h"

#include <string.h>

#define ROTATION_POLL_MS 200
#define ROTATION_POLLS   75
#define OFFER "use --master-key-file with a key file or a key service"

/* A voter's own file says most; of shares, which only the leader has seen all of, its own one. */
static void voter_standing(struct server *server, struct key_standing *ret)
{
    const struct key_keeper *keeper = server->keeper;
    struct sealed_credentials file;
    *ret = (struct key_standing){ .opens = !keeper->is_clear, .kind = keeper->kind, .holding = 1, .is_settled = true };
    memcpy(ret->key_id, keeper->key_id, MASTER_KEY_ID_BYTES);
    if (keeper->is_clear || keeper->kind != MASTER_KEY_CLUSTER) {
        return;
    }
    if (voter_leads(server->voter) && keeper->standing.opens) {
        *ret = keeper->standing;
    } else if (sealed_credentials_read(server->env, server->options.data, SHARES_NAME, &file, NULL) == ERRC_OK && file.seal_count > 0) {
        *ret = (struct key_standing){ .opens = true, .threshold = file.seals[0].threshold, .holding = file.seals[0].dealt,
                                      .is_settled = file.seal_count == 1 };
        memcpy(ret->key_id, file.seals[0].key_id, MASTER_KEY_ID_BYTES);
    }
    mem_wipe(&file, sizeof(file));
}

static const char *advice_of(struct server *server, const struct key_standing *standing)
{
    bool is_voter = server->cluster != NULL;
    if (is_voter && !standing->opens) {
        return voter_level(server->voter) < MASTER_KEY_LEVEL
                   ? "the credentials are unencrypted on each voter's and gateway's disk until all processes are upgraded"
                   : "any voter's disk reveals the credentials: save a recovery file ('cairn recovery export'), then run 'cairn master-key "
                     "split'; or " OFFER;
    }
    if (!standing->opens || standing->in_clear > 0) {
        return "a directory holds unencrypted credentials and cannot be written: see credentials_not_written in the log";
    }
    if (standing->kind == MASTER_KEY_SHARES && standing->threshold == 1) {
        return is_voter ? "the only voter's disk reveals the credentials: add voters, or " OFFER
                        : "each directory alone reveals the credentials: " OFFER;
    }
    const bool uses_key_files = standing->kind != MASTER_KEY_SHARES || server->options.old_master_key_file != NULL;
    if (standing->is_settled || !uses_key_files) {
        return NULL;
    }
    return "a directory or voter is offline or not writable: keep the former key files until it is back or replaced";
}

static json_t *supervised_json(struct supervision *supervision)
{
    char text[SUPERVISION_TEXT_BYTES];
    supervision_text_read(&supervision->master_key, text);
    json_t *json = json_loads(text, 0, NULL);
    return json != NULL ? json : json_object();
}

json_t *admin_master_key_json(struct server *server)
{
    if (server->options.supervision != NULL) {
        return supervised_json(server->options.supervision);
    }
    struct key_standing standing = server->keeper->standing;
    char id[MASTER_KEY_ID_TEXT_BYTES];
    if (server->cluster != NULL) {
        voter_standing(server, &standing);
    }
    hex_encode(standing.key_id, MASTER_KEY_ID_BYTES, id);
    bool in_shares = standing.opens && standing.kind == MASTER_KEY_SHARES;
    bool by_file = standing.opens && (standing.kind == MASTER_KEY_FILE || standing.kind == MASTER_KEY_SERVICE);
    return json_pack("{s:s,s:s?,s:o,s:i,s:s,s:o?,s:b,s:s?}", "kept", standing.opens ? master_key_kind_name(standing.kind) : "clear", "id",
                     standing.opens ? id : NULL, "threshold", in_shares ? json_integer(standing.threshold) : json_null(), "holders",
                     (int)standing.holding, "held_by", server->cluster != NULL ? "voters" : "directories", "file",
                     by_file ? json_string(server->options.master_key_file) : NULL, "settled", standing.is_settled, "advice",
                     advice_of(server, &standing));
}

unsigned admin_master_key(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    (void)e;
    if (query->server->cluster == NULL) {
        dir_keys_check(query->server);
    }
    *ret_json = admin_master_key_json(query->server);
    return 200;
}

static unsigned ended(struct server *server, enum errc rc, json_t **ret_json)
{
    if (rc == ERRC_OK) {
        *ret_json = admin_master_key_json(server);
    }
    return rc == ERRC_OK ? 200 : rc == ERRC_CONFLICT ? 409 : 503;
}

struct rotation_wait {
    unsigned number, polls;
};

/* The supervisor keeps the keys, so the voter asks it and waits. */
static unsigned supervised_rotate(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct supervision *supervision = query->server->options.supervision;
    struct rotation_wait *wait = query->wait->state;
    *ret_json = supervised_json(supervision);
    if (json_is_string(json_object_get(*ret_json, "file"))) {
        return server_fail(e, 409,
                           "each machine has a master key of its own: restart them in turn with --master-key-file NEW "
                           "--old-master-key-file OLD. With a key service, every restart makes a new key");
    }
    if (wait == NULL) {
        wait = query->wait->state = mem_zalloc(sizeof(*wait));
        wait->number = atomic_fetch_add(&supervision->rotations_asked, 1) + 1;
    }
    if (atomic_load(&supervision->rotations_done) >= wait->number) {
        json_decref(*ret_json);
        return ended(query->server, ERRC_OK, ret_json);
    }
    if (++wait->polls < ROTATION_POLLS) {
        admin_repeat(query->wait, ROTATION_POLL_MS);
    }
    return server_fail(e, 409, "new key shares need every machine and disk: see 'cairn machine list', and try again");
}

unsigned admin_master_key_rotate(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const struct key_keeper *keeper = server->keeper;
    if (server->options.supervision != NULL) {
        return supervised_rotate(query, ret_json, e);
    }
    if (keeper->has_key && keeper->key.kind == MASTER_KEY_FILE) {
        return server_fail(e, 409, "the master key is in a file: make another with 'cairn master-key create', and restart with "
                                   "--master-key-file NEW --old-master-key-file OLD");
    }
    if (server->cluster != NULL && (!keeper->has_key || keeper->is_clear)) {
        return server_fail(e, 409,
                           "this voter has no master key of its own: 'cairn master-key status' shows how the credentials are protected");
    }
    return ended(server, server->cluster != NULL ? process_keys_rotate(server, e) : dir_keys_rotate(server, e), ret_json);
}

unsigned admin_master_key_deal(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->cluster == NULL || !voter_shares_are_wanted(query->server)) {
        return server_fail(e, 409, "the master key is not split among the voters: see 'cairn master-key --help'");
    }
    return ended(query->server, voter_shares_deal(query->server, e), ret_json);
}

static bool has_recovery_file(const struct admin_query *query)
{
    const char *said = json_string_value(json_object_get(query->body, "recovery"));
    char proof[MASTER_KEY_ID_TEXT_BYTES];
    recovery_proof(&query->server->credentials, proof);
    return said != NULL && strcmp(said, proof) == 0;
}

/* The shares first, then the word by which voters give up their own way in. */
unsigned admin_master_key_split(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    static const uint8_t wanted = 1;
    struct server *server = query->server;
    if (server->cluster == NULL) {
        return server_fail(e, 409, "this command is only for clusters: 'cairn server' splits the key across its directories automatically");
    }
    if (server->options.supervision != NULL) {
        return server_fail(e, 409, "'cairn server --cluster' splits the key across its machines automatically");
    }
    if (voter_level(server->voter) < MASTER_KEY_LEVEL) {
        return server_fail(e, 409, "not all processes of the cluster are upgraded: see 'cairn node list'");
    }
    if (!has_recovery_file(query)) {
        return server_fail(e, 409, "that is not the recovery file of this cluster: make one with 'cairn credentials --export'");
    }
    enum errc rc = voter_shares_deal(server, e);
    if (rc == ERRC_OK) {
        rc = meta_setting_write(&server->context, SHARES_SETTING, slice_of(&wanted, 1), e);
    }
    if (rc == ERRC_OK) {
        process_keys_follow(server);
    }
    return ended(server, rc, ret_json);
}
