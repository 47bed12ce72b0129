/* monitoring_files - dashboards, rules and examples, which the build makes of deploy/monitoring. */
#ifndef TOOLS_CLI_CLUSTER_MONITORING_FILES_H
#define TOOLS_CLI_CLUSTER_MONITORING_FILES_H

#include <stddef.h>

struct monitoring_file {
    const char *name;
    const unsigned char *data;
    size_t bytes;
};

extern const struct monitoring_file monitoring_files[]; /* ended by one without a name */

#endif
