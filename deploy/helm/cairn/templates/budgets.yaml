{{- if eq .Values.mode "cluster" }}
{{- range list "voter" "storage" "gateway" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "cairn.metadata" (list $ . (printf "-%s" .)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "cairn.selector" (list $ .) | nindent 6 }}
{{- end }}
{{- end }}
