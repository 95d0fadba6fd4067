{{- /* "true" if other pods may reach the console. Otherwise it listens on loopback, for kubectl port-forward. */}}
{{- define "apus.sharesConsole" -}}
{{- with .Values.console }}
{{- if and .enabled (or .allowInsecure (eq (include "apus.protocol" (list $ "CLIENTS")) "SASL_SSL")) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "apus.setConsole" -}}
{{- $console := .root.Values.console | default dict }}
{{- if include "apus.sharesConsole" .root }}
{{- $hosts := include "apus.serviceHosts" (list .root (print .root.Release.Name "-console")) }}
{{- $_ := set .configs "apus.management.listeners" "CLIENTS://:8080" }}
{{- $_ := set .configs "apus.management.hosts" (list $hosts ($console.ingress).host | compact | join ",") }}
{{- $_ := set .configs "apus.management.allow.insecure" ($console.allowInsecure | default false) }}
{{- else if $console.enabled }}
{{- $_ := set .configs "apus.management.listeners" "CLIENTS://127.0.0.1:8080" }}
{{- end }}
{{- end }}

{{- define "apus.setSignOn" -}}
{{- $values := .root.Values }}
{{- if and ($values.signOn).issuer $values.signOn.clientId }}
{{- $protocol := include "apus.protocol" (list .root "CLIENTS") }}
{{- if not (and ($values.console).enabled (hasPrefix "SASL" $protocol)) }}
{{- fail "signOn needs the console and logins; set console.enabled and sasl.secretName" }}
{{- end }}
{{- $_ := set .configs "apus.oidc.issuer" (replace "$" "$$" $values.signOn.issuer) }}
{{- $_ := set .configs "apus.oidc.client.id" (replace "$" "$$" $values.signOn.clientId) }}
{{- if .zone }}
{{- $url := print (hasSuffix "SSL" $protocol | ternary "https" "http") "://localhost:8080/" }}
{{- with ($values.console.ingress).host }}
{{- $url = printf "https://%s/" . }}
{{- end }}
{{- $_ := set .configs "apus.oidc.redirect.urls" ($values.signOn.redirectUrls | default (list $url) | join "," | replace "$" "$$") }}
{{- end }}
{{- end }}
{{- end }}

{{- $ingress := (.Values.console).ingress | default dict }}
{{- if and (.Values.console).enabled (hasKey (include "apus.ownConfigs" (dict "root" . "role" "broker") | fromJson) "apus.management.listeners") }}
{{- fail "console.enabled sets apus.management.listeners; remove one of the two" }}
{{- end }}
{{- if include "apus.sharesConsole" . }}
{{- $scheme := include "apus.protocol" (list . "CLIENTS") | hasSuffix "SSL" | ternary "https" "http" }}
apiVersion: v1
kind: Service
{{ include "apus.metadata" (list . "console" dict) }}
spec:
  # A login is valid on one broker only.
  sessionAffinity: ClientIP
  # No broker is ready without a quorum, and the console then shows why.
  publishNotReadyAddresses: true
  selector:
    {{- include "apus.labels" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - {name: {{ $scheme }}-console, port: 8080, targetPort: console, appProtocol: {{ $scheme }}}
{{- if $ingress.host }}
{{- $nginx := dict "nginx.ingress.kubernetes.io/backend-protocol" (upper $scheme) "nginx.ingress.kubernetes.io/upstream-hash-by" "$remote_addr" }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "apus.metadata" (list . "console" (dict "annotations" (include "apus.strings" (list $nginx $ingress.annotations) | fromJson))) }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if or $ingress.tlsSecretName (eq $scheme "https") }}
  tls:
    - hosts: [{{ quote $ingress.host }}]
      {{- with $ingress.tlsSecretName }}
      secretName: {{ quote . }}
      {{- end }}
  {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ .Release.Name }}-console, port: {number: 8080}}}
{{- end }}
{{- else if and (.Values.console).enabled $ingress.host }}
{{- fail "console.ingress would expose the cluster without TLS or without logins; set tls.secretName and sasl.secretName, or console.allowInsecure" }}
{{- end }}
