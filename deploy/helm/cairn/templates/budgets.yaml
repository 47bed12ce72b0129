{{- if ne .Values.mode "single" }}
{{- range ternary (list "voter" "storage" "gateway") (list "machine") (eq (include "cairn.mode" $) "cluster") }}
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
