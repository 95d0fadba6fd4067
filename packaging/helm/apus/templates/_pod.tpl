{{/* What all objects and pods share. A value may be absent: null removes it, and --reuse-values adds no new defaults. */}}

{{/* A scalar as text. toString would print a large number with an exponent. */}}
{{- define "apus.text" -}}
{{ kindIs "string" . | ternary . (include "apus.restoreLongMax" (toJson .)) }}
{{- end }}

{{/* Helm reads numbers as floats, which rounds Kafka's "never" to a number that no config accepts. */}}
{{- define "apus.restoreLongMax" -}}
{{ regexReplaceAll "(?m)(^|: )9223372036854776000$" . "${1}9223372036854775807" }}
{{- end }}

{{/* A list of maps as one JSON object of strings. Later maps take precedence, and null removes a key. */}}
{{- define "apus.strings" -}}
{{- $all := dict }}
{{- range . }}
{{- range $key, $value := . }}
{{- if kindIs "invalid" $value }}
{{- $_ := unset $all $key }}
{{- else }}
{{- $_ := set $all $key (include "apus.text" $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- define "apus.metadataLabels" -}}
{{ include "apus.strings" (list .Values.commonLabels (include "apus.labels" . | fromYaml)) }}
{{- end }}

{{/* The argument lists the root, the end of the name, and a map that may have labels and annotations. */}}
{{- define "apus.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ $root.Release.Name }}-{{ index . 1 }}
  labels: {{ include "apus.strings" (list (include "apus.metadataLabels" $root | fromJson) (last .).labels) }}
  {{- with (last .).annotations }}
  annotations: {{ include "apus.strings" (list .) }}
  {{- end }}
{{- end }}

{{/* The argument lists the root and the labels that select the pod. */}}
{{- define "apus.podLabels" -}}
{{ include "apus.strings" (list (first .).Values.commonLabels (first .).Values.podLabels (last .)) }}
{{- end }}

{{- define "apus.image" -}}
{{- with .Values.image -}}
{{ .repository }}:{{ include "apus.text" (.tag | default $.Chart.AppVersion) }}{{ with .digest }}@{{ . }}{{ end }}
{{- end }}
{{- end }}

{{- define "apus.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ or .name (and .create $.Release.Name) "" }}{{ end }}
{{- end }}

{{- define "apus.podSettings" -}}
# A service named kafka would set KAFKA_PORT, which becomes a config.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- if ne (toString .Values.userId) "auto" }}
  {{- range list "runAsUser" "runAsGroup" "fsGroup" }}
  {{ . }}: {{ $.Values.userId | default 1000 | int }}
  {{- end }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "map" . | ternary . (dict "name" .) | toJson }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
nodeSelector: {{ include "apus.strings" (list .Values.nodeSelector) }}
tolerations: {{ .Values.tolerations | default list | toJson }}
{{- end }}

{{- define "apus.containerSettings" -}}
image: {{ include "apus.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy | default "IfNotPresent" }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The requests and limits of a container. Kubernetes would read a null quantity as 0. */}}
{{- define "apus.resources" -}}
{{- $all := dict }}
{{- range $kind, $quantities := . }}
{{- $_ := set $all $kind (include "apus.strings" (list $quantities) | fromJson) }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{/* Volumes as a JSON list. The argument maps their names to those of Secrets, which may be empty. */}}
{{- define "apus.secretVolumes" -}}
{{- $volumes := list }}
{{- range $name, $secret := . }}
{{- if $secret }}
{{- $volumes = append $volumes (dict "name" $name "secret" (dict "secretName" $secret "defaultMode" 0440)) }}
{{- end }}
{{- end }}
{{- toJson $volumes }}
{{- end }}

{{/* The mounts for a JSON list of volumes. None has a subPath, under which files would not be renewed. */}}
{{- define "apus.mounts" -}}
{{- $mounts := list }}
{{- range fromJsonArray . }}
{{- $path := eq .name "secrets" | ternary "/etc/kafka/secrets" (print "/etc/apus/" .name) }}
{{- $mounts = append $mounts (dict "name" .name "mountPath" $path "readOnly" true) }}
{{- end }}
{{- toJson $mounts }}
{{- end }}

{{/* The argument has root and, for a broker, zone. A secured node has a client's files too, for kubectl exec. */}}
{{- define "apus.nodeVolumes" -}}
{{- $values := .root.Values }}
{{- $own := dict "tls" ($values.tls).secretName "sasl" (include "apus.loginSecret" .root) }}
{{- $volumes := include "apus.secretVolumes" $own | fromJsonArray }}
{{- if $volumes }}
{{- $volumes = concat $volumes (include "apus.clientVolumes" .root | fromJsonArray) }}
{{- else }}
{{- $volumes = include "apus.secretVolumes" (dict "secrets" $values.filesSecret) | fromJsonArray }}
{{- end }}
{{- if and .zone ($values.external).type }}
{{- $volumes = append $volumes (dict "name" "external" "configMap" (dict "name" (print .root.Release.Name "-external"))) }}
{{- end }}
{{- toJson $volumes }}
{{- end }}

{{/* A client gets neither the nodes' key nor their passwords. */}}
{{- define "apus.clientVolumes" -}}
{{- $secrets := dict "secrets" .Values.filesSecret "client" .Values.clientSecret "admin" (include "apus.loginSecret" .)
  "ca" (or (.Values.tls).caSecretName (.Values.tls).secretName) }}
{{- $volumes := include "apus.secretVolumes" $secrets | fromJsonArray }}
{{- range $volume := $volumes }}
{{- with get (dict "ca" "ca.crt" "admin" "admin") .name }}
{{- $_ := set $volume.secret "items" (list (dict "key" . "path" .)) }}
{{- end }}
{{- end }}
{{- if not .Values.clientSecret }}
{{- $volumes = append $volumes (dict "name" "client" "configMap" (dict "name" (print .Release.Name "-client"))) }}
{{- end }}
{{- toJson $volumes }}
{{- end }}

{{- define "apus.clientMounts" -}}
{{ include "apus.mounts" (include "apus.clientVolumes" .) }}
{{- end }}

{{- define "apus.service" -}}
{{ .Values.serviceName | default .Release.Name }}
{{- end }}

{{- define "apus.bootstrap" -}}
{{ include "apus.service" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:9092
{{- end }}

{{/* The host names of a Service, separated by commas. The argument lists the root and the Service's name. */}}
{{- define "apus.serviceHosts" -}}
{{- $name := print (last .) "." (first .).Release.Namespace -}}
{{ last . }},{{ $name }},{{ $name }}.svc,{{ $name }}.svc.{{ (first .).Values.clusterDomain }}
{{- end }}
