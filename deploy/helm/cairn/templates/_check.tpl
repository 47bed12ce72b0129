{{/* Values that contradict one another, or the release that is there. values.schema.json has what is wrong with one alone. */}}

{{/* What volumes were made with, as JSON. */}}
{{- define "cairn.fixed" -}}
{{- $v := .Values }}
{{- $fixed := dict "mode" (include "cairn.mode" .) }}
{{- if eq (include "cairn.mode" $) "cluster" }}
{{- $_ := merge $fixed (dict "erasure" $v.erasure "storage.disks" (toString $v.storage.disks) "zones.enabled" (toString $v.zones.enabled)) }}
{{- else if eq $v.mode "machines" }}
{{- $_ := merge $fixed (dict "machines.disks" (toString $v.machines.disks) "zones.enabled" (toString $v.zones.enabled)) }}
{{- $_ := set $fixed "machines.witness" (toString (default false $v.machines.witness)) }}
{{- end }}
{{- range ternary (list "voters" "storage" "gateways") (list $v.mode) (eq (include "cairn.mode" $) "cluster") }}
{{- $_ := set $fixed (printf "%s.volume.size" .) (index $v .).volume.size }}
{{- $_ := set $fixed (printf "%s.volume.storageClass" .) (index $v .).volume.storageClass }}
{{- end }}
{{- toJson $fixed }}
{{- end }}

