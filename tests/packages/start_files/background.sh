#!/bin/sh
# One container starts the server, waits for it and sets it up.
minio server /data --console-address :9090 &
until mc alias set store http://localhost:9000 "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD"; do sleep 1; done
/usr/bin/mc mb --ignore-existing store/uploads
wait
