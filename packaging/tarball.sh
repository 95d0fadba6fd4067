#!/usr/bin/env bash
# tarball.sh PROGRAM DIR: creates the tarball of a release build in DIR, and prints its path.
# SOURCE_DATE_EPOCH defaults to the time of the last commit.
set -euo pipefail
umask 022
fail() { echo "tarball: $*" >&2; exit 1; }

[ $# -eq 2 ] || fail "usage: tarball.sh PROGRAM DIR"
here=$(realpath "$(dirname "$0")") output=$(realpath -m "$2")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
"$here/bundle.sh" "$1" "$scratch/bundle"
version=$("$scratch/bundle/bin/apus" --version | awk '{ print $2; exit }')
time=${SOURCE_DATE_EPOCH:-$(git -C "$here" log -1 --format=%ct 2>/dev/null || date +%s)}

mv "$scratch/bundle" "$scratch/apus-$version"
tar --create --directory "$scratch" --sort=name --mtime="@$time" --owner=0 --group=0 --numeric-owner "apus-$version" |
    gzip -n >"$scratch/archive"
mkdir -p "$output"
tarball=$output/apus-$version-linux-$(uname -m).tar.gz
mv "$scratch/archive" "$tarball"
echo "$tarball"
