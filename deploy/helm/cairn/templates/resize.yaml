{{- if eq .Values.mode "cluster" }}
{{- $name := include "cairn.fullname" . }}
{{- /* A rollback does not wait for full strength: it may be what brings that back. Its Job has the name of the upgrade's, so that each
       deletes the other: one that has outlived helm's --timeout would go on to drain and remove what is now to stay. */}}
{{- range $hooks := list "pre-rollback" "pre-upgrade" "post-upgrade,post-rollback" }}
---
{{ include "cairn.hook" (list $ "resize" $hooks 0 (ternary "-prepare" "-finish" (hasPrefix "pre-" $hooks))) }}
      containers:
        - name: resize
          {{- include "cairn.container" (list $ $.Values.helperResources) | nindent 10 }}
          args:
            - cluster
            - resize
            - --admin={{ include "cairn.admin" $ }}
            - --voters={{ $name }}-voter={{ $.Values.voters.replicas }}
            - --storage-nodes={{ $name }}-storage={{ $.Values.storage.replicas }}
            - --wait={{ $.Values.upgrade.wait }}
            {{- if hasPrefix "post-" $hooks }}
            - --remove
            {{- else if and (eq $hooks "pre-upgrade") $.Values.upgrade.requireFullStrength }}
            - --full-strength
            {{- end }}
          env: {{- include "cairn.keys" (list $ "CAIRN") | nindent 12 }}
{{- end }}
{{- end }}
