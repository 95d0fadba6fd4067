{{- /* Restricts every expr in a tree to this release, because one Prometheus may watch several. The argument lists the root and the tree. */}}
{{- define "apus.restrictQueries" -}}
{{- $root := first . }}
{{- $tree := last . }}
{{- if or (kindIs "map" $tree) (kindIs "slice" $tree) }}
{{- range $key, $value := $tree }}
{{- if eq (toString $key) "expr" }}
{{- $labels := printf `namespace="%s",service="%s-nodes"` $root.Release.Namespace $root.Release.Name }}
{{- $_ := set $tree "expr" (regexReplaceAll `\b(apus_\w+|process_\w+|up)\b` $value (print "${1}{" $labels "}") | replace "}{" ",") }}
{{- else }}
{{- include "apus.restrictQueries" (list $root $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- $metrics := .Values.metrics | default dict }}
{{- $labels := dict "namespace" .Release.Namespace "service" (print .Release.Name "-nodes") }}
{{- if ($metrics.serviceMonitor).enabled }}
{{- $interval := $metrics.serviceMonitor.interval | default "30s" }}
{{- $token := include "apus.metricsSecret" . }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "apus.metadata" (list . "nodes" $metrics.serviceMonitor) }}
spec:
  # The rules expect the job apus.
  jobLabel: app.kubernetes.io/name
  selector:
    # Argo CD may overwrite the instance label of the Service.
    matchLabels: {apus/nodes: {{ quote .Release.Name }}}
  endpoints:
    - port: http
      interval: {{ $interval }}
      {{- with $token }}
      authorization: {credentials: {name: {{ quote . }}, key: token}}
      {{- end }}
      # A pod keeps its name, but not its address.
      relabelings: [{action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}]
{{- if ($metrics.kafkaExporter).enabled }}
---
# Each broker serves these series for the whole cluster, so the brokers are one target.
apiVersion: monitoring.coreos.com/v1
kind: Probe
{{ include "apus.metadata" (list . "kafka-exporter" $metrics.serviceMonitor) }}
spec:
  jobName: kafka-exporter
  interval: {{ $interval }}
  {{- with $token }}
  authorization: {credentials: {name: {{ quote . }}, key: token}}
  {{- end }}
  prober: {url: "{{ include "apus.service" . }}.{{ .Release.Namespace }}.svc:9404", path: /metrics/kafka-exporter}
  targets:
    staticConfig:
      static: ["{{ .Release.Name }}.{{ .Release.Namespace }}"]
      # The rules select the release by these.
      labels: {{ toJson $labels }}
{{- end }}
{{- end }}
{{- if ($metrics.rules).enabled }}
{{- $rules := .Files.Get "monitoring/prometheus-rules.yml" | fromYaml }}
{{- include "apus.restrictQueries" (list . $rules) }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $_ := merge . (dict "labels" $labels) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "apus.metadata" (list . "rules" $metrics.rules) }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- if ($metrics.dashboard).enabled }}
{{- $dashboard := .Files.Get "monitoring/grafana-dashboard.json" | mustFromJson }}
{{- include "apus.restrictQueries" (list . $dashboard) }}
{{- $name := print .Release.Name "." .Release.Namespace }}
{{- $_ := set $dashboard "uid" (print "apus-" (sha256sum $name | trunc 16)) }}
{{- $_ := set $dashboard "title" (print $dashboard.title " " $name) }}
---
apiVersion: v1
kind: ConfigMap
{{ include "apus.metadata" (list . "dashboard" (merge (deepCopy $metrics.dashboard) (dict "labels" (dict "grafana_dashboard" "1")))) }}
data:
  apus-{{ $name }}.json: {{ toJson $dashboard | quote }}
{{- end }}
