{{ include "apus.statefulSet" (dict "root" . "role" "controller") }}
{{- range .Values.zones }}
---
{{ include "apus.statefulSet" (dict "root" $ "role" "broker" "zone" .) }}
{{- end }}
---
# Restarts and drains are evictions, so this one budget keeps them from stopping two nodes at once.
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "apus.metadata" (list . "nodes" dict) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "apus.labels" . | nindent 6 }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [controller, broker]}
{{- if (.Values.serviceAccount).create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "apus.serviceAccount" . | quote }}
  labels: {{ include "apus.metadataLabels" . }}
  annotations: {{ include "apus.strings" (list .Values.serviceAccount.annotations) }}
{{- end }}
