{{- $apply := .Values.apply | default dict }}
{{- $arguments := $apply.args | default list }}
{{- if or .Values.resources (has "--prune-all" $arguments) }}
{{- $text := .Values.resources | default list | toYaml | include "apus.restoreLongMax" }}
{{- if gt (len $text) 1000000 }}
{{- fail "resources exceeds the size of a ConfigMap; keep them in files, and run 'apus apply' yourself" }}
{{- end }}
{{- $configs := include "apus.ownConfigs" (dict "root" . "role" "broker") | fromJson }}
{{- $mayAuthorize := or (include "apus.loginSecret" .) .Values.environmentSecret (get $configs "authorizer.class.name") }}
{{- /* Whether each Secret is optional. Those of KafkaUsers are, because `apus apply` decides whether it needs the password. */}}
{{- $secrets := dict }}
{{- range .Values.resources }}
{{- range .items | default (list .) }}
{{- $isManaged := and (ne (toString .managed | lower) "false")
  (ne (get ((.metadata).annotations | default dict) "strimzi.io/pause-reconciliation" | toString) "true") }}
{{- if and (not $mayAuthorize) $isManaged (or (eq (toString .kind) "ACL") .preset ((.spec).authorization).acls) }}
{{- fail "resources has ACLs, but the brokers have no authorizer; set sasl.secretName, or authorizer.class.name in config" }}
{{- end }}
{{- $login := (.spec).authentication | default dict }}
{{- $password := or .password $login.password dict }}
{{- if or (eq (toString .kind) "Secret") (not (kindIs "map" $password)) }}
{{- fail "resources go into a ConfigMap, so they must not contain a Secret or a password; create the Secret separately, and refer to it" }}
{{- end }}
{{- if and (eq (toString .kind) "KafkaUser") (eq (toString $login.type) "scram-sha-512") }}
{{- with or (($password.valueFrom).secretKeyRef).name (.metadata).name }}
{{- $_ := set $secrets (include "apus.text" .) true }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $apply.secrets }}
{{- $_ := set $secrets . false }}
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
      labels: {{ include "apus.toolPodLabels" (dict "root" . "name" "apply") }}
      annotations: {{ include "apus.strings" (list $.Values.toolAnnotations) }}
    spec:
      {{- include "apus.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      {{- with include "apus.awaitBrokers" . }}
      initContainers:
        {{- nindent 8 . }}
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
            {{- range $index, $name := keys $secrets | sortAlpha }}
            - {name: secret-{{ $index }}, mountPath: {{ print "/etc/apus/.secrets/" $name | quote }}, readOnly: true}
            {{- end }}
      volumes:
        {{- range include "apus.clientVolumes" . | fromJsonArray }}
        - {{ toJson . }}
        {{- end }}
        - {name: resources, configMap: {name: {{ .Release.Name }}-resources}}
        {{- range $index, $name := keys $secrets | sortAlpha }}
        - {name: secret-{{ $index }}, secret: {secretName: {{ quote $name }}, optional: {{ get $secrets $name }}, defaultMode: 288}}
        {{- end }}
{{- end }}
