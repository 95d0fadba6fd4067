{{/* The StatefulSet of the controllers, or of the brokers of a zone. The argument has root, role and, for brokers, zone. */}}
{{- define "apus.statefulSet" -}}
{{- $values := .root.Values }}
{{- $group := .zone | empty | ternary $values.controllers $values.brokers }}
{{- $name := printf "%s-%s" .root.Release.Name .role }}
{{- $labels := include "apus.labels" .root | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/component" .role }}
{{- $peers := deepCopy $labels }}
{{- with .zone }}
{{- $name = printf "%s-%s" $name .name }}
{{- $_ := set $labels "apus/zone" .name }}
{{- end }}
{{- $volumes := include "apus.nodeVolumes" . }}
{{- $annotations := dict }}
{{- if and .zone ($values.external).type }}
{{- $_ := set $annotations "apus/addresses" (include "apus.addressesDigest" .root) }}
{{- end }}
{{- if gt (len $name) 52 }}
{{- fail (printf "Kubernetes cannot create the pods of %s, which has more than 52 characters; use a shorter release name" $name) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "apus.strings" (list $values.commonLabels $labels) }}
  annotations: {apus/values: {{ include "apus.valuesDigest" .root | quote }}}
spec:
  serviceName: {{ .root.Release.Name }}-nodes
  # No pod becomes ready before a majority of the controllers runs.
  podManagementPolicy: Parallel
  # Rolling updates ignore disruption budgets. They would stop all zones at once, and a controller while another one is down.
  updateStrategy: {type: OnDelete}
  {{- with .zone }}
  replicas: {{ int .replicas }}
  ordinals: {start: {{ int .firstId }}}
  {{- else }}
  replicas: {{ int $group.replicas }}
  {{- end }}
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ include "apus.podLabels" (list .root $labels) }}
      annotations: {{ include "apus.strings" (list $values.podAnnotations $annotations) }}
    spec:
      {{- include "apus.podSettings" .root | nindent 6 }}
      {{- with include "apus.serviceAccount" .root }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 180
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {{ toJson $peers }}}
        {{- if and .zone $values.zoneLabel }}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - {key: {{ quote $values.zoneLabel }}, operator: In, values: [{{ include "apus.text" (kindIs "invalid" .zone.labelValue | ternary .zone.name .zone.labelValue) | quote }}]}
        {{- end }}
      {{- if and (not .zone) $values.zoneLabel }}
      topologySpreadConstraints:
        - topologyKey: {{ quote $values.zoneLabel }}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {{ toJson $peers }}}
      {{- end }}
      containers:
        - name: apus
          {{- include "apus.containerSettings" .root | nindent 10 }}
          terminationMessagePolicy: FallbackToLogsOnError
          args: [server, --from-environment]
          env:
            {{- include "apus.environment" . | nindent 12 }}
          {{- with $values.environmentSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            {{- if .zone }}
            - {name: clients, containerPort: 9092}
            - {name: internal, containerPort: 9094}
            {{- if ($values.external).type }}
            - {name: external, containerPort: 9095}
            {{- end }}
            {{- if ($values.console).enabled }}
            - {name: console, containerPort: 8080}
            {{- end }}
            {{- else }}
            - {name: controller, containerPort: 9093}
            {{- end }}
            - {name: http, containerPort: 9404}
          # A restart does not help a node that recovers its logs or waits for the quorum, so only the port is checked.
          startupProbe:
            tcpSocket: {port: http}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            tcpSocket: {port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {port: http, path: /ready}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ include "apus.resources" $group.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            {{- range include "apus.mounts" $volumes | fromJsonArray }}
            - {{ toJson . }}
            {{- end }}
      {{- with fromJsonArray $volumes }}
      volumes: {{ toJson . }}
      {{- end }}
  # Kubernetes refuses any change here, so it has nothing that depends on the version of the chart.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $group.storage.className }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ include "apus.text" $group.storage.size | quote }}}
{{- end }}
