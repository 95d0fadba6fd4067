{{- define "apus.protocolMap" -}}
{{- $protocol := print (include "apus.loginSecret" . | empty | ternary "" "SASL_") (empty (.Values.tls).secretName | ternary "PLAINTEXT" "SSL") -}}
CLIENTS:{{ $protocol }},INTERNAL:{{ $protocol }},CONTROLLER:{{ $protocol }}{{ if (.Values.external).type }},EXTERNAL:{{ $protocol }}{{ end }}
{{- end }}

{{- /* The protocol of a listener, which `config` may have changed. The argument lists the root and the listener. */}}
{{- define "apus.protocol" -}}
{{- $own := include "apus.ownConfigs" (dict "root" (first .) "role" "broker") | fromJson }}
{{- $map := get $own "listener.security.protocol.map" | default (include "apus.protocolMap" (first .)) }}
{{- include "apus.protocolIn" (list $map (last .)) }}
{{- end }}

{{- define "apus.protocolIn" -}}
{{ first . | nospace | upper | regexFind (printf `\b%s:\w+` (last .)) | splitList ":" | last }}
{{- end }}

{{- define "apus.setSecurity" -}}
{{- $values := .root.Values }}
{{- if ($values.tls).secretName }}
{{- /* A certificate loses a name when a broker is removed. A node that refused it would run until its own expires. */}}
{{- $_ := merge .configs (dict
  "ssl.keystore.type" "PEM"
  "ssl.keystore.key" "${chart:/etc/apus/tls:tls.key}"
  "ssl.keystore.certificate.chain" "${chart:/etc/apus/tls:tls.crt}"
  "ssl.truststore.type" "PEM"
  "ssl.truststore.location" "/etc/apus/ca/ca.crt"
  "ssl.allow.dn.changes" true
  "ssl.allow.san.changes" true) }}
{{- end }}
{{- if include "apus.loginSecret" .root }}
{{- /* SCRAM credentials are in the metadata log. With PLAIN, nodes and admin can log in before that log exists. */}}
{{- $users := ($values.sasl).nodeUsers | default (list "node") }}
{{- $module := "org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"${chart:/etc/apus/sasl:admin}\"" }}
{{- $login := printf `%s username="%s" password="${chart:/etc/apus/sasl:%[2]s}"` $module (first $users) }}
{{- range $users }}
{{- $login = printf `%s user_%s="${chart:/etc/apus/sasl:%[2]s}"` $login . }}
{{- end }}
{{- $_ := merge .configs (dict
  "sasl.enabled.mechanisms" "PLAIN"
  "sasl.mechanism.inter.broker.protocol" "PLAIN"
  "sasl.mechanism.controller.protocol" "PLAIN"
  "listener.name.controller.plain.sasl.jaas.config" (print $login ";")
  "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
  "super.users" (print "User:admin;User:" (join ";User:" $users))) }}
{{- if .zone }}
{{- $_ := set .configs "listener.name.internal.plain.sasl.jaas.config" (print $login ";") }}
{{- range list "clients" (and ($values.external).type "external") | compact }}
{{- $_ := set $.configs (printf "listener.name.%s.sasl.enabled.mechanisms" .) "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN" }}
{{- $_ := set $.configs (printf "listener.name.%s.plain.sasl.jaas.config" .) (print $module ";") }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- $protocol := include "apus.protocol" (list . "CLIENTS") }}
apiVersion: v1
kind: ConfigMap
{{ include "apus.metadata" (list . "client" dict) }}
data:
  client.properties: |
    bootstrap.servers={{ include "apus.bootstrap" . }}
    security.protocol={{ $protocol }}
    {{- if and (.Values.tls).secretName (hasSuffix "SSL" $protocol) }}
    ssl.truststore.type=PEM
    ssl.truststore.location=/etc/apus/ca/ca.crt
    {{- end }}
    {{- if and (include "apus.loginSecret" .) (hasPrefix "SASL" $protocol) }}
    config.providers=chart
    config.providers.chart.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    sasl.mechanism=PLAIN
    sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
      username="admin" password="${chart:/etc/apus/admin:admin}";
    {{- end }}
{{- with (.Values.tls).issuerRef }}
{{- $names := list (print "*." (include "apus.domain" $)) "localhost" }}
{{- range list (include "apus.service" $) (print $.Release.Name "-console") }}
{{- $names = concat $names (include "apus.serviceHosts" (list $ .) | splitList ",") }}
{{- end }}
{{- $addresses := list }}
{{- range include "apus.addresses" $ | fromJson }}
{{- if include "apus.isAddress" .host }}
{{- $addresses = append $addresses .host }}
{{- else }}
{{- $names = append $names (required "a certificate cannot name the addresses of all Kubernetes nodes; set external.host" .host) }}
{{- end }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "apus.metadata" (list $ "nodes" dict) }}
spec:
  secretName: {{ quote $.Values.tls.secretName }}
  issuerRef: {{ toJson . }}
  commonName: {{ quote $.Release.Name }}
  dnsNames: {{ uniq $names | toJson }}
  {{- with $addresses }}
  ipAddresses: {{ uniq . | toJson }}
  {{- end }}
  usages: [digital signature, key encipherment, server auth, client auth]
  privateKey: {encoding: PKCS8, rotationPolicy: Always}
{{- end }}
