#include "server/datadir/dir_owner.h"

#include "common/base/mem.h"

#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Cuts the last name off; false where there is none to cut. */
static bool parent_take(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash == NULL || path[1] == '\0') {
        return false;
    }
    slash[slash == path ? 1 : 0] = '\0';
    return true;
}

/* A start as another user leaves a lock, or rewrites files of a machine of a cluster. The folder counts only if it has none of them. */
static bool is_foreign(const char *folder, unsigned *ret_owner)
{
    static const char *const names[] = { "lock", "machine", "voter", "voter/identity", "voter/metadata/state" };
    struct stat found;
    bool has_files = false;
    *ret_owner = geteuid();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && *ret_owner == geteuid(); i++) {
        char *path = mem_format("%s/%s", folder, names[i]);
        if (stat(path, &found) == 0) {
            has_files = true;
            *ret_owner = found.st_uid;
        }
        mem_free(path);
    }
    if (!has_files && stat(folder, &found) == 0) {
        *ret_owner = found.st_uid;
    }
    return *ret_owner != geteuid();
}

static void chown_print(const char *const *dirs, unsigned count, FILE *out)
{
    (void)fprintf(out, "`chown -R %u", (unsigned)geteuid());
    for (unsigned i = 0; i < count; i++) {
        unsigned owner = 0;
        if (is_foreign(dirs[i], &owner)) {
            (void)fprintf(out, " %s", dirs[i]);
        }
    }
    (void)fputc('`', out);
}

void dir_owner_print(const char *const *dirs, unsigned count, FILE *out)
{
    bool told = false;
    for (unsigned i = 0; i < count && !told; i++) {
        unsigned owner = 0, self = (unsigned)geteuid();
        char *path = mem_strdup(dirs[i]);
        while (access(path, F_OK) != 0 && parent_take(path)) {
        }
        told = is_foreign(path, &owner);
        if (told) {
            (void)fprintf(out, "; '%s' belongs to user %u and this is user %u: start it as user %u, or ", path, owner, self, owner);
        }
        if (told && strcmp(path, dirs[i]) == 0) {
            chown_print(dirs + i, count - i, out);
        } else if (told) { /* what else lies in that folder is none of ours */
            (void)fprintf(out, "`mkdir -p %s && chown %u %s`", dirs[i], self, dirs[i]);
        }
        mem_free(path);
    }
}
