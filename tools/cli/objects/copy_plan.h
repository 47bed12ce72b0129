/* copy_plan - the command line of `cairn cp` or `cairn mv`, checked as a whole before anything is changed. */
#ifndef TOOLS_CLI_OBJECTS_COPY_PLAN_H
#define TOOLS_CLI_OBJECTS_COPY_PLAN_H

#include "tools/cli/objects/copy_batch.h"

#define COPY_WORKERS_DEFAULT    8
#define COPY_PART_BYTES_DEFAULT (UINT64_C(16) << 20)

enum destination_kind { TO_STORE, TO_DISK, TO_STREAM };

struct copy_plan {
    char **sources;
    unsigned source_count;
    bool is_recursive; /* the one source is a folder */
    const char *destination;
    enum destination_kind kind;
    bool is_into_folder;
    struct object_url url; /* TO_STORE */
    struct copy_options options;
};

MUST_CHECK enum errc copy_plan_read(const struct command_call *call, struct copy_plan *plan, struct error *e);
/* The object that a single file or object becomes. */
MUST_CHECK enum errc copy_plan_target(const struct copy_plan *plan, const char *source_path, struct object_url *ret, struct error *e);

#endif
