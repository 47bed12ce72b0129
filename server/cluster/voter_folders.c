/*
 * | # | Adding a folder                            | After a crash here                                                |
 * | 1 | The keys and certificates are copied.      | It has no identity, and is filled again.                          |
 * | 2 | The identity is copied.                    | A start ignores it, because it has no generation. Likewise.       |
 * | 3 | The voter writes a generation that has it. | It counts. The voter makes it a mirror if it lacks one.           |
 */
#include "server/cluster/voter_folders.h"

#include "common/base/for_each.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "common/io/log.h"
#include "common/secrets/sealed_credentials.h"
#include "metadata/log/mirror.h"
#include "server/cluster/cluster.h"
#include "server/cluster/process_files.h"
#include "server/config/supervision.h"
#include "server/datadir/lock_file.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define RETRY_NS    UINT64_C(60000000000) /* after a folder has failed */
#define PATIENCE_NS UINT64_C(10000000000) /* for a late disk, before the metadata is rather copied from the leader again */
#define LOOK_NS     200000000L

enum folder_state {
    FOLDER_OUT,
    FOLDER_OFFERED, /* the voter takes it when it is between two checkpoints */
    FOLDER_IN,
};

struct voter_folder {
    char path[VOTER_PATH_BYTES];
    struct supervision_folder *advice; /* NULL: there is no supervisor */
    enum folder_state state;           /* changes under both locks, like the id */
    struct disk_id id;
    struct env_file *lock; /* NULL: it is not locked, or it is --data, whose lock the process has */
    bool has_missed_file;  /* changes like the state */
    uint64_t generation;   /* at the start */
    uint64_t retry_ns;
};

struct voter_folders {
    struct env *env;
    pthread_mutex_t write_lock; /* held while files are written, so that a new folder misses none */
    pthread_mutex_t list_lock;  /* never held during a call to a disk */
    struct voter_folder of[SUPERVISION_FOLDERS_MAX];
    unsigned count;
    char *given_up[2 * SERVER_DIRS_MAX];
    unsigned given_up_count;
    unsigned mirrors_wanted;
    uint64_t stopped_since_ns; /* 0: the voter can write */
};

static struct voter_folders *folders_create(struct server *server)
{
    struct voter_folders *folders = server->cluster->folders = mem_zalloc(sizeof(*folders));
    folders->env = server->env;
    (void)pthread_mutex_init(&folders->write_lock, NULL);
    (void)pthread_mutex_init(&folders->list_lock, NULL);
    return folders;
}

static void folder_unlock(struct env *env, struct voter_folder *folder)
{
    if (folder->lock != NULL) {
        env->vt->close(env, folder->lock);
        folder->lock = NULL;
    }
}

void voter_folders_free(struct voter_folders *folders)
{
    if (folders == NULL) {
        return;
    }
    FOR_EACH_OF (folder, folders->of, folders->count) {
        folder_unlock(folders->env, folder);
    }
    FOR_EACH_OF (word, folders->given_up, folders->given_up_count) {
        mem_free(*word);
    }
    (void)pthread_mutex_destroy(&folders->write_lock);
    (void)pthread_mutex_destroy(&folders->list_lock);
    mem_free(folders);
}

static void state_set(struct voter_folders *folders, struct voter_folder *folder, enum folder_state state, struct disk_id id)
{
    (void)pthread_mutex_lock(&folders->list_lock);
    folder->state = state;
    folder->id = id;
    (void)pthread_mutex_unlock(&folders->list_lock);
}

static void missed_file_set(struct voter_folders *folders, struct voter_folder *folder, bool has_missed_file)
{
    (void)pthread_mutex_lock(&folders->list_lock);
    folder->has_missed_file = has_missed_file;
    (void)pthread_mutex_unlock(&folders->list_lock);
}

/* ---- questions ---- */

unsigned voter_folders_list(const struct server *server, struct voter_dir ret_dirs[VOTER_DIRS_MAX])
{
    struct voter_folders *folders = server->cluster->folders;
    unsigned count = 0;
    if (folders != NULL) {
        (void)pthread_mutex_lock(&folders->list_lock);
        for (int is_behind = 0; is_behind <= 1; is_behind++) {
            FOR_EACH_OF (folder, folders->of, folders->count) {
                if (folder->state == FOLDER_IN && folder->has_missed_file == is_behind && count < VOTER_DIRS_MAX) {
                    ret_dirs[count++] = (struct voter_dir){ folder->id, folder->path };
                }
            }
        }
        (void)pthread_mutex_unlock(&folders->list_lock);
    }
    if (count == 0) {
        ret_dirs[count++] = cluster_voter_dir(server);
    }
    return count;
}

