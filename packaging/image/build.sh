#!/usr/bin/env bash
# build.sh PROGRAM [NAME]: builds the image NAME:VERSION and NAME:latest from the program and the libraries of this
# machine. It downloads nothing. NAME defaults to apus.
# BUILDER is the command that builds it, with its options; default: the first of buildah, podman and docker.
set -euo pipefail
umask 022
fail() { echo "image: $*" >&2; exit 1; }

[[ $# -eq 1 || $# -eq 2 ]] || fail "usage: build.sh PROGRAM [NAME]"
name=${2:-apus}
read -ra builder <<<"${BUILDER:-$(command -v buildah podman docker | head -n 1)}"
[ ${#builder[@]} -gt 0 ] || fail "install buildah, podman or docker"
here=$(realpath "$(dirname "$0")")
# shellcheck source=packaging/runtime.sh
source "$here/../runtime.sh"
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
root=$context/root

"$here/../stage.sh" "$1" "$root/usr" /usr
version=$("$1" --version | awk '{ print $2; exit }')
rm -r "$root"/usr/lib/{systemd,sysusers.d} "$root"/usr/share/{bash-completion,man,zsh,doc/apus/docs}

find_libraries "$1" "$root"/usr/lib/apus/*.so
for library in "${libraries[@]}" "${plugins[@]}"; do install -D "$library" "$root$library"; done

# The licenses of the libraries, and their versions where vulnerability scanners look for them.
if command -v dpkg-query >/dev/null; then
    mapfile -t packages < <(owners "${libraries[@]}" "${plugins[@]}")
    packages+=(ca-certificates tzdata)
    copy_licenses "$root/usr/share" "${packages[@]}"
    mkdir -p "$root/var/lib/dpkg/status.d"
    for package in "${packages[@]}"; do
        dpkg-query --status "$package" >"$root/var/lib/dpkg/status.d/${package%:*}"
    done
    install -D -m 644 /etc/os-release "$root/etc/os-release"
fi

copy_system_files "$root"
mkdir -p "$root"/{usr/lib/ssl,etc/kafka/secrets,mnt/shared/config}
ln -s /etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"

printf '%s\n' root:x:0:0::/:/nonexistent apus:x:1000:1000::/var/lib/kafka:/nonexistent >"$root/etc/passwd"
printf '%s\n' root:x:0: apus:x:1000: >"$root/etc/group"
echo "hosts: files dns" >"$root/etc/nsswitch.conf"
install -d -m 1777 "$root/tmp"
install -d -m 775 "$context/volume/data"

"${builder[@]}" build --file "$here/Containerfile" --build-arg "VERSION=$version" --tag "$name:$version" \
    --tag "$name:latest" "$context"
