{{- /* Refuses values that values.schema.json cannot check, or cannot explain. It creates no object. */}}

{{- /* A quantity as a number. The argument lists the name of the value and the quantity. */}}
{{- define "apus.quantity" -}}
{{- $text := include "apus.text" (last .) }}
{{- if not (regexMatch `^\+?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,2}|[numkMGTPE]|[KMGTPE]i)?$` $text) }}
{{- fail (printf "%s is %s, which is not a quantity of Kubernetes; write a number with a unit such as Gi, G, Mi or m" (first .) $text) }}
{{- end }}
{{- $unit := regexFind "[A-Za-z]*$" $text }}
{{- $factors := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
{{- mulf (trimSuffix $unit $text) (get $factors $unit) }}
{{- end }}

{{- if not (regexMatch "^[a-z][a-z0-9-]*$" .Release.Name) }}
{{- fail "the release name becomes the name of a Service, so it must begin with a letter and have no dot" }}
{{- end }}
{{- if regexMatch (printf `^%s-(nodes|console|external(-\d+)?)$` .Release.Name) (include "apus.service" .) }}
{{- fail "serviceName is the name of another Service of the chart; choose a different one" }}
{{- end }}
{{- if regexMatch `:[^/]*$|@|://|\s` (.Values.image.repository | default "") }}
{{- fail "image.repository must look like registry.example.com/apus; put a tag into image.tag, and a digest into image.digest" }}
{{- end }}

{{- if regexMatch `^v?0\.[123]($|[^0-9])` (toString .Values.image.tag) }}
{{- fail "this chart needs Apus 0.4.0 or later; raise image.tag, and see docs/start/upgrading.md if the cluster runs an older release" }}
{{- end }}

{{- /* Without keeper.image, the guard would be that of 0.4.0, which compares no versions. */}}
{{- if and (include "apus.hasOpenImage" .) (not (.Values.keeper).image) }}
{{- with dig "data" "version" "" (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-state" .Release.Name)) }}
{{- if ne . "0.4" }}
{{- fail (printf "all nodes have run Apus %s, so an earlier release cannot read their data; keep the present image" .) }}
{{- end }}
{{- end }}
{{- end }}

{{- if and (include "apus.secretArguments" . | fromJsonArray) (not (include "apus.guardMakesSecrets" .)) }}
{{- fail "only the keeper of Apus 0.5.0 or later generates passwords; set sasl.secretName, or sasl.generate to false for a cluster without logins" }}
{{- end }}

{{- $hasMonitor := or ((.Values.metrics).serviceMonitor).enabled ((.Values.metrics).kafkaExporter).enabled }}
{{- if and $hasMonitor (include "apus.hidesNames" .) (not (include "apus.metricsSecret" .)) (not (include "apus.hasOpenImage" .)) }}
{{- fail "the monitors need a token, which only the keeper generates; name a Secret with the key token in metrics.secretName" }}
{{- end }}

{{- $workers := include "apus.connectClusters" . | fromJsonArray }}
{{- $groups := pick .Values "controllers" "brokers" "keeper" "apply" }}
{{- range $workers }}
{{- $_ := set $groups (print "connect." .id) . }}
{{- end }}
{{- range $name, $group := $groups }}
{{- $group = $group | default dict }}
{{- with $group.storage }}
{{- if lt (include "apus.quantity" (list (print $name ".storage.size") .size) | float64) 1.0 }}
{{- fail (printf "%s.storage.size is less than a byte; write a size such as 100Gi" $name) }}
{{- end }}
{{- end }}
{{- $limits := dict }}
{{- range $kind, $quantities := include "apus.resources" $group.resources | fromJson }}
{{- range $resource, $quantity := $quantities }}
{{- $path := printf "%s.resources.%s.%s" $name $kind $resource }}
{{- $amount := include "apus.quantity" (list $path $quantity) | float64 }}
{{- if eq $kind "limits" }}
{{- $_ := set $limits $resource $amount }}
{{- else if and (hasKey $limits $resource) (gt $amount (get $limits $resource)) }}
{{- fail (printf "%s is %s, which is above its limit; lower the request, or raise the limit" $path $quantity) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range .Values.tolerations }}
{{- if eq (toString .operator) "Exists" | ternary (.value | default "") (not .key) }}
{{- fail "a toleration needs either the operator Exists and no value, or a key" }}
{{- end }}
{{- if and (not (kindIs "invalid" .tolerationSeconds)) (ne (toString .effect) "NoExecute") }}
{{- fail "a toleration with tolerationSeconds needs the effect NoExecute" }}
{{- end }}
{{- end }}

{{- range $name := list "commonLabels" "podLabels" }}
{{- range list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" "apus/zone" }}
{{- if hasKey (get $.Values $name | default dict) . }}
{{- fail (printf "%s has %s, by which the chart selects its pods; remove it" $name .) }}
{{- end }}
{{- end }}
{{- end }}

{{- range list "tls issuerRef secretName" "tls caSecretName secretName" "serviceAccount annotations create"
  "signOn issuer clientId" "signOn clientId issuer" "signOn secretName issuer" "signOn redirectUrls issuer" }}
{{- $words := split " " . }}
{{- $group := get $.Values $words._0 | default dict }}
{{- if and (get $group $words._1) (not (get $group $words._2)) }}
{{- fail (printf "%s.%s has no effect alone; also set %[1]s.%[3]s" $words._0 $words._1 $words._2) }}
{{- end }}
{{- end }}
{{- if get (.Values.controllers.config | default dict) "apus.management.listeners" }}
{{- fail "only brokers serve the console; remove apus.management.listeners from controllers.config, and set console.enabled" }}
{{- end }}

{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (print .Release.Name "-controller") }}
{{- if and (dig "status" "readyReplicas" 0 $live) (not .Values.allowDowntime) }}
{{- range (first $live.spec.template.spec.containers).env }}
{{- if eq .name "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP" }}
{{- $before := include "apus.protocolIn" (list .value "CONTROLLER") }}
{{- $after := include "apus.protocol" (list $ "CONTROLLER") }}
{{- if ne $before $after }}
{{- fail (printf "nodes with %s cannot reach the running nodes with %s; set allowDowntime for this upgrade, and then delete the pods of all nodes together" $after $before) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
