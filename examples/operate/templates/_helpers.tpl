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

{{/*
The names for -extra-hosts. A Pod's search path completes each beginning of a full name, so a program may use any of them:
kv-0.kv-peers, kv-0.kv-peers.default, and so on. A Pod also knows itself as kv-0.
*/}}
{{- define "kv.hosts" -}}
{{- $name := include "kv.name" . }}
{{- $namespace := print "." .Release.Namespace }}
{{- $domain := default "cluster.local" .Values.clusterDomain -}}
$(NODE_ID)
{{- range $host := list $name (print $name "-peers") (print "$(NODE_ID)." $name "-peers") -}}
,{{ $host }},{{ $host }}{{ $namespace }},{{ $host }}{{ $namespace }}.svc,{{ $host }}{{ $namespace }}.svc.{{ $domain }}
{{- end }}
{{- end }}

{{- define "kv.releaseLabels" -}}
app.kubernetes.io/name: kv
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The labels that select the members, and not the Pods of jobs. Kubernetes refuses to change a selector. */}}
{{- define "kv.memberLabels" -}}
{{ include "kv.releaseLabels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* The labels of all objects. */}}
{{- define "kv.labels" -}}
{{ include "kv.releaseLabels" . }}
app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ quote .Release.Service }}
helm.sh/chart: {{ print .Chart.Name "-" .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" | quote }}
{{- end }}

{{/*
A map as JSON, without the entries that are null at any depth. Helm drops them at an installation, but passes them on
with --reuse-values, and Kubernetes would take a limit of null for 0.
*/}}
{{- define "kv.withoutNulls" -}}
{{- $result := dict }}
{{- range $key, $value := . }}
{{- if kindIs "map" $value }}
{{- $_ := set $result $key (include "kv.withoutNulls" $value | fromJson) }}
{{- else if not (kindIs "invalid" $value) }}
{{- $_ := set $result $key $value }}
{{- end }}
{{- end }}
{{- toJson $result }}
{{- end }}

{{/* A map of labels or annotations as JSON. The values become strings, because --set makes a number of 8180. */}}
{{- define "kv.strings" -}}
{{- $result := dict }}
{{- range $key, $value := include "kv.withoutNulls" . | fromJson }}
{{- $_ := set $result $key (kindIs "string" $value | ternary $value (toJson $value)) }}
{{- end }}
{{- toJson $result }}
{{- end }}

{{/* The metadata of a Pod. The argument is a list of the root context and the component. */}}
{{- define "kv.podMetadata" -}}
{{- $root := first . }}
{{- $own := set (include "kv.labels" $root | fromYaml) "app.kubernetes.io/component" (last .) -}}
labels: {{- merge $own (include "kv.strings" $root.Values.podLabels | fromJson) | toYaml | nindent 2 }}
{{- $defaults := dict }}
{{- if eq (last .) "member" }}
{{- /* Otherwise the emptyDir at /tmp keeps the autoscaler from removing the member's machine. */}}
{{- $_ := set $defaults "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "tmp" }}
{{- end }}
{{- with include "kv.strings" $root.Values.podAnnotations | fromJson | mergeOverwrite $defaults }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/*
What the specs of all Pods have in common. The argument is a list of the root context and the fsGroupChangePolicy.
Jobs need Always: with OnRootMismatch, they could not read a backup that another user has copied into their claim.
The user's values go last into mergeOverwrite. merge would take false, 0 and "" for missing values.
*/}}
{{- define "kv.pod" -}}
{{- $values := (first .).Values }}
{{- $defaults := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") "fsGroupChangePolicy" (last .) -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ mergeOverwrite $defaults (include "kv.withoutNulls" $values.podSecurityContext | fromJson) | toJson }}
{{- with include "kv.withoutNulls" $values.nodeSelector | fromJson }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- range $field := list "imagePullSecrets" "tolerations" "priorityClassName" }}
{{- with get $values $field }}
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
limits: {{ dig "limits" (dict) (include "kv.withoutNulls" .Values.resources | fromJson) | toJson }}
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
