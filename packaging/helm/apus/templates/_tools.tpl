{{/* What the pods other than nodes share. The argument has root and name, such as "keeper", and for a hook annotations. */}}

{{/* The services and the disruption budget of the nodes must not select these pods. */}}
{{- define "apus.toolLabels" -}}
{{ dict "app.kubernetes.io/name" "apus-tools" "app.kubernetes.io/instance" .root.Release.Name "app.kubernetes.io/component" .name | toJson }}
{{- end }}

{{- define "apus.toolPodLabels" -}}
{{ include "apus.podLabels" (list .root (include "apus.toolLabels" . | fromJson)) }}
{{- end }}

{{- define "apus.toolMetadata" -}}
{{ include "apus.metadata" (list .root .name .) }}
{{- end }}

{{/* Lines of the container. */}}
{{- define "apus.toolContainer" -}}
{{- $keeper := .root.Values.keeper | default dict }}
{{- $container := include "apus.containerSettings" .root | fromYaml }}
{{- $_ := set $container "image" ($keeper.image | default $container.image) }}
{{- if $keeper.image }}
{{- /* The keeper and the guard otherwise take their own version for that of the nodes. */}}
{{- $tag := .root.Values.image.digest | default .root.Values.image.tag | default .root.Chart.AppVersion }}
{{- $_ := set $container "env" (list (dict "name" "APUS_NODE_TAG" "value" (include "apus.text" $tag))) }}
{{- end }}
{{- $_ := set $container "resources" (include "apus.resources" $keeper.resources | fromJson) }}
{{- $_ := set $container "terminationMessagePolicy" "FallbackToLogsOnError" }}
{{- toYaml $container }}
{{- end }}

{{/* A service account and its role. The caller appends further rules. */}}
{{- define "apus.toolAccount" -}}
{{- $name := printf "%s-%s" .root.Release.Name .name -}}
apiVersion: v1
kind: ServiceAccount
{{ include "apus.toolMetadata" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "apus.toolMetadata" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .root.Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "apus.toolMetadata" . }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ .root.Release.Name }}-state], verbs: [get, create, patch]}
{{- end }}

{{/* The pods of all brokers, as a JSON list. The argument is the root. */}}
{{- define "apus.brokerPods" -}}
{{- $pods := list }}
{{- range $zone := .Values.zones }}
{{- range untilStep (int .firstId) (int (add .firstId .replicas)) 1 }}
{{- $pods = append $pods (printf "%s-broker-%s-%d" $.Release.Name $zone.name .) }}
{{- end }}
{{- end }}
{{- toJson $pods }}
{{- end }}

{{/* Init containers for an install. Topics that are created while the first brokers start would lack replicas or zones. */}}
{{- define "apus.awaitBrokers" -}}
{{- range $zone := .Release.IsInstall | ternary .Values.zones list }}
{{- range untilStep (int .firstId) (int (add .firstId (min 3 .replicas))) 1 }}
- name: broker-{{ . }}
  {{- include "apus.containerSettings" $ | nindent 2 }}
  args: [health, --ready, "{{ $.Release.Name }}-broker-{{ $zone.name }}-{{ . }}.{{ include "apus.domain" $ }}:9404"]
  resources: {{ include "apus.resources" ($.Values.apply).resources }}
{{- end }}
{{- end }}
{{- end }}
