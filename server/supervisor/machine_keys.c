#include "server/supervisor/machine_keys.h"

#include "common/base/daily_window.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/config/environment.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/share_dealer.h"
#include "server/supervisor/waiting_page.h"

#include <stdlib.h>
#include <string.h>

#define SECRET_BYTES_ADVISED 16
#define RETRY_MS             10000
#define LOCKED               "this machine needs a second key share, or --recovery-file: "

enum errc machine_keys_prepare(struct supervisor *supervisor, struct error *e)
{
    bool are_given = false;
    if (credentials_from_environment(&supervisor->root, &are_given, e) != ERRC_OK) {
        return e->code;
    }
    if (!are_given) {
        return error_set(e, ERRC_INVALID,
                         "set CAIRN_ROOT_ACCESS_KEY and CAIRN_ROOT_SECRET_KEY to the same values on every machine. For an existing store, "
                         "'cairn credentials DIR...' prints them");
    }
    if (strlen(supervisor->root.secret_key) < SECRET_BYTES_ADVISED) {
        LOG_WARN(
            log_event("root_secret_short"),
            log_text(
                "note",
                "the root secret key admits machines to the cluster, and a short one can be guessed: use at least 16 random characters"));
    }
    return peer_key_of_root(supervisor->root.access_key, supervisor->root.secret_key, &supervisor->root_key, e);
}

enum errc machine_keys_file_read(struct supervisor *supervisor, struct error *e)
{
    const char *path = supervisor->options->master_key_file;
    if (path == NULL) {
        return ERRC_OK;
    }
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        if (dir->kind != DATA_DIR_UNREADABLE && key_file_place_check(path, dir->path, e) != ERRC_OK) {
            return e->code;
        }
    }
    supervisor->keys.has_file_key = true;
    return key_file_fresh(env_real(), path, &supervisor->keys.file_key, e) == ERRC_OK ? ERRC_OK : ERRC_UNAVAILABLE;
}

void machine_keys_derive(const struct supervisor *supervisor, struct peer_key *key)
{
    char *purpose = mem_format("machine key %s", key->name);
    credentials_derive(&supervisor->credentials, purpose, key->bytes, sizeof(key->bytes));
    mem_free(purpose);
}

/* Protects a machine's only directory for the seconds between its admission and its first share. */
static void interim_key(const struct supervisor *supervisor, struct master_key *ret)
{
    uint8_t bytes[SHA256_BYTES];
    hmac_sha256(slice_of(supervisor->root_key.bytes, SHA256_BYTES), slice_str("credentials of a new machine"), bytes);
    master_key_init(ret, MASTER_KEY_CLUSTER, bytes);
    mem_wipe(bytes, sizeof(bytes));
}

static enum errc file_read(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    (void)dir;
    return sealed_credentials_read(env_real(), path, CREDENTIALS_NAME, data, e);
}

static enum errc file_write(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    (void)dir;
    return sealed_credentials_write(env_real(), path, CREDENTIALS_NAME, data, e);
}

static enum errc holder_write(struct key_holders *holders, unsigned index, const struct sealed_credentials *file, struct error *e)
{
    struct supervisor *supervisor = holders->data;
    const struct dir_facts *dir = supervisor->facts.dirs;
    while (dir->path != holders->of[index].name) {
        dir++;
    }
    if (dir->kind != DATA_DIR_KNOWN) {
        return error_set(e, ERRC_CONFLICT, "the disk at '%s' has just changed", dir->path);
    }
    struct sealed_credentials copy = *file;
    const enum errc rc = dir_access_run(supervisor, dir, file_write, &copy, sizeof(copy), e);
    mem_wipe(&copy, sizeof(copy));
    return rc;
}

