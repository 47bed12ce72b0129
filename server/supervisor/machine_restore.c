#include "server/supervisor/machine_restore.h"

#include "common/base/crypto/sealed_box.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/plan_actions.h"
#include "server/supervisor/role_setup.h"

#include <inttypes.h>
#include <string.h>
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
static enum errc leftover_remove(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    (void)dir;
    (void)data;
    char *restored = mem_format("%s/" RESTORED_VOTER_NAME, path);
    const enum errc rc = folder_tree_remove(restored, e);
    mem_free(restored);
    return rc;
}

static void authority_copy(struct supervisor *supervisor)
{
    struct machine_record *record = &supervisor->state.record;
    struct error e = ERROR_INIT;
    json_auto_t *answer = leader_call(supervisor, json_pack("{s:s}", "op", "authority"), &e);
    json_int_t step = 0;
    const char *sealed = "";
    if (json_unpack(answer, "{s:I,s:s}", "step", &step, "sealed", &sealed) == 0 && strlen(sealed) < sizeof(record->authority)) {
        record->authority_step = (uint64_t)step;
        memcpy(record->authority, sealed, strlen(sealed) + 1);
    }
}

void machine_restore_follow(struct supervisor *supervisor)
{
    const struct machine_record *record = &supervisor->state.record;
    const bool cleans_up = supervisor_is_due(supervisor, "remove what a restore has left", LEFTOVER_MS);
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.dir_count) {
        const enum errc rc =
            cleans_up && dir->has_restored_voter ? dir_access_run(supervisor, dir, leftover_remove, NULL, 0, NULL) : ERRC_OK;
        (void)rc; /* tried again later */
    }
    const bool is_current = record->authority[0] != '\0' && record->authority_step >= supervisor->view->authority_step;
    if (!is_current && supervisor_is_due(supervisor, "copy the certificate authority", AUTHORITY_RETRY_MS)) {
        authority_copy(supervisor);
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
    const struct machine_facts *facts = &supervisor->facts;
    const struct round_state *state = &supervisor->state;
    struct error why = ERROR_INIT;
    dir_access_look(supervisor);
    const struct dir_facts *dir = own_voter_dir_choose(facts, &state->record, &why);
    if (dir != NULL && dir->kind == DATA_DIR_ABSENT) {
        why = dir->problem;
        dir = NULL;
    }
    json_t *answer =
        json_pack("{s:s,s:o,s:o,s:s,s:s,s:s,s:I,s:[]}", "name", supervisor->self->name, "voter",
                  address_json(machine_address(supervisor->self->s3, MACHINE_PORT_VOTER)), "storage",
                  address_json(machine_address(supervisor->self->s3, MACHINE_PORT_STORAGE)), "authority", state->record.authority, "dir",
                  dir != NULL ? dir->path : "", "dir_error", why.text, "user", (json_int_t)geteuid(), "peers");
    (void)json_object_set_new(
        answer, "metadata",
        own_voter_has_metadata(facts, state) ? json_sprintf("%s/" VOTER_FOLDER_NAME, facts->dirs[state->voter.dir].path) : json_string(""));
    const bool lacks_metadata = own_voter_is_known_to_lack_metadata(&(struct round){ facts, &supervisor->state, NULL, NULL });
    (void)json_object_set_new(answer, "may_have_metadata", json_boolean(!lacks_metadata));
    json_number_set(answer, "epoch", state->record.epoch);
    (void)json_object_set_new(answer, "dir_id",
                              dir != NULL ? json_sprintf("%" PRIx64 ":%" PRIx64, dir->device, dir->inode) : json_string("0:0"));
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
    const long long epoch = member_number(request, "epoch");
    if (epoch < (long long)supervisor->state.record.epoch) {
        (void)error_set(e, ERRC_CONFLICT, "it knows of a later restore");
        return NULL;
    }
    if (!member_is(request, "dir", "") && machine_voter_install(supervisor, member_text(request, "dir"), e) != ERRC_OK) {
        return NULL;
    }
    struct round_plan plan = { .action_count = 0 };
    round_epoch_learn(&(struct round){ &supervisor->facts, &supervisor->state, &plan, NULL }, (uint64_t)epoch);
    (void)plan_actions_run(supervisor, &plan);
    return machine_record_save(supervisor, e) == ERRC_OK ? json_object() : NULL;
}

json_t *machine_restore_answer(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    if (member_is(request, "op", "describe")) {
        return description_make(supervisor);
    }
    return member_is(request, "op", "fence") ? fence(supervisor, request, e) : disks_serve(supervisor, request, e);
}
