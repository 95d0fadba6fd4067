{{- /* Compares these values with the running cluster. identity.yaml cannot do that in a rollback, or under Argo CD. */}}
{{- if include "apus.hasKeeper" . }}
{{- $policy := dict "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $early := dict "helm.sh/hook" "pre-install,pre-upgrade,pre-rollback" "helm.sh/hook-weight" "-1" }}
{{ include "apus.toolAccount" (dict "root" . "name" "guard" "annotations" (merge $early $policy)) }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ .Release.Name }}-state], verbs: [delete]}
{{- $secrets := include "apus.secretArguments" . | fromJsonArray }}
{{- if $secrets }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
{{- end }}
{{- range $name, $events := dict "guard" "pre-install,pre-upgrade" "guard-back" "pre-rollback" }}
{{- $hook := dict "helm.sh/hook" $events "helm.sh/hook-output-log-policy" "hook-failed" }}
{{- $tool := dict "root" $ "name" $name "annotations" (merge $hook $policy) }}
---
apiVersion: batch/v1
kind: Job
{{ include "apus.toolMetadata" $tool }}
spec:
  backoffLimit: 0
  # Argo CD would wait forever for an image that does not exist.
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ include "apus.toolPodLabels" $tool }}
      annotations: {{ include "apus.strings" (list $.Values.toolAnnotations) }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $.Release.Name }}-guard
      {{- include "apus.podSettings" $ | nindent 6 }}
      containers:
        - name: guard
          {{- include "apus.toolContainer" $tool | nindent 10 }}
          args:
            - kubernetes
            - guard
            - --release={{ $.Release.Name }}
            - --cluster-id={{ $.Values.clusterId }}
            - --controllers={{ int $.Values.controllers.replicas }}
            {{- range include "apus.brokerPods" $ | fromJsonArray }}
            - --broker={{ . }}
            {{- end }}
            {{- range $secrets }}
            - {{ . }}
            {{- end }}
            {{- /* allowDowntime of an old revision was meant for another change. */}}
            {{- if or (eq $events "pre-rollback") (not $.Values.allowDowntime) }}
            - --protocol={{ include "apus.protocol" (list $ "CONTROLLER") | default "PLAINTEXT" }}
            {{- else if and $secrets ($.Values.sasl).generate }}
            - --close
            {{- end }}
            {{- /* The list of an old revision says nothing about the brokers of today. */}}
            {{- if eq $events "pre-rollback" }}
            - --rollback
            {{- else }}
            {{- range $.Values.decommissioned }}
            - --decommissioned={{ int . }}
            {{- end }}
            {{- end }}
{{- end }}
{{- end }}
