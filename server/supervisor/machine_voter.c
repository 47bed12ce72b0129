#include "server/supervisor/machine_voter.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/folder_make.h"
#include "server/datadir/process_identity.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_restore.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define ARCHIVE_NAME VOTER_FOLDER_NAME ".forked"

enum errc machine_voter_open(struct supervisor *supervisor, struct error *e)
{
    struct machine_facts *facts = &supervisor->facts;
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        const bool is_own = dir->kind == DATA_DIR_KNOWN || dir->is_for_metadata;
        if (is_own && dir->voter.is_denied && own_voter_is_unknown_in(&supervisor->state.record, dir)) {
            return error_set_sys(e, EACCES, "cannot read '%s/" VOTER_FOLDER_NAME "'", dir->path);
        }
    }
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        if (!dir->is_for_metadata || dir->voter.state != COPY_FOREIGN) {
            continue;
        }
        if (!cluster_id_is_zero(facts->cluster)) {
            return error_set(e, ERRC_EXISTS,
                             "'%s/" VOTER_FOLDER_NAME
                             "' belongs to another cluster than the data directories: choose another --metadata-dir",
                             dir->path);
        }
        facts->cluster = dir->voter.cluster;
        dir_access_settle(supervisor);
    }
    return ERRC_OK;
}

/* ---- what the voter is told ---- */

void machine_voter_observe(struct supervisor *supervisor)
{
    struct machine_facts *facts = &supervisor->facts;
    const struct role_process *voter = &supervisor->roles.of[CHILD_VOTER];
    facts->voter_is_stranded = voter->pid != 0 && atomic_load(&voter->shared->voter_is_stranded);
    facts->voter_needs[0] = '\0';
    if (voter->pid != 0) {
        supervision_text_read(&voter->shared->voter_needs, facts->voter_needs);
    }
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        dir->is_offered_to_voter = voter->pid != 0 && supervisor->slots[dir - facts->dirs].is_offered_to_voter;
        dir->is_released_by_voter = voter->pid != 0 && atomic_load(&voter->shared->folders[dir - facts->dirs].is_released);
    }
}

static void advice_write(struct supervisor *supervisor, struct supervision *shared)
{
    for (unsigned i = 0; i < shared->folder_count; i++) {
        const struct folder_advice *advice = &supervisor->slots[i].advice;
        atomic_store(&shared->folders[i].is_present, advice->is_present);
        atomic_store(&shared->folders[i].may_mirror, advice->may_mirror);
        atomic_store(&shared->folders[i].is_wanted, advice->is_wanted);
        supervisor->slots[i].is_offered_to_voter |= advice->is_present || advice->is_wanted;
    }
    atomic_store(&shared->mirrors_wanted, supervisor->mirrors_wanted);
}

void machine_voter_advise(struct supervisor *supervisor, const struct round_plan *plan)
{
    for (unsigned i = 0; i < supervisor->facts.dir_count; i++) {
        supervisor->slots[i].advice = plan->folders[i];
    }
    supervisor->mirrors_wanted = plan->mirrors_wanted;
    if (supervisor->roles.of[CHILD_VOTER].pid != 0 && plan->mirrors_wanted > 0) {
        advice_write(supervisor, supervisor->roles.of[CHILD_VOTER].shared);
    }
}

void machine_voter_share(struct supervisor *supervisor, struct supervision *shared)
{
    const struct machine_facts *facts = &supervisor->facts;
    (void)snprintf(shared->data, sizeof(shared->data), "%s/" VOTER_FOLDER_NAME, facts->dirs[supervisor->state.voter.dir].path);
    for (shared->folder_count = 0; shared->folder_count < facts->dir_count; shared->folder_count++) {
        struct supervision_folder *folder = &shared->folders[shared->folder_count];
        (void)snprintf(folder->path, sizeof(folder->path), "%s/" VOTER_FOLDER_NAME, facts->dirs[shared->folder_count].path);
        supervisor->slots[shared->folder_count].is_offered_to_voter = false;
    }
    advice_write(supervisor, shared);
}

/* ---- on the directory's thread ---- */