/* A directory whose file cannot be read holds nothing, and is written again. */
static struct key_holders *holders_read(struct supervisor *supervisor)
{
    struct key_holders *holders = key_holders_create(env_real(), supervisor->facts.cluster);
    holders->write = holder_write;
    holders->data = supervisor;
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        if (dir->kind != DATA_DIR_KNOWN) {
            continue;
        }
        struct key_holder *holder = &holders->of[holders->count];
        const enum errc rc = dir_access_run(supervisor, dir, file_read, &holder->file, sizeof(holder->file), NULL);
        if (rc != ERRC_OK || !cluster_id_equal(holder->file.cluster, holders->cluster)) {
            mem_wipe(&holder->file, sizeof(holder->file));
        }
        holder->name = dir->path;
        holders->count += dir->kind == DATA_DIR_KNOWN;
    }
    return holders;
}

/* ---- opening ---- */

void machine_keys_take(struct supervisor *supervisor, const struct credentials *credentials)
{
    struct credentials *own = &supervisor->credentials;
    supervisor->facts.cluster = credentials->cluster;
    struct key_holders *holders = holders_read(supervisor);
    master_key_of_cluster(credentials, &holders->given[holders->given_count++]);
    /* During a rotation, another machine's root keys say nothing about those that this one had. */
    if (!key_holders_open(holders, own) || memcmp(own->cluster_secret, credentials->cluster_secret, CLUSTER_SECRET_BYTES) != 0) {
        *own = *credentials;
    }
    key_holders_destroy(holders);
    if (strcmp(own->access_key, supervisor->root.access_key) != 0 || strcmp(own->secret_key, supervisor->root.secret_key) != 0) {
        memcpy(own->access_key, supervisor->root.access_key, sizeof(own->access_key));
        memcpy(own->secret_key, supervisor->root.secret_key, sizeof(own->secret_key));
        own->generation++;
        LOG_WARN(log_event("root_keys_rotated"), log_text("access_key", own->access_key), log_u64("generation", own->generation));
    }
    supervisor->member_key = (struct peer_key){ .name = PEER_KEY_MEMBER };
    machine_keys_derive(supervisor, &supervisor->member_key);
}

bool machine_keys_receive(struct supervisor *supervisor, const json_t *answer)
{
    struct credentials told = { .generation = 0 };
    const bool is_valid = credentials_parse(member_text(answer, "credentials"), "the answer", &told, NULL) == ERRC_OK &&
                          (cluster_id_is_zero(supervisor->facts.cluster) || cluster_id_equal(told.cluster, supervisor->facts.cluster));
    if (is_valid) {
        machine_keys_take(supervisor, &told);
    }
    mem_wipe(&told, sizeof(told));
    return is_valid;
}

enum errc machine_keys_open(struct supervisor *supervisor, struct error *e)
{
    const struct server_options *options = supervisor->options;
    const struct key_files files = { options->master_key_file, options->old_master_key_file, options->recovery_file };
    struct key_holders *holders = holders_read(supervisor);
    struct credentials found;
    struct master_key unused;
    interim_key(supervisor, &holders->given[holders->given_count++]);
    const bool opens = key_holders_open(holders, &found);
    holders->given_count = 0;
    const enum errc rc = opens ? ERRC_OK : key_files_open(&files, holders, &found, &unused, e);
    key_holders_destroy(holders);
    if (rc == ERRC_OK) {
        machine_keys_take(supervisor, &found);
    }
    mem_wipe(&found, sizeof(found));
    mem_wipe(&unused, sizeof(unused));
    return rc == ERRC_CORRUPT ? ERRC_UNAVAILABLE : rc;
}

static bool shares_combine(struct supervisor *supervisor, const struct peer_survey *survey)
{
    struct key_holders *holders = key_holders_create(env_real(), supervisor->facts.cluster);
    holders->count += share_parse(supervisor, supervisor->state.record.shares, &holders->of[0].file);
    for (unsigned i = 0; i < survey->count && holders->count < KEY_HOLDERS_MAX; i++) {
        holders->count += share_parse(supervisor, member_text(survey->replies[i].answer, "shares"), &holders->of[holders->count].file);
    }
    struct credentials found;
    const bool opens = key_holders_open(holders, &found);
    key_holders_destroy(holders);
    if (opens) {
        machine_keys_take(supervisor, &found);
    }
    mem_wipe(&found, sizeof(found));
    return opens;
}

