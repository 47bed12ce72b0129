{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "cairn.fullname" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (include "cairn.labels" (list . "monitor") | fromYaml) .Values.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{- include "cairn.selector" (list . "pods") | nindent 6 }}
  jobLabel: app.kubernetes.io/name
  endpoints:
    {{- range ternary (list "voter" "gateway") (list (include "cairn.front" .)) (eq (include "cairn.mode" $) "cluster") }}
    {{- $component := . }}
    {{- range $ofVoter := ternary (list false true) (list false) (eq . "machine") }}
    - port: admin
      {{- if $ofVoter }}
      path: /metrics/voter
      {{- end }}
      relabelings:
        - {action: keep, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: {{ $component }}}
        - {action: replace, targetLabel: cairn, replacement: "{{ $.Release.Namespace }}/{{ $name }}"} # docs/guides/monitor.md
        {{- if $ofVoter }}
        - {action: replace, sourceLabels: [__address__], targetLabel: instance, replacement: $1/voter}
        {{- end }}
      {{- if and (include "cairn.tlsSecret" $) (or (ne $component "voter") $.Values.tls.voters) }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
        ca: {secret: {name: {{ include "cairn.tlsSecret" $ | quote }}, key: ca.crt}}
      {{- end }}
    {{- end }}
    {{- end }}
{{- end }}