/*
 * The last copy is kept, because after a restore from a backup it may be newer than the cluster's metadata. Only a folder that is known to
 * have no metadata is deleted. `data` is the copy that the decision was about.
 */
static enum errc folder_set_aside(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    const struct voter_copy *planned = data;
    if (dir->voter.state != planned->state || !node_id_equal(dir->voter.id, planned->id) || dir->voter.state == COPY_UNKNOWN) {
        return error_set(e, ERRC_CONFLICT, "'%s/" VOTER_FOLDER_NAME "' has just changed, or cannot be read", dir->path);
    }
    char *folder = mem_format("%s/" VOTER_FOLDER_NAME, path), *aside = mem_format("%s/" REMOVED_VOTER_NAME, path);
    char *metadata = mem_format("%s/metadata", folder), *shown = mem_format("%s/" REMOVED_VOTER_NAME, dir->path);
    int problem = access(metadata, F_OK) == 0 ? 0 : errno;
    problem = dir->voter.has_only_generation ? ENOENT : problem;
    if (problem != 0 && problem != ENOENT) {
        (void)error_set_sys(e, problem, "cannot read '%s'", metadata);
    } else if (folder_tree_remove(problem == ENOENT ? folder : aside, e) == ERRC_OK && problem == 0 &&
               env_real()->vt->rename(env_real(), folder, aside, e) == ERRC_OK) {
        LOG_INFO(log_event("voter_set_aside"), log_text("path", shown),
                 log_text("note", "it is no longer used, and can be deleted once the state of the cluster is ok"));
    }
    mem_free(folder);
    mem_free(aside);
    mem_free(metadata);
    mem_free(shown);
    return e->code;
}

/* `data` is the folder's name. Nothing ever deletes the archive. */
static enum errc folder_archive(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    struct env *env = env_real();
    const unsigned long long now_ms = env_wall_ms(env);
    char *folder = mem_format("%s/%s", path, (const char *)data), *archive = mem_format("%s/" ARCHIVE_NAME, path);
    char *kept = mem_format("%s/%llu", archive, now_ms), *shown = mem_format("%s/" ARCHIVE_NAME "/%llu", dir->path, now_ms);
    if ((access(archive, F_OK) == 0 || folder_make(env, archive, e) == ERRC_OK) && env->vt->rename(env, folder, kept, e) == ERRC_OK &&
        env->vt->fsync_dir(env, archive, e) == ERRC_OK) {
        LOG_WARN(log_event("voter_archived"), log_text("path", shown),
                 log_text("note", "it may have changes that the cluster has lost: see docs/guides/restore.md"));
    }
    mem_free(folder);
    mem_free(archive);
    mem_free(kept);
    mem_free(shown);
    return e->code;
}

static enum errc folder_add(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    (void)data;
    if (dir->kind == DATA_DIR_ABSENT && folder_make(env_real(), path, e) != ERRC_OK) {
        return e->code;
    }
    char *folder = mem_format("%s/" VOTER_FOLDER_NAME, path);
    const enum errc rc = folder_make(env_real(), folder, e);
    mem_free(folder);
    return rc;
}

static enum errc folder_renew(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    return folder_set_aside(dir, path, data, e) == ERRC_OK ? folder_add(dir, path, NULL, e) : e->code;
}

static enum errc restored_check(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    const struct cluster_id *cluster = data;
    struct process_identity identity;
    char *restored = mem_format("%s/" RESTORED_VOTER_NAME, path);
    const bool is_there = process_identity_read(env_real(), restored, &identity, NULL) == ERRC_OK && identity.role == ROLE_METADATA &&
                          cluster_id_equal(identity.cluster, *cluster);
    mem_free(restored);
    return is_there ? ERRC_OK
                    : error_set(e, ERRC_NOT_FOUND, "'%s/" RESTORED_VOTER_NAME "' is not there: run the restore on that machine", dir->path);
}

static enum errc restored_install(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    struct env *env = env_real();
    char *restored = mem_format("%s/" RESTORED_VOTER_NAME, path), *folder = mem_format("%s/" VOTER_FOLDER_NAME, path);
    const bool is_renamed = folder_set_aside(dir, path, data, e) == ERRC_OK && env->vt->rename(env, restored, folder, e) == ERRC_OK;
    mem_free(restored);
    mem_free(folder);
    return is_renamed ? env->vt->fsync_dir(env, path, e) : e->code;
}

