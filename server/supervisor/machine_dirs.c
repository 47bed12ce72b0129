#include "server/supervisor/machine_dirs.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/folder_make.h"
#include "server/datadir/mount_hint.h"
#include "server/supervisor/decisions/disk_plan.h"
#include "server/supervisor/dir_access.h"
#include "storage-node/superblock.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define HINT_WARNING_MS (24 * 3600 * 1000)

struct record_writing {
    char text[TEXT_FILE_BYTES_MAX];
    struct cluster_id cluster;
    struct error hint_error;
};

/* ---- the record ---- */

/* The serial rises whenever the text differs from the last one. */
static enum errc writing_prepare(struct supervisor *supervisor, struct record_writing *ret, struct error *e)
{
    struct machine_record *record = &supervisor->state.record;
    *ret = (struct record_writing){ .cluster = record->cluster };
    disk_places_note(&supervisor->facts, record);
    const enum errc rc = machine_file_print(record, ret->text, e);
    if (rc != ERRC_OK || strcmp(ret->text, supervisor->record_text) == 0) {
        return rc;
    }
    record->serial++;
    FOR_EACH_OF (slot, supervisor->slots, supervisor->facts.disk_count) {
        slot->has_record = false;
    }
    if (machine_file_print(record, ret->text, e) != ERRC_OK) {
        return ERRC_LIMIT;
    }
    memcpy(supervisor->record_text, ret->text, sizeof(ret->text));
    return ERRC_OK;
}

static enum errc record_write(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    struct record_writing *writing = data;
    const enum errc rc = secret_file_replace(env_real(), path, MACHINE_FILE_NAME, slice_str(writing->text), e);
    if (rc == ERRC_OK && writing->hint_error.code == ERRC_OK) {
        const enum errc hinted = mount_hint_update(env_real(), dir->path, &dir->mount, &writing->hint_error);
        (void)hinted; /* the machine works without hints */
    }
    return rc;
}

enum errc machine_record_save(struct supervisor *supervisor, struct error *e)
{
    struct record_writing writing;
    if (writing_prepare(supervisor, &writing, e) != ERRC_OK) {
        return e->code;
    }
    for (unsigned i = 0; i < supervisor->facts.disk_count; i++) {
        const struct dir_facts *dir = &supervisor->facts.dirs[i];
        if (!supervisor->slots[i].has_record && dir->kind == DATA_DIR_KNOWN) {
            supervisor->slots[i].has_record =
                dir_access_run(supervisor, dir, record_write, &writing, sizeof(writing), e->code == ERRC_OK ? e : NULL) == ERRC_OK;
        }
    }
    if (writing.hint_error.code != ERRC_OK && supervisor_is_due(supervisor, "warn about hints", HINT_WARNING_MS)) {
        LOG_WARN(log_event("mounts_not_remembered"), log_error_of(&writing.hint_error),
                 log_text("note", "if no machine has its disks mounted at a start, they would create a new cluster: set XDG_STATE_HOME"));
    }
    return e->code;
}

void machine_record_flush(struct supervisor *supervisor)
{
    struct error e = ERROR_INIT;
    if (machine_record_save(supervisor, &e) != ERRC_OK && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("machine_record_not_written"), log_error_of(&e));
    }
}

static enum errc record_read(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    (void)dir;
    return machine_file_read(env_real(), path, data, e);
}

/*
 * A damaged copy is written again. One that is locked away from this user, or is from a newer release, may be the latest.
 * If none can be read, the machine would take itself for a new one.
 */
static enum errc record_load(struct supervisor *supervisor, struct machine_record *copies, struct error *e)
{
    const struct machine_facts *facts = &supervisor->facts;
    const struct machine_record *own[SERVER_ALL_DIRS_MAX];
    struct error unreadable = ERROR_INIT;
    unsigned count = 0;
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        struct error why = ERROR_INIT;
        const enum errc rc = dir_access_run(supervisor, dir, record_read, &copies[count], sizeof(*copies), &why);
        if (rc == ERRC_FORMAT || (rc == ERRC_DENIED && dir->kind == DATA_DIR_KNOWN)) {
            *e = why;
            return rc;
        }
        if (rc == ERRC_OK && cluster_id_equal(copies[count].cluster, facts->cluster)) {
            own[count] = &copies[count];
            count++;
        } else if (rc == ERRC_CORRUPT) {
            LOG_WARN(log_event("machine_record_damaged"), log_error_of(&why));
        } else if (rc != ERRC_OK && rc != ERRC_NOT_FOUND && dir->kind == DATA_DIR_KNOWN) {
            unreadable = why;
        }
    }
    const struct machine_record *best = disk_record_choose(own, count, facts->self->name);
    if (best == NULL) {
        *e = unreadable;
        return unreadable.code;
    }
    supervisor->state.record = *best;
    return machine_file_print(best, supervisor->record_text, e);
}

