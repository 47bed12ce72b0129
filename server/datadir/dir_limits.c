#include "server/datadir/dir_limits.h"

#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "server/config/dir_limit_option.h"
#include "server/config/supervision.h"
#include "server/datadir/data_dir.h"
#include "storage-node/superblock.h"

static void disk_add(const struct server_options *options, const char *given)
{
    char *path = data_dir_path_resolve(given);
    dir_limit_add(path != NULL ? path : given, dir_limit_option_find(options, given), SUPERBLOCK_NAME);
    mem_free(path);
}

void dir_limits_begin(const struct server_options *options)
{
    for (unsigned i = 0; i < options->dir_count; i++) {
        disk_add(options, options->dirs[i]);
    }
    if (options->command != SERVER_METADATA) {
        return;
    }
    const struct supervision *shared = options->supervision;
    if (shared == NULL && options->data != NULL) {
        dir_limit_add(options->data, 0, "metadata");
    }
    for (unsigned i = 0; shared != NULL && i < shared->dir_count; i++) {
        dir_limit_add(shared->dirs[i], dir_limit_option_find(options, shared->dirs[i]), NULL);
    }
}

void dir_limits_add(const struct server_options *options, const char *path)
{
    dir_limit_add(path, dir_limit_option_find(options, path), SUPERBLOCK_NAME);
}
