# The manual: docs/operate/kubernetes.md. "Fixed": `helm upgrade` refuses another value than the release was installed with.

# single: one pod with one volume, and no redundancy but the volume's own. cluster: voters, storage nodes and gateways. Fixed.
mode: single

# What all names begin with; else the release's name, and -cairn unless it has that.
fullnameOverride: ""

image:
  repository: cairn       # where you have pushed what `make image` makes
  tag: ""                 # else the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []         # names

# Without any of these, keys are made at the first install and kept.
rootKeys:
  existingSecret: ""      # has accessKey and secretKey
  accessKey: ""
  secretKey: ""

region: us-east-1

# mode: single. Every role also takes nodeSelector, tolerations, priorityClassName and podAnnotations, and as `options` any key of
# docs/reference/configuration.md that the chart does not set itself: {bucket-defaults: aws}.
single:
  volume: {size: 50Gi, storageClass: ""}    # fixed, like every volume
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 2Gi}

# mode: cluster.
erasure: 4+2              # K data and M parity shards: any M storage nodes may be lost. Fixed.
antiAffinity: required    # no two voters, and no two storage nodes, on one machine; `preferred` lets them, for a trial
zones:
  enabled: false          # spread pods evenly over zones, and tell Cairn each pod's. It needs a ClusterRole that reads nodes. Fixed.
  label: topology.kubernetes.io/zone
voters:
  replicas: 3             # 1, 3, 5 or 7
  volume: {size: 20Gi, storageClass: ""}
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 1Gi}
storage:
  replicas: 6             # at least K+M
  disks: 1                # volumes of each. Fixed.
  existingSecret: ""      # has storageKey, 16 to 128 characters, with which these pods join; else one is made and kept
  volume: {size: 100Gi, storageClass: ""}
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
gateways:
  replicas: 2             # null: an autoscaler says how many
  volume: {size: 1Gi, storageClass: ""}     # only its key and certificate
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
upgrade:
  requireFullStrength: true   # `helm upgrade` changes nothing until nothing is degraded
  wait: 12h                   # for that, and for drains; helm's own --timeout ends its waiting, not theirs

# https on the S3 port. The certificate must have the name NAME.NAMESPACE.svc; a renewed one is taken without a restart.
tls:
  voters: false           # recommended: https on the voters' admin port too. The certificate also needs the names NAME-voter-0, -1, ...
  existingSecret: ""      # has tls.crt, tls.key and ca.crt
  certManager:
    issuerRef: {}         # {name: my-ca, kind: ClusterIssuer}; an issuer that gives ca.crt
    dnsNames: []          # beside those of the service

# S3 from outside. Inside it is NAME.NAMESPACE.svc:9000.
externalService:
  type: ""                # LoadBalancer or NodePort
  port: 9000
  annotations: {}
ingress:
  host: ""
  className: ""
  tlsSecret: ""
  annotations: {}

serviceMonitor:
  enabled: false
  labels: {}

# Made, or changed to this, after each install and upgrade, by `cairn apply`. Nothing is deleted when it is taken out here.
classes: {}               # ARCHIVE: 8+4
policies: {}              # read-logs: {Version: "2012-10-17", Statement: [...]}
users: {}                 # ann: {policies: [readwrite], quota: {size: 1TB}}; keys are in the Secret NAME-user-ann, or in existingSecret
buckets: {}               # logs: {owner: ann, versioning: true, quota: {size: 100GB}}

# Buckets and keys by BucketClaim and BucketAccess: docs/operate/cosi.md. It also takes nodeSelector, tolerations and priorityClassName.
cosi:
  enabled: false
  driverName: cosi.cairn  # what classes name, and the mark on its buckets: keep it once there are claims
  endpoint: ""            # what the Secrets say, as https://s3.example.com; else the service
  image:
    repository: cairn-cosi    # where you have pushed what `make cosi-image` makes
    tag: ""                   # else the chart's appVersion
  sidecarImage: ""        # needed: objectstorage-sidecar:v0.2.2 of COSI, from where its release notes say, or your mirror

# Of the containers that join, attend, resize and apply.
helperResources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 128Mi}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