bool voter_folders_may_mirror(const struct server *server, struct disk_id id)
{
    struct voter_folders *folders = server->cluster->folders;
    bool may_mirror = true;
    if (folders != NULL) {
        (void)pthread_mutex_lock(&folders->list_lock);
        FOR_EACH_OF (folder, folders->of, folders->count) {
            if (folder->state != FOLDER_OUT && folder->advice != NULL && disk_id_equal(folder->id, id)) {
                may_mirror = atomic_load(&folder->advice->may_mirror);
            }
        }
        (void)pthread_mutex_unlock(&folders->list_lock);
    }
    return may_mirror;
}

void voter_folders_configure(struct server *server, struct voter_dir dirs[VOTER_DIRS_MAX], struct voter_config *config)
{
    const struct voter_folders *folders = server->cluster->folders;
    config->dir_count = voter_folders_list(server, dirs);
    config->dirs = dirs;
    if (folders != NULL) {
        config->start_without_count = folders->given_up_count;
        config->start_without = (const char *const *)folders->given_up;
    }
}

/* ---- files ---- */

enum errc voter_folders_write(const struct server *server, voter_folder_writer *write, const void *data, struct error *e)
{
    struct voter_folders *folders = server->cluster->folders;
    if (folders == NULL) {
        return write(server, server->options.data, data, e);
    }
    struct voter_folder *failed[SUPERVISION_FOLDERS_MAX];
    unsigned failed_count = 0, written_count = 0;
    struct error why = ERROR_INIT;
    (void)pthread_mutex_lock(&folders->write_lock);
    FOR_EACH_OF (folder, folders->of, folders->count) {
        if (folder->state == FOLDER_OUT) {
            continue;
        }
        error_clear(&why);
        if (write(server, folder->path, data, &why) == ERRC_OK) {
            written_count++;
        } else {
            failed[failed_count++] = folder;
        }
    }
    for (unsigned i = 0; i < failed_count && written_count > 0; i++) {
        missed_file_set(folders, failed[i], true);
    }
    (void)pthread_mutex_unlock(&folders->write_lock);
    return written_count > 0 ? ERRC_OK : error_set(e, why.code, "%s", why.text);
}

static enum errc file_copy(struct env *env, const char *from, const char *to, const char *name, struct error *e)
{
    char *text = NULL, *present = NULL;
    struct error why = ERROR_INIT;
    enum errc rc = certificate_file_read(env, from, name, &text, &why);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND && strcmp(name, ISSUER_KEY_NAME) == 0 ? ERRC_OK : error_set(e, rc, "%s", why.text);
    }
    if (certificate_file_read(env, to, name, &present, NULL) != ERRC_OK || strcmp(text, present) != 0) {
        rc = secret_file_replace(env, to, name, slice_str(text), e);
    }
    certificate_key_free(text);
    certificate_key_free(present);
    return rc;
}

static enum errc files_copy(struct env *env, const char *from, const char *to, struct error *e)
{
    static const char *const names[] = { "node.key", "node.pem", "ca.key", ISSUER_KEY_NAME, "ca.pem", "identity" };
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && rc == ERRC_OK; i++) {
        rc = file_copy(env, from, to, names[i], e);
    }
    return rc;
}

static bool state_read(struct env *env, const char *path, struct mirror_state *ret_state)
{
    struct mirror mirror;
    mirror_init(&mirror, env, (struct cluster_id){ { 0 } }, (struct disk_id){ { 0 } }, path);
    const bool is_read = mirror_state_read(&mirror, ret_state, NULL) == ERRC_OK;
    mirror_done(&mirror);
    return is_read;
}

static struct voter_folder *folder_with_id(struct voter_folders *folders, struct disk_id id)
{
    FOR_EACH_OF (folder, folders->of, folders->count) {
        if (folder->state != FOLDER_OUT && disk_id_equal(folder->id, id)) {
            return folder;
        }
    }
    return NULL;
}

