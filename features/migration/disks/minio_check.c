#include "features/migration/disks/minio_check.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "features/migration/disks/disk_listing.h"
#include "features/migration/disks/system_file.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROCESS_TEXT_BYTES (64u << 10)

/* ---- a running MinIO ---- */

/* Its words are separated by zero bytes. Returns their length, which is 0 if the file cannot be read. */
static size_t process_text_read(const char *pid, const char *name, char *ret_text)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "/proc/%s/%s", pid, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t len = fd >= 0 ? read(fd, ret_text, PROCESS_TEXT_BYTES - 1) : 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    ret_text[len > 0 ? len : 0] = '\0';
    return len > 0 ? (size_t)len : 0;
}

static bool is_same_file(const char *left, const char *right)
{
    struct stat one, other;
    return stat(left, &one) == 0 && stat(right, &other) == 0 && one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

/* The first directory of a range such as {1...4} stands for all. It is looked up as that process sees it. */
static bool word_names_drive(const struct minio_drives *drives, const char *pid, const char *word, size_t len)
{
    struct enc path = ENC_INIT;
    bool is_in_tail = false, names_drive = false;
    enc_format(&path, "/proc/%s/%s/", pid, word[0] == '/' ? "root" : "cwd");
    for (size_t i = 0; i < len; i++) {
        is_in_tail |= strncmp(word + i, "...", strlen("...")) == 0;
        if (!is_in_tail && word[i] != '{') {
            enc_u8(&path, (uint8_t)word[i]);
        }
        is_in_tail &= word[i] != '}';
    }
    enc_u8(&path, '\0');
    FOR_EACH_OF (drive, drives->paths, len > 0 ? drives->path_count : 0) {
        names_drive |= is_same_file((const char *)path.data, *drive);
    }
    enc_free(&path);
    return names_drive;
}

/* `prefix` selects the words that may list directories, with spaces between them. */
static bool text_names_drive(const struct minio_drives *drives, const char *pid, struct slice text, const char *prefix)
{
    for (const char *word = (const char *)text.data; word < (const char *)text.data + text.len; word += strlen(word) + 1) {
        const char *rest = strncmp(word, prefix, strlen(prefix)) == 0 ? word + strlen(prefix) : "";
        if (word_names_drive(drives, pid, rest, strlen(rest)) || word_names_drive(drives, pid, rest, strcspn(rest, " "))) {
            return true;
        }
    }
    return false;
}

static bool process_serves(const struct minio_drives *drives, const char *pid, char *text)
{
    char program[PATH_MAX];
    (void)snprintf(program, sizeof(program), "/proc/%s/exe", pid);
    if (isdigit((unsigned char)pid[0]) == 0 || process_text_read(pid, "comm", text) == 0 || strcmp(text, "minio\n") != 0 ||
        is_same_file(program, "/proc/self/exe")) {
        return false;
    }
    return text_names_drive(drives, pid, slice_of(text, process_text_read(pid, "cmdline", text)), "") ||
           text_names_drive(drives, pid, slice_of(text, process_text_read(pid, "environ", text)), "MINIO_VOLUMES=");
}

enum errc minio_check_not_running(const struct minio_drives *drives, struct error *e)
{
    DIR *processes = opendir("/proc");
    if (processes == NULL) {
        return ERRC_OK;
    }
    char *text = mem_alloc(PROCESS_TEXT_BYTES);
    enum errc rc = ERRC_OK;
    for (const struct dirent *entry = readdir(processes); entry != NULL && rc == ERRC_OK; entry = readdir(processes)) {
        if (process_serves(drives, entry->d_name, text)) {
            rc = error_set(e, ERRC_CONFLICT, "MinIO is running on these directories, as process %s: stop it first", entry->d_name);
        }
    }
    mem_wipe(text, PROCESS_TEXT_BYTES);
    mem_free(text);
    (void)closedir(processes);
    return rc;
}

/* ---- the stored configuration ---- */

/* As in MinIO, the variable overrides what is stored. Cairn obeys or judges the variable at every start. */
static const struct restriction {
    const char *subsystem, *key, *open_value, *variable, *remedy;
} restrictions[] = {
    { "api", "root_access", "on", "MINIO_API_ROOT_ACCESS", "off to keep it" },
    { "api", "cors_allow_origin", "*", "MINIO_API_CORS_ALLOW_ORIGIN", "the same origins to keep it" },
    { "policy_plugin", "url", "", "MINIO_POLICY_PLUGIN_URL", "off once you accept that only policies decide" },
    { "policy_opa", "url", "", "MINIO_POLICY_OPA_URL", "off once you accept that only policies decide" },
};

static const char *stored_value(const json_t *config, const char *subsystem, const char *wanted)
{
    const json_t *pairs = json_object_get(json_object_get(config, subsystem), "_");
    for (size_t i = 0; i < json_array_size(pairs); i++) {
        const char *key = NULL, *value = NULL;
        if (json_unpack(json_array_get(pairs, i), "{s:s,s:s}", "key", &key, "value", &value) == 0 && strcmp(key, wanted) == 0) {
            return value;
        }
    }
    return "";
}

static enum errc config_check(const struct drive_view *view, struct error *e)
{
    json_auto_t *config = NULL;
    const enum errc rc = system_file_json(view, slice_str("config/config.json"), &config, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    FOR_EACH_OF (restriction, restrictions, sizeof(restrictions) / sizeof(restrictions[0])) {
        const char *value = stored_value(config, restriction->subsystem, restriction->key), *override = getenv(restriction->variable);
        if (value[0] != '\0' && strcasecmp(value, restriction->open_value) != 0 && (override == NULL || override[0] == '\0')) {
            return error_set(e, ERRC_INVALID, "MinIO's stored setting '%s %s' restricts access, and would be lost: set %s to %s",
                             restriction->subsystem, restriction->key, restriction->variable, restriction->remedy);
        }
    }
    return ERRC_OK;
}

static const char *ldap_value(const json_t *config, const char *key, const char *variable)
{
    const char *override = getenv(variable);
    return override != NULL && override[0] != '\0' ? override : stored_value(config, "identity_ldap", key);
}

enum errc minio_check_uses_ldap(const struct drive_view *view, bool *ret_uses, struct error *e)
{
    json_auto_t *config = NULL;
    const enum errc rc = system_file_json(view, slice_str("config/config.json"), &config, e);
    *ret_uses = ldap_value(config, "server_addr", "MINIO_IDENTITY_LDAP_SERVER_ADDR")[0] != '\0' &&
                strcasecmp(ldap_value(config, "enable", "MINIO_IDENTITY_LDAP_ENABLE"), "off") != 0;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* ---- the drives ---- */

static enum errc incomplete_report(struct error *e, const char *what, unsigned total, unsigned given)
{
    return error_set(e, ERRC_INVALID,
                     "this MinIO has %u %s, and the directories hold %u: name them all, even missing ones. If it ran on several machines, "
                     "run it beside an empty Cairn, and use 'cairn migrate'",
                     total, what, given);
}

enum errc minio_check_importable(const struct drive_view *view, struct error *e)
{
    const struct minio_drives *drives = view->drives;
    json_auto_t *buckets = json_array();
    unsigned pool_count = 0;
    struct stat unused;
    FOR_EACH_OF (drive, view->of, drives->drive_count) {
        if (drive->root >= 0 && fstatat(drive->root, MINIO_MOVED_FORMAT_PATH, &unused, AT_SYMLINK_NOFOLLOW) == 0) {
            return error_set(e, ERRC_CONFLICT, "an import has removed objects from '%s', and its store is missing: mount all drives",
                             drive->path);
        }
    }
    if (drives->path_count < drives->drive_count) {
        return incomplete_report(e, "drives", drives->drive_count, drives->path_count);
    }
    if (disk_buckets_list(view, buckets, e) != ERRC_OK || system_file_pool_count(view, &pool_count, e) != ERRC_OK) {
        return e->code;
    }
    return pool_count > drives->pool_count ? incomplete_report(e, "pools", pool_count, drives->pool_count) : config_check(view, e);
}
