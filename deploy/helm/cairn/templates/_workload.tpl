{{/* What the StatefulSets have in common. */}}

{{/* (root, component, the role's values, replicas): all down to the pod's containers. */}}
{{- define "cairn.statefulSet" -}}
{{- $root := first . }}{{ $component := index . 1 }}{{ $role := index . 2 }}
{{- $selector := include "cairn.selector" (list $root $component) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "cairn.metadata" (list $root $component (printf "-%s" $component)) | nindent 2 }}
spec:
  {{- if not (kindIs "invalid" (last .)) }}
  replicas: {{ last . }}
  {{- end }}
  serviceName: {{ include "cairn.fullname" $root }}-pods
  podManagementPolicy: Parallel # none is ready without the others; changes still go one by one
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: cairn
        {{- if ne $component "storage" }}
        checksum/root-keys: {{ toJson $root.Values.rootKeys | sha256sum | trunc 8 | quote }}
        {{- end }}
        {{- with $role.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "cairn.pod" (list $root $role) | nindent 6 }}
      serviceAccountName: {{ include "cairn.fullname" $root }}
      terminationGracePeriodSeconds: 120 # a stop ends by itself after 100 s
      {{- if ne $component "server" }}
      affinity:
        podAntiAffinity:
          {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
          {{- if and (eq $root.Values.antiAffinity "required") (ne $component "gateway") }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $apart }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $apart }}}]
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ $root.Values.zones.label | quote }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $root.Values.zones.enabled }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- $selector | nindent 14 }}
      {{- end }}
{{- end }}

{{/* An init container. A pod is not told the labels of its machine, so this one asks; it alone has the token for that. */}}
{{- define "cairn.zone" -}}
{{- if .Values.zones.enabled -}}
- name: zone
  {{- include "cairn.container" (list . .Values.helperResources) | nindent 2 }}
  command: [sh, -euc]
  args:
    - |
      node=$(curl -fsS --noproxy '*' -m 30 --cacert /api/ca.crt -H "Authorization: Bearer $(cat /api/token)" \
          "https://kubernetes.default.svc/api/v1/nodes/$MACHINE?pretty=true")
      zone=$(printf '%s\n' "$node" | grep -F "\"$LABEL\": \"" | head -n 1 | cut -d '"' -f 4)
      [ -n "$zone" ] || { echo "machine $MACHINE has no label $LABEL" >&2; exit 1; }
      printf '[{{ ternary "server" "common" (eq .Values.mode "machines") }}]\nzone = %s\n' "$zone" >/run/cairn/zone.ini
  env:
    - {name: LABEL, value: {{ .Values.zones.label | quote }}}
    - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  volumeMounts:
    - {name: run, mountPath: /run/cairn}
    - {name: api, mountPath: /api}
{{- end }}
{{- end }}

{{/* Arguments of every process of a cluster. */}}
{{- define "cairn.member" -}}
- --name=$(POD)
- --join=$(JOIN)
- --token-file=/run/cairn/token
{{- if .Values.zones.enabled }}
- --config=/run/cairn/zone.ini
{{- end }}
{{- end }}

{{- define "cairn.memberVolumes" -}}
- {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
{{- if .Values.zones.enabled }}
- name: api
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
{{- end }}
{{- end }}

{{/* What a client of the voters adds to the end of its [args] and of its [volumeMounts]. */}}
{{- define "cairn.caArgument" }}{{ if .Values.tls.voters }}, --ca=/tls/ca.crt{{ end }}{{ end }}
{{- define "cairn.tlsMount" }}{{ if .Values.tls.voters }}, {name: tls, mountPath: /tls}{{ end }}{{ end }}

{{/* (root, --admin, component, volume): the container that decides whether a voter or storage node is ready. Its log says why not. */}}
{{- define "cairn.attend" -}}
{{- $root := first . }}{{ $ofStorage := eq (index . 2) "storage" -}}
- name: attend
  {{- include "cairn.container" (list $root $root.Values.helperResources) | nindent 2 }}
  args: [cluster, attend, --data=/data/cairn, "--beacon=0.0.0.0:7002", "--admin={{ index . 1 }}"{{ include "cairn.caArgument" $root }}]
  env:
    {{- include "cairn.places" $root | nindent 4 }}
    {{- if $ofStorage }}
    {{- include "cairn.storageKey" $root | nindent 4 }}
    {{- else }}
    {{- include "cairn.keys" (list $root "CAIRN") | nindent 4 }}
    {{- end }}
  readinessProbe: {tcpSocket: {port: 7002}, periodSeconds: 2, failureThreshold: 2}
  volumeMounts: [{name: {{ last . }}, mountPath: /data, readOnly: true}{{ include "cairn.tlsMount" $root }}
                 {{- if $ofStorage }}, {name: storage-key, mountPath: /storage-key}{{ end }}]
{{- end }}

{{/* A probe's action. A start waits for its disks and its voters, however long that takes: killing it would help neither. */}}
{{- define "cairn.alive" -}}
startupProbe: { {{- . }}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 43200}
livenessProbe: { {{- . }}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
{{- end }}

{{/* Of the container that serves S3: its last arguments, and what follows them. */}}
{{- define "cairn.frontArguments" -}}
- --s3-listen=:9000
- --admin-listen=:9001
- --region={{ .Values.region }}
{{- if include "cairn.tlsSecret" . }}
- --tls-cert=/tls/tls.crt
- --tls-key=/tls/tls.key
{{- end }}
{{- end }}

{{- define "cairn.frontAlive" -}}
{{- $scheme := include "cairn.scheme" . | upper -}}
ports: [{name: s3, containerPort: 9000}, {name: admin, containerPort: 9001}]
{{ include "cairn.alive" (printf "httpGet: {path: /healthz, port: admin, scheme: %s}" $scheme) }}
{{- end }}

{{- define "cairn.frontPorts" -}}
{{ include "cairn.frontAlive" . }}
readinessProbe: {httpGet: {path: /readyz, port: admin, scheme: {{ include "cairn.scheme" . | upper }}}, periodSeconds: 2, timeoutSeconds: 5}
{{- end }}

{{/* (root, component, hooks, weight, what follows the full name): a Job, down to its containers. One that has failed stays, with its log. */}}
{{- define "cairn.hook" -}}
{{- $root := first . -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list $root (index . 1) (last .)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ index . 2 }}
    helm.sh/hook-weight: {{ index . 3 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "cairn.selector" (list $root (index . 1)) | nindent 8 }}
    spec:
      {{- include "cairn.pod" (list $root (get $root.Values (ternary "gateways" (include "cairn.mode" $root) (eq (include "cairn.mode" $root) "cluster")))) | nindent 6 }}
      restartPolicy: Never
{{- end }}
