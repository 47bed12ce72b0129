/*
 * minio_metrics - what MinIO's dashboards and alerts ask for, under its names, from what Cairn knows anyway.
 *
 * False: the metadata do not answer, and the text is not whole.
 */
#ifndef SERVER_MINIO_MINIO_METRICS_H
#define SERVER_MINIO_MINIO_METRICS_H

#include "common/base/codec.h"

#include <stdbool.h>

struct server;
typedef bool minio_metrics_write(struct server *server, struct enc *text);

/* Of all together; behind it comes what /metrics of the admin port has. Thread: the admin loop, like the next. */
minio_metrics_write minio_metrics_of_cluster;
/* Disk by disk. */
minio_metrics_write minio_metrics_of_disks;
/* Bucket by bucket, which is asked of the metadata. Thread: an admin command's. */
minio_metrics_write minio_metrics_of_buckets;
/* The verdicts of /minio/health/cluster and /minio/health/cluster/read. */
struct minio_health {
    bool takes_writes, serves_reads;
};

/* All disks count as one erasure set. */
void minio_metrics_health_write(struct minio_health health, struct enc *text);
void minio_metrics_health_v3_write(struct minio_health health, struct enc *text);
/* Capacity, usage and requests. Thread: either of those. */
void minio_metrics_totals_write(struct server *server, bool has_v3_labels, struct enc *text);

#endif
