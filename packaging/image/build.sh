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
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
root=$context/root

"$here/../stage.sh" "$1" "$root/usr" /usr
version=$("$1" --version)
version=${version#apus }
rm -r "$root"/usr/lib/{systemd,sysusers.d} "$root"/usr/share/{bash-completion,man,zsh,doc/apus/docs}

# Cyrus loads its plugin for PLAIN at run time, and OpenSSL the ciphers of old PKCS #12 stores.
plugins=("$(pkg-config --variable=libdir libsasl2)/sasl2/libplain.so" "$(pkg-config --variable=modulesdir libcrypto)/legacy.so")
for plugin in "${plugins[@]}"; do
    [ -f "$plugin" ] || fail "$plugin does not exist; run 'make setup'"
done
loaded=$(ldd "$1" "${plugins[@]}" "$root"/usr/lib/apus/*.so)
[[ $loaded != *"not found"* ]] || fail "libraries are missing:$(grep 'not found' <<<"$loaded")"
mapfile -t libraries < <(grep -oP '^\t(\S+ => )?\K/\S+' <<<"$loaded" | sort -u)
for library in "${libraries[@]}" "${plugins[@]}"; do install -D "$library" "$root$library"; done

# The licenses of the libraries, and their versions where vulnerability scanners look for them.
if command -v dpkg-query >/dev/null; then
    mkdir -p "$root/var/lib/dpkg/status.d"
    # dpkg knows a file either below /lib or below /usr/lib.
    paths=$(realpath "${libraries[@]}" "${plugins[@]}" | sed 'p; s|^/usr||')
    owners=$(xargs dpkg-query --search <<<"$paths" 2>/dev/null | grep -oP '^\S+(?=: /)' | sort -u || true)
    for owner in $owners ca-certificates tzdata; do
        package=${owner%:*}
        dpkg-query --status "$owner" >"$root/var/lib/dpkg/status.d/$package"
        notice=/usr/share/doc/$package/copyright
        [ ! -f "$notice" ] || install -D -m 644 "$notice" "$root$notice"
    done
    cp -R --parents /usr/share/common-licenses "$root"
    install -D -m 644 /etc/os-release "$root/etc/os-release"
fi

# Only the public authorities, without those that were added on this machine.
mkdir -p "$root"/{etc/ssl/certs,usr/lib/ssl,etc/kafka/secrets,mnt/shared/config}
awk 1 /usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt" ||
    fail "the certificate authorities are missing; install ca-certificates"
ln -s /etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"

# For schedules and daily reports. Zones have capitals; the other entries are aliases of the whole set, or of this machine.
cp -R --parents /usr/share/zoneinfo/[A-Z]* "$root" || fail "the time zones are missing; install tzdata"

printf '%s\n' root:x:0:0::/:/nonexistent apus:x:1000:1000::/var/lib/kafka:/nonexistent >"$root/etc/passwd"
printf '%s\n' root:x:0: apus:x:1000: >"$root/etc/group"
echo "hosts: files dns" >"$root/etc/nsswitch.conf"
install -d -m 1777 "$root/tmp"
install -d -m 775 "$context/volume/data"

"${builder[@]}" build --file "$here/Containerfile" --build-arg "VERSION=$version" --tag "$name:$version" \
    --tag "$name:latest" "$context"
