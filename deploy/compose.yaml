# One server with one disk. To convert such a file from MinIO, change `image`, begin `command` with `minio`,
# and name a new volume: MinIO's own data is refused.
services:
  minio:
    image: cairn:0.11.0
    pull_policy: never # built here if it is missing
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    # Under the name minio, a new store gets --compat minio-exact.
    command: minio server /data --console-address ":9001"
    environment: # from your shell or a .env file; without them, the first start generates keys and prints them
      MINIO_ROOT_USER:
      MINIO_ROOT_PASSWORD:
    ports:
      - "9000:9000"
      - "9001:9001" # the web console
    volumes:
      - data:/data
    stop_grace_period: 40s
    healthcheck:
      test: ["CMD", "mc", "ready", "local"]
      interval: 5s
      timeout: 5s
      retries: 5
volumes:
  data:
