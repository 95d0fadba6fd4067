#!/usr/bin/env bash
# check.sh PROGRAM [OPTION...]: `make test-packaging`. Installs the missing tools, and runs Tests/Packaging with a release
# build. The options are passed to pytest. It needs root for chroots and namespaces.
set -euo pipefail
fail() { echo "check: $*" >&2; exit 1; }

[ $# -ge 1 ] || fail "usage: check.sh PROGRAM [OPTION...]"
[ "$(id -u)" -eq 0 ] || fail "run it as root"
APUS=$(realpath -e "$1")
export APUS
CDPATH='' cd "$(dirname "$0")/.."
scripts/setup.sh --packaging

tools=${KUBERNETES_TOOLS:-$PWD/.local/kubernetes}
if [[ ! -x $tools/bin/kube-apiserver || ! -x $tools/bin/actionlint ]]; then
    command -v micromamba >/dev/null || fail "install micromamba, which installs Helm, Kubernetes, Compose and actionlint"
    micromamba create --yes --quiet --prefix "$tools" --channel conda-forge \
        kubernetes-helm kubernetes-server kubernetes-client etcd docker-compose actionlint
fi
PATH=$PATH:/usr/sbin KUBERNETES_TOOLS=$tools PYTHONPATH=Tests/Compatibility/support .local/venv/bin/python -m pytest -q \
    -p no:cacheprovider -W ignore --timeout 1200 --tb short Tests/Packaging "${@:2}"
