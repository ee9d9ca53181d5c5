{{- if .Values.backup.schedule -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "kv.name" . }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that cannot start, as when its volume is stuck, must not keep the next day's from running.
      activeDeadlineSeconds: 21600
      template:
        metadata: {{- include "kv.podMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "kv.pod" (list . "Always") | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "kv.container" . | nindent 14 }}
              args:
                - backup
                - -dir=/backups
                - -keep={{ int .Values.backup.keep }}
                - -addr={{ include "kv.peers" . }}
                - -secret=/etc/kv/kv.secret
                - -timeout=1m
                - -o=json # the log then has the name of the file
              resources: {{- include "kv.jobResources" . | nindent 16 }}
              volumeMounts:
                - {name: secret, mountPath: /etc/kv, readOnly: true}
                - {name: backups, mountPath: /backups}
          volumes:
            - {{ include "kv.secretVolume" . | indent 14 | trim }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ include "kv.backupClaim" . }}}
{{- end }}
