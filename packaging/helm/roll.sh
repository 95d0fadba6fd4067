#!/usr/bin/env bash
# roll.sh RELEASE [OPTION...]: restarts the nodes of a release that do not have its current values, one at a time and
# each only when all are ready. The options, such as --namespace, are passed to kubectl. Run it again after an interruption.
set -euo pipefail
[ $# -ge 1 ] || { echo "usage: roll.sh RELEASE [OPTION...]" >&2; exit 2; }
release=$1
kubectl=(kubectl "${@:2}")
labels="app.kubernetes.io/name=apus,app.kubernetes.io/instance=$release,app.kubernetes.io/component in (controller,broker)"

# Prints a template as one line for each StatefulSet of some roles. Argo CD may have overwritten their instance label.
each_set() {
    "${kubectl[@]}" get statefulsets -l "app.kubernetes.io/name=apus,app.kubernetes.io/component in ($1)" \
        -o go-template='{{range .items}}{{if eq .spec.serviceName "'"$release"'-nodes"}}'"$2"'{{"\n"}}{{end}}{{end}}'
}

# One line for each StatefulSet of a role: name, first id, replicas, current revision.
sets() {
    each_set "$1" '{{.metadata.name}} {{or .spec.ordinals.start 0}} {{.spec.replicas}} {{.status.updateRevision}}'
}

# Whether Kubernetes has seen the current values, and every pod that they call for runs and is ready.
is_settled() {
    local states wanted=0 ready generation observed replicas
    states=$(each_set controller,broker '{{.metadata.generation}} {{or .status.observedGeneration 0}} {{.spec.replicas}}') || exit 1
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

# A release of an earlier chart has rolling updates, under which a deleted pod would return with its old values.
rolling=$(each_set controller,broker '{{if eq .spec.updateStrategy.type "RollingUpdate"}}{{.metadata.name}}{{end}}')
for name in $rolling; do
    "${kubectl[@]}" patch statefulset "$name" --patch '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}' >&2
done

# A digest of environmentSecret in the pod template gives a new revision when the content changes. The keeper computes the same.
secrets=$(each_set controller,broker \
    '{{.metadata.name}} {{with (index .spec.template.spec.containers 0).envFrom}}{{or (index . 0).secretRef.name ""}}{{end}}')
sha256=(sha256sum)
command -v sha256sum >/dev/null || sha256=(shasum -a 256)
may() { [[ $("${kubectl[@]}" auth can-i "$@") != no* ]]; }
result="all nodes have the current values"
while read -r name secret; do
    [ -n "$secret" ] || continue
    if ! may get "secrets/$secret" || ! may patch "statefulsets/$name"; then
        result="the roll has ended, but nodes may lack changes of the Secret $secret; that takes the permissions to read it and to patch StatefulSets"
        continue
    fi
    stamp=$("${kubectl[@]}" get secret "$secret" \
        -o go-template="{{.metadata.uid}}{{range \$key, \$value := .data}} {{\$key}}={{\$value}}{{end}}" | "${sha256[@]}")
    "${kubectl[@]}" patch statefulset "$name" \
        --patch '{"spec":{"template":{"metadata":{"annotations":{"apus/environment":"'"${stamp%% *}"'"}}}}}' >/dev/null
done <<<"$secrets"

# The name, namespace, uid and revision of the next pod with old values; nothing if there is none.
outdated() {
    local all pods name first replicas revision id
    all=$(sets controller && sets broker) || exit 1
    pods=$("${kubectl[@]}" get pods -l "$labels" -o go-template='{{range .items}}{{with .metadata}}
        {{- .name}} {{.namespace}} {{.uid}} {{index .labels "controller-revision-hash"}}{{"\n"}}{{end}}{{end}}') || exit 1
    while read -r name first replicas revision; do
        for ((id = first + replicas - 1; id >= first; id--)); do
            if grep "^$name-$id " <<<"$pods" | grep -v " $revision\$"; then return; fi
        done
    done <<<"$all"
}

settle
while true; do
    next=$(outdated)
    # The keeper may have stopped a node since the last check.
    settle
    [ -n "$next" ] || break
    [ "$next" = "$(outdated)" ] || continue
    read -r name namespace uid _ <<<"$next"
    # Unlike a deletion, an eviction is refused if the keeper or a drain has just stopped another node.
    eviction='{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'$name'"},
        "deleteOptions":{"preconditions":{"uid":"'$uid'"}}}'
    if response=$("${kubectl[@]}" create --raw "/api/v1/namespaces/$namespace/pods/$name/eviction" -f - <<<"$eviction" 2>&1); then
        echo "restarting $name"
        settle
    elif [[ $response == *'cannot create resource "pods/eviction"'* ]]; then
        # A deletion ignores the budget, so it is not safe beside the keeper.
        keeper=$("${kubectl[@]}" get pods -o name \
            -l "app.kubernetes.io/name=apus-tools,app.kubernetes.io/instance=$release,app.kubernetes.io/component=keeper")
        if [ -n "$keeper" ]; then
            echo "waiting until the keeper restarts $name"
            sleep 2
        else
            echo "roll: you may not evict pods, so $name is deleted; do not drain a machine during this roll" >&2
            "${kubectl[@]}" delete pod "$name"
        fi
        settle
    else
        echo "roll: $name: $response" >&2
        [[ $response =~ TooManyRequests|Conflict|NotFound ]] || exit 1
        sleep 2
    fi
done
echo "$result"
