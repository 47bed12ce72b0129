#include "server/supervisor/machine_dirs.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
#include "server/datadir/folder_make.h"
#include "server/datadir/machine_file.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/mount_place.h"
#include "storage-node/superblock.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define CHECKSUM_TEXT_BYTES 9
#define EMPTY_SCANS_MIN     2 /* someone may still be deleting or copying */
#define REPLACE_RETRY_MS    10000

/* ---- the record ---- */

bool machine_record_set(struct supervisor *supervisor, const char *name, json_t *value)
{
    json_t *record = supervisor->record, *before = json_object_get(record, name);
    if (before == value || json_equal(before, value)) {
        json_decref(value);
        return false;
    }
    (void)(value != NULL ? json_object_set_new(record, name, value) : json_object_del(record, name));
    (void)json_object_set_new(record, "serial", json_integer(member_number(record, "serial") + 1));
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        supervisor->dirs[i].has_record = false;
    }
    return true;
}

static bool is_still_there(const struct supervisor *supervisor, const struct data_dir *dir)
{
    struct superblock found;
    return dir->kind == DATA_DIR_KNOWN && superblock_read(env_real(), dir->path, &supervisor->cluster, &found, NULL) == ERRC_OK &&
           disk_id_equal(found.disk, dir->disk);
}