/* ---- a start ---- */

/* What the folders that are present say. */
struct census {
    const struct voter_folder *newest; /* NULL: none has a generation */
    struct mirror_state newest_state, state;
};

static void census_take(struct voter_folders *folders, struct node_id voter, struct census *census)
{
    census->newest = NULL;
    FOR_EACH_OF (folder, folders->of, folders->count) {
        folder->state = FOLDER_OUT;
    }
    FOR_EACH_OF (folder, folders->of, folders->count) {
        struct process_identity identity;
        if ((folder->advice != NULL && !atomic_load(&folder->advice->is_present)) ||
            process_identity_read(folders->env, folder->path, &identity, NULL) != ERRC_OK || !node_id_equal(identity.node, voter) ||
            !state_read(folders->env, folder->path, &census->state)) {
            continue;
        }
        struct voter_folder *twin = folder_with_id(folders, census->state.self); /* somebody has copied the folder */
        if (twin != NULL && twin->generation >= census->state.generation) {
            continue;
        }
        if (twin != NULL) {
            twin->state = FOLDER_OUT;
        }
        folder->state = FOLDER_IN;
        folder->generation = census->state.generation;
        folder->id = census->state.self;
        if (census->newest == NULL || census->state.generation > census->newest_state.generation) {
            census->newest = folder;
            census->newest_state = census->state;
        }
    }
}

/* The operator gives the id of a folder, or the directory that it is in. */
static void given_up_take(struct voter_folders *folders, const struct server_options *options)
{
    FOR_EACH_OF (word, options->start_without, options->start_without_count) {
        const size_t len = strlen(*word);
        const bool has_slash = len > 0 && (*word)[len - 1] == '/';
        folders->given_up[folders->given_up_count++] = mem_strdup(*word);
        folders->given_up[folders->given_up_count++] = mem_format("%s%s" VOTER_FOLDER_NAME, *word, has_slash ? "" : "/");
    }
}

static void absence_explain(struct voter_folders *folders, const struct mirror_state *state, char *ret_text, size_t capacity)
{
    struct enc missing = ENC_INIT, options = ENC_INIT;
    bool has_mirror = false;
    FOR_EACH_OF (dir, state->dirs, state->dir_count) {
        const char *name = strrchr(dir->path, '/');
        const int len = name != NULL ? (int)(name - dir->path) : 0;
        if (folder_with_id(folders, dir->disk) != NULL) {
            has_mirror = has_mirror || dir->is_mirror;
        } else if (dir->is_counted) {
            enc_format(&missing, "%s%.*s", missing.len > 0 ? ", " : "", len, dir->path);
            char id[ID_HEX_BYTES]; /* unlike the path, it will not also mean the next disk */
            id_hex(dir->disk.bytes, id);
            enc_format(&options, " --start-without %s", id);
        }
    }
    if (has_mirror) {
        (void)snprintf(ret_text, capacity,
                       "the metadata needs %.*s: mount that. If it is lost, and no other disk there was failing, restart there with%.*s",
                       (int)missing.len, (const char *)missing.data, (int)options.len, (const char *)options.data);
    } else {
        (void)snprintf(ret_text, capacity, "the metadata is only in %.*s: mount that", (int)missing.len, (const char *)missing.data);
    }
    enc_free(&missing);
    enc_free(&options);
}

static bool is_provable(struct server *server, struct cluster_id cluster)
{
    struct voter_dir dirs[VOTER_DIRS_MAX];
    struct voter_config config = { .env = server->env, .cluster = cluster };
    voter_folders_configure(server, dirs, &config);
    return voter_has_enough_dirs(&config);
}

