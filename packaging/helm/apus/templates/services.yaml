# Gives every pod a name. Nodes must find each other before they can become ready.
apiVersion: v1
kind: Service
{{ include "apus.metadata" (list . "nodes" (dict "labels" (dict "apus/nodes" .Release.Name))) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "apus.labels" . | nindent 4 }}
  ports:
    - {name: http, port: 9404, targetPort: http}
---
# The bootstrap address of clients. It includes brokers that are not ready: without a quorum none is, but they still serve.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "apus.service" . | quote }}
  labels: {{ include "apus.metadataLabels" . }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "apus.labels" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - {name: clients, port: 9092, targetPort: clients}
    {{- if ((.Values.metrics).kafkaExporter).enabled }}
    - {name: exporter, port: 9404, targetPort: http}
    {{- end }}
