{{/* The labels that select all pods of the release. */}}
{{- define "apus.labels" -}}
app.kubernetes.io/name: apus
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The domain in which every pod has its name. */}}
{{- define "apus.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The ids of all brokers, separated by spaces. */}}
{{- define "apus.brokerIds" -}}
{{- $ids := list }}
{{- range .Values.zones }}
{{- $ids = concat $ids (untilStep (int .firstId) (int (add .firstId .replicas)) 1) }}
{{- end }}
{{- join " " $ids }}
{{- end }}
