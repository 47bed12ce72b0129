# A cluster of four nodes behind a proxy, on one host. See docs/guides/install.md.
name: cairn-cluster

x-node: &node
  image: cairn:0.11.0
  pull_policy: never # node1 builds it if it is missing
  command: server --compat minio-exact --cluster node{1...4} /data
  environment:
    CAIRN_ROOT_ACCESS_KEY: &access-key ${CAIRN_ROOT_ACCESS_KEY:?set it in your shell or in .env}
    CAIRN_ROOT_SECRET_KEY: &secret-key ${CAIRN_ROOT_SECRET_KEY:?set it in your shell or in .env}
    CAIRN_ACCESS_KEY: *access-key # for `docker compose exec node1 cairn status`
    CAIRN_SECRET_KEY: *secret-key
  restart: unless-stopped
  stop_grace_period: 2m
  healthcheck:
    test: ["CMD", "cairn-healthcheck"]
    interval: 5s
    timeout: 15s
    start_period: 1m

services:
  node1:
    <<: *node
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    volumes: ["data1:/data"]
  node2:
    <<: *node
    volumes: ["data2:/data"]
  node3:
    <<: *node
    volumes: ["data3:/data"]
  node4:
    <<: *node
    volumes: ["data4:/data"]
  proxy:
    image: haproxy:3.2
    depends_on: [node1, node2, node3, node4] # not on their health: it must also start while one is broken
    restart: unless-stopped
    ports:
      - "9000:9000"
      - "9001:9001" # the web console and admin commands
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]

volumes:
  data1:
  data2:
  data3:
  data4:
