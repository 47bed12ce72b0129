#include "server/supervisor/machine_voter.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/folder_make.h"
#include "server/datadir/process_identity.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/role_setup.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VOTER_NAME   "voter"
#define FAILURES_MAX 4
#define GIVE_UP_MS   600000 /* between two voters that are given up as broken: the next may fail in the same way */

/* ---- where its data is ---- */

static bool identity_read(const char *data, struct process_identity *ret)
{
    return process_identity_read(env_real(), data, ret, NULL) == ERRC_OK && ret->role == ROLE_METADATA;
}

static bool is_better(const struct supervisor *supervisor, const char *data, const struct process_identity *identity)
{
    if (supervisor->voter_data == NULL || identity->epoch > supervisor->voter_epoch) {
        return true;
    }
    return identity->epoch == supervisor->voter_epoch && member_is(supervisor->record, "voter", data);
}

static void candidate_weigh(struct supervisor *supervisor, const char *dir)
{
    struct process_identity identity;
    char *data = mem_format("%s/" VOTER_NAME, dir);
    if (!identity_read(data, &identity) || !cluster_id_equal(identity.cluster, supervisor->cluster) ||
        !is_better(supervisor, data, &identity)) {
        mem_free(data);
        return;
    }
    mem_free(supervisor->voter_data);
    supervisor->voter_data = data;
    supervisor->voter_epoch = identity.epoch;
    id_hex(identity.node.bytes, supervisor->voter_id);
}

/* A disk that returns may bring a former voter with it, so the one in the record is preferred. */
static void voter_find(struct supervisor *supervisor)
{
    if (supervisor->metadata_dir != NULL) {
        candidate_weigh(supervisor, supervisor->metadata_dir);
    }
    if (supervisor->voter_data != NULL) {
        return;
    }
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        candidate_weigh(supervisor, supervisor->dirs[i].found.path);
    }
}

static void voter_forget(struct supervisor *supervisor)
{
    mem_free(supervisor->voter_data);
    supervisor->voter_data = NULL;
    supervisor->voter_id[0] = '\0';
}

static bool lies_in(const char *path, const char *dir)
{
    return strncmp(path, dir, strlen(dir)) == 0 && path[strlen(dir)] == '/';
}

static enum errc metadata_dir_check(struct supervisor *supervisor, const char *data, struct error *e)
{
    struct process_identity identity;
    if (identity_read(data, &identity)) {
        if (!cluster_id_is_zero(supervisor->cluster) && !cluster_id_equal(identity.cluster, supervisor->cluster)) {
            return error_set(e, ERRC_EXISTS, "'%s' belongs to another cluster than the data directories: choose another --metadata-dir",
                             data);
        }
        supervisor->cluster = identity.cluster;
        return ERRC_OK;
    }
    voter_find(supervisor);
    if (supervisor->voter_data != NULL && member_is(supervisor->record, "voter", supervisor->voter_data)) {
        return error_set(e, ERRC_INVALID, "the metadata is not in --metadata-dir yet: run \"mv '%s' '%s' && sync\", and start again",
                         supervisor->voter_data, data);
    }
    voter_forget(supervisor);
    return ERRC_OK;
}

enum errc machine_voter_open(struct supervisor *supervisor, struct error *e)
{
    const char *given = supervisor->options->metadata_dir;
    if (given == NULL) {
        return ERRC_OK;
    }
    supervisor->metadata_dir = data_dir_path_resolve(given);
    if (supervisor->metadata_dir == NULL && supervisor->record == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "--metadata-dir '%s': its parent directory does not exist", given);
    }
    if (supervisor->metadata_dir == NULL) {
        supervisor->metadata_dir = mem_strdup(given); /* its disk is missing, and the machine serves without a voter */
    }
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        if (lies_in(supervisor->metadata_dir, supervisor->dirs[i].found.path)) {
            return error_set(e, ERRC_INVALID,
                             "--metadata-dir is inside the data directory '%s': give that directory itself, or one outside it",
                             supervisor->dirs[i].found.path);
        }
    }
    char *data = mem_format("%s/" VOTER_NAME, supervisor->metadata_dir);
    const enum errc rc = metadata_dir_check(supervisor, data, e);
    mem_free(data);
    return rc;
}

