/* speedtest_format - the report of `cairn speedtest` as text. */
#ifndef TOOLS_CLI_CLUSTER_SPEEDTEST_FORMAT_H
#define TOOLS_CLI_CLUSTER_SPEEDTEST_FORMAT_H

#include <jansson.h>

void speedtest_format(const json_t *report);

#endif
