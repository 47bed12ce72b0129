{{- with .Values.tls.certManager.issuerRef }}
{{- $name := include "cairn.fullname" $ }}
{{- $names := list $name (printf "%s.%s" $name $.Release.Namespace) (printf "%s.%s.svc" $name $.Release.Namespace) }}
{{- if $.Values.tls.voters }}
{{- /* As many as there can be, so that a new voter need not wait for a new certificate. */}}
{{- range until 7 }}{{ $names = append $names (printf "%s-voter-%d" $name .) }}{{ end }}
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "cairn.metadata" (list $ (include "cairn.front" $) "") | nindent 2 }}
spec:
  secretName: {{ include "cairn.tlsSecret" $ }}
  issuerRef: {{ toJson . }}
  dnsNames: {{ concat $names $.Values.tls.certManager.dnsNames | toJson }}
{{- end }}