/* The cluster knows the disk, and the running storage node has taken it out of service. */
static bool has_failed(const struct supervisor *supervisor, const struct data_dir *dir)
{
    char id[ID_HEX_BYTES];
    id_hex(dir->disk.bytes, id);
    return member_flag(machine_disk_with_id(supervisor->view, id), "failed");
}

/* The fastest medium, then the most free space. NULL: there is no working disk. */
static const char *best_dir(const struct supervisor *supervisor)
{
    const struct data_dir *best = NULL;
    uint64_t best_free = 0;
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        const struct data_dir *dir = &supervisor->dirs[i].found;
        struct env_space space;
        if (dir->kind != DATA_DIR_KNOWN || has_failed(supervisor, dir) ||
            env_real()->vt->space(env_real(), dir->path, &space, NULL) != ERRC_OK) {
            continue;
        }
        const bool is_clearly_emptier = space.free_bytes > best_free + best_free / 8;
        if (best == NULL || dir->medium > best->medium || (dir->medium == best->medium && is_clearly_emptier)) {
            best = dir;
            best_free = space.free_bytes;
        }
    }
    return best != NULL ? best->path : NULL;
}

/* The last copy is kept, because after a restore from a backup it may be newer than the cluster's metadata. */
static enum errc data_set_aside(const char *data, struct error *e)
{
    char *state = mem_format("%s/metadata", data), *aside = mem_format("%s.removed", data);
    const bool has_state = access(state, F_OK) == 0;
    enum errc rc = folder_tree_remove(has_state ? aside : data, e);
    if (rc == ERRC_OK && has_state) {
        rc = rename(data, aside) == 0 ? ERRC_OK : error_set_sys(e, errno, "cannot rename '%s'", data);
    }
    if (rc == ERRC_OK && has_state) {
        LOG_INFO(log_event("voter_set_aside"), log_text("path", aside), log_text("note", "it is no longer used, and can be deleted"));
    }
    mem_free(state);
    mem_free(aside);
    return rc;
}

static enum errc metadata_dir_judge(struct supervisor *supervisor, const char *data, struct error *e)
{
    const char *dir = supervisor->metadata_dir;
    struct process_identity identity;
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        if (strcmp(dir, supervisor->dirs[i].found.path) == 0 && supervisor->dirs[i].found.kind != DATA_DIR_KNOWN) {
            return error_set(e, ERRC_UNAVAILABLE, "the disk of '%s' is not in service", dir);
        }
    }
    if (identity_read(data, &identity) && !cluster_id_equal(identity.cluster, supervisor->cluster)) {
        return error_set(e, ERRC_EXISTS, "'%s' belongs to another cluster", data);
    }
    if (access(data, F_OK) != 0 && machine_place_looks_unmounted(supervisor, dir)) {
        return error_set(e, ERRC_NOT_FOUND, "the disk of --metadata-dir is not mounted: mount it, or an empty one, or create '%s'", data);
    }
    return ERRC_OK;
}

const char *machine_voter_dir(struct supervisor *supervisor, struct error *e)
{
    if (supervisor->metadata_dir == NULL) {
        const char *best = best_dir(supervisor);
        if (best == NULL) {
            (void)error_set(e, ERRC_UNAVAILABLE, "it has no working disk");
        }
        return best;
    }
    char *data = mem_format("%s/" VOTER_NAME, supervisor->metadata_dir);
    const enum errc rc = metadata_dir_judge(supervisor, data, e);
    mem_free(data);
    return rc == ERRC_OK ? supervisor->metadata_dir : NULL;
}

/* Takes the path. */
static void voter_note(struct supervisor *supervisor, char *data)
{
    voter_forget(supervisor);
    supervisor->voter_data = data;
    (void)machine_record_set(supervisor, "voter", json_string(data));
    machine_record_flush(supervisor);
}

