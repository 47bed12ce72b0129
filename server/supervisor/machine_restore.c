#include "server/supervisor/machine_restore.h"

#include "common/base/crypto/sealed_box.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/role_setup.h"

#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define AUTHORITY_PURPOSE  "certificate authority of a machine"
#define AUTHORITY_RETRY_MS 5000
#define LEFTOVER_MS        600000
#define BOX_BYTES_MAX      (2 * RECOVERY_PEM_BYTES_MAX + SEALED_BOX_NONCE_BYTES + SEALED_BOX_TAG_BYTES)

/* ---- the certificate authority ---- */

json_t *machine_authority_seal(const struct recovery_file *secrets)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    char text[2 * RECOVERY_PEM_BYTES_MAX], hex[2 * BOX_BYTES_MAX + 1];
    struct enc box = ENC_INIT;
    const int len = snprintf(text, sizeof(text), "%s%c%s", secrets->ca_pem, '\0', secrets->ca_key_pem);
    credentials_derive(&secrets->credentials, AUTHORITY_PURPOSE, key, sizeof(key));
    env_random(env_real(), nonce, sizeof(nonce));
    sealed_box_close(key, nonce, slice_str(AUTHORITY_PURPOSE), slice_of(text, (size_t)len + 1), &box);
    mem_wipe(key, sizeof(key));
    mem_wipe(text, sizeof(text));
    hex_encode(box.data, box.len, hex);
    enc_free(&box);
    return json_string(hex);
}

bool machine_authority_open(const char *sealed, struct recovery_file *secrets)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], box[BOX_BYTES_MAX];
    const size_t len = strlen(sealed) / 2;
    struct enc text = ENC_INIT;
    struct recovery_file opened = { .credentials = secrets->credentials };
    credentials_derive(&secrets->credentials, AUTHORITY_PURPOSE, key, sizeof(key));
    bool opens = len <= sizeof(box) && hex_decode(sealed, 2 * len, box) &&
                 sealed_box_open(key, slice_str(AUTHORITY_PURPOSE), slice_of(box, len), &text) == ERRC_OK;
    const char *ca_pem = (const char *)text.data;
    opens = opens && ca_pem[text.len - 1] == '\0' && strlen(ca_pem) + 1 < text.len &&
            recovery_file_authority_set(&opened, ca_pem, ca_pem + strlen(ca_pem) + 1, NULL) == ERRC_OK;
    if (opens) {
        *secrets = opened;
    }
    mem_wipe(&opened, sizeof(opened));
    mem_wipe(key, sizeof(key));
    mem_wipe(text.data, text.len);
    enc_free(&text);
    return opens;
}

/* The voter of an interrupted restore has keys that are not encrypted yet. */
static void leftovers_remove(const struct supervisor *supervisor)
{
    for (unsigned i = 0; i <= supervisor->dir_count; i++) {
        const char *dir = i < supervisor->dir_count ? supervisor->dirs[i].found.path : supervisor->metadata_dir;
        char *path = dir != NULL ? mem_format("%s/" RESTORED_VOTER_NAME, dir) : NULL;
        const enum errc rc = path != NULL ? folder_tree_remove(path, &(struct error)ERROR_INIT) : ERRC_OK;
        (void)rc; /* tried again later */
        mem_free(path);
    }
}

void machine_restore_follow(struct supervisor *supervisor)
{
    if (supervisor->view != NULL && supervisor_is_due(supervisor, "remove what a restore has left", LEFTOVER_MS)) {
        leftovers_remove(supervisor);
    }
    const struct role_process *storage = &supervisor->roles.of[CHILD_STORAGE];
    if (storage->pid != 0 && supervision_serves_restore(storage->shared)) {
        role_signal(&supervisor->roles, CHILD_STORAGE, SIGTERM);
    }
    const json_t *stored = json_object_get(supervisor->record, "authority");
    if ((stored != NULL && member_number(stored, "step") >= member_number(supervisor->view, "authority_step")) ||
        !supervisor_is_due(supervisor, "copy the certificate authority", AUTHORITY_RETRY_MS)) {
        return;
    }
    struct error e = ERROR_INIT;
    json_t *authority = leader_call(supervisor, json_pack("{s:s}", "op", "authority"), &e);
    if (authority != NULL) {
        (void)machine_record_set(supervisor, "authority", authority);
    }
}

/* ---- the epoch ---- */

uint64_t machine_epoch(const struct supervisor *supervisor)
{
    return (uint64_t)member_number(supervisor->record, "epoch");
}