/* The stop signal ends the process meanwhile. */
static void census_await(struct server *server, const struct process_identity *identity, struct census *census)
{
    struct supervision *shared = server->options.supervision;
    struct voter_folders *folders = server->cluster->folders;
    const uint64_t began_ns = env_now_ns(server->env);
    char text[SUPERVISION_TEXT_BYTES], said[SUPERVISION_TEXT_BYTES] = "";
    for (census_take(folders, identity->node, census); census->newest != NULL && !is_provable(server, identity->cluster);
         census_take(folders, identity->node, census)) {
        absence_explain(folders, &census->newest_state, text, sizeof(text));
        if (strcmp(text, said) != 0) {
            LOG_WARN(log_event("voter_lacks_disks"), log_text("note", text));
            supervision_text_write(&shared->voter_needs, text);
            memcpy(said, text, sizeof(said));
        }
        atomic_store(&shared->voter_is_stranded, env_now_ns(server->env) - began_ns >= PATIENCE_NS);
        (void)nanosleep(&(struct timespec){ .tv_nsec = LOOK_NS }, NULL);
    }
    supervision_text_write(&shared->voter_needs, "");
    atomic_store(&shared->voter_is_stranded, false);
}

/* One that cannot be written is left to the voter, which finds that too. */
static enum errc others_take(struct voter_folders *folders, const char *data, struct error *e)
{
    FOR_EACH_OF (folder, folders->of, folders->count) {
        struct error why = ERROR_INIT;
        if (folder->state != FOLDER_IN || strcmp(folder->path, data) == 0) {
            continue;
        }
        if (lock_file_take(folders->env, folder->path, "another process", &folder->lock, &why) == ERRC_CONFLICT) {
            return error_set(e, ERRC_CONFLICT, "%s", why.text);
        }
    }
    return ERRC_OK;
}

/* A write that was interrupted has reached only some of them. */
static void others_fill(struct voter_folders *folders, const char *source)
{
    FOR_EACH_OF (folder, folders->of, folders->count) {
        if (folder->state == FOLDER_IN && folder->path != source) {
            missed_file_set(folders, folder, files_copy(folders->env, source, folder->path, NULL) != ERRC_OK);
        }
    }
}

static bool can_be_data(const struct server *server, const struct voter_folder *folder)
{
    struct env_file *lock = NULL;
    if (lock_file_take(server->env, folder->path, "another process", &lock, NULL) != ERRC_OK) {
        return false;
    }
    server->env->vt->close(server->env, lock);
    return process_files_are_intact(server, folder->path);
}

/* Its files replace those of all others. */
static const struct voter_folder *source_choose(const struct server *server, const struct census *census)
{
    const struct voter_folder *best = NULL;
    for (uint32_t i = 0; census->newest != NULL && i < census->newest_state.dir_count; i++) {
        const struct voter_folder *folder = folder_with_id(server->cluster->folders, census->newest_state.dirs[i].disk);
        if (folder != NULL && (best == NULL || folder->generation > best->generation) && can_be_data(server, folder)) {
            best = folder;
        }
    }
    return best != NULL ? best : census->newest;
}

/* A voter that has yet to join, or whose state cannot be read, has only --data. The later steps deal with both. */
static void data_take(struct voter_folders *folders, const char *data)
{
    FOR_EACH_OF (folder, folders->of, folders->count) {
        folder->state = strcmp(folder->path, data) == 0 ? FOLDER_OFFERED : FOLDER_OUT;
    }
}

enum errc voter_folders_await(struct server *server, struct error *e)
{
    struct supervision *shared = server->options.supervision;
    if (shared == NULL) {
        return ERRC_OK;
    }
    struct voter_folders *folders = folders_create(server);
    FOR_EACH_OF (advice, shared->folders, shared->folder_count) {
        struct voter_folder *folder = &folders->of[folders->count++];
        folder->advice = advice;
        memcpy(folder->path, advice->path, sizeof(folder->path));
    }
    given_up_take(folders, &server->options);
    struct process_identity identity;
    struct census *census = mem_zalloc(sizeof(*census));
    if (process_identity_read(server->env, server->options.data, &identity, NULL) == ERRC_OK) {
        census_await(server, &identity, census);
    }
    const struct voter_folder *newest = source_choose(server, census);
    mem_free(census);
    if (newest == NULL) {
        data_take(folders, server->options.data);
        return ERRC_OK;
    }
    server->options.data = newest->path;
    const enum errc rc = others_take(folders, newest->path, e);
    if (rc == ERRC_OK) {
        others_fill(folders, newest->path);
    }
    return rc;
}

/* ---- a recovery ---- */

static void folder_name(struct voter_folders *folders, const char *path)
{
    FOR_EACH_OF (folder, folders->of, folders->count) {
        if (strcmp(folder->path, path) == 0) {
            return;
        }
    }
    if (folders->count < SUPERVISION_FOLDERS_MAX) {
        (void)snprintf(folders->of[folders->count++].path, VOTER_PATH_BYTES, "%s", path);
    }
}

