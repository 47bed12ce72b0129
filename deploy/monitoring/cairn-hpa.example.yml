# Kubernetes scales the gateways by the rules of cairn-rules.yml. It gets them from prometheus-adapter, whose configuration needs:
#
#   externalRules:
#     - seriesQuery: '{__name__=~"cairn:gateway_.*"}'
#       resources: {namespaced: false}
#       name: {matches: '^cairn:(\w+):.*$', as: 'cairn_${1}'}
#       metricsQuery: 'max(<<.Series>>{<<.LabelMatchers>>})'
#
# Yours to set: the target's kind and name, the store's name, the values.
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
