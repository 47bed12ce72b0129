#!/bin/sh
# A service unit with a configuration directory and a JSON log.
export MINIO_VOLUMES=/data MINIO_DEFAULT_BUCKETS=uploads
exec /usr/bin/minio --json -C /etc/minio server --address :9000 "$MINIO_VOLUMES"
