#include "server/datadir/system_files.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

bool system_files_include(int folder, const char *name)
{
    static const struct {
        const char *name;
        mode_t type;
    } entries[] = {
        { "lost+found", S_IFDIR }, { "@eaDir", S_IFDIR },      { "#recycle", S_IFDIR },           { "#snapshot", S_IFDIR },
        { "@Recycle", S_IFDIR },   { ".@__thumb", S_IFDIR },   { "@Recently-Snapshot", S_IFDIR }, { ".snapshot", S_IFDIR },
        { ".snapshots", S_IFDIR }, { ".zfs", S_IFDIR },        { ".DS_Store", S_IFREG },          { "._.DS_Store", S_IFREG },
        { "Thumbs.db", S_IFREG },  { "desktop.ini", S_IFREG }, { ".gitkeep", S_IFREG },           { ".gitignore", S_IFREG },
        { ".keep", S_IFREG },
    };
    for (size_t i = 0; i < sizeof(entries) / sizeof(entries[0]); i++) {
        if (strcmp(name, entries[i].name) == 0) {
            struct stat found;
            return fstatat(folder, name, &found, AT_SYMLINK_NOFOLLOW) == 0 && (found.st_mode & S_IFMT) == entries[i].type;
        }
    }
    return false;
}
