{{- define "kv.initSpec" -}}
{{- /* `kv init` retries by itself. A restore that fails all the same needs a person, who should hear of it at once. */ -}}
backoffLimit: {{ if .Values.restore }}0{{ else }}3{{ end }}
template:
  metadata: {{- include "kv.podMetadata" (list . "init") | nindent 4 }}
  spec:
    {{- include "kv.pod" (list . "Always") | nindent 4 }}
    restartPolicy: Never
    containers:
      - name: init
        {{- include "kv.container" . | nindent 8 }}
        args:
          - init
          - {{ include "kv.peers" . }}
          - -secret=/etc/kv/kv.secret
          - -timeout=30m
          {{- with .Values.restore }}
          - {{ print "-from=/backups/" . | quote }}
          {{- end }}
        resources: {{- include "kv.jobResources" . | nindent 10 }}
        volumeMounts:
          - {name: secret, mountPath: /etc/kv, readOnly: true}
          {{- if .Values.restore }}
          - {name: backups, mountPath: /backups, readOnly: true}
          {{- end }}
    volumes:
      - {{ include "kv.secretVolume" . | indent 8 | trim }}
      {{- if .Values.restore }}
      {{- /* A kubelet applies fsGroup only to a writable claim, so only the mount is read-only, if the claim allows it. */}}
      {{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "kv.backupClaim" . | trimAll `"`) }}
      {{- $readOnly := dig "spec" "accessModes" (list) $claim | join "," | eq "ReadOnlyMany" }}
      - name: backups
        persistentVolumeClaim: {claimName: {{ include "kv.backupClaim" . }}, readOnly: {{ $readOnly }}}
      {{- end }}
{{- end }}

{{- /*
A Job cannot be changed, and runs only once. So its name changes with its spec, and with the revision if it must run
again: a restore always, so that Helm never reports the result of an earlier one, and init after a failure.
*/}}
{{- define "kv.initName" -}}
{{- $name := print (include "kv.name" .) "-init-" (include "kv.initSpec" . | sha256sum | trunc 6) }}
{{- if or .Values.restore (lookup "batch/v1" "Job" .Release.Namespace $name | dig "status" "failed" 0) }}
{{- $name = print $name "-" .Release.Revision }}
{{- end }}
{{- $name }}
{{- end }}

{{- if include "kv.runsInit" . }}
{{- if lt (int .Values.replicas) (int .Values.peers) }}
{{- fail "init and restore wait for all peers: set peers to at most replicas or, if the cluster exists, turn them off" }}
{{- end -}}
# This is no hook: with --wait, Helm would run it only after the members are ready, which they are only after it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kv.initName" . }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "kv.labels" . | nindent 4 }}
    app.kubernetes.io/component: init
spec: {{- include "kv.initSpec" . | nindent 2 }}
{{- end }}