/* ---- on the main thread ---- */

static enum errc folder_change(struct supervisor *supervisor, const struct dir_facts *dir, dir_work *work, struct error *e)
{
    struct voter_copy planned = dir->voter;
    const enum errc rc = dir_access_run(supervisor, dir, work, &planned, sizeof(planned), e);
    if (rc == ERRC_OK) {
        supervisor->roles.of[CHILD_VOTER].failures = 0;
    }
    return rc;
}

static enum errc voter_begin(struct supervisor *supervisor, const struct dir_facts *dir, dir_work *work, struct error *e)
{
    const enum errc rc = folder_change(supervisor, dir, work, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    own_voter_note_placed(&supervisor->facts, &supervisor->state, dir);
    machine_record_flush(supervisor);
    supervisor->roles.of[CHILD_VOTER].due_ns = 0;
    supervisor_wake(supervisor);
    return ERRC_OK;
}

enum errc machine_voter_set_aside(struct supervisor *supervisor, const struct dir_facts *dir, struct error *e)
{
    return folder_change(supervisor, dir, folder_set_aside, e);
}

bool machine_voter_make_folder(struct supervisor *supervisor, const struct dir_facts *dir)
{
    struct error e = ERROR_INIT;
    char nothing = 0;
    if (dir_access_run(supervisor, dir, folder_add, &nothing, sizeof(nothing), &e) != ERRC_OK && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("metadata_mirror_not_added"), log_text("path", dir->path), log_text("reason", e.text));
    }
    return e.code == ERRC_OK;
}

bool machine_voter_archive(struct supervisor *supervisor, const struct dir_facts *dir, const char *folder)
{
    struct error e = ERROR_INIT;
    char name[sizeof(REMOVED_VOTER_NAME)];
    (void)snprintf(name, sizeof(name), "%s", folder);
    const bool is_rebuilt = dir->voter.state == COPY_WHOLE && dir->voter.epoch > supervisor->state.record.epoch;
    if (is_rebuilt && supervisor_is_news(supervisor, dir->path)) {
        LOG_WARN(log_event("rebuilt_voter_refused"), log_text("path", dir->path),
                 log_text("note", "the cluster still has a leader. To roll it back, stop all machines, move their folders 'voter' away, "
                                  "and rebuild again"));
    }
    if (dir_access_run(supervisor, dir, folder_archive, name, sizeof(name), &e) != ERRC_OK && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("voter_not_archived"), log_text("path", dir->path), log_error_of(&e));
    }
    return e.code == ERRC_OK;
}

enum errc machine_voter_place(struct supervisor *supervisor, struct error *e)
{
    const struct dir_facts *dir = own_voter_dir_choose(&supervisor->facts, &supervisor->state.record, e);
    return dir != NULL ? voter_begin(supervisor, dir, folder_renew, e) : e->code;
}

json_t *machine_voter_invited(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    const struct dir_facts *dir = NULL;
    (void)request;
    if (own_voter_invite(&supervisor->facts, &supervisor->state, &dir, e) != ERRC_OK ||
        (dir != NULL && voter_begin(supervisor, dir, folder_renew, e) != ERRC_OK)) {
        return NULL;
    }
    return json_object();
}

enum errc machine_voter_install(struct supervisor *supervisor, const char *path, struct error *e)
{
    struct machine_facts *facts = &supervisor->facts;
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        if (strcmp(dir->path, path) != 0) {
            continue;
        }
        struct cluster_id cluster = facts->cluster;
        if (dir_access_run(supervisor, dir, restored_check, &cluster, sizeof(cluster), e) != ERRC_OK) {
            return e->code;
        }
        role_signal(&supervisor->roles, CHILD_VOTER, SIGKILL);
        return voter_begin(supervisor, dir, restored_install, e);
    }
    return error_set(e, ERRC_NOT_FOUND, "'%s' is not one of its directories", path);
}