/* --data may be out of date, and so name other folders than the newest generation does. */
static void siblings_find(struct voter_folders *folders, struct node_id voter, struct census *census)
{
    unsigned named_count = 0;
    while (named_count < folders->count) {
        named_count = folders->count;
        census_take(folders, voter, census);
        for (uint32_t i = 0; census->newest != NULL && i < census->newest_state.dir_count; i++) {
            folder_name(folders, census->newest_state.dirs[i].path);
        }
    }
}

enum errc voter_folders_recover(struct server *server, struct error *e)
{
    struct voter_folders *folders = folders_create(server);
    struct census *census = mem_zalloc(sizeof(*census));
    folder_name(folders, server->options.data);
    siblings_find(folders, server->node_id, census);
    for (uint32_t i = 0; census->newest != NULL && i < census->newest_state.dir_count; i++) {
        const struct mirror_dir *dir = &census->newest_state.dirs[i];
        if (folder_with_id(folders, dir->disk) == NULL) {
            (void)printf("This voter's folder '%s' is missing, and may have had a longer log.\n", dir->path);
            folders->given_up[folders->given_up_count++] = mem_strdup(dir->path);
        }
    }
    const struct voter_folder *newest = census->newest;
    mem_free(census);
    if (newest == NULL) {
        data_take(folders, server->options.data);
        return ERRC_OK;
    }
    const enum errc rc = others_take(folders, server->options.data, e);
    return rc == ERRC_OK ? process_identity_read(server->env, newest->path, &server->cluster->identity, e) : rc;
}

/* ---- while the voter runs ---- */

static const struct voter_dir_status *status_of(const struct voter_status *status, const struct voter_folder *folder)
{
    FOR_EACH_OF (dir, status->dirs, status->dir_count) {
        if (disk_id_equal(dir->disk, folder->id)) {
            return dir;
        }
    }
    return NULL;
}

/* Under the write lock. A folder that was in use before keeps its id. */
static enum errc folder_fill(struct server *server, struct voter_folder *folder, struct disk_id *ret_id, struct error *e)
{
    struct voter_folders *folders = server->cluster->folders;
    struct process_identity identity;
    struct voter_dir sources[VOTER_DIRS_MAX];
    const enum errc found = process_identity_read(server->env, folder->path, &identity, NULL);
    if (found == ERRC_OK && !node_id_equal(identity.node, server->node_id)) {
        return error_set(e, ERRC_EXISTS, "it belongs to another voter");
    }
    (void)voter_folders_list(server, sources);
    if (lock_file_take(server->env, folder->path, "another process", &folder->lock, e) != ERRC_OK ||
        files_copy(server->env, sources[0].path, folder->path, e) != ERRC_OK) {
        folder_unlock(server->env, folder);
        return e->code;
    }
    struct mirror_state *state = mem_alloc(sizeof(*state));
    if (found == ERRC_OK && state_read(server->env, folder->path, state) && folder_with_id(folders, state->self) == NULL) {
        *ret_id = state->self;
    } else {
        env_random(server->env, ret_id->bytes, ID_BYTES);
    }
    mem_free(state);
    return ERRC_OK;
}

static void folder_offer(struct server *server, struct voter_folder *folder)
{
    struct voter_folders *folders = server->cluster->folders;
    struct disk_id id = folder->id;
    struct error e = ERROR_INIT;
    atomic_store(&folder->advice->is_released, false);
    (void)pthread_mutex_lock(&folders->write_lock);
    if (folder_fill(server, folder, &id, &e) == ERRC_OK) {
        missed_file_set(folders, folder, false);
        state_set(folders, folder, FOLDER_OFFERED, id);
        voter_mirror_replace(server->voter, id, id, folder->path);
    } else {
        LOG_WARN(log_event("metadata_mirror_not_added"), log_text("path", folder->path), log_text("reason", e.text));
        folder->retry_ns = env_now_ns(server->env) + RETRY_NS;
    }
    (void)pthread_mutex_unlock(&folders->write_lock);
}

