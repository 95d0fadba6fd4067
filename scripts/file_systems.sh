#!/usr/bin/env bash
# Runs Tests/Compatibility/storage/test_slow_disk.py with the log directories on a new file system. Needs root.
#
#   file_systems.sh ext4|xfs|tmpfs|overlay|full [ARGUMENT OF PYTEST...]
#
# `full` instead runs the client tests of `make test` on an ext4 that is over 90 % full, as a developer's disk may be.
# The mounts are in a namespace of their own, so they end with the tests.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

fail() { echo "file systems: $*" >&2; exit 1; }

kind=${1:-}
[[ $kind =~ ^(ext4|xfs|tmpfs|overlay|full)$ ]] || fail "usage: file_systems.sh ext4|xfs|tmpfs|overlay|full [ARGUMENT OF PYTEST...]"

if [ -z "${APUS_MOUNT_FOLDER:-}" ]; then
    unshare --mount true || fail "$kind was not tested: this user may not mount file systems; run it as root"
    mkdir -p .local
    folder=$(mktemp -d "$PWD/.local/file-system-XXXXXX")
    trap 'rm -rf "$folder"' EXIT
    APUS_MOUNT_FOLDER=$folder unshare --mount scripts/file_systems.sh "$@"
    exit
fi
folder=$APUS_MOUNT_FOLDER

# attach NAME ARGUMENT OF MOUNT...
attach() {
    mkdir "$folder/$1"
    mount "${@:2}" "$folder/$1" || fail "$kind was not tested: this machine may not mount it"
}

# attach_image NAME TYPE PACKAGE [SIZE]
attach_image() {
    command -v "mkfs.$2" >/dev/null || fail "$kind was not tested: install $3"
    truncate --size "${4:-3G}" "$folder/image"
    "mkfs.$2" -q "$folder/image"
    attach "$1" -o loop "$folder/image"
}

case $kind in
ext4) attach_image disk ext4 e2fsprogs ;;
xfs) attach_image disk xfs xfsprogs ;;
tmpfs) attach disk -t tmpfs -o size=3G tmpfs ;;
overlay)
    attach_image layers ext4 e2fsprogs
    mkdir "$folder"/layers/{lower,upper,work}
    attach disk -t overlay -o "lowerdir=$folder/layers/lower,upperdir=$folder/layers/upper,workdir=$folder/layers/work" overlay
    ;;
full)
    # Neither the image nor the filler takes real space.
    attach_image disk ext4 e2fsprogs 100G
    fallocate --length 84G "$folder/disk/filler"
    chmod 1777 "$folder/disk"
    TMPDIR=$folder/disk exec scripts/compatibility.sh --gate -n 3 "${@:2}"
    ;;
esac
scripts/compatibility.sh -k test_slow_disk.py --basetemp "$folder/disk/tests" "${@:2}" && exit
find "$folder/disk" -name server.log -exec tail --verbose --lines 20 {} +
exit 1
