#include "server/export/shadow_folder.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "metadata/log/index_names.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX        4
#define COPY_PIECE_BYTES (64u << 20)

struct walk {
    const char *original, *shadow;
    unsigned depth;
    struct error *e;
};

static bool is_linked(const char *name)
{
    const char *suffix = strrchr(name, '.');
    return suffix != NULL && (strcmp(suffix, ".seg") == 0 || strcmp(suffix, ".sst") == 0 || strcmp(suffix, ".blob") == 0);
}

static enum errc file_copy(const char *original, const char *shadow, struct error *e)
{
    const int source = open(original, O_RDONLY | O_CLOEXEC);
    if (source < 0) {
        return error_set_sys(e, errno, "cannot open '%s'", original);
    }
    const int target = open(shadow, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t copied = target >= 0 ? 1 : -1;
    while (copied > 0) {
        copied = TEMP_FAILURE_RETRY(sendfile(target, source, NULL, COPY_PIECE_BYTES));
    }
    int failure = copied < 0 ? errno : 0;
    if (target >= 0 && close(target) != 0) {
        failure = errno;
    }
    (void)close(source);
    return failure == 0 ? ERRC_OK : error_set_sys(e, failure, "cannot copy '%s' to the scratch folder", original);
}

static void entry_add(void *data, const char *name);

static enum errc content_add(struct walk walk)
{
    struct env *env = env_real();
    struct error why = ERROR_INIT;
    struct stat status;
    if (stat(walk.original, &status) != 0) {
        return error_set_sys(walk.e, errno, "cannot read '%s'", walk.original);
    }
    if (S_ISREG(status.st_mode)) {
        return file_copy(walk.original, walk.shadow, walk.e);
    }
    if (!S_ISDIR(status.st_mode) || walk.depth > DEPTH_MAX) {
        return ERRC_OK; /* not Cairn's */
    }
    if (env->vt->mkdir(env, walk.shadow, walk.e) == ERRC_OK && env->vt->list(env, walk.original, entry_add, &walk, &why) != ERRC_OK &&
        walk.e->code == ERRC_OK) {
        *walk.e = why;
    }
    return walk.e->code;
}

static void entry_add(void *data, const char *name)
{
    const struct walk *walk = data;
    if (walk->e->code != ERRC_OK || strncmp(name, LOG_ARCHIVE_PREFIX, strlen(LOG_ARCHIVE_PREFIX)) == 0) { /* only other voters need it */
        return;
    }
    char *original = mem_format("%s/%s", walk->original, name), *shadow = mem_format("%s/%s", walk->shadow, name);
    if (!is_linked(name)) {
        (void)content_add((struct walk){ original, shadow, walk->depth + 1, walk->e });
    } else if (symlink(original, shadow) != 0) {
        (void)error_set_sys(walk->e, errno, "cannot create the link '%s'", shadow);
    }
    mem_free(original);
    mem_free(shadow);
}

enum errc shadow_folder_add(const char *original, const char *shadow, const char *name, struct error *e)
{
    if (mkdir(shadow, 0700) != 0 && errno != EEXIST) {
        return error_set_sys(e, errno, "cannot create '%s'", shadow);
    }
    /* Under another name at first, because a log without its last file would pass for a whole one. */
    char *source = mem_format("%s/%s", original, name), *target = mem_format("%s/%s", shadow, name);
    char *unfinished = mem_format("%s.unfinished", target);
    if (content_add((struct walk){ source, unfinished, 1, e }) == ERRC_OK && rename(unfinished, target) != 0) {
        (void)error_set_sys(e, errno, "cannot create '%s'", target);
    }
    mem_free(source);
    mem_free(target);
    mem_free(unfinished);
    return e->code;
}
