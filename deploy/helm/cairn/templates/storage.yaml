{{- if eq (include "cairn.mode" $) "cluster" }}
{{- $disks := list }}
{{- $mounts := list (dict "name" "run" "mountPath" "/run/cairn") (dict "name" "disk0" "mountPath" "/data") }}
{{- range until (int .Values.storage.disks) }}
{{- $disks = append $disks (printf "/disk%d/shards" .) }}
{{- $mounts = append $mounts (dict "name" (printf "disk%d" .) "mountPath" (printf "/disk%d" .)) }}
{{- end }}
{{ include "cairn.statefulSet" (list . "storage" .Values.storage .Values.storage.replicas) }}
      initContainers:
        {{- include "cairn.zone" . | nindent 8 }}
        - name: enter
          {{- include "cairn.container" (list . .Values.helperResources) | nindent 10 }}
          args: [cluster, enter, --role=storage-node, --data=/data/cairn, --token-file=/run/cairn/token, --admin=$(ADMIN),
                 {{ join ", " $disks }}{{ include "cairn.caArgument" . }}]
          env:
            {{- include "cairn.places" . | nindent 12 }}
            {{- include "cairn.storageKey" . | nindent 12 }}
          volumeMounts: [{{ range $mounts }}{{ toJson . }}, {{ end }}{name: storage-key, mountPath: /storage-key}{{ include "cairn.tlsMount" . }}]
      containers:
        - name: cairn
          {{- include "cairn.container" (list . .Values.storage.resources) | nindent 10 }}
          args:
            - storage-node
            - --data=/data/cairn
            - --listen=$(ADDRESS):7000
            {{- include "cairn.member" . | nindent 12 }}
            {{- include "cairn.options" .Values.storage | indent 12 }}
            {{- toYaml $disks | nindent 12 }}
          env:
            {{- include "cairn.places" . | nindent 12 }}
            - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports: [{name: cluster, containerPort: 7000}]
          volumeMounts: {{ toJson $mounts }}
        {{- include "cairn.attend" (list . "$(ADMIN)" "storage" "disk0") | nindent 8 }}
      volumes:
        {{- include "cairn.memberVolumes" . | nindent 8 }}
        - {{ include "cairn.storageKeyVolume" . }}
        {{- with include "cairn.voterTlsSecret" . }}
        - {{ include "cairn.caVolume" . }}
        {{- end }}
  volumeClaimTemplates:
    {{- range until (int .Values.storage.disks) }}
    {{- include "cairn.claim" (list (printf "disk%d" .) $.Values.storage.volume) | nindent 4 }}
    {{- end }}
{{- end }}