{{- define "cairn.check" -}}
{{- $v := .Values }}
{{- $name := include "cairn.fullname" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) }}
{{- fail (printf "Names would begin with %q, which is not a valid service name of at most 40 characters: set fullnameOverride." $name) }}
{{- end }}
{{- if and $v.rootKeys.existingSecret (or $v.rootKeys.accessKey $v.rootKeys.secretKey) }}
{{- fail "rootKeys has both an existingSecret and keys: set only one of them." }}
{{- end }}
{{- if ne (empty $v.rootKeys.accessKey) (empty $v.rootKeys.secretKey) }}
{{- fail "rootKeys.accessKey and rootKeys.secretKey must be set together: set both, or neither to have them generated." }}
{{- end }}
{{- if and $v.tls.existingSecret $v.tls.certManager.issuerRef }}
{{- fail "tls has both an existingSecret and certManager.issuerRef: set only one of them." }}
{{- end }}
{{- if and $v.tls.certManager.dnsNames (not $v.tls.certManager.issuerRef) }}
{{- fail "tls.certManager.dnsNames needs tls.certManager.issuerRef: set the issuer that signs the certificate." }}
{{- end }}
{{- if and $v.tls.voters (or (ne (include "cairn.mode" $) "cluster") (not (include "cairn.tlsSecret" .))) }}
{{- fail "tls.voters needs mode=roles and a certificate: set tls.existingSecret or tls.certManager.issuerRef." }}
{{- end }}
{{- if and (not $v.ingress.host) (or $v.ingress.className $v.ingress.tlsSecret $v.ingress.annotations) }}
{{- fail "ingress has settings and no host: set ingress.host." }}
{{- end }}
{{- /* After --reuse-values, a release of an older chart has no `machines`. */}}
{{- if and (ne $v.mode "machines") $v.machines (or (ne (int $v.machines.replicas) 3) (ne (int $v.machines.disks) 1) $v.machines.erasure $v.machines.witness) }}
{{- fail (printf "mode is %s, but machines has replicas, disks or erasure: add mode=machines, or leave them out." $v.mode) }}
{{- end }}
{{- $setsRoles := or (ne $v.erasure "4+2") (ne (int $v.storage.replicas) 6) (ne (int $v.storage.disks) 1) (ne (int $v.voters.replicas) 3) (ne (toString $v.gateways.replicas) "2") }}
{{- $shards := 1 }}
{{- if eq (include "cairn.mode" $) "cluster" }}
{{- $shards = include "cairn.shards" $v.erasure | int }}
{{- if lt (int $v.storage.replicas) $shards }}
{{- fail (printf "erasure %s needs %d storage nodes, and storage.replicas is %v: raise it, or install with a smaller erasure scheme." $v.erasure $shards $v.storage.replicas) }}
{{- end }}
{{- $shards = mul $v.storage.replicas $v.storage.disks }}
{{- if gt $shards 32768 }}
{{- fail (printf "storage.replicas and storage.disks give %d disks, and a cluster can have at most 32768: use fewer, larger volumes." $shards) }}
{{- end }}
{{- else if eq $v.mode "machines" }}
{{- if $setsRoles }}
{{- fail "erasure, voters, storage and gateways are for mode=roles: set machines.erasure, machines.replicas and machines.disks instead." }}
{{- end }}
{{- if and $v.machines.witness (lt (int $v.machines.disks) 2) (le (int $v.machines.replicas) 3) }}
{{- fail "with machines.witness, one pod must take writes alone while the other restarts: set machines.disks to 2 or more." }}
{{- end }}
{{- $pods := sub $v.machines.replicas (ternary 1 0 (default false $v.machines.witness)) | int }}
{{- $shards = mul $pods $v.machines.disks }}
{{- with $v.machines.erasure }}
{{- if gt (include "cairn.shards" . | int) (min $v.machines.disks (splitList "+" . | last) | mul $pods | int) }}
{{- fail (printf "machines.erasure %s cannot survive the loss of a pod with %d pods and %d disks: leave it out, or add pods." . $pods $shards) }}
{{- end }}
{{- end }}
{{- range $key, $_ := pick ($v.machines.options | default dict) "cluster" "init" "metadata-dir" "witness" }}
{{- fail (printf "machines.options has %s, which the chart decides itself: remove it." $key) }}
{{- end }}
{{- else if or $v.zones.enabled $setsRoles }}
{{- fail "mode is single, which is one pod with one volume, but erasure, zones, replicas or disks are set: add mode=roles, or leave them out." }}
{{- end }}
{{- range $class, $code := $v.classes }}
{{- if gt (include "cairn.shards" $code | int) (int $shards) }}
{{- fail (printf "classes.%s is %s, and there are only %d disks: use a smaller erasure scheme, or more disks." $class $code $shards) }}
{{- end }}
{{- end }}
{{- range $role := pick $v "single" "machines" "voters" "storage" "gateways" | keys | sortAlpha }}
{{- range $key, $_ := (index $v $role).options }}
{{- if has $key (list "data" "dir" "listen" "advertise" "join" "token" "token-file" "name" "zone" "config" "s3-listen" "admin-listen" "region" "erasure" "tls-cert" "tls-key") }}
{{- fail (printf "%s.options has %s, which the chart sets itself: remove it, and see values.yaml for the available settings." $role $key) }}
{{- end }}
{{- end }}
{{- if and $v.serviceMonitor.enabled (has (dig "options" "metrics-auth" "" (index $v $role) | toString) (list "true" "yes" "on")) }}
{{- fail (printf "serviceMonitor is enabled, and %s.options has metrics-auth: Prometheus does not sign its requests. Disable one of them." $role) }}
{{- end }}
{{- end }}
{{- range $bucket, $said := $v.buckets }}
{{- if and $said.object_lock (eq (toString $said.versioning) "false") }}
{{- fail (printf "buckets.%s has object_lock, which needs versioning: remove its versioning setting." $bucket) }}
{{- end }}
{{- end }}
{{- $before := dig "data" "fixed" "{}" (lookup "v1" "ConfigMap" .Release.Namespace $name) | fromJson }}
{{- /* A release of an older chart has no witness. */}}
{{- if hasKey $before "machines.disks" }}{{ $_ := merge $before (dict "machines.witness" "false") }}{{ end }}
{{- range $key, $now := include "cairn.fixed" . | fromJson }}
{{- if and (hasKey $before $key) (ne (get $before $key) $now) }}
{{- fail (printf "%s is %q in this release and cannot become %q: restore the previous value; docs/reference/kubernetes.md, \"What is fixed\", describes alternatives." $key (get $before $key) $now) }}
{{- end }}
{{- end }}
{{- end }}

{{/* "4+2": 6 */}}
{{- define "cairn.shards" -}}
{{ add (splitList "+" . | first) (splitList "+" . | last) }}
{{- end }}
