{{/* Whether a release is closed by default, and the Secrets that the guard generates for that. The argument is the root. */}}

{{/* "true" unless the values or an earlier revision have chosen otherwise. Under Argo CD, lookup finds no revision, and the
guard refuses to close a cluster that exists. */}}
{{- define "apus.isClosed" -}}
{{- $sasl := .Values.sasl | default dict }}
{{- if kindIs "bool" $sasl.generate }}
{{- if $sasl.generate }}true{{ end }}
{{- else }}
{{- $identity := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-identity" .Release.Name) }}
{{- $configs := include "apus.ownConfigs" (dict "root" . "role" "broker") | fromJson }}
{{- if $identity }}
{{- $identity.data.isClosed | default "" }}
{{- else if not (or $sasl.secretName (hasKey $configs "listener.security.protocol.map")) }}true{{ end }}
{{- end }}
{{- end }}

{{/* "true" if the image is release 0.4.0, which shows all names and generates no Secret. */}}
{{- define "apus.hasOpenImage" -}}
{{- if regexMatch "^v?0\\.4($|[^0-9])" (toString .Values.image.tag) }}true{{ end }}
{{- end }}

{{/* "true" if the guard runs, and can generate Secrets. */}}
{{- define "apus.guardMakesSecrets" -}}
{{- if and (include "apus.hasKeeper" .) (or (.Values.keeper).image (not (include "apus.hasOpenImage" .))) }}true{{ end }}
{{- end }}

{{/* The Secret with the passwords of admin and the nodes; empty without logins. */}}
{{- define "apus.loginSecret" -}}
{{- if (.Values.sasl).secretName }}
{{- .Values.sasl.secretName }}
{{- else if include "apus.isClosed" . }}
{{- .Release.Name }}-logins
{{- end }}
{{- end }}

{{/* "true" if the nodes show names in their metrics only for a token. */}}
{{- define "apus.hidesNames" -}}
{{- $configs := include "apus.ownConfigs" (dict "root" . "role" "broker") | fromJson }}
{{- $protocols := get $configs "listener.security.protocol.map" | upper }}
{{- if or (include "apus.loginSecret" .) (get $configs "authorizer.class.name") (contains "SASL_" $protocols) }}true{{ end }}
{{- end }}

{{/* The Secret with that token; empty if the nodes need none, or none can be generated. */}}
{{- define "apus.metricsSecret" -}}
{{- if (.Values.metrics).secretName }}
{{- .Values.metrics.secretName }}
{{- else if and (include "apus.hidesNames" .) (include "apus.guardMakesSecrets" .) }}
{{- .Release.Name }}-metrics
{{- end }}
{{- end }}

{{/* The arguments with which the guard generates the Secrets that the values do not name, as a JSON list. */}}
{{- define "apus.secretArguments" -}}
{{- $arguments := list }}
{{- if and (include "apus.isClosed" .) (not (.Values.sasl).secretName) }}
{{- range prepend ((.Values.sasl).nodeUsers | default (list "node")) "admin" }}
{{- $arguments = append $arguments (print "--login=" .) }}
{{- end }}
{{- end }}
{{- if and (include "apus.metricsSecret" .) (not (.Values.metrics).secretName) }}
{{- $arguments = append $arguments "--metrics-token" }}
{{- end }}
{{- toJson $arguments }}
{{- end }}
