#!/usr/bin/env bash
# build.sh PROGRAM DIR: creates the Debian package of a release build in DIR, and prints its path.
# MAINTAINER and SOURCE_DATE_EPOCH default to the author and the time of the last commit.
set -euo pipefail
umask 022
fail() { echo "deb: $*" >&2; exit 1; }

[ $# -eq 2 ] || fail "usage: build.sh PROGRAM DIR"
command -v dpkg-shlibdeps >/dev/null || fail "dpkg-shlibdeps is missing; install dpkg-dev"
here=$(realpath "$(dirname "$0")") output=$(realpath -m "$2")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
root=$scratch/debian/apus
"$here/../stage.sh" "$1" "$root/usr" /usr
cd "$root"

needed=$(readelf -d usr/bin/apus)
[[ $needed != *libswiftCore* ]] || fail "$1 needs the libraries of Swift; build it with 'make release'"
[[ $needed != *libre2.so* ]] || echo "deb: $1 loads RE2, so the package fits only this release of the distribution" >&2
version=$(usr/bin/apus --version | awk '{ print $2; exit }')
architecture=$(dpkg --print-architecture)
maintainer=${MAINTAINER:-$(git -C "$here" log -1 --format='%an <%ae>' 2>/dev/null || echo "Apus <apus@localhost>")}
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$here" log -1 --format=%ct 2>/dev/null || date +%s)}

# Where Debian's conventions differ from those of /usr/local.
doc=usr/share/doc/apus
mkdir -p etc/apus lib
mv usr/lib/systemd lib
mv usr/share/zsh/{site-functions,vendor-completions}
gzip -9n usr/share/man/man1/*
echo | cat "$here/copyright" - $doc/LICENSE.swift >$doc/copyright
if [ -f $doc/LICENSE.re2 ]; then
    printf '\nThe program contains RE2, which has the following notice.\n\n' | cat - $doc/LICENSE.re2 >>$doc/copyright
fi
rm -f $doc/LICENSE*
gzip -9n >$doc/changelog.gz <<END
apus ($version) stable; urgency=medium

  * docs/start/upgrading.md in this directory says how to upgrade.

 -- $maintainer  $(date -uR -d "@$SOURCE_DATE_EPOCH")
END

size=$(du -sk --apparent-size . | cut -f1)
sums=$(find lib usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum)
install -D -t DEBIAN "$here"/{postinst,prerm,postrm}
echo "$sums" >DEBIAN/md5sums
# dpkg-shlibdeps needs the layout of a source package.
touch ../control
libraries=$(cd "$scratch" && dpkg-shlibdeps -O --warnings=0 "$root/usr/bin/apus" "$root"/usr/lib/apus/*.so)
# The PLAIN plugin and the certificates are loaded at run time. The unit runs kill, and the demos run openssl.
cat >DEBIAN/control <<END
Package: apus
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $size
Depends: ${libraries#shlibs:Depends=}, adduser, ca-certificates, libsasl2-modules, openssl, procps, tzdata
Suggests: kcat
Section: net
Priority: optional
Description: replicated log broker that speaks the Kafka protocol
 Apus works with the clients, tools, configuration files and log directories
 of Apache Kafka, and needs no Java. One program is the broker, the controller
 and the command line for their administration.
END

mkdir -p "$output"
package=$output/apus_${version}_$architecture.deb
dpkg-deb --root-owner-group -Zgzip -z6 --build . "$package" >/dev/null
echo "$package"