static void folder_release(struct server *server, struct voter_folder *folder)
{
    struct voter_folders *folders = server->cluster->folders;
    (void)pthread_mutex_lock(&folders->write_lock);
    state_set(folders, folder, FOLDER_OUT, folder->id);
    (void)pthread_mutex_unlock(&folders->write_lock);
    folder_unlock(server->env, folder);
    if (strcmp(folder->path, server->options.data) == 0 && server->cluster->lock != NULL) {
        server->env->vt->close(server->env, server->cluster->lock);
        server->cluster->lock = NULL;
    }
    folder->retry_ns = env_now_ns(server->env) + RETRY_NS;
    atomic_store(&folder->advice->is_released, true);
    LOG_INFO(log_event("voter_folder_released"), log_text("path", folder->path));
}

/* Returns whether it has asked the voter to leave the folder. */
static bool folder_tend(struct server *server, struct voter_folder *folder, const struct voter_status *status, bool may_leave)
{
    const bool is_wanted = atomic_load(&folder->advice->is_wanted);
    if (folder->state == FOLDER_OUT) {
        folder->retry_ns = is_wanted ? folder->retry_ns : 0; /* it may be another disk when it is wanted again */
        if (is_wanted && status->level >= LEVEL_MIRRORS && env_now_ns(server->env) >= folder->retry_ns) {
            folder_offer(server, folder);
        }
        return false;
    }
    const struct voter_dir_status *known = status_of(status, folder);
    if (known == NULL) {
        if (folder->state == FOLDER_IN) {
            folder_release(server, folder);
        }
        return false;
    }
    (void)pthread_mutex_lock(&server->cluster->folders->write_lock);
    state_set(server->cluster->folders, folder, FOLDER_IN, folder->id);
    const bool must_leave = known->has_failed || folder->has_missed_file || !is_wanted;
    (void)pthread_mutex_unlock(&server->cluster->folders->write_lock);
    if (!must_leave || !may_leave || known->is_only_mirror) {
        return false;
    }
    voter_dir_leave(server->voter, folder->id, is_wanted ? "it cannot be written" : "its disk has failed, or is no longer used");
    return true;
}

/* Only a start finds the disks that have come since, and says which are missing. */
static void stop_report(struct server *server, const struct voter_status *status)
{
    struct voter_folders *folders = server->cluster->folders;
    const uint64_t now_ns = env_now_ns(server->env);
    unsigned present_count = 0;
    FOR_EACH_OF (folder, folders->of, folders->count) {
        present_count += atomic_load(&folder->advice->is_present);
    }
    if (!status->is_read_only || (status->dir_count < 2 && present_count < 2)) {
        folders->stopped_since_ns = 0;
    } else if (folders->stopped_since_ns == 0) {
        folders->stopped_since_ns = now_ns;
    }
    atomic_store(&server->options.supervision->voter_is_stranded,
                 folders->stopped_since_ns != 0 && now_ns - folders->stopped_since_ns >= PATIENCE_NS);
}

bool voter_folders_tend(struct server *server)
{
    struct voter_folders *folders = server->cluster->folders;
    if (folders == NULL || server->options.supervision == NULL) {
        return false;
    }
    struct voter_status *status = mem_alloc(sizeof(*status));
    voter_status(server->voter, status);
    const unsigned mirrors_wanted = atomic_load(&server->options.supervision->mirrors_wanted);
    if (mirrors_wanted != folders->mirrors_wanted) {
        voter_mirrors_want(server->voter, folders->mirrors_wanted = mirrors_wanted);
    }
    bool has_left_one = false, is_changing = false; /* one at a time, because a generation needs half of the last one's folders */
    FOR_EACH_OF (folder, folders->of, status->is_read_only ? 0 : folders->count) {
        if (folder->state == FOLDER_OFFERED && disk_id_is_zero(folder->id)) {
            (void)pthread_mutex_lock(&folders->write_lock);
            state_set(folders, folder, FOLDER_OFFERED, cluster_voter_dir(server).disk); /* it has joined since the start */
            (void)pthread_mutex_unlock(&folders->write_lock);
        }
        has_left_one |= folder_tend(server, folder, status, !has_left_one);
        is_changing |= folder->state == FOLDER_OFFERED;
    }
    stop_report(server, status);
    mem_free(status);
    return is_changing || has_left_one;
}
