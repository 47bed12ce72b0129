# A whole configuration of Prometheus. Copy it, or its two last parts into yours.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - cairn-rules.yml

scrape_configs:
  - job_name: cairn
    # With --tls-cert:
    # scheme: https
    # tls_config: {ca_file: ca.pem}
    static_configs:
      # The admin port of `cairn server`; of a cluster that of every voter and every gateway, not a balancer's.
      - targets: ["127.0.0.1:9001"]
        labels:
          cairn: main  # the store's name: the same for all its processes, another for each store