enum errc machine_voter_install(struct supervisor *supervisor, const char *dir, struct error *e)
{
    struct env *env = env_real();
    struct process_identity identity;
    char *restored = mem_format("%s/" RESTORED_VOTER_NAME, dir), *data = mem_format("%s/" VOTER_NAME, dir);
    if (!identity_read(restored, &identity) || !cluster_id_equal(identity.cluster, supervisor->cluster)) {
        (void)error_set(e, ERRC_NOT_FOUND, "'%s' is not there: run the restore on that machine", restored);
    } else {
        role_signal(&supervisor->roles, CHILD_VOTER, SIGKILL);
    }
    if (e->code == ERRC_OK && data_set_aside(data, e) == ERRC_OK && env->vt->rename(env, restored, data, e) == ERRC_OK &&
        env->vt->fsync_dir(env, dir, e) == ERRC_OK) {
        voter_note(supervisor, mem_strdup(data));
        supervisor->roles.of[CHILD_VOTER].failures = 0;
        supervisor->roles.of[CHILD_VOTER].due_ns = 0;
    }
    mem_free(restored);
    mem_free(data);
    return e->code;
}

enum errc machine_voter_place(struct supervisor *supervisor, struct error *e)
{
    const char *dir = machine_voter_dir(supervisor, e);
    if (dir == NULL || (supervisor->metadata_dir != NULL && access(dir, F_OK) != 0 && folder_make(env_real(), dir, e) != ERRC_OK)) {
        return e->code;
    }
    char *data = mem_format("%s/" VOTER_NAME, dir);
    if (data_set_aside(data, e) != ERRC_OK || folder_make(env_real(), data, e) != ERRC_OK) {
        mem_free(data);
        return e->code;
    }
    voter_note(supervisor, data);
    return ERRC_OK;
}

/* ---- its process ---- */

static void identity_follow(struct supervisor *supervisor)
{
    struct process_identity identity;
    char id[ID_HEX_BYTES] = "";
    if (identity_read(supervisor->voter_data, &identity)) {
        id_hex(identity.node.bytes, id);
        supervisor->voter_epoch = identity.epoch;
    }
    if (supervisor->voter_id[0] == '\0') {
        memcpy(supervisor->voter_id, id, sizeof(id));
    }
    if (strcmp(supervisor->voter_id, id) == 0 && access(supervisor->voter_data, F_OK) == 0) {
        return;
    }
    LOG_ERROR(log_event("voter_data_lost"), log_text("path", supervisor->voter_data));
    role_signal(&supervisor->roles, CHILD_VOTER, SIGKILL); /* writes to its open files would go on succeeding */
    voter_forget(supervisor);
}

/* A rebuild that was interrupted has an identity without it, and must not retire the other voters. */
bool machine_voter_has_metadata(const struct supervisor *supervisor)
{
    if (supervisor->voter_data == NULL) {
        return false;
    }
    char *state = mem_format("%s/metadata/state", supervisor->voter_data);
    const bool exists = access(state, F_OK) == 0;
    mem_free(state);
    return exists;
}

void machine_voter_scan(struct supervisor *supervisor)
{
    const struct role_process *process = &supervisor->roles.of[CHILD_VOTER];
    if (supervisor->voter_data != NULL) {
        identity_follow(supervisor);
    } else if (process->pid == 0) {
        voter_find(supervisor);
    }
    if (supervisor->voter_id[0] != '\0' && supervisor->voter_epoch > machine_epoch(supervisor) && machine_voter_has_metadata(supervisor)) {
        machine_epoch_learn(supervisor, (long long)supervisor->voter_epoch);
    }
    if (supervisor->voter_id[0] != '\0' &&
        (supervisor->voter_epoch < machine_epoch(supervisor) || machine_id_is_removed(supervisor->view, supervisor->voter_id))) {
        role_signal(&supervisor->roles, CHILD_VOTER, SIGKILL);
        if (data_set_aside(supervisor->voter_data, NULL) == ERRC_OK) { /* a failed disk may not allow it */
            supervisor->roles.of[CHILD_VOTER].failures = 0;
        }
        voter_forget(supervisor);
    }
    if (supervisor->voter_id[0] != '\0' && role_is_due(process)) {
        role_launch(supervisor, CHILD_VOTER, NULL);
    }
    atomic_store(&supervisor->has_ready_voter, supervisor->voter_data != NULL && role_is_ready(process));
    supervisor_announce(supervisor,
                        json_pack("{s:b}", "lacks_voter", supervisor->voter_data == NULL && !member_is(supervisor->record, "voter", "")));
}

