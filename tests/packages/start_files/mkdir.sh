#!/bin/sh
# A Compose file that replaces the entry point with a shell, in order to create a bucket.
mkdir -p /data/uploads && minio server --address ":9000" --console-address ":9001" /data
