{{- /* They outlive the release, as its volumes do. */}}
{{- with .Values.rootKeys }}
{{- if not .existingSecret }}
{{- $known := lookup "v1" "Secret" $.Release.Namespace (include "cairn.rootSecret" $) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (list $ "keys" "-root") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  accessKey: {{ b64enc .accessKey | default (include "cairn.kept" (list $known "accessKey" 20)) | quote }}
  secretKey: {{ b64enc .secretKey | default (include "cairn.kept" (list $known "secretKey" 40)) | quote }}
{{- end }}
{{- end }}
{{- if and (eq (include "cairn.mode" $) "cluster") (not .Values.storage.existingSecret) }}
{{- $known := lookup "v1" "Secret" .Release.Namespace (include "cairn.storageSecret" .) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (list . "keys" "-storage-key") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  storageKey: {{ include "cairn.kept" (list $known "storageKey" 40) | quote }}
{{- end }}
{{- range $name, $user := .Values.users }}
{{- if not $user.existingSecret }}
{{- $known := lookup "v1" "Secret" $.Release.Namespace (printf "%s-user-%s" (include "cairn.fullname" $) $name) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (list $ "keys" (printf "-user-%s" $name)) | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  AWS_ACCESS_KEY_ID: {{ include "cairn.kept" (list $known "AWS_ACCESS_KEY_ID" 20) | quote }}
  AWS_SECRET_ACCESS_KEY: {{ include "cairn.kept" (list $known "AWS_SECRET_ACCESS_KEY" 40) | quote }}
  AWS_ENDPOINT_URL: {{ include "cairn.s3" $ | b64enc | quote }}
  AWS_REGION: {{ b64enc $.Values.region | quote }}
{{- end }}
{{- end }}
