#include "common/base/build_id.h"

#include <string.h>

/* The file that tools/dev/cmake/commit.cmake generates overrides this. */
__attribute__((weak)) const char *build_id(void)
{
    return CAIRN_VERSION;
}

const char *build_id_commit(const char *id)
{
    const char *plus = strchr(id, '+');
    return plus != NULL ? plus + 1 : "";
}
