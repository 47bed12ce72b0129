/* minio_metric_names - the metrics of minio_metrics.h under the names that they have in MinIO's legacy and version 3 pages. */
#ifndef SERVER_MINIO_MINIO_METRIC_NAMES_H
#define SERVER_MINIO_MINIO_METRIC_NAMES_H

#include "server/minio/minio_metrics.h"

#define MINIO_METRICS_V3_PATH "/minio/metrics/v3"

minio_metrics_write minio_metrics_legacy;
/* `path` begins with MINIO_METRICS_V3_PATH, and its rest chooses a group. A group that Cairn has nothing for is empty. */
bool minio_metrics_v3(struct server *server, struct slice path, struct minio_health health, struct enc *text);
/* Does the page need the metadata, and so server->admin_jobs? */
bool minio_metrics_v3_blocks(struct slice path);

#endif
