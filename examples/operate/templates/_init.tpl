{{/*
This file decides whether the job for `kv init` may run. Each template yields "true" or nothing.

`kv init` asks only the peers whether a cluster exists. Suppose that kv-0 is the only peer of three members, has lost its
volume, and is cut off from kv-1 and kv-2. Then `kv init` creates a second cluster, beside the one that those two still
serve. That cannot happen if the peers are a majority of the voters.

lookup finds nothing in `helm template`.
*/}}

{{/*
Whether the first installation is still in progress, so that there are no voters. It may take several revisions, as when
init is turned on afterwards or the image was wrong. Each of them notes its number in the StatefulSet. The number keeps a
rollback from making a release new again.
*/}}
{{- define "kv.isNew" -}}
{{- $name := include "kv.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $wasNew := dig "metadata" "annotations" "kv/new-at-revision" "" $live | eq (sub .Release.Revision 1 | toString) }}
{{- $new := and $wasNew (not (dig "status" "readyReplicas" 0 $live)) }}
{{- if $new }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (hasPrefix (print $name "-init-") .metadata.name) (dig "status" "succeeded" 0 .) }}
{{- $new = false }}
{{- end }}
{{- end }}
{{- end }}
{{- if or .Release.IsInstall $new }}true{{ end }}
{{- end }}

{{/*
Whether the release has the job. This fails if init could create a second cluster, with two exceptions. A restore is never
refused. And an upgrade that repairs the image of Pods that are not ready goes ahead, without the job.
*/}}
{{- define "kv.runsInit" -}}
{{- if or .Values.restore (and .Values.init (include "kv.isNew" .)) -}}
true
{{- else if .Values.init }}
{{- $name := include "kv.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}

{{- /* The chart cannot ask for the voters. Each has a claim, also if its Pod was dropped. */}}
{{- $claims := 0 }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (print "^data-" $name "-[0-9]+$") .metadata.name }}
{{- $claims = add1 $claims }}
{{- end }}
{{- end }}
{{- $members := max .Values.replicas (dig "spec" "replicas" 0 $live) $claims }}

{{- /* The job may reach a Pod before its restart, so the old list of peers counts, too. */}}
{{- $peers := int .Values.peers }}
{{- $repairs := false }}
{{- range dig "spec" "template" "spec" "containers" (list) $live }}
{{- if eq .name "kv" }}
{{- $repairs = and (ne .image $.Values.image) (lt (dig "status" "readyReplicas" 0 $live | int) (int $live.spec.replicas)) }}
{{- range .args }}
{{- if hasPrefix "-peers=" . }}
{{- $peers = splitList "," . | len | min $peers }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if gt (mul 2 $peers) $members -}}
true
{{- else if not $repairs }}
{{- $why := printf "init could create a second cluster, because the peers are only %d of %d members" $peers $members }}
{{- fail (print $why ": set init=false. If all data is lost, restore a backup, or uninstall and install again") }}
{{- end }}
{{- end }}
{{- end }}