/* ---- opening ---- */

/* The lock is on the directory itself, so that a machine that is still waiting leaves no file behind. */
static enum errc dir_claim(const char *path, struct dir_slot *slot, struct error *e)
{
    json_auto_t *text = json_string(path);
    if (text == NULL) {
        return error_set(e, ERRC_INVALID, "the path '%s' is not valid UTF-8", path);
    }
    slot->claim_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (slot->claim_fd >= 0 && flock(slot->claim_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return error_set(e, ERRC_CONFLICT, "'%s' is in use by another server", path);
    }
    return ERRC_OK;
}

/* Places and hints are kept by the absolute path, whose links cannot be followed on a disk that hangs. False: its parent is missing. */
static bool path_resolve(struct dir_facts *dir)
{
    const char *resolved = dir_hangs(dir) ? NULL : data_dir_path_resolve(dir->path);
    if (resolved != NULL) {
        *dir = (struct dir_facts){ .path = resolved };
        return true;
    }
    char *here = dir->path[0] != '/' ? data_dir_path_resolve(".") : NULL;
    char *path = here != NULL ? mem_format("%s/%s", here, dir->path) : mem_strdup(dir->path);
    for (size_t len = strlen(path); len > 1 && path[len - 1] == '/'; len--) {
        path[len - 1] = '\0';
    }
    mem_free(here);
    dir->path = path;
    return dir_hangs(dir);
}

/* The checks of a single server's start. An empty directory that cannot be locked may be a mount point, and is waited for instead. */
static enum errc disks_check(struct supervisor *supervisor, struct error *e)
{
    struct machine_facts *facts = &supervisor->facts;
    const char *paths[SERVER_ALL_DIRS_MAX];
    unsigned count = 0;
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        if (!dir_hangs(dir) && (dir->kind != DATA_DIR_EMPTY || dir->is_writable)) {
            paths[count++] = dir->path;
        }
    }
    struct data_dirs *opened = mem_zalloc(sizeof(*opened));
    enum errc rc = data_dirs_open(env_real(), paths, count, opened, e);
    facts->cluster = opened->cluster;
    for (unsigned i = 0; i < facts->disk_count && rc == ERRC_OK; i++) {
        (void)path_resolve(&facts->dirs[i]); /* a missing parent has been judged above */
        if (!dir_hangs(&facts->dirs[i])) {
            rc = dir_claim(facts->dirs[i].path, &supervisor->slots[i], e);
        }
    }
    data_dirs_abandon(opened);
    mem_free(opened);
    return rc;
}

/* The one at `index` is kept only if it is not among the directories before it. */
static enum errc metadata_dir_place(struct machine_facts *facts, unsigned index, struct error *e)
{
    const char *path = facts->dirs[index].path;
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        const size_t len = strlen(dir->path);
        if (strcmp(path, dir->path) == 0) {
            facts->metadata_dir_count += !dir->is_for_metadata;
            dir->is_for_metadata = true;
            return ERRC_OK;
        }
        if (strncmp(path, dir->path, len) == 0 && path[len] == '/' && dir < facts->dirs + facts->disk_count) {
            return error_set(e, ERRC_INVALID,
                             "--metadata-dir is inside the data directory '%s': give that directory itself, or one outside it", dir->path);
        }
    }
    facts->dirs[facts->dir_count] = facts->dirs[index];
    facts->dirs[facts->dir_count++].is_for_metadata = true;
    facts->metadata_dir_count++;
    return ERRC_OK;
}

/* *ret_orphan is one whose parent does not exist, if any. */
static enum errc metadata_dirs_place(struct supervisor *supervisor, const char **ret_orphan, struct error *e)
{
    struct machine_facts *facts = &supervisor->facts;
    const unsigned end = facts->dir_count;
    facts->dir_count = facts->disk_count;
    for (unsigned i = facts->disk_count; i < end; i++) {
        *ret_orphan = path_resolve(&facts->dirs[i]) ? *ret_orphan : facts->dirs[i].path;
        const struct dir_slot slot = supervisor->slots[i]; /* a call to its disk may still be under way */
        const unsigned place = facts->dir_count;
        if (metadata_dir_place(facts, i, e) != ERRC_OK) {
            return e->code;
        }
        supervisor->slots[place] = slot;
    }
    return ERRC_OK;
}

