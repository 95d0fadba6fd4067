#!/usr/bin/env bash
# roll.sh RELEASE [OPTION...]: restarts the brokers of a release that do not have its current values, one at a time and
# each only when all are ready. The options, such as --namespace, are passed to kubectl. Run it again after an interruption.
set -euo pipefail
[ $# -ge 1 ] || { echo "usage: roll.sh RELEASE [OPTION...]" >&2; exit 2; }
release=$1
kubectl=(kubectl "${@:2}")
labels=app.kubernetes.io/name=apus,app.kubernetes.io/instance=$release

# One line for each StatefulSet of brokers: name, first id, replicas, current revision.
sets() {
    "${kubectl[@]}" get statefulsets -l "$labels,app.kubernetes.io/component=broker" -o go-template='{{range .items}}
        {{- .metadata.name}} {{or .spec.ordinals.start 0}} {{.spec.replicas}} {{.status.updateRevision}}{{"\n"}}{{end}}'
}

# Whether Kubernetes has seen the current values, and every pod that they call for runs and is ready.
is_settled() {
    local states wanted=0 ready generation observed replicas
    states=$("${kubectl[@]}" get statefulsets -l "$labels" -o go-template='{{range .items}}
        {{- .metadata.generation}} {{or .status.observedGeneration 0}} {{.spec.replicas}}{{"\n"}}{{end}}') || exit 1
    [ -n "$states" ] || { echo "roll: the release $release was not found; check --namespace" >&2; exit 1; }
    while read -r generation observed replicas; do
        [ "$generation" = "$observed" ] || return 1
        wanted=$((wanted + replicas))
    done <<<"$states"
    ready=$("${kubectl[@]}" get pods -l "$labels" -o go-template='{{range .items}}{{if not .metadata.deletionTimestamp}}
        {{- range .status.conditions}}{{if and (eq .type "Ready") (eq .status "True")}}x{{end}}{{end}}{{end}}{{end}}') || exit 1
    [ ${#ready} -eq $wanted ]
}

settle() {
    is_settled || echo "waiting until all nodes are ready; delete a pod yourself if it cannot start with its old values"
    until is_settled; do sleep 2; done
}

settle
brokers=$(sets)
while read -r name first replicas revision; do
    for ((id = first; id < first + replicas; id++)); do
        running=$("${kubectl[@]}" get pod "$name-$id" -o jsonpath='{.metadata.labels.controller-revision-hash}')
        [ "$running" != "$revision" ] || continue
        "${kubectl[@]}" delete pod "$name-$id"
        settle
    done
done <<<"$brokers"
echo "all brokers have the current values"
