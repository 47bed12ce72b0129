{{- if .Values.cosi.enabled }}
{{- $cosi := .Values.cosi }}
{{- $tls := include "cairn.tlsSecret" . }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "cairn.metadata" (list . "cosi" "-cosi") | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate} # a second sidecar would ask for the lease only once a minute
  selector:
    matchLabels: {{- include "cairn.selector" (list . "cosi") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "cairn.selector" (list . "cosi") | nindent 8 }}
    spec:
      serviceAccountName: {{ include "cairn.fullname" . }}-cosi
      {{- set (include "cairn.pod" (list . $cosi) | fromYaml) "automountServiceAccountToken" true | toYaml | nindent 6 }}
      containers:
        - name: driver
          image: {{ printf "%s:%s" $cosi.image.repository ($cosi.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ toJson .Values.securityContext }}
          resources: {{ toJson .Values.helperResources }}
          args:
            - "--name={{ $cosi.driverName }}"
            - "--admin={{ include "cairn.admin" . }}"
            - "--s3={{ include "cairn.s3" . }}"
            - "--region={{ .Values.region }}"
            {{- with $cosi.endpoint }}
            - "--endpoint={{ . }}"
            {{- end }}
            {{- if $tls }}
            - --ca-file=/tls/ca.crt
            {{- end }}
          env: {{- include "cairn.keys" (list . "CAIRN") | nindent 12 }}
          volumeMounts:
            - {name: socket, mountPath: /var/lib/cosi}
            {{- if $tls }}
            - {name: tls, mountPath: /tls}
            {{- end }}
        - name: sidecar
          image: {{ required "cosi.enabled needs cosi.sidecarImage: the image objectstorage-sidecar:v0.2.2 of COSI, with its registry" $cosi.sidecarImage | quote }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ toJson .Values.securityContext }}
          resources: {{ toJson .Values.helperResources }}
          volumeMounts: [{name: socket, mountPath: /var/lib/cosi}]
      volumes:
        - {name: socket, emptyDir: {}}
        {{- if $tls }}
        - {{ include "cairn.caVolume" $tls }}
        {{- end }}
{{- end }}
