{{- with .Values.tls.certManager.issuerRef }}
{{- $name := include "cairn.fullname" $ }}
{{- $names := list $name (printf "%s.%s" $name $.Release.Namespace) (printf "%s.%s.svc" $name $.Release.Namespace) }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "cairn.metadata" (list $ (include "cairn.front" $) "") | nindent 2 }}
spec:
  secretName: {{ include "cairn.tlsSecret" $ }}
  issuerRef: {{ toJson . }}
  dnsNames: {{ concat $names $.Values.tls.certManager.dnsNames | toJson }}
{{- end }}
