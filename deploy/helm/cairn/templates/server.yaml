{{- if eq .Values.mode "single" }}
{{ include "cairn.statefulSet" (list . "server" .Values.single 1) }}
      containers:
        - name: cairn
          {{- include "cairn.container" (list . .Values.single.resources) | nindent 10 }}
          args:
            - server
            {{- include "cairn.frontArguments" . | nindent 12 }}
            {{- include "cairn.options" .Values.single | indent 12 }}
            - /data/cairn
          env:
            {{- include "cairn.keys" (list . "CAIRN_ROOT") | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
          {{- include "cairn.frontPorts" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /data}
      {{- with include "cairn.tlsSecret" . }}
            - {name: tls, mountPath: /tls}
      volumes: [{name: tls, secret: {secretName: {{ quote . }}}}]
      {{- end }}
  volumeClaimTemplates: {{- include "cairn.claim" (list "data" .Values.single.volume) | nindent 4 }}
{{- end }}