enum errc machine_dirs_open(struct supervisor *supervisor, struct error *e)
{
    struct server_options *options = supervisor->options;
    struct machine_facts *facts = &supervisor->facts;
    facts->self = supervisor->self;
    if (supervisor->self->dir_count > 0) {
        options->dir_count = supervisor->self->dir_count;
        memcpy(options->dirs, supervisor->self->dirs, sizeof(supervisor->self->dirs));
    }
    facts->disk_count = options->dir_count;
    facts->dir_count = options->dir_count + options->metadata_dir_count;
    for (unsigned i = 0; i < facts->dir_count; i++) {
        facts->dirs[i].path = i < facts->disk_count ? options->dirs[i] : options->metadata_dirs[i - facts->disk_count];
        supervisor->slots[i].claim_fd = -1;
    }
    dir_access_settle(supervisor);
    const char *orphan = NULL;
    if (disks_check(supervisor, e) != ERRC_OK || metadata_dirs_place(supervisor, &orphan, e) != ERRC_OK) {
        return e->code;
    }
    dir_access_settle(supervisor);
    struct machine_record *copies = mem_zalloc(facts->disk_count * sizeof(*copies));
    const enum errc rc = record_load(supervisor, copies, e);
    mem_free(copies);
    if (rc == ERRC_OK && orphan != NULL && !machine_record_exists(&supervisor->state.record)) { /* a member serves without a voter */
        return error_set(e, ERRC_NOT_FOUND, "--metadata-dir '%s': its parent directory does not exist", orphan);
    }
    return rc;
}

void machine_dirs_release(struct supervisor *supervisor)
{
    FOR_EACH_OF (slot, supervisor->slots, supervisor->facts.disk_count) {
        if (slot->claim_fd >= 0) {
            (void)close(slot->claim_fd);
            slot->claim_fd = -1;
        }
    }
}

/* ---- formatting ---- */

/* The superblock comes last. Without it the directory still counts as empty, and with it there always is a record. */
static enum errc format_run(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    const struct record_writing *writing = data;
    struct env *env = env_real();
    struct superblock superblock = { .cluster = writing->cluster, .created_wall_ms = env_wall_ms(env) };
    env_random(env, superblock.disk.bytes, ID_BYTES);
    if ((dir->kind == DATA_DIR_ABSENT && folder_make(env, path, e) != ERRC_OK) ||
        secret_file_replace(env, path, MACHINE_FILE_NAME, slice_str(writing->text), e) != ERRC_OK) {
        return e->code;
    }
    return superblock_write(env, path, &superblock, e);
}

enum errc machine_dir_format(struct supervisor *supervisor, const struct dir_facts *dir, struct error *e)
{
    ASSERT(dir->kind == DATA_DIR_EMPTY || dir->kind == DATA_DIR_ABSENT);
    struct record_writing writing;
    if (writing_prepare(supervisor, &writing, e) != ERRC_OK ||
        dir_access_run(supervisor, dir, format_run, &writing, sizeof(writing), e) != ERRC_OK) {
        return e->code;
    }
    LOG_INFO(log_event("dir_formatted"), log_text("path", dir->path));
    if (dir->mount.is_on_system_disk && !supervisor->options->is_witness) {
        LOG_WARN(log_event("dir_not_mounted"), log_text("path", dir->path),
                 log_text("note", "if a disk should be mounted there, stop now: it would hide the data that is written from here on"));
    }
    return ERRC_OK;
}

struct machine_record *machine_record_begin(struct supervisor *supervisor)
{
    struct machine_record *record = &supervisor->state.record;
    const uint64_t serial = record->serial;
    memset(record, 0, sizeof(*record));
    record->serial = serial;
    record->cluster = supervisor->facts.cluster;
    env_random(env_real(), record->machine.bytes, ID_BYTES);
    (void)snprintf(record->name, sizeof(record->name), "%s", supervisor->self->name);
    (void)snprintf(record->zone, sizeof(record->zone), "%s", supervisor->options->zone);
    record->is_witness = supervisor->options->is_witness;
    return record;
}

enum errc machine_dirs_enroll(struct supervisor *supervisor, struct error *e)
{
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        if (dir->empty_looks > 0 && machine_dir_format(supervisor, dir, e) != ERRC_OK) {
            return e->code;
        }
    }
    return machine_record_save(supervisor, e);
}
