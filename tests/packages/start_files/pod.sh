#!/bin/sh
# A pod that calls MinIO's own entry point, on a NAS volume, with a key for encryption.
mkdir -p /data/@eaDir /data/uploads
MINIO_KMS_SECRET_KEY=test:$(echo only a test | openssl sha256 -binary | openssl base64) \
    exec /usr/bin/docker-entrypoint.sh minio server /data -S /etc/minio/certs/
