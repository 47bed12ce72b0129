{{- if eq (include "cairn.mode" $) "cluster" }}
{{- $name := include "cairn.fullname" . }}
{{- $plain := not .Values.tls.voters }}
{{ include "cairn.statefulSet" (list . "voter" .Values.voters .Values.voters.replicas) }}
      initContainers:
        {{- include "cairn.zone" . | nindent 8 }}
        - name: enter
          {{- include "cairn.container" (list . .Values.voters.resources) | nindent 10 }}
          args: [cluster, enter, --role=metadata, --data=/data/cairn, --token-file=/run/cairn/token, --admin=$(ADMIN),
                 "--beacon=0.0.0.0:7001", --name=$(POD), --founder={{ $name }}-voter-0, --others=$(OTHERS){{ include "cairn.caArgument" . }},
                 --, --data=/data/cairn, "--listen=0.0.0.0:7000", "--advertise=$(POD):7000", --name=$(POD), --erasure={{ .Values.erasure }}]
          env:
            {{- include "cairn.places" . | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN_ROOT") | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
          volumeMounts: [{name: data, mountPath: /data}, {name: run, mountPath: /run/cairn}{{ include "cairn.tlsMount" . }}]
      containers:
        - name: cairn
          {{- include "cairn.container" (list . .Values.voters.resources) | nindent 10 }}
          args:
            - metadata
            - --data=/data/cairn
            - --listen=0.0.0.0:7000
            - --advertise=$(POD):7000
            - --admin-listen=0.0.0.0:9001
            {{- if .Values.tls.voters }}
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            {{- end }}
            {{- include "cairn.member" . | nindent 12 }}
            {{- include "cairn.options" .Values.voters | indent 12 }}
          env:
            {{- include "cairn.places" . | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN_ROOT") | nindent 12 }}
            {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
            {{- include "cairn.storageKey" . | nindent 12 }}
          ports: [{name: cluster, containerPort: 7000}, {name: admin, containerPort: 9001}]
          {{- include "cairn.alive" (printf "httpGet: {path: /healthz, port: admin, scheme: %s}" (ternary "HTTP" "HTTPS" $plain)) | nindent 10 }}
          volumeMounts: [{name: data, mountPath: /data}, {name: run, mountPath: /run/cairn},
                         {name: storage-key, mountPath: /storage-key}{{ include "cairn.tlsMount" . }}]
        {{- include "cairn.attend" (list . (ternary "127.0.0.1:9001" "https://$(POD):9001" $plain) "voter" "data") | nindent 8 }}
      volumes:
        {{- include "cairn.memberVolumes" . | nindent 8 }}
        - {{ include "cairn.storageKeyVolume" . }}
        {{- with include "cairn.voterTlsSecret" . }}
        - {name: tls, secret: {secretName: {{ quote . }}}}
        {{- end }}
  volumeClaimTemplates: {{- include "cairn.claim" (list "data" .Values.voters.volume) | nindent 4 }}
{{- range until (int .Values.voters.replicas) }}
---
# A voter's address outlives its pod, and no cache of names has an old one.
apiVersion: v1
kind: Service
metadata: {{- include "cairn.metadata" (list $ "voter" (printf "-voter-%d" .)) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-voter-{{ . }}}
  ports: [{name: cluster, port: 7000}, {name: beacon, port: 7001}, {name: admin, port: 9001}]
{{- end }}
{{- end }}
