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

/* Of a folder that everybody may write the lock in it counts: a start as another user has left it. */
static bool is_foreign(const char *folder, unsigned *ret_owner)
{
    struct stat found;
    char *lock = mem_format("%s/lock", folder);
    bool there = stat(lock, &found) == 0 || stat(folder, &found) == 0;
    mem_free(lock);
    *ret_owner = there ? found.st_uid : geteuid();
    return *ret_owner != geteuid();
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
            (void)fprintf(out, "`chown -R %u %s`", self, path);
        } else if (told) { /* what else lies in that folder is none of ours */
            (void)fprintf(out, "`mkdir -p %s && chown %u %s`", dirs[i], self, dirs[i]);
        }
        mem_free(path);
    }
}
