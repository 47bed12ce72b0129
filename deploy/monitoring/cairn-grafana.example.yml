# For /etc/grafana/provisioning/dashboards/: Grafana loads the *.json of `path`, and again when they change.
apiVersion: 1
providers:
  - name: cairn
    folder: Cairn
    type: file
    options:
      path: /etc/prometheus/cairn
