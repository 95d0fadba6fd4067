{{- $policy := .Values.networkPolicy | default dict }}
{{- if kindIs "bool" $policy.enabled | ternary $policy.enabled (include "apus.isClosed" .) }}
{{- $nodes := dict "matchLabels" (include "apus.labels" . | fromYaml) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "apus.metadata" (list . "nodes" dict) }}
spec:
  podSelector: {{ toJson $nodes }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {{ toJson $nodes }}}]
    - ports: [{protocol: TCP, port: 9092}]
      from: {{ prepend ($policy.clients | default list) (dict "podSelector" dict) | toJson }}
    # Prometheus, ingress controllers and load balancers may be anywhere.
    - ports:
        - {protocol: TCP, port: 9404}
        {{- if include "apus.sharesConsole" . }}
        - {protocol: TCP, port: 8080}
        {{- end }}
        {{- if (.Values.external).type }}
        - {protocol: TCP, port: 9095}
        {{- end }}
{{- else if $policy.clients }}
{{- fail "networkPolicy.clients has no effect alone; also set networkPolicy.enabled" }}
{{- end }}
