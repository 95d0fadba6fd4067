#!/usr/bin/env bash
# release.sh PROGRAM DIR [TAG]: creates in DIR the package, the tarball, the wheel and the image for this machine's
# architecture, and a file with their checksums. A TAG must be `v` and the version of the program.
# It needs root for buildah, and leaves the images of this machine alone.
set -euo pipefail
umask 022
fail() { echo "release: $*" >&2; exit 1; }

[[ $# -eq 2 || $# -eq 3 ]] || fail "usage: release.sh PROGRAM DIR [TAG]"
[[ -f $1 && -x $1 ]] || fail "$1 is not a program; build it with 'make release'"
command -v buildah >/dev/null || fail "buildah is missing; run 'scripts/setup.sh --release'"
version=$("$1" --version | awk '{ print $2; exit }')
[[ -z ${3:-} || $3 == "v$version" ]] ||
    fail "the tag is $3, but the program has the version $version; name the tag v$version, or change ApusVersion.swift"
here=$(realpath "$(dirname "$0")") output=$(realpath -m "$2")
architecture=$(dpkg --print-architecture)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
files=$scratch/files

"$here/debian/build.sh" "$1" "$files" >/dev/null
"$here/tarball.sh" "$1" "$files" >/dev/null
"$here/python/build.py" "$1" "$files" >/dev/null

# These settings also work inside of a container.
buildah=(buildah --root "$scratch/store" --runroot "$scratch/run" --storage-driver vfs)
BUILDAH_ISOLATION=chroot BUILDER="${buildah[*]}" "$here/image/build.sh" "$1" >&2
image=$files/apus-$version-image-$architecture.tar
"${buildah[@]}" push --quiet "localhost/apus:$version" "docker-archive:$image:apus:$version"
gzip -n "$image"

sums=$(cd "$files" && sha256sum -- *)
echo "$sums" >"$files/SHA256SUMS-$architecture"
mkdir -p "$output"
for file in "$files"/*; do
    mv "$file" "$output"
    echo "$output/${file##*/}"
done
