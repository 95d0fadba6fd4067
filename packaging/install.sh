#!/usr/bin/env bash
# install.sh PROGRAM: installs Apus in $DESTDIR$PREFIX, in place of an earlier installation.
# install.sh --remove: removes the files that were installed there. Configurations and data are not among them.
set -euo pipefail
umask 022
fail() { echo "install: $*" >&2; exit 1; }

[ $# -eq 1 ] || fail "usage: install.sh PROGRAM | --remove"
prefix=${PREFIX:-/usr/local}
# Some shells do not expand the tilde in `make install PREFIX=~/.local`.
prefix=$(realpath -ms -- "${prefix/#\~\//$HOME/}")
[[ $prefix =~ ^[[:alnum:]/._+@=~-]+$ ]] ||
    fail "PREFIX is '$prefix'; LD_PRELOAD and the systemd unit need a path of letters, digits and /._+@=~-"
root=${DESTDIR:-}$prefix
list=share/apus/installed-files

# Removes the files named on standard input, and the directories of Apus that become empty.
remove() {
    local file folder
    while IFS= read -r file; do
        rm -f -- "${root:?}/$file"
        folder=$(dirname "$file")
        while [[ $folder/ == */apus/* && -d $root/$folder ]]; do
            rmdir --ignore-fail-on-non-empty -- "$root/$folder"
            folder=$(dirname "$folder")
        done
    done
}

if [ "$1" = --remove ]; then
    [ -f "$root/$list" ] || fail "'make install' has installed nothing in $root; give the same PREFIX and DESTDIR"
    [ -w "$root/bin" ] || fail "cannot write $root/bin; use sudo"
    # The list is removed last, so an interrupted removal can be repeated.
    remove <"$root/$list"
    remove <<<$list
    echo "removed Apus from $root"
    exit
fi

if ! mkdir -p "$root/bin" 2>/dev/null || [ ! -w "$root/bin" ]; then
    fail "cannot write $root/bin; use sudo, or another PREFIX such as ~/.local"
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
"$(dirname "$0")/stage.sh" "$1" "$scratch/tree" "${prefix%/}"
find "$scratch/tree" -type f -printf '%P\n' | sort >"$scratch/files"

[ ! -f "$root/$list" ] || sort "$root/$list" | comm -23 - "$scratch/files" | remove
install -D -m 644 "$scratch/files" "$root/$list"
# Replacing a file instead of writing into it leaves running nodes intact. Existing directories keep their modes.
(cd "$scratch/tree" && find . -type d -printf '%P\0') | (cd "$root" && xargs -0 -I{} mkdir -p -- "./{}")
target=$(realpath "$root")
(cd "$scratch/tree" && xargs -d '\n' cp --parents --remove-destination -t "$target") <"$scratch/files"
echo "installed $root/bin/apus"
