/*
 * `cairn version`. The build defines CAIRN_LINKED_IN and CAIRN_SHARED as "NAME VERSION,...", and CAIRN_LEFT_OUT as
 * "NAME OPTION,..." (tools/dev/cmake/library_versions.cmake).
 */
#include "common/base/build_id.h"
#include "common/base/level.h"
#include "features/remote/http/system_ca.h"
#include "features/remote/library.h"
#include "tools/cli/admin_run.h"

#include <gnu/libc-version.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define NAME_COLUMNS 16

static void built_with_print(const char *title, struct slice libraries)
{
    if (libraries.len > 0) {
        (void)printf("\n%s:\n", title);
    }
    while (libraries.len > 0) {
        struct slice version = command_list_take(&libraries, ',');
        const struct slice name = command_list_take(&version, ' ');
        (void)printf("  %-*.*s %.*s\n", NAME_COLUMNS, (int)name.len, (const char *)name.data, (int)version.len, (const char *)version.data);
    }
}

static void found_print(const char *name, const char *found)
{
    (void)printf("  %-*s %s\n", NAME_COLUMNS, name, found != NULL ? found : "not installed");
}

int version_command(const struct command_call *call)
{
    (void)printf("cairn %s\n", CAIRN_VERSION);
    if (!command_has(call, "--verbose")) {
        return 0;
    }
    const char *commit = build_id_commit(build_id());
    (void)printf("commit %s\nformat level %u\n", commit[0] != '\0' ? commit : "unknown", level_ours());
    built_with_print("Linked in", slice_str(CAIRN_LINKED_IN));
    built_with_print("Built against these shared libraries", slice_str(CAIRN_SHARED));
    built_with_print("Built without", slice_str(CAIRN_LEFT_OUT));
    (void)printf("\nOn this machine:\n");
    found_print("glibc", gnu_get_libc_version());
    const struct system_ca ca = system_ca_find();
    found_print("CA certificates", ca.is_custom || access(ca.bundle, R_OK) == 0 ? ca.bundle : NULL);
    for (enum library_kind kind = 0; kind < LIBRARY_KIND_COUNT; kind++) {
        if (strstr(CAIRN_LEFT_OUT, library_purpose(kind)) == NULL) {
            found_print(library_purpose(kind), library_installed_file(kind));
        }
    }
    return 0;
}
