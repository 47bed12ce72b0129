{{- if .Values.cosi.enabled }}
{{- /* The role has the driver's name and no release's: one name, one driver in a cluster of Kubernetes. */}}
{{- $role := printf "cairn:cosi:%s" .Values.cosi.driverName }}
{{- $account := printf "%s-cosi" (include "cairn.fullname" .) }}
{{- with dig "metadata" "annotations" dict (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $role) }}
{{- $other := printf "%s/%s" (get . "meta.helm.sh/release-namespace") (get . "meta.helm.sh/release-name") }}
{{- if not (has $other (list "/" (printf "%s/%s" $.Release.Namespace $.Release.Name))) }}
{{- fail (printf "The release %s runs a COSI driver named %s already, and both would answer each claim: set another cosi.driverName." $other $.Values.cosi.driverName) }}
{{- end }}
{{- end }}
{{- /* `helm template` sees no cluster, and so no namespace. */}}
{{- if and (lookup "v1" "Namespace" "" "default") (not (.Capabilities.APIVersions.Has "objectstorage.k8s.io/v1alpha1")) }}
{{- fail "cosi.enabled is set, and this cluster has no objectstorage.k8s.io/v1alpha1: install COSI first, as docs/reference/kubernetes.md says." }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "cairn.metadata" (list . "cosi" "-cosi") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  labels: {{- include "cairn.labels" (list . "cosi") | nindent 4 }}
rules:
  - {apiGroups: [objectstorage.k8s.io], resources: [bucketclasses, bucketaccessclasses], verbs: [get]}
  - {apiGroups: [objectstorage.k8s.io], resources: [buckets, bucketclaims], verbs: [get, list, watch, update]}
  - {apiGroups: [objectstorage.k8s.io], resources: [bucketaccesses], verbs: [get, list, watch, update, delete]}
  - {apiGroups: [objectstorage.k8s.io], resources: [buckets/status, bucketclaims/status, bucketaccesses/status], verbs: [update]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, create, update, delete]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  labels: {{- include "cairn.labels" (list . "cosi") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }}}
subjects: [{kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "cairn.metadata" (list . "cosi" "-cosi") | nindent 2 }}
rules: [{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "cairn.metadata" (list . "cosi" "-cosi") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }}}
subjects: [{kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }}}]
{{- end }}