void machine_epoch_learn(struct supervisor *supervisor, long long epoch)
{
    if (epoch <= member_number(supervisor->record, "epoch")) {
        return;
    }
    LOG_WARN(log_event("metadata_restored"), log_u64("epoch", (uint64_t)epoch));
    (void)machine_record_set(supervisor, "epoch", json_integer(epoch));
    machine_record_flush(supervisor);
    supervisor_announce(supervisor, json_pack("{s:I}", "epoch", (json_int_t)epoch));
    role_signal(&supervisor->roles, CHILD_GATEWAY, SIGKILL); /* it must not finish requests with the former voters */
    role_signal(&supervisor->roles, CHILD_STORAGE, SIGTERM);
    supervisor_wake(supervisor);
}

void machine_epoch_follow_peers(struct supervisor *supervisor, const struct peer_survey *survey)
{
    const long long own = member_number(supervisor->record, "epoch");
    long long highest = own;
    unsigned equal_count = 1, ahead_count = 0;
    for (unsigned i = 0; i < survey->count; i++) {
        const long long epoch = member_number(survey->replies[i].answer, "epoch");
        equal_count += survey->replies[i].answer != NULL && epoch == own;
        ahead_count += epoch > own;
        highest = MAX(highest, epoch);
    }
    if (ahead_count > equal_count || (!machine_voter_has_metadata(supervisor) && supervisor->view == NULL)) {
        machine_epoch_learn(supervisor, highest);
    }
}

/* ---- requests ---- */

static json_t *address_json(struct server_address address)
{
    char text[SERVER_ADDRESS_TEXT_BYTES];
    server_address_text(&address, text);
    return json_string(text);
}

static json_t *description_make(struct supervisor *supervisor)
{
    PEER_SURVEY(peers);
    struct error why = ERROR_INIT;
    struct env_stat stat = { .inode = 0 };
    const char *dir = machine_voter_dir(supervisor, &why);
    const bool has_dir = dir != NULL && env_real()->vt->stat_path(env_real(), dir, &stat, &why) == ERRC_OK;
    json_t *answer = json_pack("{s:s,s:o,s:o,s:s,s:s,s:s,s:I,s:[]}", "name", supervisor->self->name, "voter",
                               address_json(machine_address(supervisor->self->s3, MACHINE_PORT_VOTER)), "storage",
                               address_json(machine_address(supervisor->self->s3, MACHINE_PORT_STORAGE)), "authority",
                               member_text(json_object_get(supervisor->record, "authority"), "sealed"), "dir", has_dir ? dir : "",
                               "dir_error", why.text, "user", (json_int_t)geteuid(), "peers");
    (void)json_object_set_new(answer, "metadata", json_string(machine_voter_has_metadata(supervisor) ? supervisor->voter_data : ""));
    json_number_set(answer, "epoch", machine_epoch(supervisor));
    (void)json_object_set_new(answer, "dir_id", json_sprintf("%llx:%llx", (unsigned long long)stat.device, (unsigned long long)stat.inode));
    peer_survey_list(supervisor, &peers);
    for (unsigned i = 0; i < peers.count; i++) {
        (void)json_array_append_new(json_object_get(answer, "peers"), address_json(peers.replies[i].address));
    }
    return answer;
}

/* A storage node normally gets its certificate from the leader at each start. */
static json_t *disks_serve(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    const struct role_process *storage = &supervisor->roles.of[CHILD_STORAGE];
    if (role_is_due(storage) && supervisor->view == NULL) {
        struct recovery_file secrets = { .credentials = supervisor->credentials };
        machine_dirs_release(supervisor);
        const enum errc rc = machine_authority_open(member_text(request, "authority"), &secrets)
                                 ? role_launch_for_restore(supervisor, &secrets, e)
                                 : error_set(e, ERRC_INVALID, "the certificate authority is not this cluster's");
        mem_wipe(&secrets, sizeof(secrets));
        if (rc != ERRC_OK) {
            return NULL;
        }
    }
    if (storage->pid == 0 && storage->failures > 2) {
        (void)error_set(e, ERRC_IO, "its storage node does not start: see its log");
        return NULL;
    }
    return json_pack("{s:b}", "ready", role_is_ready(storage));
}

static json_t *fence(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    if (member_number(request, "epoch") < member_number(supervisor->record, "epoch")) {
        (void)error_set(e, ERRC_CONFLICT, "it knows of a later restore");
        return NULL;
    }
    if (!member_is(request, "dir", "") && machine_voter_install(supervisor, member_text(request, "dir"), e) != ERRC_OK) {
        return NULL;
    }
    machine_epoch_learn(supervisor, member_number(request, "epoch"));
    return machine_record_save(supervisor, e) == ERRC_OK ? json_object() : NULL;
}

json_t *machine_restore_answer(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    if (member_is(request, "op", "describe")) {
        return description_make(supervisor);
    }
    return member_is(request, "op", "fence") ? fence(supervisor, request, e) : disks_serve(supervisor, request, e);
}
