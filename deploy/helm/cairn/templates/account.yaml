apiVersion: v1
kind: ServiceAccount
metadata: {{- include "cairn.metadata" (list . "pods" "") | nindent 2 }}
automountServiceAccountToken: false
{{- if .Values.zones.enabled }}
{{- $role := printf "%s:%s:zones" .Release.Namespace (include "cairn.fullname" .) | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "cairn.labels" (list . "pods") | nindent 4 }}
rules: [{apiGroups: [""], resources: [nodes], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "cairn.labels" (list . "pods") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects: [{kind: ServiceAccount, name: {{ include "cairn.fullname" . }}, namespace: {{ .Release.Namespace | quote }}}]
{{- end }}
