{{/* Names and pieces that several templates share. Each takes the root context, or a list that begins with it. */}}

{{- define "cairn.fullname" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-cairn" .Release.Name) (contains "cairn" .Release.Name)) -}}
{{- end }}

{{- define "cairn.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* (root, component). Pods have no more than these: a new version of the chart alone restarts none. */}}
{{- define "cairn.selector" -}}
app.kubernetes.io/name: cairn
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* (root, component) */}}
{{- define "cairn.labels" -}}
{{ include "cairn.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* (root, component, what follows the full name) */}}
{{- define "cairn.metadata" -}}
name: {{ include "cairn.fullname" (first .) }}{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "cairn.labels" (initial .) | nindent 2 }}
{{- end }}

{{/* "roles" is a synonym of "cluster", which installed releases have recorded as a fixed value. */}}
{{- define "cairn.mode" -}}
{{ ternary "cluster" .Values.mode (eq .Values.mode "roles") }}
{{- end }}

{{/* The component that serves S3. */}}
{{- define "cairn.front" -}}
{{ get (dict "single" "server" "machines" "machine" "cluster" "gateway") (include "cairn.mode" .) }}
{{- end }}

{{- define "cairn.rootSecret" -}}
{{ .Values.rootKeys.existingSecret | default (printf "%s-root" (include "cairn.fullname" .)) }}
{{- end }}

{{/* Empty: plain http. */}}
{{- define "cairn.tlsSecret" -}}
{{ if .Values.tls.certManager.issuerRef }}{{ include "cairn.fullname" . }}-tls{{ else }}{{ .Values.tls.existingSecret }}{{ end }}
{{- end }}

{{/* Empty: the voters' admin port has plain http. */}}
{{- define "cairn.voterTlsSecret" -}}
{{ if .Values.tls.voters }}{{ include "cairn.tlsSecret" . }}{{ end }}
{{- end }}

{{/* (a Secret's name): a volume for clients, without the private key. */}}
{{- define "cairn.caVolume" -}}
{name: tls, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}
{{- end }}

{{- define "cairn.storageSecret" -}}
{{ .Values.storage.existingSecret | default (printf "%s-storage-key" (include "cairn.fullname" .)) }}
{{- end }}

{{/* A file, not a variable, so that running pods follow a change of the Secret. */}}
{{- define "cairn.storageKeyVolume" -}}
{name: storage-key, secret: {secretName: {{ include "cairn.storageSecret" . | quote }}, items: [{key: storageKey, path: key}]}}
{{- end }}

{{- define "cairn.storageKey" -}}
- {name: CAIRN_STORAGE_KEY_FILE, value: /storage-key/key}
{{- end }}

{{- define "cairn.scheme" -}}
{{ if include "cairn.tlsSecret" . }}https{{ else }}http{{ end }}
{{- end }}

{{- define "cairn.s3" -}}
{{ include "cairn.scheme" . }}://{{ include "cairn.fullname" . }}.{{ .Release.Namespace }}.svc:9000
{{- end }}

{{/* (root, first voter, port): HOST:PORT,... */}}
{{- define "cairn.voters" -}}
{{- $root := first . }}
{{- $all := list }}
{{- range untilStep (index . 1) (int $root.Values.voters.replicas) 1 }}
{{- $all = append $all (printf "%s-voter-%d:%d" (include "cairn.fullname" $root) . (last $)) }}
{{- end }}
{{- join "," $all }}
{{- end }}

{{/* (root, whether they have https) */}}
{{- define "cairn.voterAdmins" -}}
{{- $plain := include "cairn.voters" (list (first .) 0 9001) }}
{{- if last . }}https://{{ replace "," ",https://" $plain }}{{ else }}{{ $plain }}{{ end }}
{{- end }}

{{/* What --admin wants, in the release's namespace. */}}
{{- define "cairn.admin" -}}
{{- if eq (include "cairn.mode" $) "cluster" }}{{ include "cairn.voterAdmins" (list . .Values.tls.voters) }}
{{- else }}{{ include "cairn.scheme" . }}://{{ include "cairn.fullname" . }}.{{ .Release.Namespace }}.svc:9001{{ end }}
{{- end }}

{{/* (root, prefix of the variables): CAIRN for verbs, CAIRN_ROOT for servers. */}}
{{- define "cairn.keys" -}}
- name: {{ last . }}_ACCESS_KEY
  valueFrom: {secretKeyRef: {name: {{ include "cairn.rootSecret" (first .) | quote }}, key: accessKey}}
- name: {{ last . }}_SECRET_KEY
  valueFrom: {secretKeyRef: {name: {{ include "cairn.rootSecret" (first .) | quote }}, key: secretKey}}
{{- end }}

{{/* (root, the Secret for TLS or ""): lets admin commands reach the Service without options. */}}
{{- define "cairn.adminVariables" -}}
{{- $root := first . -}}
{{ include "cairn.keys" (list $root "CAIRN") }}
- {name: CAIRN_ADMIN, value: "http{{ if last . }}s{{ end }}://{{ include "cairn.fullname" $root }}.{{ $root.Release.Namespace }}.svc:9001"}
{{- if last . }}
- {name: CAIRN_CA, value: /tls/ca.crt}
{{- end }}
{{- end }}

{{/*
Argo CD runs a pre-upgrade hook before every sync, even the first, and never says that it upgrades. The hook's pod must then start
although the release's Secrets may be missing, and end at once. The release's ConfigMap shows that something is installed.
(root, the pod's variables or volumes)
*/}}
{{- define "cairn.mayBeFirst" -}}
{{- if (first .).Release.IsUpgrade }}{{ last . }}
{{- else }}{{ regexReplaceAll "(secretKeyRef|secret): [{]" (last .) "${0}optional: true, " }}{{ end }}
{{- end }}

{{- define "cairn.installedVariable" -}}
- {name: INSTALLED, valueFrom: {configMapKeyRef: {name: {{ include "cairn.fullname" . }}, key: fixed, optional: true}}}
{{- end }}

{{- define "cairn.endUnlessInstalled" -}}
[ -n "${INSTALLED-}" ] || { echo "Nothing is installed yet."; exit 0; }
{{- end }}

{{/* What changes with the number of voters comes from the ConfigMap, so that no pod is restarted for it. */}}
{{- define "cairn.places" -}}
- name: POD
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
{{- range list "ADMIN" "JOIN" "OTHERS" }}
- name: {{ . }}
  valueFrom: {configMapKeyRef: {name: {{ include "cairn.fullname" $ }}, key: {{ lower . }}}}
{{- end }}
{{- end }}

{{/* (root, resources) */}}
{{- define "cairn.container" -}}
image: {{ include "cairn.image" (first .) | quote }}
imagePullPolicy: {{ (first .).Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{ toJson (first .).Values.securityContext }}
resources: {{ toJson (last .) }}
{{- end }}

{{/* (root, a role's values): of every pod's spec. */}}
{{- define "cairn.pod" -}}
{{- $root := first . -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson $root.Values.podSecurityContext }}
{{- with $root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick (last .) "nodeSelector" "tolerations" "priorityClassName" }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}

{{/* A role's `options`, as arguments; a list repeats its option. */}}
{{- define "cairn.options" -}}
{{- range $key, $value := .options }}
{{- range kindIs "slice" $value | ternary $value (list $value) }}
- {{ printf "--%s=%v" $key . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* (name, a volume's values) */}}
{{- define "cairn.claim" -}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: {{ first . }}}
  spec:
    accessModes: [ReadWriteOnce]
    resources: {requests: {storage: {{ (last .).size | quote }}}}
    {{- with (last .).storageClass }}
    storageClassName: {{ quote . }}
    {{- end }}
{{- end }}

{{/* (secret, key, length): what the Secret has already, else a new one; in base64. */}}
{{- define "cairn.kept" -}}
{{ dig "data" (index . 1) (randAlphaNum (last .) | b64enc) (first .) }}
{{- end }}
