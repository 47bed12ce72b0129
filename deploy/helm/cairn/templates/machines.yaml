{{- if eq .Values.mode "machines" }}
{{- $name := include "cairn.fullname" . }}
{{- $tls := include "cairn.tlsSecret" . }}
{{- $disks := until (int .Values.machines.disks) }}
{{ include "cairn.statefulSet" (list . "machine" .Values.machines .Values.machines.replicas) }}
      # Admin commands reach their own pod, ready or not, under the name that the certificate has.
      hostAliases: [{ip: 127.0.0.1, hostnames: [{{ $name }}.{{ .Release.Namespace }}.svc]}]
      {{- if or .Values.zones.enabled .Values.machines.witness }}
      initContainers:
        {{- with include "cairn.zone" . }}{{ . | nindent 8 }}{{ end }}
        {{- if .Values.machines.witness }}
        # The witness is in this set, because a second one would restart its pod at the same time as this one.
        - name: witness
          {{- include "cairn.container" (list . .Values.helperResources) | nindent 10 }}
          command: [sh, -euc]
          args:
            - |
              {{ ternary ":" "echo '[server]' >/run/cairn/zone.ini" .Values.zones.enabled }}
              case $POD in *-0) echo 'witness = true' >>/run/cairn/zone.ini;; esac
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          volumeMounts: [{name: run, mountPath: /run/cairn}]
        {{- end }}
      {{- end }}
      containers:
        - name: cairn
          {{- include "cairn.container" (list . .Values.machines.resources) | nindent 10 }}
          args:
            - server
            - --cluster=$(MACHINES)
            - --name=$(POD)
            {{- with .Values.machines.erasure }}
            - --erasure={{ . }}
            {{- end }}
            {{- if or .Values.zones.enabled .Values.machines.witness }}
            - --config=/run/cairn/zone.ini
            {{- end }}
            {{- include "cairn.frontArguments" . | nindent 12 }}
            {{- include "cairn.options" .Values.machines | indent 12 }}
            {{- range $disks }}
            - /disk{{ . }}/cairn
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MACHINES, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: machines}}} # so that scaling restarts no pod
            {{- include "cairn.keys" (list . "CAIRN_ROOT") | nindent 12 }}
            {{- include "cairn.adminVariables" (list . $tls) | nindent 12 }}
          {{- include "cairn.frontAlive" . | nindent 10 }}
          # Kubernetes stops the next pod as soon as this one is ready, so a new pod first waits for full redundancy. It does not wait if
          # the Service has no other pod, or else a cluster that starts degraded would serve nobody.
          readinessProbe:
            periodSeconds: 3
            timeoutSeconds: 300 # the status of a large, degraded store takes long
            exec:
              command:
                - sh
                - -euc
                - |
                  is_redundant() { cairn status --wait=1s --spread >/dev/null; }
                  others_serve() { timeout 3 bash -c ':>/dev/tcp/{{ $name }}/9000' 2>/dev/null; }
                  curl -sSk --noproxy '*' -m 5 --fail-with-body "$CAIRN_ADMIN/readyz"
                  if [ ! -e /run/cairn/was-ready ] && { others_serve || others_serve; }; then
                      is_redundant
                      sleep 3 # writes that began without this pod may still arrive
                      is_redundant
                  fi
                  : >/run/cairn/was-ready
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}} # until every machine sends new connections elsewhere
          volumeMounts:
            - {name: run, mountPath: /run/cairn}
            {{- range $disks }}
            - {name: disk{{ . }}, mountPath: /disk{{ . }}}
            {{- end }}
            {{- if $tls }}
            - {name: tls, mountPath: /tls}
            {{- end }}
      volumes:
        {{- include "cairn.memberVolumes" . | nindent 8 }}
        {{- if $tls }}
        - {name: tls, secret: {secretName: {{ quote $tls }}}}
        {{- end }}
  volumeClaimTemplates:
    {{- range $disks }}
    {{- include "cairn.claim" (list (printf "disk%d" .) $.Values.machines.volume) | nindent 4 }}
    {{- end }}
{{- range until (int .Values.machines.replicas) }}
---
# It gives the pod a short name, and an address that outlives it.
apiVersion: v1
kind: Service
metadata: {{- include "cairn.metadata" (list $ "machine" (printf "-machine-%d" .)) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-machine-{{ . }}}
  ports: [{name: supervisor, port: 19000}, {name: voter, port: 19001}, {name: storage, port: 19002}]
{{- end }}
{{- end }}
