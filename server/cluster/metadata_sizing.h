/* metadata_sizing - chooses the cache, open files and threads of the metadata database where no option gives them. */
#ifndef SERVER_CLUSTER_METADATA_SIZING_H
#define SERVER_CLUSTER_METADATA_SIZING_H

#include "common/base/kv.h"
#include "common/io/host_resources.h"
#include "server/config/server_options.h"

struct kv_options metadata_sizing(const struct server_options *options, struct host_resources host);

#endif
