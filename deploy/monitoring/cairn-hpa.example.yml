# Scales the gateways on the recording rules in cairn-rules.yml. Add this to the configuration of prometheus-adapter:
#
#   externalRules:
#     - seriesQuery: '{__name__=~"cairn:gateway_.*"}'
#       resources: {namespaced: false}
#       name: {matches: '^cairn:(\w+):.*$', as: 'cairn_${1}'}
#       metricsQuery: 'max(<<.Series>>{<<.LabelMatchers>>})'
#
# Adjust the target's kind and name, the store's name, and the target values.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: cairn-gateway
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: cairn-gateway
  minReplicas: 2
  maxReplicas: 8
  metrics:
    - type: External
      external:
        metric:
          name: cairn_gateway_requests_per_core
          selector: {matchLabels: {cairn: main}}
        target: {type: Value, value: "2000"}
    - type: External
      external:
        metric:
          name: cairn_gateway_requests_active
          selector: {matchLabels: {cairn: main}}
        target: {type: Value, value: "200"}
