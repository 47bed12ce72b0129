# One server with one disk. Who has such a file for MinIO changes the line `image`, and names a new volume: MinIO's own data is refused.
services:
  minio:
    image: cairn:0.10.0
    command: server /data --console-address ":9001"
    environment:
      MINIO_ROOT_USER: ${MINIO_ROOT_USER:?choose a name}
      MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?choose a password of 8 characters or more}
    ports:
      - "9000:9000"
      - "9001:9001" # the web console
    volumes:
      - data:/data
    healthcheck:
      test: ["CMD", "mc", "ready", "local"]
      interval: 5s
      timeout: 5s
      retries: 5
volumes:
  data:
