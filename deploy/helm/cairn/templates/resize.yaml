{{- if eq (include "cairn.mode" $) "cluster" }}
{{- $name := include "cairn.fullname" . }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- /* A rollback does not wait for full strength: it may be what brings that back. */}}
{{- range $job, $hooks := dict "prepare" "pre-upgrade" "prepare-back" "pre-rollback" "finish" "post-upgrade,post-rollback" }}
{{- $tls := include "cairn.voterTlsSecret" $ }}
{{- /* Before an upgrade the voters still have the scheme of the installed release. */}}
{{- if and $installed (eq $job "prepare") }}{{ $tls = dig "data" "voterTlsSecret" "" $installed }}{{ end }}
---
{{ include "cairn.hook" (list $ "resize" $hooks 0 (printf "-%s" $job)) }}
      containers:
        - name: resize
          {{- include "cairn.container" (list $ $.Values.helperResources) | nindent 10 }}
          command:
            - sh
            - -euc
            - |
              {{ include "cairn.endUnlessInstalled" $ }}
              exec cairn "$@"
            - sh
          args:
            - cluster
            - resize
            - --admin={{ include "cairn.voterAdmins" (list $ $tls) }}
            {{- if $tls }}
            - --ca=/tls/ca.crt
            {{- end }}
            - --voters={{ $name }}-voter={{ $.Values.voters.replicas }}
            - --storage-nodes={{ $name }}-storage={{ $.Values.storage.replicas }}
            - --wait={{ $.Values.upgrade.wait }}
            {{- if eq $job "finish" }}
            - --remove
            {{- else if and (eq $job "prepare") $.Values.upgrade.requireFullStrength }}
            - --full-strength
            {{- end }}
          env:
            {{- include "cairn.installedVariable" $ | nindent 12 }}
            {{- include "cairn.mayBeFirst" (list $ (include "cairn.keys" (list $ "CAIRN"))) | nindent 12 }}
      {{- if $tls }}
          volumeMounts: [{name: tls, mountPath: /tls}]
      volumes: [{{ include "cairn.mayBeFirst" (list $ (include "cairn.caVolume" $tls)) }}]
      {{- end }}
{{- end }}
{{- end }}
