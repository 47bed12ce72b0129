# KEDA scales the gateways on the recording rules in cairn-rules.yml, and uses the highest resulting replica count.
# Adjust the target's kind and name, the address of Prometheus, the store's name, and the thresholds.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: cairn-gateway
spec:
  scaleTargetRef:
    kind: StatefulSet
    name: cairn-gateway
  minReplicaCount: 2
  maxReplicaCount: 8
  triggers:
    - type: prometheus
      metricType: Value  # The signal is already an average.
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: cairn:gateway_requests_per_core:rate2m{cairn="main"}
        threshold: "2000"
        ignoreNullValues: "false"  # Do not scale down when data is missing.
    - type: prometheus
      metricType: Value
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: cairn:gateway_busy:ratio_rate2m{cairn="main"}
        threshold: "0.7"
        ignoreNullValues: "false"
