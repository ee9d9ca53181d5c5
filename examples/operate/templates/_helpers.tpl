{{/*
The name of the StatefulSet, of the clients' Service and of the cluster, and the beginning of all other names. Unlike the
name of a release, that of a Service has no dots and begins with a letter, and that of a CronJob has at most 52 characters.
*/}}
{{- define "kv.name" -}}
{{- $name := contains "kv" .Release.Name | ternary .Release.Name (print .Release.Name "-kv") -}}
{{- if regexMatch "^[a-z][-a-z0-9]{0,43}$" $name -}}
{{ $name }}
{{- else -}}
kv-{{ .Release.Name | replace "." "-" | trunc 32 }}-{{ sha256sum .Release.Name | trunc 8 }}
{{- end -}}
{{- end }}

{{/* The domain of the members' names. The search path of a Pod adds that of the Kubernetes cluster. */}}
{{- define "kv.domain" -}}
{{ include "kv.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The list for -peers. It does not depend on replicas, so scaling restarts no Pod. */}}
{{- define "kv.peers" -}}
{{- range $i := until (int .Values.peers) -}}
{{ if $i }},{{ end }}{{ include "kv.name" $ }}-{{ $i }}.{{ include "kv.domain" $ }}
{{- end -}}
{{- end }}

{{- define "kv.labels" -}}
app.kubernetes.io/name: kv
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The labels that select the members, and not the Pods of jobs. */}}
{{- define "kv.memberLabels" -}}
{{ include "kv.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* What the specs of all Pods have in common. */}}
{{- define "kv.pod" -}}
{{- $restricted := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") "fsGroupChangePolicy" "OnRootMismatch" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ merge (dict) (default (dict) .Values.podSecurityContext) $restricted | toJson }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "kv.container" -}}
image: {{ required "set image to the one that you have built from the Dockerfile; kv has no public image" .Values.image | quote }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  readOnlyRootFilesystem: true
{{- end }}

{{- define "kv.jobResources" -}}
requests: {cpu: 50m, memory: 64Mi}
limits: {{ dig "limits" (dict) (default (dict) .Values.resources) | toJson }}
{{- end }}

{{- define "kv.secretVolume" -}}
name: secret
secret:
  secretName: {{ required "set secret to the name of a Secret whose key kv.secret has the output of `kv secret`" .Values.secret | quote }}
  items: [{key: kv.secret, path: kv.secret}]
  defaultMode: 288 # 0440
{{- end }}

{{- define "kv.backupClaim" -}}
{{ required "set backup.claim to the name of a PersistentVolumeClaim for the backups" .Values.backup.claim | quote }}
{{- end }}