static bool disk_key_read(const struct machine_record *record, struct peer_key *ret)
{
    id_hex(record->key_disk.bytes, ret->name);
    memcpy(ret->bytes, record->disk_key, sizeof(ret->bytes));
    return !disk_id_is_zero(record->key_disk);
}

static bool peers_unlock(struct supervisor *supervisor)
{
    PEER_SURVEY(survey);
    struct peer_key disk_key;
    if (disk_key_read(&supervisor->state.record, &disk_key)) {
        peer_survey_run(supervisor, &survey, &disk_key, "unlock");
    }
    peer_survey_run(supervisor, &survey, &supervisor->root_key, "unlock");
    for (unsigned i = 0; i < survey.count; i++) {
        if (machine_keys_receive(supervisor, survey.replies[i].answer)) {
            return true;
        }
    }
    if (shares_combine(supervisor, &survey)) {
        return true;
    }
    FOR_EACH_OF (reply, survey.replies, survey.count) {
        const struct cluster_id cluster = reply->hello.cluster;
        const bool is_foreign = !cluster_id_is_zero(cluster) && !cluster_id_equal(cluster, supervisor->facts.cluster);
        if (reply->is_usable) {
            peer_reply_reject(reply, "%s", is_foreign ? FOREIGN_PEER_TEXT : "it has none");
        }
    }
    char text[MACHINE_TEXT_BYTES] = LOCKED "mount its other disks";
    (void)peer_survey_explain(&survey, LOCKED, text, sizeof(text));
    waiting_say(supervisor, "%s", text);
    return false;
}

enum errc machine_keys_unlock(struct supervisor *supervisor, struct error *e)
{
    for (;; supervisor_pause(supervisor, SUPERVISOR_WAIT_MS)) {
        dir_access_settle(supervisor);
        const enum errc rc = machine_keys_open(supervisor, e);
        if (rc == ERRC_IO) { /* a key file or its service may be late */
            waiting_say(supervisor, "%s", e->text);
            error_clear(e);
            continue;
        }
        if (rc != ERRC_UNAVAILABLE) {
            return rc;
        }
        error_clear(e);
        if (peers_unlock(supervisor)) {
            return ERRC_OK;
        }
    }
}

/* ---- storing ---- */

/* A machine with one disk cannot decrypt anything alone. After a change of the root keys, this key is all that it can show. */
static void disk_key_update(struct supervisor *supervisor, bool is_needed)
{
    struct machine_record *record = &supervisor->state.record;
    struct peer_key key = { .name = "" };
    record->key_disk = (struct disk_id){ { 0 } };
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        if (is_needed && dir->kind == DATA_DIR_KNOWN) {
            memcpy(record->key_disk.bytes, record->is_witness ? supervisor->facts.storage_id.bytes : dir->disk.bytes, ID_BYTES);
            id_hex(record->key_disk.bytes, key.name);
            machine_keys_derive(supervisor, &key);
        }
    }
    memcpy(record->disk_key, key.bytes, sizeof(key.bytes));
}

static struct key_plan plan_make(const struct supervisor *supervisor, struct key_holders *holders)
{
    struct key_plan plan = { .is_whole = holders->count == supervisor->facts.disk_count };
    struct master_key *of_cluster = &holders->given[holders->given_count++], *interim = &holders->given[holders->given_count++];
    master_key_of_cluster(&supervisor->credentials, of_cluster);
    interim_key(supervisor, interim);
    if (supervisor->keys.has_file_key) {
        holders->given[holders->given_count] = supervisor->keys.file_key;
        plan.key = &holders->given[holders->given_count++];
    } else if (supervisor->state.record.is_alone && supervisor->facts.disk_count <= MACHINE_KEYS_THRESHOLD) {
        plan.threshold = 1; /* as on a single server, the loss of a disk must not lose the key */
    } else if (supervisor->facts.disk_count == 1) {
        plan.key = supervisor->state.record.shares[0] == '\0' ? interim : of_cluster;
    } else if (holders->count >= MACHINE_KEYS_THRESHOLD) {
        plan.threshold = MACHINE_KEYS_THRESHOLD;
    }
    plan.rotates = supervisor->keys.wants_rotation && plan.is_whole && plan.key == NULL;
    return plan;
}

