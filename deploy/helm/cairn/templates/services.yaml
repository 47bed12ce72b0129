{{- $front := list . (include "cairn.front" .) -}}
apiVersion: v1
kind: Service
metadata: {{- include "cairn.metadata" (append $front "") | nindent 2 }}
spec:
  selector: {{- include "cairn.selector" $front | nindent 4 }}
  ports:
    - {name: s3, port: 9000}
    {{- if ne (include "cairn.mode" $) "cluster" }}
    - {name: admin, port: 9001}
    {{- end }}
---
# Every pod, ready or not: for the StatefulSets, and for Prometheus.
apiVersion: v1
kind: Service
metadata: {{- include "cairn.metadata" (list . "pods" "-pods") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ omit (include "cairn.selector" $front | fromYaml) "app.kubernetes.io/component" | toJson }}
  ports: [{name: admin, port: 9001, targetPort: admin}]
{{- with .Values.externalService }}
{{- if .type }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "cairn.metadata" (append $front "-external") | nindent 2 }}
  annotations: {{ toJson .annotations }}
spec:
  type: {{ .type }}
  selector: {{- include "cairn.selector" $front | nindent 4 }}
  ports: [{name: s3, port: {{ .port }}, targetPort: s3}]
{{- end }}
{{- end }}
{{- with .Values.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "cairn.metadata" (append $front "") | nindent 2 }}
  annotations: {{ toJson .annotations }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls: [{hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecret }}}]
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths: [{path: /, pathType: Prefix, backend: {service: {name: {{ include "cairn.fullname" $ }}, port: {name: s3}}}}]
{{- end }}
{{- end }}
