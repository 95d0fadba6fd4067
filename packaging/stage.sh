#!/usr/bin/env bash
# stage.sh PROGRAM DIR PREFIX: creates in DIR the files of an installation that will be at PREFIX. `make install`, the
# package, the bundle and the image begin with this. The fault libraries must be beside PROGRAM.
set -euo pipefail
umask 022
fail() { echo "stage: $*" >&2; exit 1; }

[ $# -eq 3 ] || fail "usage: stage.sh PROGRAM DIR PREFIX"
[[ -f $1 && -x $1 ]] || fail "$1 is not a program; build it with 'make release'"
program=$(realpath "$1") target=$(realpath -m "$2") prefix=$3
CDPATH='' cd "$(dirname "$0")/.."

install -D "$program" "$target/bin/apus"
for name in source-address fault-disk fault-clock; do
    library=$(dirname "$program")/libapus-$name.so
    [ -f "$library" ] || fail "$library does not exist; build it with 'make release'"
    install -D -m 644 -s -t "$target/lib/apus" "$library"
done

mkdir -p "$target"/share/{apus,doc/apus,bash-completion/completions,zsh/site-functions}
cp -R --parents chaos cluster-configs scripts/kafka "$target/share/apus"
cp packaging/systemd/server.properties "$target/share/apus"
cp -R README.md CHANGELOG.md LICENSE docs "$target/share/doc/apus"
cp packaging/swift-notice.txt "$target/share/doc/apus/LICENSE.swift"
# The license of RE2 requires its notice in a program that contains it.
notice=/usr/share/doc/libre2-dev/copyright
[ ! -f $notice ] || cp $notice "$target/share/doc/apus/LICENSE.re2"

"$program" manual "$target/share/man/man1"
"$program" completion bash >"$target/share/bash-completion/completions/apus"
"$program" completion zsh >"$target/share/zsh/site-functions/_apus"

install -D -m 644 packaging/systemd/apus.sysusers "$target/lib/sysusers.d/apus.conf"
mkdir -p "$target/lib/systemd/system"
unit=$(<packaging/systemd/apus.service)
echo "${unit//\/usr\/bin\/apus/"$prefix/bin/apus"}" >"$target/lib/systemd/system/apus.service"

# The modes must not depend on the umask of the checkout.
chmod -R u=rwX,go=rX "$target"
