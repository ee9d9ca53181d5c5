{{- define "kv.initSpec" -}}
backoffLimit: 3
template:
  metadata:
    labels:
      {{- include "kv.labels" . | nindent 6 }}
      app.kubernetes.io/component: init
  spec:
    {{- include "kv.pod" . | nindent 4 }}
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
      - name: backups
        persistentVolumeClaim: {claimName: {{ include "kv.backupClaim" . }}, readOnly: true}
      {{- end }}
{{- end }}

{{- /* A Job cannot be changed, so its name changes with its spec. */}}
{{- define "kv.initName" -}}
{{ include "kv.name" . }}-init-{{ include "kv.initSpec" . | sha256sum | trunc 6 }}
{{- end }}

{{- if or .Values.init .Values.restore }}
{{- if lt (int .Values.replicas) (int .Values.peers) }}
{{- fail "init and restore wait for all peers: set peers to at most replicas or, if the cluster exists, turn them off" }}
{{- end -}}
# This is no hook: with --wait, Helm would run it only after the members are ready, which they are only after it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kv.initName" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec: {{- include "kv.initSpec" . | nindent 2 }}
{{- end }}
