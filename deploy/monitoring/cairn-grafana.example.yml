# Copy this file to /etc/grafana/provisioning/dashboards/. Grafana loads the dashboards in `path`, and reloads them when they change.
apiVersion: 1
providers:
  - name: cairn
    folder: Cairn
    type: file
    options:
      path: /etc/prometheus/cairn
