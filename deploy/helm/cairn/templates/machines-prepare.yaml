{{- if eq .Values.mode "machines" }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "cairn.fullname" .) }}
{{- /* A rollback does not wait for full redundancy: it may be what brings that back. */}}
{{- range $job, $hook := dict "prepare" "pre-upgrade" "prepare-back" "pre-rollback" }}
{{- $tls := include "cairn.tlsSecret" $ }}
{{- /* Before an upgrade, the pods still have the certificate of the installed release. */}}
{{- if and $installed (eq $job "prepare") }}{{ $tls = dig "data" "tlsSecret" "" $installed }}{{ end }}
---
{{ include "cairn.hook" (list $ "prepare" $hook 0 (printf "-%s" $job)) }}
      containers:
        - name: prepare
          {{- include "cairn.container" (list $ $.Values.helperResources) | nindent 10 }}
          command: [sh, -euc]
          args:
            - |
              {{ include "cairn.endUnlessInstalled" $ }}
              members=$(cairn machine list --json)
              for number in $(seq {{ $.Values.machines.replicas }} 63); do
                  pod={{ include "cairn.fullname" $ }}-machine-$number
                  case $members in *\"$pod\"*)
                      echo "$pod is still a member. Run 'cairn machine remove $pod', and wait until 'cairn machine list' omits it."
                      exit 1
                  esac
              done
              {{- if and (eq $job "prepare") $.Values.upgrade.requireFullStrength }}
              echo "Waiting for full redundancy: see 'cairn status'."
              cairn status --wait={{ $.Values.upgrade.wait }} --spread
              {{- end }}
          env:
            {{- include "cairn.installedVariable" $ | nindent 12 }}
            {{- include "cairn.mayBeFirst" (list $ (include "cairn.adminVariables" (list $ $tls))) | nindent 12 }}
      {{- if $tls }}
          volumeMounts: [{name: tls, mountPath: /tls}]
      volumes: [{{ include "cairn.mayBeFirst" (list $ (include "cairn.caVolume" $tls)) }}]
      {{- end }}
{{- end }}
{{- end }}
