#include "server/datadir/mount_hint.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/secrets/sealed_credentials.h"
#include "server/datadir/folder_make.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

struct hint_file {
    char path[PATH_MAX];
    char *name; /* the last part of the path */
};

/* systemd's StateDirectory= comes first, because a service's home is seldom writable. */
static bool hint_locate(const char *dir, struct hint_file *ret)
{
    static const char *const folders[][2] = { { "STATE_DIRECTORY", "" },
                                              { "XDG_STATE_HOME", "/cairn" },
                                              { "HOME", "/.local/state/cairn" } };
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        const char *base = getenv(folders[i][0]);
        if (base == NULL || base[0] != '/') {
            continue;
        }
        const int len = snprintf(ret->path, sizeof(ret->path), "%.*s%s/mounts/%08x", (int)strcspn(base, ":"), base, folders[i][1],
                                 crc32c(dir, strlen(dir)));
        ret->name = strrchr(ret->path, '/') + 1;
        return (size_t)len < sizeof(ret->path);
    }
    return false;
}

/* A home that is closed to this user has never had a hint of this user's. Cairn's own folder may be closed after a start as root. */
static bool hint_may_exist(struct env *env, const struct hint_file *file)
{
    struct env_stat stat;
    const enum errc rc = env->vt->stat_path(env, file->path, &stat, NULL);
    if (rc == ERRC_OK || rc == ERRC_NOT_FOUND) {
        return rc == ERRC_OK;
    }
    char *folder = mem_strndup(file->path, (size_t)(file->name - file->path));
    const bool has_folder = env->vt->stat_path(env, folder, &stat, NULL) == ERRC_OK;
    mem_free(folder);
    return has_folder;
}

bool mount_hint_read(struct env *env, const char *path, uint32_t *ret_place)
{
    struct hint_file file;
    if (!hint_locate(path, &file) || !hint_may_exist(env, &file)) {
        return false;
    }
    char text[TEXT_FILE_BYTES_MAX + 1];
    *ret_place = text_file_read_unchecked(env, file.path, text, NULL) == ERRC_OK ? (uint32_t)strtoul(text, NULL, 16) : 0;
    return true;
}

static enum errc parents_make(struct env *env, char *path, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (char *slash = strchr(path + 1, '/'); slash != NULL && rc == ERRC_OK; slash = strchr(slash + 1, '/')) {
        struct env_stat stat;
        struct error why = ERROR_INIT;
        *slash = '\0';
        if (env->vt->stat_path(env, path, &stat, NULL) != ERRC_OK && folder_make(env, path, &why) != ERRC_OK && why.code != ERRC_EXISTS) {
            rc = error_set(e, why.code, "%s", why.text);
        }
        *slash = '/';
    }
    return rc;
}

enum errc mount_hint_update(struct env *env, const char *path, const struct mount_place *place, struct error *e)
{
    struct hint_file file;
    uint32_t noted = 0;
    const bool has_hint = mount_hint_read(env, path, &noted);
    if (!place->is_known || (place->is_on_system_disk && !has_hint) || (has_hint && noted == place->checksum)) {
        return ERRC_OK;
    }
    if (!hint_locate(path, &file)) {
        return error_set(e, ERRC_NOT_FOUND, "none of STATE_DIRECTORY, XDG_STATE_HOME and HOME is set");
    }
    if (place->is_on_system_disk) {
        return env->vt->unlink(env, file.path, e);
    }
    enum errc rc = parents_make(env, file.path, e);
    if (rc == ERRC_OK) {
        char *text = mem_format("%08x %s\n", place->checksum, path);
        file.name[-1] = '\0';
        rc = secret_file_replace(env, file.path, file.name, slice_str(text), e);
        mem_free(text);
    }
    return rc;
}
