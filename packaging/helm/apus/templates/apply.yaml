{{- $apply := .Values.apply | default dict }}
{{- $arguments := $apply.args | default list }}
{{- if or .Values.resources (has "--prune-all" $arguments) }}
{{- $text := .Values.resources | default list | toYaml }}
{{- if gt (len $text) 1000000 }}
{{- fail "resources exceeds the size of a ConfigMap; keep them in files, and run 'apus apply' yourself" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ include "apus.metadata" (list . "resources" dict) }}
data:
  resources.yaml: {{ print $text "\n" | toJson }}
---
# It does not run after a rollback, where --prune would delete the newer topics.
apiVersion: batch/v1
kind: Job
{{ include "apus.metadata" (list . "apply" (dict "annotations" (dict "helm.sh/hook" "post-install,post-upgrade"))) }}
spec:
  backoffLimit: {{ .Release.IsInstall | ternary 6 2 }}
  template:
    metadata:
      labels: {{ include "apus.podLabels" (list . (dict "app.kubernetes.io/name" "apus-tools"
        "app.kubernetes.io/instance" .Release.Name "app.kubernetes.io/component" "apply")) }}
    spec:
      {{- include "apus.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      {{- if .Release.IsInstall }}
      # Topics that are created while the first brokers start would lack replicas or zones.
      initContainers:
        {{- range $zone := .Values.zones }}
        {{- range untilStep (int .firstId) (int (add .firstId (min 3 .replicas))) 1 }}
        - name: broker-{{ . }}
          {{- include "apus.containerSettings" $ | nindent 10 }}
          args: [health, --ready, "{{ $.Release.Name }}-broker-{{ $zone.name }}-{{ . }}.{{ include "apus.domain" $ }}:9404"]
          resources: {{ include "apus.resources" $apply.resources }}
        {{- end }}
        {{- end }}
      {{- end }}
      containers:
        - name: apply
          {{- include "apus.containerSettings" . | nindent 10 }}
          args: {{ concat (list "apply" "/etc/apus/resources.yaml" "--set" "helm" "--bootstrap-server" (include "apus.bootstrap" .)
            "--command-config" "/etc/apus/client/client.properties") $arguments | toJson }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ include "apus.resources" $apply.resources }}
          volumeMounts:
            {{- range include "apus.clientMounts" . | fromJsonArray }}
            - {{ toJson . }}
            {{- end }}
            # The folder .secrets must be beside the file.
            - {name: resources, mountPath: /etc/apus/resources.yaml, subPath: resources.yaml, readOnly: true}
            {{- range $index, $name := $apply.secrets }}
            - {name: secret-{{ $index }}, mountPath: /etc/apus/.secrets/{{ $name }}, readOnly: true}
            {{- end }}
      volumes:
        {{- range include "apus.clientVolumes" . | fromJsonArray }}
        - {{ toJson . }}
        {{- end }}
        - {name: resources, configMap: {name: {{ .Release.Name }}-resources}}
        {{- range $index, $name := $apply.secrets }}
        - {name: secret-{{ $index }}, secret: {secretName: {{ quote $name }}, defaultMode: 288}}
        {{- end }}
{{- end }}
