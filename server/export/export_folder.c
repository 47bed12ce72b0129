#include "server/export/export_folder.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "server/datadir/unfinished_format.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define SUMMARY_NAME    "export.json"
#define NEW_SUMMARY     "export.json.new"
#define STAGE_NAME      "unfinished"
#define SLOT_NAME_BYTES 16
#define COMPARE_BYTES   (64u << 10)
#define FOLDER_FLAGS    (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
#define NEW_FILE_FLAGS  (O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC)

static const char *const list_names[EXPORT_LIST_COUNT] = { "manifest.jsonl", "unreadable.jsonl" };

static enum errc write_fail(const struct export_folder *folder, struct error *e)
{
    return error_set_sys(e, errno, "cannot write to '%s'", folder->path);
}

static FILE *stream_open(int folder_fd, const char *name, int flags)
{
    const int fd = openat(folder_fd, name, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
    return fd < 0 ? NULL : fdopen(fd, flags == O_RDONLY ? "r" : "w");
}

/* ---- opening ---- */

static void on_name(void *data, const char *name)
{
    *(bool *)data |= strcmp(name, "lost+found") != 0 && strcmp(name, NEW_SUMMARY) != 0;
}

static enum errc summary_read(struct export_folder *folder, struct error *e)
{
    struct env *env = env_real();
    bool has_files = false;
    FILE *file = stream_open(folder->fd, SUMMARY_NAME, O_RDONLY);
    if (file != NULL) {
        folder->summary = json_loadf(file, JSON_ALLOW_NUL, NULL);
        (void)fclose(file);
    }
    folder->is_resumed = json_is_object(json_object_get(folder->summary, "source"));
    if (folder->is_resumed || env->vt->list(env, folder->path, on_name, &has_files, e) != ERRC_OK || !has_files) {
        return e->code;
    }
    return error_set(e, ERRC_EXISTS, "'%s' is not empty and holds no export: name a new folder", folder->path);
}

enum errc export_folder_open(struct export_folder *folder, const char *path, struct error *e)
{
    struct stat status;
    *folder = (struct export_folder){ .path = path, .fd = -1, .stage_fd = -1, .parent_fd = -1 };
    if ((mkdir(path, 0700) != 0 && errno != EEXIST) || (folder->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0) {
        return write_fail(folder, e);
    }
    if (flock(folder->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return error_set(e, ERRC_CONFLICT, "another export is writing to '%s'", path);
    }
    if (summary_read(folder, e) != ERRC_OK) {
        return e->code;
    }
    if (fstat(folder->fd, &status) != 0 || status.st_uid != geteuid()) {
        return error_set(e, ERRC_DENIED, "'%s' belongs to another user, who could read the export: name a new folder", path);
    }
    (void)fchmod(folder->fd, 0700); /* some file systems ignore it, so the result decides */
    if (fstat(folder->fd, &status) != 0 || (status.st_mode & 077) != 0) {
        return error_set(e, ERRC_DENIED, "'%s' cannot be made private: mount its file system with umask=077, or use another", path);
    }
    return ERRC_OK;
}

static enum errc summary_write(struct export_folder *folder, struct error *e)
{
    (void)unlinkat(folder->fd, NEW_SUMMARY, 0);
    FILE *file = stream_open(folder->fd, NEW_SUMMARY, NEW_FILE_FLAGS);
    if (file == NULL) {
        return write_fail(folder, e);
    }
    terminal_json_print(folder->summary, file, JSON_INDENT(2));
    if (fputc('\n', file) == EOF || fflush(file) != 0 || ferror(file) != 0 || fsync(fileno(file)) != 0 ||
        renameat(folder->fd, NEW_SUMMARY, folder->fd, SUMMARY_NAME) != 0 || fsync(folder->fd) != 0) {
        (void)write_fail(folder, e);
    }
    (void)fclose(file);
    return e->code;
}

static enum errc stage_remove(const struct export_folder *folder, struct error *e)
{
    char *path = mem_format("%s/" STAGE_NAME, folder->path);
    const enum errc rc = folder_tree_remove(path, e);
    mem_free(path);
    return rc;
}

enum errc export_folder_begin(struct export_folder *folder, json_t *source, struct error *e)
{
    if (folder->is_resumed && !json_equal(json_object_get(folder->summary, "source"), source)) {
        return error_set(e, ERRC_CONFLICT,
                         "'%s' holds an export with other options, of another store, or from before the store last ran: name a new folder",
                         folder->path);
    }
    json_decref(folder->summary);
    folder->summary = json_pack("{s:i,s:O,s:s}", "format", 1, "source", source, "state", "unfinished");
    if (stage_remove(folder, e) != ERRC_OK || summary_write(folder, e) != ERRC_OK) {
        return e->code;
    }
    if (mkdirat(folder->fd, STAGE_NAME, 0700) != 0 || (folder->stage_fd = openat(folder->fd, STAGE_NAME, FOLDER_FLAGS)) < 0) {
        return write_fail(folder, e);
    }
    for (unsigned i = 0; i < EXPORT_LIST_COUNT; i++) {
        folder->lists[i] = stream_open(folder->stage_fd, list_names[i], NEW_FILE_FLAGS);
        if (folder->lists[i] == NULL) {
            return write_fail(folder, e);
        }
    }
    return ERRC_OK;
}

/* ---- files ---- */

static const char *slot_name(unsigned slot, char name[SLOT_NAME_BYTES])
{
    (void)snprintf(name, SLOT_NAME_BYTES, "%u", slot);
    return name;
}

bool export_folder_has(const struct export_folder *folder, const char *path, uint64_t size, struct timespec mtime)
{
    struct stat status;
    return folder->is_resumed && fstatat(folder->fd, path, &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(status.st_mode) &&
           (uint64_t)status.st_size == size && status.st_mtim.tv_sec == mtime.tv_sec && status.st_mtim.tv_nsec == mtime.tv_nsec;
}

enum errc export_folder_stage(const struct export_folder *folder, unsigned slot, int *ret_fd, struct error *e)
{
    char name[SLOT_NAME_BYTES];
    *ret_fd = openat(folder->stage_fd, slot_name(slot, name), NEW_FILE_FLAGS, 0600);
    return *ret_fd >= 0 ? ERRC_OK : write_fail(folder, e);
}

void export_folder_unstage(const struct export_folder *folder, unsigned slot)
{
    char name[SLOT_NAME_BYTES];
    (void)unlinkat(folder->stage_fd, slot_name(slot, name), 0);
}

enum errc export_folder_sync(const struct export_folder *folder, struct error *e)
{
    return syncfs(folder->fd) == 0 ? ERRC_OK : write_fail(folder, e);
}

static enum errc name_fail(const struct export_folder *folder, struct error *e)
{
    if (errno == ENOTDIR || errno == ELOOP || errno == EEXIST || errno == ENAMETOOLONG || errno == EINVAL || errno == EILSEQ) {
        return error_set(e, ERRC_EXISTS, "its name in the export is taken by something else");
    }
    return write_fail(folder, e);
}

static int child_open(int parent_fd, const char *name)
{
    const int fd = openat(parent_fd, name, FOLDER_FLAGS);
    if (fd >= 0 || errno != ENOENT || mkdirat(parent_fd, name, 0700) != 0) {
        return fd;
    }
    return openat(parent_fd, name, FOLDER_FLAGS);
}

static enum errc parent_open(struct export_folder *folder, const char *path, size_t len, struct error *e)
{
    if (folder->parent != NULL && strlen(folder->parent) == len && memcmp(folder->parent, path, len) == 0) {
        return ERRC_OK;
    }
    char *parts = mem_strndup(path, len), *rest = NULL;
    int fd = folder->fd;
    for (const char *part = strtok_r(parts, "/", &rest); part != NULL && fd >= 0; part = strtok_r(NULL, "/", &rest)) {
        const int child_fd = child_open(fd, part);
        if (child_fd < 0) {
            (void)name_fail(folder, e);
        }
        if (fd != folder->fd) {
            (void)close(fd);
        }
        fd = child_fd;
    }
    mem_free(parts);
    if (folder->parent_fd >= 0) {
        (void)close(folder->parent_fd);
    }
    mem_free(folder->parent);
    folder->parent = fd >= 0 ? mem_strndup(path, len) : NULL;
    folder->parent_fd = fd;
    return e->code;
}

enum errc export_folder_make(struct export_folder *folder, const char *path, struct error *e)
{
    return parent_open(folder, path, strlen(path), e);
}

static bool streams_equal(FILE *a, FILE *b)
{
    uint8_t *bytes = mem_alloc((size_t)2 * COMPARE_BYTES);
    bool are_equal = true;
    for (size_t len = COMPARE_BYTES; are_equal && len == COMPARE_BYTES;) {
        len = fread(bytes, 1, COMPARE_BYTES, a);
        are_equal = fread(bytes + COMPARE_BYTES, 1, COMPARE_BYTES, b) == len && memcmp(bytes, bytes + COMPARE_BYTES, len) == 0;
    }
    mem_free(bytes);
    return are_equal && ferror(a) == 0 && ferror(b) == 0;
}

/* An earlier run's file is not recognized by its time if the file system rounds that, or if the export was copied. */
static bool has_same_bytes(const struct export_folder *folder, const char *staged, const char *name)
{
    FILE *a = stream_open(folder->stage_fd, staged, O_RDONLY), *b = stream_open(folder->parent_fd, name, O_RDONLY);
    const bool are_equal = a != NULL && b != NULL && streams_equal(a, b);
    if (a != NULL) {
        (void)fclose(a);
    }
    if (b != NULL) {
        (void)fclose(b);
    }
    return are_equal;
}

/* Nobody else writes to the folder, so nothing appears between the look and the rename. */
enum errc export_folder_publish(struct export_folder *folder, unsigned slot, const char *path, struct error *e)
{
    char staged[SLOT_NAME_BYTES];
    struct stat status;
    const char *name = strrchr(path, '/') + 1;
    if (parent_open(folder, path, (size_t)(name - 1 - path), e) != ERRC_OK) {
        return e->code;
    }
    if (fstatat(folder->parent_fd, name, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        const bool is_renamed = errno == ENOENT && renameat(folder->stage_fd, slot_name(slot, staged), folder->parent_fd, name) == 0;
        return is_renamed ? ERRC_OK : name_fail(folder, e);
    }
    if (!S_ISREG(status.st_mode) || !has_same_bytes(folder, slot_name(slot, staged), name)) {
        errno = EEXIST;
        return name_fail(folder, e);
    }
    export_folder_unstage(folder, slot);
    return ERRC_OK;
}

/* ---- lists ---- */

enum errc export_folder_list(struct export_folder *folder, enum export_list list, const json_t *line, struct error *e)
{
    char *text = json_dumps(line, JSON_COMPACT);
    const bool is_written = text != NULL && fputs(text, folder->lists[list]) != EOF && fputc('\n', folder->lists[list]) != EOF;
    const enum errc rc = is_written ? ERRC_OK : write_fail(folder, e);
    free(text);
    return rc;
}

enum errc export_folder_finish(struct export_folder *folder, json_t *outcome, struct error *e)
{
    for (unsigned i = 0; i < EXPORT_LIST_COUNT; i++) {
        if (fflush(folder->lists[i]) != 0 || fsync(fileno(folder->lists[i])) != 0 ||
            renameat(folder->stage_fd, list_names[i], folder->fd, list_names[i]) != 0) {
            return write_fail(folder, e);
        }
    }
    (void)json_object_update(folder->summary, outcome);
    return stage_remove(folder, e) == ERRC_OK && export_folder_sync(folder, e) == ERRC_OK ? summary_write(folder, e) : e->code;
}

void export_folder_close(struct export_folder *folder)
{
    const int fds[] = { folder->parent_fd, folder->stage_fd, folder->fd };
    for (unsigned i = 0; i < EXPORT_LIST_COUNT; i++) {
        if (folder->lists[i] != NULL) {
            (void)fclose(folder->lists[i]);
        }
    }
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]);
        }
    }
    json_decref(folder->summary);
    mem_free(folder->parent);
}
