#!/usr/bin/env bash
# Installs missing dependencies for building and testing: the C libraries in Package.swift, a few tools, and the Kafka
# clients of the compatibility tests and the linters in .local/venv.
# With --build, it installs only what the program needs; with --packaging, also those of Tests/Packaging, and PostgreSQL.
# --bundle adds to --build the tools of `make tarball` and `make wheel`, and --release those of packaging/release.sh.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

fail() { echo "setup: $*" >&2; exit 1; }

swift=${SWIFT:-swift}
if [[ -z ${1:-} || $1 == --build ]]; then
    command -v "$swift" >/dev/null || fail "swift is not on the PATH; install Swift 6.2 or later from https://www.swift.org/install"
    banner=$("$swift" --version 2>&1) || fail "$swift does not start: $banner"
    version=$(sed -n 's/.*Swift version \([0-9]*\.[0-9]*\).*/\1/p' <<<"$banner" | head -n 1)
    case $version in
    [0-5].* | 6.[01]) fail "Swift $version is too old; 6.2 or later is required" ;;
    esac
fi

# The C libraries are listed in the manifest: library("CZlib", pkgConfig: "zlib", package: "zlib1g-dev").
libraries=$(sed -n 's/^ *library(.*package: "\([^"]*\)".*/\1/p' Package.swift)
# A KDC for the tests, and what kcat and the Python clients need to log in with Kerberos.
kerberos="krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit python3-gssapi"
tools="gcc git python3-venv shellcheck kcat groff-base chromium-headless-shell nginx $kerberos prometheus prometheus-alertmanager"
# An identity provider. Without the first package, it would be set up for MySQL.
tools+=" dbconfig-sqlite3 glewlwyd"
bundle="binutils patchelf python3"
release="$bundle buildah dpkg-dev git make"
packagers=
case ${1:-} in
"") ;;
--build) tools= ;;
--bundle) tools="" packagers=$bundle ;;
--release) tools="" packagers=$release ;;
--packaging) tools+=" $release debian-archive-keyring e2fsprogs golang-go iproute2 lintian mmdebstrap postgresql python3-yaml socat strace systemd umoci xfsprogs" ;;
*) fail "usage: setup.sh [--build | --bundle | --release | --packaging]" ;;
esac
# Other distributions have other names for the packages. The build names a library that is missing.
[ -n "$tools" ] || command -v dpkg-query >/dev/null || exit 0
missing=()
for package in pkg-config ca-certificates libsasl2-modules openssl tzdata $libraries $tools $packagers; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
done
if [ ${#missing[@]} -gt 0 ]; then
    # The build is faster and shows its progress with these. It does not need them, so they alone ask for no password.
    missing+=(libjemalloc2 python3)
    echo "setup: installing ${missing[*]}"
    as_root=
    [ "$(id -u)" -eq 0 ] || as_root=sudo
    $as_root apt-get update -q
    # The tests need only the programs of these packages. Their services would listen on all interfaces.
    services=()
    for package in "${missing[@]}"; do
        if [[ ($package == prometheus* || $package == nginx || $package == postgresql || $package == glewlwyd) && -d /run/systemd/system ]]; then services+=("$package"); fi
    done
    [ ${#services[@]} -eq 0 ] || $as_root systemctl mask "${services[@]}"
    $as_root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}"
    if [ ${#services[@]} -gt 0 ]; then
        $as_root systemctl unmask "${services[@]}"
        $as_root systemctl disable "${services[@]}"
    fi
fi
[ -n "$tools" ] || exit 0

# The copy of the requirements shows whether an existing environment is up to date.
requirements=$(cat scripts/clients.txt scripts/linters.txt)
installed=.local/venv/requirements.txt
if [ ! -x .local/venv/bin/python ] || [ "$requirements" != "$(cat $installed 2>/dev/null)" ]; then
    echo "setup: installing the clients of the compatibility tests and the linters into .local/venv"
    [[ -x .local/venv/bin/python && -x .local/venv/bin/pip ]] || python3 -m venv --clear .local/venv
    .local/venv/bin/python -m pip install --quiet --disable-pip-version-check --no-compile -r scripts/clients.txt -r scripts/linters.txt
    echo "$requirements" >$installed
fi
echo "setup: everything is installed"
