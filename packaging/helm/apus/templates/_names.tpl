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

{{/* "true" if the values say so or an upgrade has seen a ready controller, and empty before. */}}
{{- define "apus.hasRun" -}}
{{- $identity := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-identity" .Release.Name) }}
{{- $controllers := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" .Release.Name) }}
{{- if or .Values.controllers.hasRun (dig "data" "hasRun" "" $identity) (dig "status" "readyReplicas" 0 $controllers) }}true{{ end }}
{{- end }}

{{/* "true" if the release has the keeper, the guard and the test. */}}
{{- define "apus.hasKeeper" -}}
{{- if ne (toString (.Values.keeper).enabled) "false" }}true{{ end }}
{{- end }}

{{/* Tells the keeper which StatefulSets an upgrade has reached. It omits the values that may hold passwords
which pods do not show, because a reader of pods could test guesses against it. */}}
{{- define "apus.valuesDigest" -}}
{{ list .Chart.Version .Chart.AppVersion (omit .Values "global" "resources") | toJson | sha256sum | trunc 16 }}
{{- end }}

{{/* The variable that forbids a controller to start a new cluster. No rollback changes the ConfigMap, which is not Helm's. */}}
{{- define "apus.clusterExists" -}}
{{- if and (include "apus.hasKeeper" .) (not .Values.controllers.hasRun) -}}
- name: APUS_CLUSTER_EXISTS
  valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-state, key: hasRun, optional: true}}
{{- else if include "apus.hasRun" . -}}
- name: APUS_CLUSTER_EXISTS
  value: "true"
{{- end }}
{{- end }}