enum errc machine_record_save(struct supervisor *supervisor, struct error *e)
{
    for (struct machine_dir *dir = supervisor->dirs; dir < supervisor->dirs + supervisor->dir_count; dir++) {
        if (!dir->has_record && is_still_there(supervisor, &dir->found)) {
            dir->has_record = machine_file_write(env_real(), dir->found.path, supervisor->record, e->code == ERRC_OK ? e : NULL) == ERRC_OK;
        }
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

/* Disks may have been moved here from another machine. The record with this machine's name wins, then the one on most disks. */
static unsigned record_weight(const struct supervisor *supervisor, const json_t *records, const json_t *record)
{
    unsigned weight = member_is(record, "name", supervisor->self->name) ? SERVER_ALL_DIRS_MAX : 0;
    for (size_t i = 0; i < json_array_size(records); i++) {
        weight += member_is(json_array_get(records, i), "machine", member_text(record, "machine"));
    }
    return weight;
}

static enum errc record_load(struct supervisor *supervisor, struct error *e)
{
    char cluster[ID_HEX_BYTES];
    id_hex(supervisor->cluster.bytes, cluster);
    json_auto_t *records = json_array();
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        json_auto_t *record = NULL;
        struct error why = ERROR_INIT;
        if (machine_file_read(env_real(), supervisor->dirs[i].found.path, &record, &why) == ERRC_FORMAT) {
            return error_set(e, ERRC_FORMAT, "%s", why.text);
        }
        if (member_is(record, "cluster", cluster)) {
            (void)json_array_append(records, record);
        }
    }
    json_t *best = json_array_get(records, 0);
    for (size_t i = 1; i < json_array_size(records); i++) {
        json_t *record = json_array_get(records, i);
        const bool is_same_machine = member_is(record, "machine", member_text(best, "machine"));
        if (is_same_machine ? member_number(record, "serial") > member_number(best, "serial")
                            : record_weight(supervisor, records, record) > record_weight(supervisor, records, best)) {
            best = record;
        }
    }
    supervisor->record = json_incref(best);
    return ERRC_OK;
}

/* ---- mounts ---- */

/* Checksums keep the record small, however long the paths are. */
static const char *checksum_text(const char *text, char ret_text[CHECKSUM_TEXT_BYTES])
{
    (void)snprintf(ret_text, CHECKSUM_TEXT_BYTES, "%08x", crc32c(text, strlen(text)));
    return ret_text;
}

void machine_place_note(struct supervisor *supervisor, const char *path)
{
    char key[CHECKSUM_TEXT_BYTES], value[CHECKSUM_TEXT_BYTES];
    char *place = mount_place_of(path);
    json_t *places = json_object();
    (void)json_object_update(places, json_object_get(supervisor->record, "places"));
    (void)json_object_set_new(places, checksum_text(path, key), json_string(checksum_text(place != NULL ? place : "", value)));
    if (json_object_size(places) > 2 * (size_t)SERVER_ALL_DIRS_MAX) {
        (void)json_object_del(places, json_object_iter_key(json_object_iter(places))); /* the oldest */
    }
    (void)machine_record_set(supervisor, "places", places);
    mem_free(place);
}

bool machine_place_looks_unmounted(const struct supervisor *supervisor, const char *path)
{
    char key[CHECKSUM_TEXT_BYTES], value[CHECKSUM_TEXT_BYTES];
    const char *before = member_text(json_object_get(supervisor->record, "places"), checksum_text(path, key));
    if (before[0] == '\0') {
        return mount_is_missing(path);
    }
    char *place = access(path, F_OK) == 0 ? mount_place_of(path) : NULL;
    const bool is_mounted = place != NULL && (strcmp(place, "/") == 0 || strcmp(checksum_text(place, value), before) == 0);
    mem_free(place);
    return !is_mounted;
}

/* ---- looking ---- */

/* The lock is on the directory itself, so that a machine that is still waiting leaves no file behind. */
static enum errc dir_claim(struct machine_dir *dir, struct error *e)
{
    json_auto_t *path = json_string(dir->found.path);
    if (path == NULL) {
        return error_set(e, ERRC_INVALID, "the path '%s' is not valid UTF-8", dir->found.path);
    }
    dir->claim_fd = open(dir->found.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir->claim_fd >= 0 && flock(dir->claim_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return error_set(e, ERRC_CONFLICT, "'%s' is in use by another server", dir->found.path);
    }
    return ERRC_OK;
}

enum errc machine_dirs_open(struct supervisor *supervisor, struct error *e)
{
    struct server_options *options = supervisor->options;
    if (supervisor->self->dir_count > 0) {
        options->dir_count = supervisor->self->dir_count;
        memcpy(options->dirs, supervisor->self->dirs, sizeof(supervisor->self->dirs));
    }
    struct data_dirs *opened = mem_zalloc(sizeof(*opened));
    enum errc rc = data_dirs_open(env_real(), options->dirs, options->dir_count, opened, e);
    supervisor->cluster = opened->cluster;
    for (unsigned i = 0; i < opened->count && rc == ERRC_OK; i++) {
        struct machine_dir *dir = &supervisor->dirs[supervisor->dir_count++];
        dir->found.path = mem_strdup(opened->dirs[i].path);
        rc = dir_claim(dir, e);
    }
    data_dirs_abandon(opened);
    mem_free(opened);
    if (rc != ERRC_OK || record_load(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    machine_dirs_scan(supervisor);
    return ERRC_OK;
}

void machine_dirs_release(struct supervisor *supervisor)
{
    for (struct machine_dir *dir = supervisor->dirs; dir < supervisor->dirs + supervisor->dir_count; dir++) {
        if (dir->claim_fd >= 0) {
            (void)close(dir->claim_fd);
            dir->claim_fd = -1;
        }
    }
}

static void dir_inspect(struct supervisor *supervisor, struct machine_dir *dir)
{
    struct data_dir *found = &dir->found;
    struct error e = ERROR_INIT;
    const bool was_known = found->kind == DATA_DIR_KNOWN;
    *found = (struct data_dir){ .path = found->path };
    if (data_dir_inspect(env_real(), found, &e) == ERRC_OK && found->kind == DATA_DIR_KNOWN &&
        !cluster_id_equal(found->cluster, supervisor->cluster)) {
        (void)error_set(&e, ERRC_EXISTS, "it belongs to another cluster: mount the right disk, or empty this one");
    }
    if (e.code != ERRC_OK) {
        found->kind = DATA_DIR_UNREADABLE;
        found->problem = e;
    }
    dir->has_record = false;
    dir->empty_scans = found->kind == DATA_DIR_EMPTY || found->kind == DATA_DIR_ABSENT ? dir->empty_scans + 1 : 0;
    if (was_known || found->kind == DATA_DIR_KNOWN) {
        supervisor->keys.settle_due_ns = 0;
    }
    if (found->kind == DATA_DIR_KNOWN && supervisor->record != NULL) {
        machine_place_note(supervisor, found->path);
    }
}

void machine_dirs_scan(struct supervisor *supervisor)
{
    for (struct machine_dir *dir = supervisor->dirs; dir < supervisor->dirs + supervisor->dir_count; dir++) {
        if (!is_still_there(supervisor, &dir->found)) {
            dir_inspect(supervisor, dir);
        }
    }
}

unsigned machine_dirs_count(const struct supervisor *supervisor, enum data_dir_kind kind)
{
    unsigned count = 0;
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        count += supervisor->dirs[i].found.kind == kind;
    }
    return count;
}

bool machine_dirs_have(const struct supervisor *supervisor, const char *name)
{
    bool is_found = false;
    for (unsigned i = 0; i < supervisor->dir_count && !is_found; i++) {
        char *path = mem_format("%s/%s", supervisor->dirs[i].found.path, name);
        is_found = supervisor->dirs[i].found.kind == DATA_DIR_KNOWN && access(path, F_OK) == 0;
        mem_free(path);
    }
    return is_found;
}

json_t *machine_dirs_sizes(const struct supervisor *supervisor)
{
    json_t *sizes = json_array();
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        struct env_space space = { 0 };
        char *path = mem_strdup(supervisor->dirs[i].found.path);
        (void)env_real()->vt->space(env_real(), supervisor->dirs[i].found.kind == DATA_DIR_ABSENT ? dirname(path) : path, &space, NULL);
        (void)json_array_append_new(sizes, json_integer((json_int_t)space.total_bytes));
        mem_free(path);
    }
    return sizes;
}

/* ---- formatting ---- */

/* The superblock comes last. Without it the directory still counts as empty, and with it there always is a record. */
static enum errc dir_format(struct supervisor *supervisor, struct machine_dir *dir, struct error *e)
{
    struct env *env = env_real();
    const char *path = dir->found.path;
    struct superblock superblock = { .cluster = supervisor->cluster, .created_wall_ms = env_wall_ms(env) };
    env_random(env, superblock.disk.bytes, ID_BYTES);
    if ((dir->found.kind == DATA_DIR_ABSENT && folder_make(env, path, e) != ERRC_OK) ||
        machine_file_write(env, path, supervisor->record, e) != ERRC_OK || superblock_write(env, path, &superblock, e) != ERRC_OK) {
        return e->code;
    }
    LOG_INFO(log_event("dir_formatted"), log_text("path", path));
    dir_inspect(supervisor, dir);
    return ERRC_OK;
}

enum errc machine_dirs_enroll(struct supervisor *supervisor, json_t *members, struct error *e)
{
    uint8_t machine[ID_BYTES];
    env_random(env_real(), machine, sizeof(machine));
    json_t *record = json_pack("{s:s,s:I}", "name", supervisor->self->name, "serial", member_number(supervisor->record, "serial") + 1);
    json_id_set(record, "cluster", supervisor->cluster.bytes);
    json_id_set(record, "machine", machine);
    (void)json_object_update_new(record, members);
    json_decref(supervisor->record);
    supervisor->record = record;
    for (struct machine_dir *dir = supervisor->dirs; dir < supervisor->dirs + supervisor->dir_count; dir++) {
        dir_inspect(supervisor, dir);
        if (dir->empty_scans > 0 && dir_format(supervisor, dir, e) != ERRC_OK) {
            return e->code;
        }
    }
    return machine_record_save(supervisor, e);
}

static enum errc dir_adopt(struct supervisor *supervisor, struct machine_dir *dir, struct error *e)
{
    if (dir->found.kind == DATA_DIR_UNREADABLE) {
        return error_set(e, ERRC_IO, "%s", dir->found.problem.text);
    }
    if (dir->empty_scans < EMPTY_SCANS_MIN) {
        return ERRC_OK;
    }
    if (machine_place_looks_unmounted(supervisor, dir->found.path)) {
        if (dir->found.kind == DATA_DIR_ABSENT) {
            return error_set(e, ERRC_NOT_FOUND, "it does not exist: mount its disk, or mount an empty one and create the directory");
        }
        return error_set(
            e, ERRC_NOT_FOUND,
            "its disk is not mounted: mount it, or an empty one. To use the directory as it is, run 'cairn disk replace --for %s:%s'",
            supervisor->self->name, dir->found.path);
    }
    if (dir->found.kind == DATA_DIR_EMPTY && access(dir->found.path, W_OK) != 0 && errno == EACCES) {
        return error_set(e, ERRC_DENIED, "it is not writable: run \"chown %u '%s'\"", (unsigned)geteuid(), dir->found.path);
    }
    return dir_format(supervisor, dir, e);
}

/* The leader would wait for --repair-wait, because it cannot know that the new directory is a mounted disk. */
static enum errc predecessor_replace(struct supervisor *supervisor, const struct data_dir *dir, struct error *e)
{
    char id[ID_HEX_BYTES];
    id_hex(dir->disk.bytes, id);
    const json_t *machine = machine_named(supervisor->view, supervisor->self->name), *storage = machine_process(machine, "storage-node");
    if (!member_flag(storage, "running") || machine_disk_with_id(supervisor->view, id) != NULL) {
        return ERRC_OK;
    }
    FOR_EACH_IN (disk, machine, "disks") {
        const bool is_predecessor = member_is(disk, "path", dir->path) && member_is(disk, "node", member_text(storage, "id"));
        if (is_predecessor && !member_flag(disk, "online") && supervisor_is_due(supervisor, id, REPLACE_RETRY_MS)) {
            json_decref(leader_call(supervisor, json_pack("{s:s,s:s}", "op", "replace-disk", "disk", member_text(disk, "id")), e));
            break;
        }
    }
    return e->code;
}

void machine_dirs_adopt(struct supervisor *supervisor)
{
    for (struct machine_dir *dir = supervisor->dirs; dir < supervisor->dirs + supervisor->dir_count; dir++) {
        struct error e = ERROR_INIT;
        const enum errc rc =
            dir->found.kind == DATA_DIR_KNOWN ? predecessor_replace(supervisor, &dir->found, &e) : dir_adopt(supervisor, dir, &e);
        if (rc != ERRC_OK && supervisor_is_news(supervisor, dir->found.path)) {
            LOG_ERROR(log_event("dir_not_used"), log_text("path", dir->found.path), log_error_of(&e));
        }
    }
}
