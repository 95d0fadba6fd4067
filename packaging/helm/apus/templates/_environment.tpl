{{/* The variables of a node. The argument has root, role and, for a broker, zone. */}}
{{- define "apus.environment" -}}
{{- $values := .root.Values }}
{{- $domain := include "apus.domain" .root }}
{{- $voters := list }}
{{- range until (int $values.controllers.replicas) }}
{{- $voters = append $voters (printf "%d@%s-controller-%d.%s:9093" . $.root.Release.Name . $domain) }}
{{- end }}
{{- $configs := dict
  "process.roles" .role
  "controller.quorum.voters" (join "," $voters)
  "controller.listener.names" "CONTROLLER"
  "listener.security.protocol.map" (include "apus.protocolMap" .root)
  "listeners" "CONTROLLER://:9093"
  "advertised.listeners" (printf "CONTROLLER://$(POD_NAME).%s:9093" $domain)
  "log.dirs" "/var/lib/kafka/data"
  "apus.http.listener" ":9404" }}
{{- if .zone }}
{{- $_ := set $configs "broker.rack" .zone.name }}
{{- $_ := set $configs "listeners" "CLIENTS://:9092,INTERNAL://:9094" }}
{{- $_ := set $configs "advertised.listeners" (printf "CLIENTS://$(POD_NAME).%s:9092,INTERNAL://$(POD_NAME).%s:9094" $domain $domain) }}
{{- $_ := set $configs "inter.broker.listener.name" "INTERNAL" }}
{{- $_ := set $configs "replica.selector.class" "org.apache.kafka.common.replica.RackAwareReplicaSelector" }}
{{- end }}
{{- $own := include "apus.ownConfigs" . | fromJson }}
{{- $context := dict "root" .root "zone" .zone "configs" $configs }}
{{- include "apus.setSecurity" $context }}
{{- include "apus.setStore" $context }}
{{- include "apus.setSignOn" $context }}
{{- if .zone }}
{{- include "apus.setExternal" $context }}
{{- include "apus.setConsole" $context }}
{{- include "apus.setConnect" $context }}
{{- if (($values.metrics).kafkaExporter).enabled }}
{{- $_ := set $configs "apus.metrics.kafka.exporter.enable" true }}
{{- end }}
{{- end }}
{{- if contains "${chart:" (toJson $configs) }}
{{- $_ := set $configs "config.providers" "chart" }}
{{- $_ := set $configs "config.providers.chart.class" "org.apache.kafka.common.config.provider.DirectoryConfigProvider" }}
{{- end }}
{{- $separators := dict "super.users" ";" "config.providers" "," "apus.management.hosts" "," "apus.connect.allowed.urls" "," }}
{{- range $key, $value := $own }}
{{- /* Kubernetes expands $(NAME) and $$. */}}
{{- $value = replace "$" "$$" $value }}
{{- if hasKey $separators $key }}
{{- $value = list (get $configs $key) $value | compact | join (get $separators $key) }}
{{- end }}
{{- $_ := set $configs $key $value }}
{{- end -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: KAFKA_NODE_ID
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
- name: CLUSTER_ID
  value: {{ $values.clusterId | quote }}
{{- if not .zone }}
{{- include "apus.clusterExists" .root | nindent 0 }}
{{- end }}
{{- if and (not .zone) (not (kindIs "invalid" $values.controllers.replaced)) }}
- name: APUS_REPLACED_CONTROLLER
  value: {{ int $values.controllers.replaced | quote }}
{{- end }}
{{- if contains "$(HOST_IP)" (get $configs "advertised.listeners") }}
- name: HOST_IP
  valueFrom: {fieldRef: {fieldPath: status.hostIP}}
{{- end }}
{{- with $secret := ($values.objectStore).secretName }}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
- name: {{ . }}
  valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}}}
{{- end }}
{{- end }}
{{- with include "apus.metricsSecret" .root }}
- name: KAFKA_APUS_HTTP_TOKEN
  valueFrom: {secretKeyRef: {name: {{ quote . }}, key: token, optional: true}}
{{- end }}
{{- with and .zone ($values.signOn).secretName }}
{{- if pick $configs "apus.oidc.signing.key" "apus.oidc.client.secret" }}
{{- fail "signOn.secretName sets apus.oidc.signing.key and apus.oidc.client.secret; remove them from config" }}
{{- end }}
- name: KAFKA_APUS_OIDC_SIGNING_KEY
  valueFrom: {secretKeyRef: {name: {{ quote . }}, key: signingKey}}
- name: KAFKA_APUS_OIDC_CLIENT_SECRET
  valueFrom: {secretKeyRef: {name: {{ quote . }}, key: clientSecret, optional: true}}
{{- end }}
{{- range $key, $value := $configs }}
- name: KAFKA_{{ $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper }}
  value: {{ $value | quote }}
{{- end }}
{{- end }}

{{/* The configs that the values have for a role, as a JSON object of strings. The argument has root and role. */}}
{{- define "apus.ownConfigs" -}}
{{- $own := dict }}
{{- range list .root.Values.config (get .root.Values (print .role "s")).config }}
{{- range $key, $value := . }}
{{- if has $key (list "node.id" "broker.id" "broker.rack" "process.roles" "controller.quorum.voters" "listeners" "advertised.listeners" "log.dirs" "apus.http.listener") }}
{{- fail (printf "config has %s, which the chart sets for each node; remove it" $key) }}
{{- end }}
{{- if kindIs "slice" $value }}
{{- $value = join (eq $key "super.users" | ternary ";" ",") $value }}
{{- end }}
{{- $_ := set $own $key $value }}
{{- end }}
{{- end }}
{{- if eq .role "controller" }}
{{- $_ := unset $own "apus.management.listeners" }}
{{- end }}
{{- include "apus.strings" (list $own) }}
{{- end }}

{{/* Each apus.set… template adds to the configs in its argument, which also has root and zone. */}}
{{- define "apus.setStore" -}}
{{- $store := .root.Values.objectStore | default dict }}
{{- range $name, $key := dict "url" "store" "region" "s3.region" "endpoint" "s3.endpoint" }}
{{- with get $store $name }}
{{- $_ := set $.configs (print "apus.cloud." $key) (replace "$" "$$" .) }}
{{- end }}
{{- end }}
{{- end }}
