{{ include "apus.statefulSet" (dict "root" . "role" "controller") }}
{{- range .Values.zones }}
---
{{ include "apus.statefulSet" (dict "root" $ "role" "broker" "zone" .) }}
{{- end }}
{{- range list "controller" "broker" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $.Release.Name }}-{{ . }}
  labels:
    {{- include "apus.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "apus.labels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ . }}
{{- end }}
