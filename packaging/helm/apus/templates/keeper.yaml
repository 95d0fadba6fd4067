{{- /* Restarts the nodes that have old values. It is ready when all nodes are ready and current, so --wait waits for them. */}}
{{- if include "apus.hasKeeper" . }}
{{- $tool := dict "root" . "name" "keeper" }}
{{- $sets := list (printf "%s-controller" .Release.Name) }}
{{- range .Values.zones }}
{{- $sets = append $sets (printf "%s-broker-%s" $.Release.Name .name) }}
{{- end }}
{{- $pods := include "apus.brokerPods" . | fromJsonArray }}
{{- range until (int .Values.controllers.replicas) }}
{{- $pods = append $pods (printf "%s-controller-%d" $.Release.Name .) }}
{{- end }}
{{ include "apus.toolAccount" $tool }}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: {{ toJson $sets }}, verbs: [patch]}
  - {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [delete]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create]}
  {{- with .Values.environmentSecret }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote . }}], verbs: [get]}
  {{- end }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "apus.toolMetadata" $tool }}
spec:
  replicas: 1
  # New values replace the pod, so the readiness of the old one never ends a wait.
  strategy: {type: Recreate}
  # The default would report a roll as failed after ten minutes.
  progressDeadlineSeconds: 86400
  revisionHistoryLimit: 0
  selector:
    matchLabels: {{ include "apus.toolLabels" $tool }}
  template:
    metadata:
      labels: {{ include "apus.toolPodLabels" $tool }}
      annotations: {{ include "apus.strings" (list $.Values.toolAnnotations) }}
    spec:
      serviceAccountName: {{ .Release.Name }}-keeper
      {{- include "apus.podSettings" . | nindent 6 }}
      containers:
        - name: keeper
          {{- include "apus.toolContainer" $tool | nindent 10 }}
          args:
            - kubernetes
            - keep
            - --release={{ .Release.Name }}
            - --values={{ include "apus.valuesDigest" . }}
            - --sets={{ len $sets }}
            - --listener
            - ":9404"
          ports:
            - {name: http, containerPort: 9404}
          readinessProbe:
            httpGet: {port: http, path: /ready}
            periodSeconds: 2
            failureThreshold: 1
{{- end }}
