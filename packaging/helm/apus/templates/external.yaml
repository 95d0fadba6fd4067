{{- define "apus.isAddress" -}}
{{ if regexMatch "^[0-9.]+$|:" . }}true{{ end }}
{{- end }}

{{- /* The host, port and annotations for each broker id and for "bootstrap", as JSON. */}}
{{- define "apus.addresses" -}}
{{- $all := dict }}
{{- $external := .Values.external | default dict }}
{{- if $external.type }}
{{- $port := $external.port | default (get (dict "LoadBalancer" 9095 "NodePort" 30000 "TLSRoute" 443) $external.type) }}
{{- range $id := append (include "apus.brokerIds" . | splitList " " | compact) "bootstrap" }}
{{- $own := get ($external.overrides | default dict) $id | default dict }}
{{- $_ := set $all $id (dict
  "host" (or $own.host $external.host "" | replace "{id}" $id)
  "port" ($own.port | default (add $port (eq $external.type "NodePort" | ternary (atoi $id) 0)))
  "annotations" (include "apus.strings" (list $external.annotations $own.annotations) | replace "{id}" $id | fromJson)) }}
{{- end }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- /* A broker reads its address when it starts. This changes with the addresses, but not with the number of brokers. */}}
{{- define "apus.addressesDigest" -}}
{{- with .Values.external }}
{{- $parts := list .type (.host | default "") .port }}
{{- range $id, $own := .overrides }}
{{- if or ($own).host ($own).port }}
{{- $parts = append $parts (list $id $own.host $own.port) }}
{{- end }}
{{- end }}
{{- toJson $parts | sha256sum }}
{{- end }}
{{- end }}

{{- /* The pods of a StatefulSet share their variables, so each looks up its address in a ConfigMap. */}}
{{- define "apus.setExternal" -}}
{{- with include "apus.addresses" .root | fromJson }}
{{- $address := print (empty .bootstrap.host | ternary "[$(HOST_IP)]" "") "${chart:/etc/apus/external:$(KAFKA_NODE_ID)}" }}
{{- $_ := set $.configs "listeners" (print $.configs.listeners ",EXTERNAL://:9095") }}
{{- $_ := set $.configs "advertised.listeners" (print (get $.configs "advertised.listeners") ",EXTERNAL://" $address) }}
{{- end }}
{{- end }}

{{- with $addresses := include "apus.addresses" . | fromJson }}
{{- $external := $.Values.external }}
{{- $type := $external.type }}
{{- $protocol := include "apus.protocol" (list $ "EXTERNAL") | required "add EXTERNAL to listener.security.protocol.map in config" }}
{{- if and (eq $type "TLSRoute") (not (and (hasSuffix "SSL" $protocol) $external.parentRefs)) }}
{{- fail "a TLSRoute needs TLS and a Gateway; set tls.secretName and external.parentRefs" }}
{{- end }}
{{- if and (ne $protocol "SASL_SSL") (not $external.allowInsecure) }}
{{- fail "external would expose the cluster without TLS or without logins; set tls.secretName and sasl.secretName, or external.allowInsecure" }}
{{- end }}
{{- $advertised := dict }}
{{- $owners := dict }}
{{- range $id, $address := $addresses }}
{{- $port := int .port }}
{{- if or (and (not .host) (ne $type "NodePort")) (ne (empty .host) (empty $addresses.bootstrap.host)) }}
{{- fail "each broker and the bootstrap Service need a host; set external.host, such as kafka-{id}.example.com" }}
{{- end }}
{{- if and (eq $type "TLSRoute") (include "apus.isAddress" .host) }}
{{- fail (printf "a TLSRoute cannot match the IP address %s; use a host name" .host) }}
{{- end }}
{{- $place := get (dict "NodePort" (print "port " $port) "TLSRoute" .host "LoadBalancer" (print .host ":" $port)) $type }}
{{- with get $owners $place }}
{{- fail (printf "%s and %s would share %s; put {id} into external.host, or correct external.overrides" . $id $place) }}
{{- end }}
{{- $_ := set $owners $place $id }}
{{- /* A first port outside the usual range means that the API server has another range. */}}
{{- $first := int $addresses.bootstrap.port }}
{{- if or (gt $port 65535) (and (eq $type "NodePort") (ge $first 30000) (le $first 32767) (or (lt $port 30000) (gt $port 32767))) }}
{{- fail (printf "the port %d of broker %s is outside the range of node ports; set external.overrides.%[2]s.port" $port $id) }}
{{- end }}
{{- $_ := set $advertised $id (printf (contains ":" .host | ternary "[%s]:%d" "%s:%d") .host $port) }}
{{- $name := eq $id "bootstrap" | ternary "external" (print "external-" $id) }}
{{- $dns := dict }}
{{- if and (eq $type "LoadBalancer") (not (include "apus.isAddress" .host)) }}
{{- $_ := set $dns "external-dns.alpha.kubernetes.io/hostname" .host }}
{{- end }}
---
apiVersion: v1
kind: Service
{{ include "apus.metadata" (list $ $name (dict "annotations" (mergeOverwrite $dns .annotations))) }}
spec:
  type: {{ eq $type "TLSRoute" | ternary "ClusterIP" $type }}
  {{- if eq $type "LoadBalancer" }}
  {{- range $key := list "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $external $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- else if $external.loadBalancerSourceRanges }}
  {{- fail "external.loadBalancerSourceRanges restricts only the type LoadBalancer; remove it" }}
  {{- end }}
  # A broker can lead partitions while it is not ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "apus.labels" $ | nindent 4 }}
    app.kubernetes.io/component: broker
    {{- if ne $id "bootstrap" }}
    apps.kubernetes.io/pod-index: {{ quote $id }}
    {{- end }}
  ports:
    - {name: external, port: {{ $port }}, targetPort: external{{ if eq $type "NodePort" }}, nodePort: {{ $port }}{{ end }}}
{{- if eq $type "TLSRoute" }}
---
apiVersion: gateway.networking.k8s.io/{{ $.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/TLSRoute" | ternary "v1" "v1alpha2" }}
kind: TLSRoute
{{ include "apus.metadata" (list $ $name dict) }}
spec:
  parentRefs: {{ toJson $external.parentRefs }}
  hostnames: [{{ quote .host }}]
  rules:
    - backendRefs: [{name: {{ $.Release.Name }}-{{ $name }}, port: {{ $port }}}]
{{- end }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
{{ include "apus.metadata" (list $ "external" dict) }}
data: {{ toJson $advertised }}
{{- end }}