enum errc machine_keys_settle(struct supervisor *supervisor, struct error *e)
{
    struct machine_keys *keys = &supervisor->keys;
    struct key_holders *holders = holders_read(supervisor);
    const struct key_plan plan = plan_make(supervisor, holders);
    const enum errc rc = holders->count > 0 ? key_holders_settle(holders, &supervisor->credentials, &plan, &keys->standing, e) : ERRC_OK;
    const bool needs_others = !keys->has_file_key && !supervisor->state.record.is_alone;
    if (rc == ERRC_OK) {
        disk_key_update(supervisor, needs_others && holders->count == 1);
        keys->wants_rotation = keys->wants_rotation && !plan.is_whole;
    }
    if (rc == ERRC_OK && !needs_others && keys->standing.opens) {
        supervisor->state.record.shares[0] = '\0';
    }
    keys->settle_due_ns = peer_deadline_ns(rc == ERRC_OK ? (unsigned)daily_window_in_ms(env_wall_ms(env_real())) : RETRY_MS);
    key_holders_destroy(holders);
    return rc;
}

static const char *advice_of(const struct key_standing *standing)
{
    if (standing->in_clear > 0) {
        return "a directory holds unencrypted credentials and cannot be written: see credentials_not_written in the log";
    }
    if (standing->kind == MASTER_KEY_SHARES && standing->threshold == 1) {
        return "each directory alone reveals the credentials: add machines, or use --master-key-file with a key file or a key service";
    }
    return NULL;
}

json_t *machine_keys_method(const struct supervisor *supervisor)
{
    const struct machine_keys *keys = &supervisor->keys;
    if (!keys->standing.is_settled) {
        return NULL;
    }
    if (!keys->has_file_key) {
        return json_string("shares");
    }
    char id[MASTER_KEY_ID_TEXT_BYTES];
    hex_encode(keys->file_key.id, MASTER_KEY_ID_BYTES, id);
    return json_string(keys->file_key.kind == MASTER_KEY_SERVICE ? "service" : id); /* a service wraps one key for each machine */
}

static json_t *status_make(const struct supervisor *supervisor)
{
    struct key_standing shown = supervisor->keys.standing;
    struct sealed_credentials file;
    const bool is_shared = share_parse(supervisor, supervisor->state.record.shares, &file);
    if (is_shared) {
        shown = (struct key_standing){ .threshold = file.seals[0].threshold,
                                       .holding = file.seals[0].dealt,
                                       .is_settled = file.seal_count == 1 && shown.is_settled };
        memcpy(shown.key_id, file.seals[0].key_id, MASTER_KEY_ID_BYTES);
    }
    char id[MASTER_KEY_ID_TEXT_BYTES];
    hex_encode(shown.key_id, MASTER_KEY_ID_BYTES, id);
    return json_pack("{s:s,s:s,s:o,s:i,s:s,s:s?,s:b,s:s?}", "kept", master_key_kind_name(shown.kind), "id", id, "threshold",
                     shown.kind == MASTER_KEY_SHARES ? json_integer(shown.threshold) : json_null(), "holders", (int)shown.holding,
                     "held_by", is_shared ? "machines" : "directories", "file", supervisor->options->master_key_file, "settled",
                     shown.is_settled && supervisor->keys.machines_agree, "advice", advice_of(&supervisor->keys.standing));
}

void machine_keys_follow(struct supervisor *supervisor)
{
    struct error e = ERROR_INIT;
    bool is_due = peer_deadline_ns(0) >= supervisor->keys.settle_due_ns;
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        is_due = is_due && !dir->is_stale; /* a slow disk has a share that cannot be read now */
    }
    if (is_due && machine_keys_settle(supervisor, &e) != ERRC_OK && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("credentials_not_written"), log_error_of(&e));
    }
    const struct role_process *voter = &supervisor->roles.of[CHILD_VOTER];
    json_auto_t *status = voter->pid != 0 ? status_make(supervisor) : NULL;
    char *text = json_dumps(status, JSON_COMPACT);
    if (text != NULL) {
        supervision_text_write(&voter->shared->master_key, text);
    }
    free(text);
}
