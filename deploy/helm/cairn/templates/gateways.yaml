{{- if eq (include "cairn.mode" $) "cluster" }}
{{ include "cairn.statefulSet" (list . "gateway" .Values.gateways .Values.gateways.replicas) }}
      initContainers:
        {{- include "cairn.zone" . | nindent 8 }}
        - name: enter
          {{- include "cairn.container" (list . .Values.helperResources) | nindent 10 }}
          args: [cluster, enter, --role=gateway, --data=/data/cairn, --token-file=/run/cairn/token, --admin=$(ADMIN)
                 {{- include "cairn.caArgument" . }}]
          env:
            {{- include "cairn.places" . | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
          volumeMounts: [{name: data, mountPath: /data}, {name: run, mountPath: /run/cairn}{{ include "cairn.tlsMount" . }}]
      containers:
        - name: cairn
          {{- include "cairn.container" (list . .Values.gateways.resources) | nindent 10 }}
          args:
            - gateway
            - --data=/data/cairn
            {{- include "cairn.member" . | nindent 12 }}
            {{- include "cairn.frontArguments" . | nindent 12 }}
            {{- include "cairn.options" .Values.gateways | indent 12 }}
          env:
            {{- include "cairn.places" . | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN_ROOT") | nindent 12 }}
          {{- include "cairn.frontPorts" . | nindent 10 }}
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}} # until every machine sends new connections elsewhere
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: run, mountPath: /run/cairn}
            {{- if include "cairn.tlsSecret" . }}
            - {name: tls, mountPath: /tls}
            {{- end }}
      volumes:
        {{- include "cairn.memberVolumes" . | nindent 8 }}
        {{- with include "cairn.tlsSecret" . }}
        - {name: tls, secret: {secretName: {{ quote . }}}}
        {{- end }}
  volumeClaimTemplates: {{- include "cairn.claim" (list "data" .Values.gateways.volume) | nindent 4 }}
{{- end }}
