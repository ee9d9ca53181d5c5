{{- $name := include "kv.name" . }}

{{- /* A dropped Pod that is ready is still a voter, unless all stop. lookup finds nothing in `helm template`. */}}
{{- if .Values.replicas }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- range $i := untilStep (int .Values.replicas) (int $running) 1 }}
{{- $pod := print $name "-" $i }}
{{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" (list) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "%s is still a member: run `kv remove %s`, and wait until its Pod is not ready" $pod $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "kv.labels" . | nindent 4 }}
  {{- if include "kv.isNew" . }}
  annotations:
    kv/new-at-revision: {{ quote .Release.Revision }}
  {{- end }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No member is ready before a majority runs.
  podManagementPolicy: Parallel
  # `kubectl scale` and `helm rollback` drop Pods that are still voters. This is the default, but it must be stated to
  # replace the policy of chart 0.1.0.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  selector:
    matchLabels: {{- include "kv.memberLabels" . | nindent 6 }}
  template:
    metadata: {{- include "kv.podMetadata" (list . "member") | nindent 6 }}
    spec:
      {{- include "kv.pod" (list . "OnRootMismatch") | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "kv.memberLabels" . | fromYaml)) }}
          {{- if eq .Values.spread "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $apart }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $apart }}}]
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "kv.memberLabels" . | nindent 14 }}
      containers:
        - name: kv
          {{- include "kv.container" . | nindent 10 }}
          args:
            - node
            - -peers={{ include "kv.peers" . }}
            - -secret=/etc/kv/kv.secret
            - -cluster={{ $name }}
            - -host=0.0.0.0
            - -advertise=$(NODE_ID).{{ include "kv.domain" . }}
            - -extra-hosts={{ include "kv.hosts" . }}
            - -metrics-addr=0.0.0.0:8180
            - -quota-bytes={{ .Values.quota }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # A removed member logs this.
            - name: KV_REJOIN_HINT
              value: kubectl -n {{ .Release.Namespace }} delete pvc/data-$(NODE_ID) pod/$(NODE_ID) --wait=false
          ports:
            - {name: client, containerPort: 8080}
            - {name: raft, containerPort: 9090}
            - {name: metrics, containerPort: 8180}
          # /livez answers while the data is loaded, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{ include "kv.withoutNulls" .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/kv, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # Without /tmp, `kv restore` in this Pod keeps all values in memory, and the kernel may kill the member.
        # A sizeLimit would evict the member instead.
        - {name: tmp, emptyDir: {}}
        - {{ include "kv.secretVolume" . | indent 10 | trim }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