json_t *machine_voter_invited(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    struct role_process *process = &supervisor->roles.of[CHILD_VOTER];
    (void)request;
    if (supervisor->voter_data != NULL && process->failures >= FAILURES_MAX) {
        (void)error_set(e, ERRC_IO, "its voter does not start: see its log");
        return NULL;
    }
    if (supervisor->voter_data != NULL) {
        return json_object();
    }
    if (machine_voter_place(supervisor, e) != ERRC_OK) {
        return NULL;
    }
    process->failures = 0;
    process->due_ns = 0;
    supervisor_wake(supervisor);
    return json_object();
}

static bool is_broken(const struct supervisor *supervisor)
{
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        if (lies_in(supervisor->voter_data, supervisor->dirs[i].found.path) && has_failed(supervisor, &supervisor->dirs[i].found)) {
            return true;
        }
    }
    const struct role_process *process = &supervisor->roles.of[CHILD_VOTER];
    return process->pid == 0 && process->failures >= FAILURES_MAX && process->may_blame_data;
}

/* The identity was read before the view was fetched, so a voter that the view lacks is not merely new. */
static void member_follow(struct supervisor *supervisor)
{
    const json_t *listed = machine_process_with_id(supervisor->view, supervisor->voter_id);
    if (listed == NULL) {
        role_signal(&supervisor->roles, CHILD_VOTER, SIGTERM);
        if (supervisor->roles.of[CHILD_VOTER].pid == 0 && data_set_aside(supervisor->voter_data, NULL) == ERRC_OK) {
            voter_forget(supervisor);
        }
        return;
    }
    (void)machine_record_set(supervisor, "voter", json_string(supervisor->voter_data));
    if (supervisor->metadata_dir != NULL && lies_in(supervisor->voter_data, supervisor->metadata_dir) &&
        supervisor_is_due(supervisor, supervisor->voter_id, GIVE_UP_MS)) {
        machine_place_note(supervisor, supervisor->metadata_dir);
    }
    if (!member_flag(listed, "running") && is_broken(supervisor) && supervisor_is_due(supervisor, "give up the voter", GIVE_UP_MS) &&
        !leader_state_set(supervisor, listed, "removed")) {
        (void)json_object_del(supervisor->timers, "give up the voter");
    }
}

static void predecessors_retire(struct supervisor *supervisor)
{
    char address[SERVER_ADDRESS_TEXT_BYTES];
    const struct server_address own = machine_address(supervisor->self->s3, MACHINE_PORT_VOTER);
    server_address_text(&own, address);
    const json_t *machine = machine_named(supervisor->view, supervisor->self->name);
    json_auto_t *self =
        json_pack("{s:s,s:s,s:s,s:s}", "id", supervisor->voter_id, "name", supervisor->self->name, "role", "metadata", "address", address);
    FOR_EACH_IN (process, machine, "processes") {
        if (!member_flag(process, "running") && cluster_is_predecessor(process, self)) {
            (void)leader_state_set(supervisor, process, "removed");
        }
    }
    if (supervisor->voter_data == NULL && machine_process(machine, "metadata") == NULL) {
        (void)machine_record_set(supervisor, "voter", NULL);
    }
}

void machine_voter_follow(struct supervisor *supervisor)
{
    const bool is_joining = supervisor->voter_data != NULL && supervisor->voter_id[0] == '\0';
    if (is_joining) {
        const char *best = supervisor->metadata_dir == NULL && supervisor->roles.of[CHILD_VOTER].pid == 0 ? best_dir(supervisor) : NULL;
        if (best != NULL && !lies_in(supervisor->voter_data, best) && is_broken(supervisor)) {
            voter_forget(supervisor); /* the next invitation places it on the better disk */
        } else if (role_is_due(&supervisor->roles.of[CHILD_VOTER])) {
            role_launch(supervisor, CHILD_VOTER, NULL);
        }
        return;
    }
    if (supervisor->voter_data != NULL) {
        member_follow(supervisor);
    }
    predecessors_retire(supervisor);
}
