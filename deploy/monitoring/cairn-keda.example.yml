# KEDA scales the gateways by the rules of cairn-rules.yml; the signal that asks for most wins.
# Yours to set: the target's kind and name, the address of Prometheus, the store's name, the thresholds.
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
      metricType: Value  # the signal is an average already
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: cairn:gateway_requests_per_core:rate2m{cairn="main"}
        threshold: "2000"
        ignoreNullValues: "false"  # no figure is no reason to scale down
    - type: prometheus
      metricType: Value
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: cairn:gateway_busy:ratio_rate2m{cairn="main"}
        threshold: "0.7"
        ignoreNullValues: "false"
