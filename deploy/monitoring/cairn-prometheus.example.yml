# A complete Prometheus configuration. Use a copy of it, or add rule_files and scrape_configs to your own.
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
      # List the admin port of `cairn server`, or of every voter and gateway. Do not scrape through a load balancer.
      - targets: ["127.0.0.1:9001"]
        labels:
          cairn: main  # A unique name for the store, shared by all its processes.
