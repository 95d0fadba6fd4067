#!/usr/bin/env bash
# Creates a certificate authority and a certificate for each node, and formats the nodes with the first users. All files
# are below .local in the working directory. Start the nodes from there. Set $APUS if the program is not on the PATH.
# Arguments are passed to `apus storage format`, such as --add-scram for more users.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
apus=${APUS:-apus}
folder=.local/three-zone-secure
mkdir -p "$folder"

# The tarball and the wheel have this program for a system that lacks it.
bundled=$here/../../../../lib/apus
if ! command -v openssl >/dev/null && [ -x "$bundled/bin/openssl" ]; then
    openssl() { OPENSSL_CONF=$bundled/openssl.cnf "$bundled/bin/openssl" "$@"; }
fi

key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
# Python 3.13 refuses an authority without this extension.
openssl req -x509 "${key[@]}" -days 3650 -subj "/CN=three-zone-secure" -addext keyUsage=critical,keyCertSign \
    -keyout "$folder/ca.key" -out "$folder/ca.pem"
for node in 1 2 3; do
    file=$folder/node-$node
    openssl req "${key[@]}" -subj "/CN=node-$node" -keyout "$file.key" -out "$file.csr"
    # The names under which clients and other nodes reach it.
    echo "subjectAltName=DNS:localhost,IP:127.0.0.1" > "$file.names"
    openssl x509 -req -in "$file.csr" -CA "$folder/ca.pem" -CAkey "$folder/ca.key" -CAcreateserial -days 365 \
        -extfile "$file.names" -out "$file.crt"
    (umask 077 && cat "$file.key" "$file.crt" > "$file.pem")
    rm "$file.key" "$file.csr" "$file.names" "$file.crt"
done

cluster=$("$apus" storage random-uuid)
for node in 1 2 3; do
    "$apus" storage format -t "$cluster" -c "$here/node-$node.properties" \
        --add-scram "SCRAM-SHA-512=[name=node,password=change-me-node]" \
        --add-scram "SCRAM-SHA-512=[name=admin,password=change-me-admin]" "$@"
done
