{{- if include "apus.hasKeeper" . }}
{{- $tool := dict "root" . "name" "test" }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-test
  labels: {{ include "apus.toolPodLabels" $tool }}
  annotations: {{ include "apus.strings" (list .Values.toolAnnotations (dict "helm.sh/hook" "test")) }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "apus.podSettings" . | nindent 2 }}
  containers:
    - name: test
      {{- include "apus.toolContainer" $tool | nindent 6 }}
      args:
        - kubernetes
        - test
        - --command-config
        - /etc/apus/client/client.properties
        - --bootstrap-server
        - {{ include "apus.bootstrap" . }}
      volumeMounts: {{ include "apus.clientMounts" . }}
  volumes: {{ include "apus.clientVolumes" . }}
{{- end }}
