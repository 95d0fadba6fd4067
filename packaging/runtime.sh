# shellcheck shell=bash
# Collects from this machine what the program loads at run time. The scripts of the image and of the bundle source this
# file, and define `fail`.

# Cyrus loads its plugin for PLAIN at run time, and OpenSSL the ciphers of old PKCS #12 stores.
plugins=("$(pkg-config --variable=libdir libsasl2)/sasl2/libplain.so" "$(pkg-config --variable=modulesdir libcrypto)/legacy.so")

# find_libraries FILE...: sets `libraries` to the paths of the libraries that these files and the plugins load.
find_libraries() {
    local plugin loaded
    for plugin in "${plugins[@]}"; do
        [ -f "$plugin" ] || fail "$plugin does not exist; run 'make setup'"
    done
    loaded=$(ldd "$@" "${plugins[@]}")
    [[ $loaded != *"not found"* ]] || fail "libraries are missing:$(grep 'not found' <<<"$loaded")"
    # shellcheck disable=SC2034 # The caller reads it.
    mapfile -t libraries < <(grep -oP '^\t(\S+ => )?\K/.+(?= \(0x)' <<<"$loaded" | sort -u)
}

# owners FILE...: prints the Debian packages that have these files.
owners() {
    # dpkg knows a file either below /lib or below /usr/lib.
    realpath "$@" | sed 'p; s|^/usr||' | xargs -d '\n' dpkg-query --search 2>/dev/null | grep -oP '^\S+(?=: /)' | sort -u || true
}

# copy_licenses DIR PACKAGE...: creates DIR/doc/PACKAGE/copyright, and the common licenses to which these files refer.
copy_licenses() {
    local package notice
    for package in "${@:2}"; do
        notice=doc/${package%:*}/copyright
        [ -f "/usr/share/$notice" ] || fail "/usr/share/$notice does not exist; install $package again with its documents"
        install -D -m 644 "/usr/share/$notice" "$1/$notice"
    done
    cp -R /usr/share/common-licenses "$1"
}

# copy_system_files ROOT: copies the files of the packages ca-certificates and tzdata to their paths below ROOT.
copy_system_files() {
    mkdir -p "$1/etc/ssl/certs"
    # Only the public authorities, without those that were added on this machine.
    awk 1 /usr/share/ca-certificates/mozilla/*.crt >"$1/etc/ssl/certs/ca-certificates.crt" ||
        fail "the certificate authorities are missing; install ca-certificates"
    # For schedules and daily reports. Zones have capitals; the other entries are aliases of the whole set, or of this machine.
    cp -R --parents /usr/share/zoneinfo/[A-Z]* "$1" || fail "the time zones are missing; install tzdata"
}
