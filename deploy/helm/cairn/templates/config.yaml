{{- include "cairn.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "cairn.metadata" (list . "pods" "") | nindent 2 }}
data:
  fixed: {{ include "cairn.fixed" . | quote }}
  {{- if eq (include "cairn.mode" $) "cluster" }}
  admin: {{ include "cairn.admin" . | quote }}
  voterTlsSecret: {{ include "cairn.voterTlsSecret" . | quote }}
  join: {{ include "cairn.voters" (list . 0 7000) | quote }}
  others: {{ include "cairn.voters" (list . 1 7001) | quote }}
  {{- else if eq .Values.mode "machines" }}
  machines: {{ printf "%s-machine-{0...%d}" (include "cairn.fullname" .) (sub .Values.machines.replicas 1) | quote }}
  tlsSecret: {{ include "cairn.tlsSecret" . | quote }}
  {{- end }}
