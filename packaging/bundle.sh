#!/usr/bin/env bash
# bundle.sh PROGRAM DIR: creates DIR with an installation that needs only the C library of the system, and works at any
# path. The tarball and the wheel contain it. BundledFiles.swift and CSASL.h know its layout.
set -euo pipefail
umask 022
fail() { echo "bundle: $*" >&2; exit 1; }

[ $# -eq 2 ] || fail "usage: bundle.sh PROGRAM DIR"
[ ! -e "$2" ] || fail "$2 exists; name a new directory"
command -v dpkg-query >/dev/null || fail "the licenses of the libraries come from Debian's packages; build on Debian 12"
for tool in patchelf openssl; do
    [ -x /usr/bin/$tool ] || fail "$tool is missing; run 'scripts/setup.sh --bundle'"
done
here=$(realpath "$(dirname "$0")") root=$(realpath -m "$2")
# shellcheck source=packaging/runtime.sh
source "$here/runtime.sh"
private=$root/lib/apus

"$here/stage.sh" "$1" "$root" /usr
# A unit names the program by an absolute path.
rm -r "$root"/lib/{systemd,sysusers.d}

find_libraries "$1" /usr/bin/openssl "$private"/*.so
packages=(ca-certificates openssl tzdata)
for library in "${libraries[@]}"; do
    owner=$(owners "$library")
    # The C library must match the system's loader and name services.
    [ "${owner%:*}" != libc6 ] || continue
    [[ $library != */lib/swift/linux/* ]] || fail "$1 needs the libraries of Swift; build it with 'make release'"
    [ -n "$owner" ] ||
        fail "$library is not from a Debian package, so its license is unknown; unset LD_LIBRARY_PATH, or build with Debian's library"
    packages+=("$owner")
    install -m 644 -t "$private" "$library"
done
for plugin in "${plugins[@]}"; do
    install -D -m 644 -t "$private/$(basename "$(dirname "$plugin")")" "$plugin"
    packages+=("$(owners "$plugin")")
done
# `apus demo-secure` creates certificates with this program if the system has none.
install -D -t "$private/bin" /usr/bin/openssl
cp "$here/openssl.cnf" "$private"
copy_system_files "$root/share/apus/fallback"

# Unlike RUNPATH, RPATH also applies to what the libraries load, so they stay unchanged. It comes before LD_LIBRARY_PATH.
patchelf --force-rpath --set-rpath "\$ORIGIN/../lib/apus" "$root/bin/apus"
# The plugins get one for tools that check each file alone, such as auditwheel.
for file in "$private"/*/*; do patchelf --force-rpath --set-rpath "\$ORIGIN/.." "$file"; done

licenses=$root/share/doc/apus/third-party
copy_licenses "$licenses" "${packages[@]}"
{
    echo "The files in lib/apus and share/apus/fallback come from these packages of $(grep -oP '^PRETTY_NAME="\K[^"]*' /etc/os-release)."
    echo "doc/PACKAGE/copyright has the license of each. 'apt-get source SOURCE=VERSION' downloads its source code."
    echo "Debian's snapshot archive keeps the versions that a later one has replaced."
    echo
    dpkg-query --show --showformat "\${Package} \${source:Package}=\${source:Version}\n" "${packages[@]}" | sort -u
} >"$licenses/packages.txt"
chmod -R u=rwX,go=rX "$root"
