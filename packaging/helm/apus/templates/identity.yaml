{{- /* Refuses values that would break the cluster, and records what the next upgrade is compared with. */}}
{{- if not (regexMatch "^[A-Za-z0-9_-]{22}$" .Values.clusterId) }}
{{- fail "set clusterId to the output of 'apus storage random-uuid', and keep it for all upgrades" }}
{{- end }}
{{- if not .Values.image.repository }}
{{- fail "set image.repository to where you have pushed the image of 'make image'" }}
{{- end }}

{{- $brokers := include "apus.brokerIds" . | splitList " " | compact }}
{{- if not $brokers }}
{{- fail "no zone has a broker; raise the replicas of one" }}
{{- end }}
{{- $zoneOf := dict }}
{{- $names := list }}
{{- range $zone := .Values.zones }}
{{- if has .name $names }}
{{- fail (printf "the zone %s is listed twice" .name) }}
{{- end }}
{{- $names = append $names .name }}
{{- range untilStep (int .firstId) (int (add .firstId .replicas)) 1 }}
{{- if or (hasKey $zoneOf (toString .)) (lt . (int $.Values.controllers.replicas)) }}
{{- fail (printf "the node id %d of the zone %s is used twice; give each zone its own range, above the controllers" . $zone.name) }}
{{- end }}
{{- $_ := set $zoneOf (toString .) $zone.name }}
{{- end }}
{{- end }}

{{- $emptied := list }}
{{- range .Values.decommissioned }}
{{- $emptied = append $emptied (toJson .) }}
{{- end }}
{{- $zoneBefore := dict }}

{{- $fixed := dict
  "clusterId" .Values.clusterId
  "clusterDomain" .Values.clusterDomain
  "controllers.replicas" (toJson .Values.controllers.replicas)
  "controllers.storage" (toJson .Values.controllers.storage)
  "brokers.storage" (toJson .Values.brokers.storage) }}
{{- $name := printf "%s-identity" .Release.Name }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $before := .data }}
{{- $zoneBefore = fromJson $before.brokers }}
{{- /* If the API server has rejected the StatefulSets of a role, its storage can still be corrected. */}}
{{- $isFree := dict "brokers.storage" true }}
{{- $_ := set $isFree "controllers.storage" (lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-controller" $.Release.Name) | empty) }}
{{- range values $zoneBefore | uniq }}
{{- if lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-broker-%s" $.Release.Name .) }}
{{- $_ := unset $isFree "brokers.storage" }}
{{- end }}
{{- end }}
{{- range $key, $value := $fixed }}
{{- if and (ne (get $before $key) $value) (not (get $isFree $key)) }}
{{- fail (printf "%s cannot change; set it back to %s" $key (get $before $key)) }}
{{- end }}
{{- end }}
{{- /* A broker in a renamed zone gets a new volume, so that also removes it. */}}
{{- range $id, $zone := $zoneBefore }}
{{- if and (ne (get $zoneOf $id) $zone) (not (has $id $emptied)) }}
{{- fail (printf "these values remove broker %s from %s; run 'apus brokers decommission %s', then add the id to decommissioned" $id $zone $id) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* The entry of a broker that stays or returns would let a later upgrade remove it with its replicas. */}}
{{- range $id := $emptied }}
{{- if and (hasKey $zoneOf $id) (has (get $zoneBefore $id) (list "" (get $zoneOf $id))) }}
{{- fail (printf "decommissioned has %s, but these values run that broker; remove the id from the list, or the broker from its zone" $id) }}
{{- end }}
{{- end }}
{{- if and (not (kindIs "invalid" .Values.controllers.replaced)) (ge (int .Values.controllers.replaced) (int .Values.controllers.replicas)) }}
{{- fail "controllers.replaced is not the id of a controller" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "apus.metadataLabels" . }}
data:
  {{- toYaml $fixed | nindent 2 }}
  brokers: {{ toJson $zoneOf | quote }}
  isClosed: {{ include "apus.isClosed" . | quote }}
  hasRun: {{ include "apus.hasRun" . | quote }}
