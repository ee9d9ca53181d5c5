# Clients begin here, and then learn the members' own names.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kv.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  selector: {{- include "kv.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 8080, targetPort: client}
---
# Gives each member its name, also before it is ready: it needs the others to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kv.name" . }}-peers
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kv.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 8080, targetPort: client}
    - {name: raft, port: 9090, targetPort: raft}
