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
    relabel_configs:
      # A machine's voter shares its address with the gateway, so it needs an instance name of its own.
      - {source_labels: [__address__, __metrics_path__], regex: "(.+);/metrics/voter", target_label: instance, replacement: $1/voter}
    static_configs:
      # List the admin port of every `cairn server`, or of every voter and gateway. Do not scrape through a load balancer.
      - targets: ["127.0.0.1:9001"]
        labels:
          cairn: main  # A unique name for the store, shared by all its processes.
      # With `cairn server --cluster`, list every machine here too. Otherwise leave this empty.
      - targets: []
        labels:
          cairn: main
          __metrics_path__: /metrics/voter
