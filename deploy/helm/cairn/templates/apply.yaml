{{- if or .Values.classes .Values.policies .Values.users .Values.buckets }}
{{- $name := include "cairn.fullname" . }}
{{- $tls := include "cairn.tlsSecret" . }}
{{- $users := dict }}
{{- range $user, $said := .Values.users }}
{{- $keys := dict "access_key_file" (printf "/users/%s/access" $user) "secret_key_file" (printf "/users/%s/secret" $user) }}
{{- $_ := set $users $user (merge $keys (omit $said "existingSecret")) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "cairn.metadata" (list . "apply" "-apply") | nindent 2 }}
data:
  cairn.json: {{ merge (dict "s3" (include "cairn.s3" .) "users" $users) (pick .Values "classes" "policies" "buckets") | toJson | quote }}
---
{{ include "cairn.hook" (list . "apply" "post-install,post-upgrade,post-rollback" 1 "-apply") }}
      initContainers:
        - name: wait # helm runs this at once, unless it is told to --wait
          {{- include "cairn.container" (list . .Values.helperResources) | nindent 10 }}
          command: [sh, -euc]
          args:
            - |
              until curl -sS --noproxy '*' -m 10 -o /dev/null {{ if $tls }}--cacert /tls/ca.crt {{ end }}{{ include "cairn.s3" . }}; do sleep 2; done
              {{- if and (ne .Values.mode "single") (or .Release.IsInstall .Values.upgrade.requireFullStrength) }}
              cairn status --wait={{ .Values.upgrade.wait }} --admin={{ include "cairn.admin" . }}{{ if or .Values.tls.voters (and $tls (eq .Values.mode "machines")) }} --ca=/tls/ca.crt{{ end }}
              {{- end }}
          env: {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
          volumeMounts: [{{ if $tls }}{name: tls, mountPath: /tls}{{ end }}]
      containers:
        - name: apply
          {{- include "cairn.container" (list . .Values.helperResources) | nindent 10 }}
          args: [apply, /apply/cairn.json, --yes, "--admin={{ include "cairn.admin" . }}"{{ if $tls }}, --ca=/tls/ca.crt{{ end }}]
          env: {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
          volumeMounts:
            - {name: apply, mountPath: /apply}
            - {name: users, mountPath: /users}
            {{- if $tls }}
            - {name: tls, mountPath: /tls}
            {{- end }}
      volumes:
        - {name: apply, configMap: {name: {{ $name }}-apply}}
        - name: users
          projected:
            sources:
              {{- range $user, $said := .Values.users }}
              - secret:
                  name: {{ $said.existingSecret | default (printf "%s-user-%s" $name $user) | quote }}
                  items: [{key: AWS_ACCESS_KEY_ID, path: "{{ $user }}/access"}, {key: AWS_SECRET_ACCESS_KEY, path: "{{ $user }}/secret"}]
              {{- else }} []
              {{- end }}
        {{- if $tls }}
        - {{ include "cairn.caVolume" $tls }}
        {{- end }}
{{- end }}
